/* SPDX-License-Identifier: Apache-2.0 */
/* A dry run of retention: lists which versions would be deleted or kept, and why
 * (pantera/jobs/retention_preview.h). It runs the job's own code, so it has a `struct job` with a thread and
 * a loop. It does not appear in the list of jobs.
 *
 *   retention_preview (worker) → thread_main → page_fill → package_add for each package → on_back (worker) */
#include "pantera/jobs/retention_preview.h"

#include <pthread.h>

#include "pantera/auth.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/eviction.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/fleet/need.h"
#include "pantera/meta/repositories/image_type.h"
#include "pantera/meta/time.h"
#include "pantera/worker/task.h"
#include "src/jobs/retention/freed.h"
#include "src/jobs/retention/parts_plan.h"

enum { PREVIEWS_MAX = 8 };                                         /* of the process, at a time */
enum { PAGE_PACKAGES = 2000, PAGE_GOING = 500, PAGE_KEPT = 2000 }; /* a page ends after a whole package */

static atomic_uint running;

struct item_list { /* as text, so that a long list costs the worker's loop only a copy */
    struct strbuf text;
    unsigned count;
};

struct preview {
    struct request_task task; /* only for the worker's loop */
    struct job job;
    struct task back;
    atomic_bool abandoned; /* tells the preview's thread that the client is gone */
    const char *repo, *after;
    json_t *draft;
    bool all_kept, names_workloads;
    struct item_list going, kept;
    struct retention_page page;
    struct freed freed;
    struct parts_plan graph; /* of the current package; see graph_get */
    enum err err;
    struct why why;
    retention_page_cb *done;
};

bool previews_idle(void)
{
    return atomic_load(&running) == 0;
}

/* --- the preview's thread --- */

static void image_facts_add(const struct judge *j, struct arena *a, const struct verdict *v, json_t *item)
{
    struct meta_reader *reader = j->job->worker.reader;
    struct artifact_row row;
    char hex[65];

    if (!*v->version || artifact_get(reader, a, j->rules->repo_id, v->facts.path, &row) != OK)
        return;
    hex_encode(row.digests.sha256, sizeof row.digests.sha256, hex);
    json_object_set_new(item, "digest", json_sprintf("sha256:%s", hex));
    json_object_set_new(
        item, "kind",
        json_string(manifest_facts_get(reader, a, j->rules->repo_id, v->package, v->version).kind));
}

static json_t *paths_json(const struct verdict *v)
{
    json_t *paths = json_array();

    for (unsigned i = 0; i < v->file_count; i++)
        json_array_append_new(paths, json_string(v->files[i]->path));
    return paths;
}

static json_t *verdict_json(const struct judge *j, struct arena *a, const struct verdict *v)
{
    char published[32], changed[32], downloaded[32];
    json_t *item = json_pack(
        "{s:s, s:s, s:s*, s:s, s:I, s:I, s:s, s:s?, s:s}", "package", v->package, "version", v->version,
        "build", v->build, "path", v->facts.path, "files", (json_int_t)v->file_count, "size",
        (json_int_t)v->bytes, "changed", clock_rfc3339(v->facts.changed_ms, changed), "downloaded",
        v->facts.downloaded_ms ? clock_rfc3339(v->facts.downloaded_ms, downloaded) : NULL, "reason",
        v->reason);

    const char *name = package_listed_name(j->rules->type, v->facts.path, v->package, v->version);
    json_object_set_new(item, "title", json_string(package_title(a, j->rules->type, name, v->facts.path)));
    if (v->dates[DATE_PUBLISHED] && !v->is_undated)
        json_object_set_new(item, "published",
                            json_string(clock_rfc3339(v->dates[DATE_PUBLISHED], published)));
    if (v->goes && v->file_count > 1)
        json_object_set_new(item, "paths", paths_json(v));
    if (judge_has_parts(j))
        image_facts_add(j, a, v, item);
    return item;
}

/* Takes `item`. */
static void list_add(struct item_list *list, struct arena *scratch, json_t *item)
{
    strbuf_puts(&list->text, list->count++ ? "," : "");
    strbuf_puts(&list->text, json_text(scratch, item));
}

static void number_add(json_t *item, const char *key, int64_t more)
{
    json_object_set_new(item, key, json_integer(json_integer_value(json_object_get(item, key)) + more));
}

static void item_add_part(const struct retention_part *part, void *item)
{
    if (!json_object_get(item, "parts"))
        json_object_set_new(item, "parts", json_array());
    json_array_append_new(json_object_get(item, "parts"), json_string(part->path));
    number_add(item, "files", 1);
    number_add(item, "size", part->size);
}

/* The item of a version also counts the parts that go with it. */
static void going_add(struct preview *p, struct arena *a, struct parts_plan *plan, const struct verdict *v)
{
    json_t *item = verdict_json(plan->judge, a, v);

    parts_plan_claim(plan, v->facts.path, item_add_part, item);
    list_add(&p->going, a, item);
}

/* A plan without work is empty, so the first call for a package may read its manifests. */
static const struct parts_plan *graph_get(struct preview *p, const struct parts_plan *plan)
{
    struct why why = { "" };

    if (plan->count > 0 || plan->listed_count == 0)
        return plan;
    if (p->graph.package)
        return &p->graph;
    p->graph = *plan;
    parts_graph_list(&p->graph, NULL);
    if (parts_graph_link(&p->graph, &why) != OK) {
        json_array_append_new(
            p->page.warnings,
            json_sprintf("cannot show the sizes and untagged images of '%s': %s", plan->package, why.text));
        p->graph.count = 0;
    }
    return &p->graph;
}

/* The bytes of an image's manifests and layers, each counted once. */
static int64_t own_parts_size(struct part_node *image)
{
    struct node_list found = { 0 };
    int64_t bytes = 0;
    struct arena a;

    arena_init(&a);
    json_t *seen = json_in(&a, json_object());
    node_list_add(&a, &found, image);
    for (unsigned i = 0; i < found.count; i++) {
        const struct part_node *node = found.list[i];
        if (json_object_get(seen, node->part.path))
            continue;
        json_object_set_new(seen, node->part.path, json_true());
        bytes += node->part.version ? 0 : node->part.size;
        for (unsigned k = 0; k < node->own.count; k++)
            node_list_add(&a, &found, node->own.list[k]);
    }
    arena_release(&a);
    return bytes;
}

static void kept_add(struct preview *p, struct arena *a, const struct parts_plan *plan,
                     const struct verdict *v)
{
    const struct parts_plan *graph = graph_get(p, plan);
    struct part_node *image = graph->count > 0 ? parts_graph_find(graph, v->facts.path) : NULL;
    json_t *item = verdict_json(plan->judge, a, v);

    if (image)
        json_object_set_new(item, "size", json_integer(own_parts_size(image)));
    list_add(&p->kept, a, item);
}

static struct verdict part_verdict(struct arena *a, const struct parts_plan *plan,
                                   const struct retention_part *part, const char *reason)
{
    const char *version = file_identify(a, plan->judge->rules->type, part->path).version;

    return (struct verdict){
        .package = plan->package,
        .version = version ? version : "",
        .file_count = 1,
        .bytes = part->size,
        .facts = { .path = part->path, .changed_ms = part->changed_ms, .downloaded_ms = part->downloaded_ms },
        .reason = reason,
    };
}

/* Parts that go without a version get an item, together with the parts that they name. So do the manifests
 * without a tag that only workloads keep. */
static void leftovers_add(struct preview *p, struct arena *a, struct parts_plan *plan)
{
    for (unsigned i = 0; i < plan->doomed_count; i++) {
        const struct retention_part *part = &plan->doomed[i]->part;
        if (plan->doomed[i]->is_claimed)
            continue;
        const char *reason = part->rule ? retention_part_reason(a, part) : "no version needs it";
        struct verdict v = part_verdict(a, plan, part, reason);
        going_add(p, a, plan, &v);
    }
    for (unsigned i = 0; i < plan->count; i++) {
        const struct part_node *node = &plan->nodes[i];
        if (!node->need || node->part.version)
            continue;
        struct verdict v = part_verdict(a, plan, &node->part, node->need);
        kept_add(p, a, plan, &v);
    }
}

static const char *untagged_reason(const struct judge *j, const struct part_node *node)
{
    if (retention_excepts_digest(j->rules, node->part.sha256))
        return "a rule excepts its digest";
    if (!node->part.rested)
        return "pushed or pulled within the last day";
    if (node->part.objection)
        return node->part.objection;
    if (node->lacks_subject)
        return "it may belong to an image in another repository";
    return "a manifest that is kept refers to it, or is one of its platforms";
}

/* Lists the images without a tag that stay. */
static void untagged_add(struct preview *p, struct arena *a, const struct parts_plan *plan)
{
    const struct parts_plan *graph = graph_get(p, plan);

    for (unsigned i = 0; i < graph->count; i++) {
        const struct part_node *node = &graph->nodes[i];
        bool is_image = !node->part.hidden && !node->part.version && !node->is_owned && !node->subject;
        if (!is_image || node->is_gone || node->need || parts_plan_deletes(plan, node->part.path))
            continue;
        const char *reason = arena_printf(a, "untagged: %s", untagged_reason(plan->judge, node));
        struct verdict v = part_verdict(a, plan, &node->part, reason);
        kept_add(p, a, plan, &v);
    }
}

static void package_add(struct preview *p, struct judge *judge, const char *package)
{
    struct verdicts all;
    struct parts_plan plan;
    struct why why = { "" };
    struct arena a;

    if (!p->all_kept && !judge_has_parts(judge) && judge_found_unselected(judge, package)) {
        freed_note_package(&p->freed, &(struct verdicts){ 0 }, &(struct parts_plan){ .package = package });
        return;
    }
    arena_init(&a);
    (void)verdicts_of(judge, &a, package, &all, &why); /* the verdicts show a doubt as their reason */
    if (parts_plan_make(&plan, judge, &a, package, &all, &why) != OK)
        json_array_append_new(p->page.warnings,
                              json_sprintf("retention keeps all files of '%s': %s", package, why.text));
    for (unsigned i = 0; i < all.count; i++) {
        const struct verdict *v = &all.list[i];
        if (v->goes)
            going_add(p, &a, &plan, v);
        else if ((v->spared || p->all_kept) && !parts_plan_deletes(&plan, v->facts.path))
            kept_add(p, &a, &plan, v);
    }
    leftovers_add(p, &a, &plan);
    freed_note_package(&p->freed, &all, &plan);
    if (p->all_kept && plan.listed_count > 0)
        untagged_add(p, &a, &plan);
    p->graph = (struct parts_plan){ 0 };
    arena_release(&a);
}

static void page_fill(struct preview *p)
{
    struct meta_reader *reader = p->job.worker.reader;
    struct arena *a = &p->job.arena;
    const struct retention *rules =
        p->draft ? retention_with(reader, a, p->repo, p->draft) : retention_in_effect(reader, a, p->repo);
    struct judge judge;
    unsigned done = 0;

    if (!rules)
        return;
    for (unsigned i = 0; i < rules->warning_count; i++)
        json_array_append_new(p->page.warnings, json_string(rules->warnings[i]));
    if (!*p->after)
        retention_advise(reader, a, rules->repo, rules->type, rules->given, p->page.warnings);
    const char **names = arena_alloc(a, PAGE_PACKAGES * sizeof *names);
    unsigned count = retention_packages(reader, a, rules, p->after, PAGE_PACKAGES, names);
    judge_init(&judge, &p->job, rules, time_settled(reader));
    judge.is_preview = true;
    judge.abandoned = &p->abandoned;
    judge.names_workloads = p->names_workloads;
    p->freed = freed_begin(&judge, a);
    struct image_need pause = image_retention_pause(reader, a);
    if (pause.summary && type_has_images(rules->type))
        json_array_append_new(p->page.warnings,
                              json_string(p->names_workloads ? pause.detail : pause.summary));
    if (cache_keeps_vanished(reader, rules->repo_id))
        json_array_append_new(p->page.warnings,
                              json_string("because of cache.keep_vanished, a run deletes only the listed "
                                          "files that the upstream still has"));
    while (done < count && p->going.count < PAGE_GOING && p->kept.count < PAGE_KEPT &&
           !atomic_load(&p->abandoned)) {
        judge_expect(&judge, names + done, count - done);
        package_add(p, &judge, names[done++]);
    }
    p->page.freed_bytes = freed_forecast(&p->freed);
    judge_release(&judge);
    if (done && (done < count || count == PAGE_PACKAGES))
        p->page.last = names[done - 1];
}

static void *thread_main(void *arg)
{
    struct preview *p = arg;
    struct worker *w = &p->job.worker;

    loop_init(&w->loop, "preview", -1);
    w->client = client_new(&w->loop);
    w->reader = meta_reader_open(cluster_data_dir(w->cluster), &p->why);
    if (w->reader)
        page_fill(p);
    else
        p->err = ERR_UNAVAILABLE;
    client_free(w->client);
    meta_reader_close(w->reader);
    loop_release(&w->loop);
    loop_post(&p->job.host->loop, &p->back);
    return NULL;
}

/* --- the worker's loop --- */

static void on_back(struct task *task)
{
    struct preview *p = container_of(task, struct preview, back);

    p->page.going = p->going.text.text;
    p->page.kept = p->kept.text.text;
    if (p->task.req)
        p->done(p->task.req, p->err, &p->why, &p->page);
    arena_release(&p->job.arena);
    task_free(&p->task);
    atomic_fetch_sub(&running, 1);
}

static void on_client_gone(void *preview)
{
    atomic_store(&((struct preview *)preview)->abandoned, true);
}

void retention_preview(struct http_request *req, const char *repo, const json_t *draft, const char *after,
                       bool all_kept, retention_page_cb *done)
{
    struct preview *p = task_begin(sizeof *p, req, on_client_gone);
    struct arena *a = &p->job.arena;
    pthread_t thread;

    arena_init(a);
    p->job.host = worker_of(req);
    p->job.worker.config = p->job.host->config;
    p->job.worker.cluster = p->job.host->cluster;
    p->back.run = on_back;
    p->repo = arena_strdup(a, repo);
    p->after = arena_strdup(a, after);
    p->draft = draft ? json_in(a, json_deep_copy(draft)) : NULL;
    p->all_kept = all_kept;
    p->names_workloads = may(req->principal, PERM_AGENT_READ);
    p->going.text = strbuf_in(a);
    p->kept.text = strbuf_in(a);
    p->page.warnings = json_in(a, json_array());
    p->done = done;
    if (atomic_fetch_add(&running, 1) < PREVIEWS_MAX && pthread_create(&thread, NULL, thread_main, p) == 0) {
        pthread_detach(thread);
        return;
    }
    p->err = fail(&p->why, ERR_UNAVAILABLE, "too many retention previews are running; try again");
    loop_post(&p->job.host->loop, &p->back);
}
