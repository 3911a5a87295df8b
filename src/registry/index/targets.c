/* SPDX-License-Identifier: Apache-2.0 */
/* Stores and loads the history of a document's moving names, and checks that a target is still available.
 * A *moving name* is a tag or a branch, and its *target* is the version to which it points. The *copy* is the
 * document as the proxy has stored it. pantera/registry/targets.h explains why a cooldown needs this.
 *
 * The history is a column of the copy's upstream row. It changes in the write that replaces the copy, and is
 * deleted with that row. The old copy is read, not the new one, so a document that never changes costs
 * nothing, and a copy counts even if it was cached before the cooldown was turned on. */
#include "src/registry/index/targets.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/http/tether.h"
#include "pantera/meta/artifacts/served_manifest.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/meta/repositories/settings.h"
#include "src/registry/index/earlier.h"
#include "src/registry/index/readers.h"
#include "src/registry/index/target_history.h"

#define CHECKED_COPIES ".targets/"

/* The SHA-256 of the proxy's copy. Returns false if the proxy has no copy. */
static bool copy_digest(struct worker *w, const struct repo *proxy, const char *path, char ret_hex[65])
{
    struct warm_entry *entry;

    if (entry_get(w->registry, proxy->id, path, &entry) != OK)
        return false;
    hex_encode(entry->row.digests.sha256, sizeof entry->row.digests.sha256, ret_hex);
    warm_release(entry);
    return true;
}

const char *registry_target_history(struct worker *w, struct arena *a, const struct repo *member,
                                    const struct document *d)
{
    char hex[65];

    if (repository_kind(member) != REPO_PROXY || !d->package ||
        !policy_has_cooldown(w->registry, member, d->package))
        return NULL;
    const char *history = upstream_former_targets(w->reader, a, member->id, d->path);
    if (history || !d->digest_folder)
        return history;
    /* A tag can have moved before its history began. The copy that is kept for outages tells from where. */
    if (!copy_digest(w, member, arena_printf(a, EARLIER_COPIES "%s", d->path), hex))
        return NULL;
    struct target earlier = { .name = ONLY_NAME, .version = arena_printf(a, "sha256:%s", hex) };
    return target_history_add(a, NULL, (struct targets){ &earlier, 1 }, &(struct cooldown_rule){ 0 },
                              clock_wall_ms());
}

/* --- noting the targets of the old copy: targets_note → on_copy_read → note_run (pool) → on_noted --- */

struct target_note {
    struct work work;
    struct source *copy;
    struct cooldown_rule rule;
    int64_t checked_ms;
    const char *history;
    json_t *args; /* of the write that replaces the copy; on_noted adds the new history to them */
    void (*done)(void *arg);
    void *arg;
};

/* If the old copy cannot be read, the history stays as it is. */
static void note_run(struct work *work)
{
    struct target_note *n = container_of(work, struct target_note, work);
    struct target list[TARGET_NAMES_MAX] = { 0 };
    struct targets found = { .list = list };
    struct why why;

    if (n->copy->outcome.err != OK ||
        reader_targets(n->copy, list, TARGET_NAMES_MAX, &found.count, &why) != OK)
        return;
    for (unsigned i = 0; i < found.count; i++)
        list[i].seen_ms = n->checked_ms;
    n->history = target_history_add(&n->copy->arena, n->history, found, &n->rule, clock_wall_ms());
}

static void on_noted(struct work *work)
{
    struct target_note *n = container_of(work, struct target_note, work);

    json_object_set_new(n->args, "former_targets", json_pack("s?", n->history));
    source_free(n->copy);
    n->done(n->arg);
    free(n);
}

static void on_copy_read(struct source *copy, void *note)
{
    struct target_note *n = note;
    const struct repo *proxy = repo_ref_get(copy->worker->registry, &copy->repo);

    n->copy = copy;
    if (proxy)
        n->history = registry_target_history(copy->worker, &copy->arena, proxy, copy->document);
    work_submit_parser(WORK_INDEXES, sources_input(&copy->pub, 1), &n->work, &copy->worker->loop, note_run,
                       on_noted);
}

void targets_note(struct worker *w, const struct repo *proxy, const struct document *d, int64_t checked_ms,
                  json_t *args, void (*done)(void *arg), void *arg)
{
    char hex[65];
    bool has_copy = copy_digest(w, proxy, d->path, hex);

    if (has_copy && strcmp(hex, json_get_text(args, "sha256")) == 0) { /* No name has moved. */
        done(arg);
        return;
    }
    if (!has_copy || !d->package || !policy_has_cooldown(w->registry, proxy, d->package)) {
        json_object_set_new(args, "former_targets", json_null()); /* A gap could hide a rollback. */
        done(arg);
        return;
    }
    struct policy_view *policy = policy_view_get(w->registry, proxy, d->package);
    struct target_note *n = calloc(1, sizeof *n);
    check(n != NULL);
    *n = (struct target_note){
        .rule = policy->rule, .checked_ms = checked_ms, .args = args, .done = done, .arg = arg
    };
    policy_view_release(policy);
    source_read_bare(w, proxy, d, on_copy_read, n);
}

/* --- recording what clients got --- */

void registry_target_served(struct http_request *req, const struct repo *repo, const char *path)
{
    struct worker *w = worker_of(req);

    if (req->explanation || w->registry->closing)
        return;
    for (const struct repo **member = registry_members(w->registry, &req->arena, repo, REPO_PROXY); *member;
         member++) {
        if (!manifest_awaits_client(w->reader, (*member)->id, path))
            continue;
        json_t *args = json_pack("{s:I, s:s}", "repo_id", (json_int_t)(*member)->id, "path", path);
        struct proposal *p = malloc(sizeof *p);
        check(p != NULL);
        *p = (struct proposal){
            .op = "manifest.served", .args = args, .home = &w->loop, .on_done = proposal_discard
        };
        cluster_propose(w->cluster, p);
    }
}

int64_t registry_target_served_ms(struct http_request *req, const struct repo *repo, const char *path)
{
    struct worker *w = worker_of(req);
    int64_t first_ms = 0;

    for (const struct repo **member = registry_members(w->registry, &req->arena, repo, REPO_PROXY); *member;
         member++) {
        int64_t served_ms = manifest_served_ms(w->reader, (*member)->id, path);
        if (served_ms && (!first_ms || served_ms < first_ms))
            first_ms = served_ms;
    }
    return first_ms;
}

/* --- checking a target --- */

bool registry_is_cut_off(const struct repo *proxy, const char *path)
{
    return proxy->settings->offline || path_is_stale(proxy->id, path);
}

struct target_check {
    struct http_request *req; /* NULL: it has ended */
    struct arena arena;
    struct document target;
    struct members members; /* of a survey */
    target_probe_cb *probed;
    target_survey_cb *surveyed;
    void *arg;
};

static struct target_check *target_check_new(struct http_request *req, const struct document *d, void *arg)
{
    struct target_check *c = tether_new(sizeof *c);

    tether_tie(c, req, &c->req);
    arena_init(&c->arena);
    c->target = document_copy(&c->arena, d);
    c->arg = arg;
    return c;
}

static void target_check_free(struct target_check *c, struct source *s)
{
    source_free(s);
    arena_release(&c->arena);
    tether_free(c);
}

static void on_probed(struct source *s, void *arg)
{
    struct target_check *c = arg;

    if (c->req)
        c->probed(s->outcome.err == OK && !s->stale, c->arg);
    target_check_free(c, s);
}

/* Opens a second copy that expires, so that a 404 leaves the target's own copy alone. */
void registry_target_probe(struct http_request *req, const struct repo *proxy, const struct document *d,
                           target_probe_cb *done, void *arg)
{
    struct target_check *c = target_check_new(req, d, arg);

    c->target.path = arena_printf(&c->arena, CHECKED_COPIES "%016llx-%s",
                                  (unsigned long long)hash_text(d->path), path_file_name(d->path));
    c->target.forever = false;
    c->probed = done;
    (void)source_open(worker_of(req), proxy, &c->target, auth_caller_id(req), on_probed, c);
}

static void on_surveyed(struct source *s, json_t *files)
{
    struct target_check *c = s->arg;

    if (c->req)
        c->surveyed(json_in(&c->req->arena, json_incref(files)), c->arg);
    target_check_free(c, s);
}

void registry_target_survey(struct http_request *req, const struct repo *repo, const struct repo *proxy,
                            const struct document *d, target_survey_cb *done, void *arg)
{
    struct target_check *c = target_check_new(req, d, arg);

    c->surveyed = done;
    members_of(worker_of(req)->registry, &c->arena, repo, d->package, d->owns, &c->members);
    content_check(source_new(worker_of(req), proxy, &c->target, 0, NULL, c), &c->members, on_surveyed);
}
