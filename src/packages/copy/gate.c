/* SPDX-License-Identifier: Apache-2.0 */
/* Lets the target of a copy refuse what contains vulnerable packages, or what has unknown contents. A
 * pipeline promotes right after its push, so the gate waits up to 20 seconds until the leader has read the
 * files:
 *
 *   gate_check → on_timer → gate_evaluate, on the pool → on_evaluated → on_timer_closed → `done`
 *                   ▲                                        │
 *                   └──────── a file is not read yet ────────┘
 *
 * gate_evaluate checks the image or each package version of the copy's plan in three steps: reading_check
 * (have its files been read?), findings_check (does the target's rule refuse a finding?) and gaps_check (is a
 * part of its contents unknown?). */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/work.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/contents/queue.h"
#include "pantera/meta/contents/refusal.h"
#include "pantera/meta/repositories/image_type.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/reply.h"
#include "src/packages/copy/copying.h"

enum { WAIT_MS = 20000, POLL_MS = 250 };

/* In the arena of the try. */
struct copy_gate {
    struct copying *copying;
    struct arena *arena;
    struct meta_reader *reader;
    struct findings_cache *cache;
    struct advisory_rule rule;
    bool refuses_unknown_contents;
    int64_t source_id;
    json_t *warnings;
    uint64_t until_ms;
    uv_timer_t timer;
    struct work work;
    void (*done)(struct copying *c);
};

/* --- on the pool --- */

static enum err findings_check(const struct copy_gate *g, const struct contents_report *report,
                               struct why *why)
{
    const char *refused = findings_refused(g->reader, g->arena, &g->rule, 0, report).text;

    if (!refused)
        return OK;
    return fail(why, ERR_FORBIDDEN, REASON_VULNERABLE "'%.40s' does not accept %s", g->copying->to.name,
                refused);
}

/* A long problem is cut short, so that the command and the digest fit into the message. */
static enum err unknown_contents_fail(const struct copy_gate *g, const char *problem, const char *subject,
                                      struct why *why)
{
    bool can_scan = type_has_images(g->rule.type) && !contents_are_foreign(problem);
    const char *reason =
        arena_printf(g->arena, "'%.30s' rejects unknown contents: %s", g->copying->to.name, problem);

    return fail(why, ERR_FORBIDDEN, "%.128s. %s, or allow the finding %.80s", reason,
                can_scan ? "Run " VULNERABILITY_SCAN_COMMAND : "Attach an SBOM", subject);
}

/* `subject` is what a waiver names to let this image or version pass although its contents are unknown. */
static enum err gaps_check(struct copy_gate *g, const struct contents_report *report, const char *subject,
                           struct why *why)
{
    const struct finding unknown = { .ids = &subject, .id_count = 1 };
    const char *problem = report->problem;
    const json_t *gap;
    size_t i;

    if (!problem && !report->has_sbom && !report->unscannable) {
        problem = "it has no SBOM";
        json_array_append_new(report->unchecked, json_string("the contents are unknown: it has no SBOM"));
    }
    if (!problem && contents_are_foreign(report->unscannable))
        problem = report->unscannable;
    if (problem && g->refuses_unknown_contents && !finding_waived_until(g->reader, &unknown, g->rule.repo_id))
        return unknown_contents_fail(g, problem, subject, why);
    json_array_foreach (report->unchecked, i, gap)
        if (!json_has_text(g->warnings, json_string_value(gap)))
            json_array_append_new(g->warnings, json_deep_copy(gap));
    return OK;
}

/* An image's layers are queued only if they are SBOMs. */
static enum err reading_check(const struct copy_gate *g, const char *path, bool must_be_read, struct why *why)
{
    enum contents_state state = contents_state_of(g->reader, g->source_id, path);

    if (state == CONTENTS_READ || (state == CONTENTS_NOT_QUEUED && !must_be_read))
        return OK;
    return fail(why, ERR_UNAVAILABLE, "the contents of '%.150s' have not been analyzed yet; try again", path);
}

static enum err holder_check(struct copy_gate *g, const struct contents_holder *image, bool is_image,
                             const char *path, struct why *why)
{
    struct contents_report report = contents_report(g->cache, g->arena, image, is_image);
    enum err e = findings_check(g, &report, why);

    return e != OK ? e : gaps_check(g, &report, file_identify(g->arena, g->rule.type, path).version, why);
}

static bool holder_has_part(const struct contents_holder *h, const char *path)
{
    for (unsigned p = 0; p < h->part_count; p++)
        if (strcmp(h->parts[p].path, path) == 0)
            return true;
    return false;
}

/* A copy also brings along referrers, and members of an index that claim to be attestations. Any of them can
 * be a runnable image, which the target would then serve. */
static enum err other_images_check(struct copy_gate *g, const struct contents_holder *named, struct why *why)
{
    enum err e = OK;

    for (unsigned i = 0; e == OK && i < g->copying->plan.count; i++) {
        const struct stored_file *file = &step_at(g->copying, i)->file;
        struct contents_holder image;
        if (!file->path || file->hidden ||
            !contents_of_file(g->reader, g->arena, g->source_id, g->rule.type, file->path, &image))
            continue;
        /* The members of an index are in the plan themselves. */
        bool is_other = image.part_count == 1 && !holder_has_part(named, image.path);
        if (is_other && (!image.unscannable || contents_are_foreign(image.unscannable)))
            e = holder_check(g, &image, true, image.path, why);
    }
    return e;
}

/* The first item of the plan is the image. Its tag may have moved by now, so its digest counts. */
static enum err image_check(struct copy_gate *g, struct why *why)
{
    const struct copying *c = g->copying;
    const struct step *named = step_at(c, 0);
    struct contents_holder image;
    const char *path = named->item.path;

    for (unsigned i = 0; i < c->plan.count; i++) {
        const struct stored_file *file = &step_at(c, i)->file;
        if (!file->path)
            continue;
        bool must_be_read =
            !file->hidden && g->copying->plan.has_contents(g->arena, g->rule.type, file->path);
        enum err e = reading_check(g, file->path, must_be_read, why);
        if (e != OK)
            return e;
    }
    if (strstr(path, type_versions(g->rule.type)))
        path = contents_image_path(g->reader, g->arena, g->source_id, c->plan.order.package,
                                   arena_printf(g->arena, "sha256:%s", named->source.sha256));
    bool is_image = contents_of_file(g->reader, g->arena, g->source_id, g->rule.type, path, &image);
    enum err e = holder_check(g, &image, is_image, path, why);
    return e != OK ? e : other_images_check(g, &image, why);
}

/* All files of the version count, or a copy of only its jar would leave the SBOM behind. */
static enum err version_check(struct copy_gate *g, const char *name, const char *version, struct why *why)
{
    struct arena a;
    enum err e = OK;

    arena_init(&a);
    struct package_file_row *files = arena_alloc(&a, COPY_FILES * sizeof *files);
    const char *subject = arena_printf(&a, "%s@%s", name, version);
    unsigned count =
        package_files(g->reader, &a, g->source_id, g->rule.type, &name, &version, COPY_FILES, files);
    json_t *paths = json_in(&a, json_array());
    for (unsigned i = 0; e == OK && i < count; i++) {
        e = reading_check(g, files[i].path, g->copying->plan.has_contents(&a, g->rule.type, files[i].path),
                          why);
        json_array_append_new(paths, json_string(files[i].path));
    }
    if (e == OK) {
        struct contents_report report =
            contents_report_files(g->cache, &a, g->source_id, g->rule.type, paths);
        e = findings_check(g, &report, why);
        if (e == OK)
            e = gaps_check(g, &report, subject, why);
    }
    arena_release(&a);
    return e;
}

static enum err versions_check(struct copy_gate *g, struct why *why)
{
    json_t *checked = json_in(g->arena, json_object());
    enum err e = OK;

    for (unsigned i = 0; e == OK && i < g->copying->plan.count; i++) {
        const struct stored_file *file = &step_at(g->copying, i)->file;
        if (!file->path || file->hidden || !file->version || !*file->version)
            continue;
        const char *name = package_title(g->arena, g->rule.type, file->name, file->path);
        const char *key = arena_printf(g->arena, "%s %s", name, file->version);
        if (!json_object_get(checked, key))
            e = version_check(g, name, file->version, why);
        json_object_set_new(checked, key, json_null());
    }
    return e;
}

static void gate_evaluate(struct work *work)
{
    struct copy_gate *g = container_of(work, struct copy_gate, work);
    struct copying *c = g->copying;
    struct arena a;

    c->err = ERR_IO;
    g->reader = meta_reader_open(cluster_data_dir(c->task.worker->cluster), &c->why);
    if (!g->reader)
        return;
    arena_init(&a);
    g->arena = &a;
    g->cache = findings_cache_new(g->reader, &a);
    findings_cache_set_target(g->cache, g->rule.repo_id);
    sql_snapshot_begin(g->reader);
    c->err = type_has_images(g->rule.type) ? image_check(g, &c->why) : versions_check(g, &c->why);
    sql_snapshot_end(g->reader);
    meta_reader_close(g->reader);
    g->arena = NULL;
    arena_release(&a);
}

/* --- on the loop --- */

static void on_evaluated(struct work *work);

static void on_timer(uv_timer_t *timer)
{
    struct copy_gate *g = container_of(timer, struct copy_gate, timer);

    work_submit_to(WORK_SEARCHES, &g->work, &g->copying->task.worker->loop, gate_evaluate, on_evaluated);
}

static void on_timer_closed(uv_handle_t *timer)
{
    struct copy_gate *g = container_of((uv_timer_t *)timer, struct copy_gate, timer);

    if (g->copying->task.req && g->copying->err == OK)
        reply_warn_each(g->copying->task.req, g->warnings);
    g->done(g->copying);
}

static void on_evaluated(struct work *work)
{
    struct copy_gate *g = container_of(work, struct copy_gate, work);

    if (uv_is_closing((uv_handle_t *)&g->timer))
        return; /* the node is stopping */
    if (g->copying->err == ERR_UNAVAILABLE && g->copying->task.req && clock_mono_ms() < g->until_ms)
        uv_timer_start(&g->timer, on_timer, POLL_MS, 0);
    else
        uv_close((uv_handle_t *)&g->timer, on_timer_closed);
}

void gate_check(struct copying *c, const struct repo *from, const struct repo *to,
                void (*done)(struct copying *c))
{
    struct copy_gate *g = arena_alloc(&c->try_arena, sizeof *g);

    *g = (struct copy_gate){ .copying = c,
                             .rule = advisory_rule_read(to->id, arena_strdup(&c->try_arena, to->type),
                                                        to->settings),
                             .refuses_unknown_contents = to->settings->refuse_unknown_contents,
                             .source_id = from->id,
                             .warnings = json_in(&c->try_arena, json_array()),
                             .until_ms = clock_mono_ms() + WAIT_MS,
                             .done = done };
    c->err = OK;
    if (!advisory_rule_refuses(&g->rule) && !g->refuses_unknown_contents) {
        done(c);
        return;
    }
    check(uv_timer_init(&c->task.worker->loop.uv, &g->timer) == 0);
    on_timer(&g->timer);
}
