/* SPDX-License-Identifier: Apache-2.0 */
/* What the projects and the proxies hold, and the deletion of what nobody needs. */
#include <string.h>

#include "api/dialects/denia/denia.h"
#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/repositories/read_only.h"
#include "pantera/meta/repositories/store_usage.h"
#include "pantera/meta/setting.h"
#include "pantera/registry/evict.h"
#include "pantera/registry/parts.h"
#include "pantera/registry/search_job.h"
#include "pantera/registry/task.h"

/* --- the tags of all images. Reads on the thread pool --- */

struct tags {
    struct page page;
    const char *type;
    struct repo_tags {
        struct artifact_version *list;
        unsigned count;
    } * repos; /* in the order of the job's */
    int64_t total;
};

static void tags_read(struct search_job *j, struct meta_reader *r)
{
    struct tags *t = j->arg;
    int64_t skip = t->page.page * t->page.size, room = t->page.size, total;
    t->repos = arena_alloc(&j->arena, (j->repo_count + 1) * sizeof *t->repos);
    for (unsigned i = 0; i < j->repo_count; i++) {
        struct repo_tags *repo = &t->repos[i];
        *repo = (struct repo_tags){ 0 };
        if (strcmp(j->repos[i].type, t->type) != 0)
            continue;
        repo->list = arena_alloc(&j->arena, (size_t)(room + 1) * sizeof *repo->list);
        repo->count =
            artifact_versions(r, &j->arena, j->repos[i].id, skip, (unsigned)room, repo->list, &total);
        t->total += total;
        room -= repo->count;
        skip = skip > total ? skip - total : 0;
    }
}

static void image_add(struct arena *a, const char *repo, const struct artifact_version *v, json_t *all)
{
    json_t *last = json_array_get(all, json_array_size(all) - 1);
    const char *name = arena_printf(a, "%s/%s", repo, v->name);
    char digest[65], updated[32];
    if (!last || strcmp(json_string_value(json_object_get(last, "repository")), name) != 0) {
        last = json_pack("{s:s, s:s, s:s, s:s, s:s, s:[]}", "project_id", repo, "project_name", repo,
                         "service_id", v->name, "service_name", v->name, "repository", name, "tags");
        json_array_append_new(all, last);
    }
    hex_encode(v->sha256, 32, digest);
    json_array_append_new(json_object_get(last, "tags"),
                          json_pack("{s:s, s:s+, s:I, s:s}", "tag", v->version, "digest", "sha256:", digest,
                                    "size", (json_int_t)v->size, "updated_at",
                                    clock_rfc3339(v->modified_ms, updated)));
}

static void tags_done(struct search_job *j)
{
    const struct tags *t = j->arg;
    json_t *all = json_array();
    for (unsigned i = 0; i < j->repo_count; i++)
        for (unsigned n = 0; n < t->repos[i].count; n++)
            image_add(&j->arena, j->repos[i].name, &t->repos[i].list[n], all);
    dialect_reply_list(j->req, &t->page, all, t->total);
}

void denia_images_list(struct http_request *req)
{
    struct search_job *j = search_job_new(req, NULL);
    if (!j)
        return;
    struct tags *t = arena_alloc(&j->arena, sizeof *t);
    *t = (struct tags){ .type = arena_strdup(&j->arena, denia_type(req, false)) };
    api_page(req, LIST_MOST, &t->page);
    j->arg = t;
    search_job_start(j, req, tags_read, tags_done);
}

/* --- sizes, and the last deletion --- */

#define SWEEPS_SETTING "sweeps" /* {"hosted" or "cache": {"at": time, "bytes", "files"}} */

struct status {
    bool cache;
    const char *type;
    struct artifact_sum sum;
    const struct parts_collected *swept; /* by this request, or NULL */
};

static void status_read(struct search_job *j, struct meta_reader *r)
{
    struct status *s = j->arg;
    for (unsigned i = 0; i < j->repo_count; i++) {
        struct artifact_sum one;
        if (strcmp(j->repos[i].type, s->type) != 0)
            continue;
        artifact_sum(r, j->repos[i].id, &one);
        s->sum.files += one.files;
        s->sum.bytes += one.bytes;
        s->sum.packages += one.packages;
        if (one.oldest_ms && (!s->sum.oldest_ms || one.oldest_ms < s->sum.oldest_ms))
            s->sum.oldest_ms = one.oldest_ms;
    }
}

static json_t *status_json(struct http_request *req, const struct status *s)
{
    const json_t *last =
        json_object_get(setting_now(worker_of(req)->reader, SWEEPS_SETTING), s->cache ? "cache" : "hosted");
    json_int_t files = (json_int_t)s->sum.files, bytes = (json_int_t)s->sum.bytes;
    json_t *body =
        s->cache
            ? json_pack(
                  "{s:I, s:I, s:o, s:O?}", "entries", files, "total_bytes", bytes, "oldest_entry_age_secs",
                  s->sum.oldest_ms ? json_integer((clock_wall_ms() - s->sum.oldest_ms) / 1000) : json_null(),
                  "last_gc_deleted_entries", json_object_get(last, "files"))
            : json_pack("{s:I, s:I, s:I}", "repositories", (json_int_t)s->sum.packages, "blobs", files,
                        "total_bytes", bytes);
    json_object_update_new(body, json_pack("{s:O?, s:O?}", "last_gc_at", json_object_get(last, "at"),
                                           "last_gc_deleted_bytes", json_object_get(last, "bytes")));
    if (s->swept)
        json_object_update_new(
            body, json_pack("{s:I, s:I, s:I}", s->cache ? "scanned_entries" : "scanned_blobs",
                            (json_int_t)s->swept->seen, s->cache ? "deleted_entries" : "deleted_blobs",
                            (json_int_t)s->swept->deleted, "deleted_bytes", (json_int_t)s->swept->bytes));
    return body;
}

static void status_done(struct search_job *j)
{
    reply_json(j->req, 200, status_json(j->req, j->arg));
}

static void status(struct http_request *req, bool cache, const struct parts_collected *swept)
{
    struct search_job *j = search_job_new(req, NULL);
    if (!j)
        return;
    struct status *s = arena_alloc(&j->arena, sizeof *s);
    *s = (struct status){ .cache = cache,
                          .type = arena_strdup(&j->arena, denia_type(req, cache)),
                          .swept = swept };
    j->arg = s;
    search_job_start(j, req, status_read, status_done);
}

void denia_registry_status(struct http_request *req)
{
    status(req, false, NULL);
}

void denia_cache_status(struct http_request *req)
{
    status(req, true, NULL);
}

/* --- deleting: one repository after the other --- */

enum { HOUR = 3600, WEEK = 7 * 24 * HOUR, AGE_MAX = 50 * 365 * 24 * HOUR };

struct collection {
    struct parts_collected sum;
    const char *type, **repos;
    unsigned count, at;
    int64_t before_ms;
    bool cache;
};

static void recorded(struct http_request *req, json_t *result)
{
    const struct collection *c = req->context;
    status(req, c->cache, &c->sum);
}

static void next(struct http_request *req, enum err e, const struct why *why);

/* The cleanup of one repository, which can outlive the request. */
struct cleanup {
    struct request_task task;
    struct eviction *eviction; /* only in a proxy */
    int64_t seen;
};

static void on_cleaned(enum err e, const struct why *why, const struct parts_collected *sum, void *arg)
{
    struct cleanup *cleanup = arg;
    struct http_request *req = cleanup->task.req;
    if (req) {
        struct collection *c = req->context;
        c->sum.seen += sum->seen;
        c->sum.deleted += sum->deleted;
        c->sum.bytes += sum->bytes;
    }
    task_free(&cleanup->task);
    if (req)
        next(req, e, why);
}

static void on_eviction_step(enum err e, const struct why *why, void *arg)
{
    struct cleanup *cleanup = arg;
    if (e == OK && cleanup->task.req && !eviction_is_finished(cleanup->eviction)) {
        eviction_step(cleanup->eviction, on_eviction_step, cleanup);
        return;
    }
    struct eviction_sum sum = eviction_sum(cleanup->eviction);
    on_cleaned(e, why, &(struct parts_collected){ cleanup->seen, sum.files, sum.bytes }, cleanup);
}

static void cleanup_begin(struct http_request *req, const struct repo *repo)
{
    const struct collection *c = req->context;
    struct cleanup *cleanup = task_new(sizeof *cleanup, req, repo);
    struct request_task *task = &cleanup->task;
    if (!c->cache) {
        parts_collect(task->worker, &(struct parts_order){ .repo = task->repo,
                                                           .unnamed_before_ms = c->before_ms,
                                                           .done = on_cleaned,
                                                           .arg = cleanup });
        return;
    }
    const struct eviction_order order = {
        .repo_ids = json_in(&task->arena, json_pack("[I]", (json_int_t)repo->id)),
        .bytes = INT64_MAX,
        .fetched_until_ms = c->before_ms,
    };
    cleanup->seen = repository_file_count(task->worker->reader, repo->id);
    cleanup->eviction = eviction_new(task->worker, &task->arena, &order);
    on_eviction_step(OK, NULL, cleanup);
}

/* NULL: it has been deleted, or is read-only. */
static const struct repo *writable_repo(struct worker *w, const char *name)
{
    const struct repo *repo = registry_repo(w->registry, name);
    return repo && read_only_check(w->reader, repo->id, NULL) == OK ? repo : NULL;
}

static void next(struct http_request *req, enum err e, const struct why *why)
{
    struct collection *c = req->context;
    const struct repo *repo = NULL;
    char now[32];
    if (e && e != ERR_NOT_FOUND) { /* NOT_FOUND: the repository has just been deleted */
        reply_fail(req, e, why);
        return;
    }
    while (!repo && c->at < c->count)
        repo = writable_repo(worker_of(req), c->repos[c->at++]);
    if (repo)
        cleanup_begin(req, repo);
    else if (!c->count && !may(req->principal, PERM_ADMIN))
        recorded(req, NULL); /* the caller may delete nowhere, so there is no deletion to record */
    else
        api_propose(req, "setting.merge",
                    json_pack("{s:s, s:{s:{s:s, s:I, s:I}}, s:s}", "name", SWEEPS_SETTING, "patch",
                              c->cache ? "cache" : "hosted", "at", clock_rfc3339(clock_wall_ms(), now),
                              "bytes", (json_int_t)c->sum.bytes, "files", (json_int_t)c->sum.deleted, "by",
                              principal_of(req)->name),
                    recorded);
}

struct choice {
    struct http_request *req;
    struct collection *collection;
};

static void choose(const char *name, const char *type, void *arg)
{
    const struct choice *chosen = arg;
    struct collection *c = chosen->collection;
    if (strcmp(type, c->type) != 0 || !may_repo(chosen->req->principal, name, REPO_DELETE))
        return;
    c->repos = arena_grow(&chosen->req->arena, c->repos, c->count, sizeof *c->repos);
    c->repos[c->count++] = arena_strdup(&chosen->req->arena, name);
}

static void collect(struct http_request *req, bool cache)
{
    struct collection *c = arena_alloc(&req->arena, sizeof *c);
    struct choice chosen = { req, c };
    const char *age = query_get(&req->arena, req->query, "min_age_secs");
    struct why why;
    if (query_check(&req->arena, req->query, &why) != OK ||
        (age && (!*age || age[strspn(age, "0123456789")]))) {
        fail(&why, ERR_BAD_REQUEST, "min_age_secs must be a whole number of seconds, such as 86400");
        reply_fail(req, ERR_BAD_REQUEST, &why);
        return;
    }
    *c = (struct collection){ .type = denia_type(req, cache), .cache = cache };
    c->before_ms = clock_wall_ms() - 1000ll * query_number(&req->arena, req->query, "min_age_secs",
                                                           cache ? WEEK : HOUR, AGE_MAX);
    req->context = c;
    registry_each(worker_of(req)->registry, choose, &chosen);
    next(req, OK, NULL);
}

void denia_registry_gc(struct http_request *req)
{
    collect(req, false);
}

void denia_cache_gc(struct http_request *req)
{
    collect(req, true);
}
