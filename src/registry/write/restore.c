/* SPDX-License-Identifier: Apache-2.0 */
/* Puts deleted files back (pantera/registry/restore.h). */
#include "pantera/registry/restore.h"

#include <stdlib.h>

#include "pantera/meta/artifacts/deleted.h"
#include "src/registry/write/staging.h"

enum { FILES = 200 }; /* of one request */

struct restoring { /* the request's memory; during imports, also req->context */
    struct http_request *req;
    struct repo_ref repo;
    const struct restore_way *way;
    const struct deleted_row *rows;
    unsigned count, at;
    struct restored result;
    registry_restored_cb *done;
};

static void restore_end(enum err e, const struct why *why, void *arg)
{
    const struct restoring *r = arg;

    r->done(r->req, e, why, &r->result);
}

/* --- by row --- */

struct rows_back { /* outlives the request */
    struct http_request *req;
    struct restoring *restoring;
};

static void on_rows_back(enum err e, const struct why *why, void *arg)
{
    const struct rows_back b = *(struct rows_back *)arg;

    tether_free(arg);
    if (b.req)
        restore_end(e == ERR_PRECONDITION ? ERR_CONFLICT : e, why, b.restoring);
}

static void rows_restore(struct restoring *r, const struct repo *repo)
{
    r->result.files = r->count;
    if (r->way->restore) {
        r->way->restore(r->req, repo, r->way, r->rows, r->count, restore_end, r);
        return;
    }
    if (r->way->is_dry_run) {
        restore_end(OK, NULL, r);
        return;
    }
    struct commit *c = commit_new(worker_of(r->req), repo, r->req);
    struct rows_back *b = tether_new(sizeof *b);
    for (unsigned i = 0; i < r->count; i++)
        commit_restore(c, r->rows[i].path);
    commit_restore_from(c, r->way->choice);
    b->restoring = r;
    tether_tie(b, r->req, &b->req);
    commit_run(c, on_rows_back, b);
}

/* --- by import --- */

static void next_import(struct http_request *req);

static void on_imported(struct http_request *req, enum err e, const struct why *why,
                        const struct registry_put_result *result)
{
    struct restoring *r = req->context;
    struct why text;

    (void)result;
    if (e) {
        fail(&text, e, "cannot restore '%.200s': %.250s", r->rows[r->at - 1].path, why_text(why, e));
        restore_end(e, &text, r);
        return;
    }
    r->result.files++;
    next_import(req);
}

struct adoption { /* outlives the request */
    struct http_request *req;
};

static void on_adopted(struct stage *s, enum err e, const struct why *why, void *arg)
{
    struct adoption *a = arg;
    struct http_request *req = a->req;

    tether_free(a);
    if (!req || e) {
        stage_drop(s);
        if (req)
            restore_end(e, why, req->context);
        return;
    }
    const struct restoring *r = req->context;
    const struct deleted_row *row = &r->rows[r->at - 1];
    struct imported_order o = {
        .repo = &r->repo,
        .path = row->path,
        .content_type = row->content_type,
        .owner = row->owner,
        .made_ms = row->created_ms,
        .session = json_pack("{s:s, s:s, s:b, s:b, s:I, s:s*}", "key",
                             arena_printf(&req->arena, "restored file %lld", (long long)row->id), "repo_type",
                             "restored", "told", 0, "metadata_only", 0, "created_ms",
                             (json_int_t)row->created_ms, "by", req->user),
        .take = r->way->import,
        .done = on_imported,
    };
    imported_begin(req, &o, s);
    json_decref(o.session);
}

/* Skips files that the format makes itself: they come back with the file that they belong to. */
static bool is_wanted(struct http_request *req, const struct repo *repo, const struct deleted_row *row)
{
    const struct restoring *r = req->context;
    struct registry_stat stat;

    return !row->hidden && (!r->way->importable || !r->way->importable(repo, row->path, NULL)) &&
           registry_stat(worker_of(req)->registry, &req->arena, repo, row->path, &stat) != OK;
}

static void next_import(struct http_request *req)
{
    struct restoring *r = req->context;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &r->repo);
    const struct deleted_row *row;
    struct adoption *a;
    struct why why;

    while (repo && r->at < r->count && !is_wanted(req, repo, &r->rows[r->at]))
        r->at++;
    if (!repo || r->at == r->count) {
        restore_end(repo ? OK : ERR_NOT_FOUND, NULL, r);
        return;
    }
    row = &r->rows[r->at++];
    if (~row->digests.kinds & r->way->digests) {
        fail(&why, ERR_CONFLICT, "'%.200s' is missing a required checksum; upload it again", row->path);
        restore_end(ERR_CONFLICT, &why, r);
        return;
    }
    a = tether_new(sizeof *a);
    tether_tie(a, req, &a->req);
    stage_adopt(worker_of(req), row->store, row->key, row->size, &row->digests, on_adopted, a);
}

/* --- reading a deleted file --- */

struct reading {
    struct stage *stage;
    stage_look_fn *look;
    stage_looked_cb *done;
    void *arg;
};

static void on_looked(enum err e, const struct why *why, void *arg)
{
    struct reading *r = arg;

    stage_drop(r->stage);
    r->done(e, why, r->arg);
    free(r);
}

/* Pool thread. */
static enum err look_on(int fd, struct why *why, void *arg)
{
    const struct reading *r = arg;

    return r->look(fd, why, r->arg);
}

static void on_read_adopted(struct stage *s, enum err e, const struct why *why, void *arg)
{
    struct reading *r = arg;

    r->stage = s;
    if (e) {
        on_looked(e, why, r);
        return;
    }
    s->tells_lost = true;
    stage_look(s, INT64_MAX, look_on, on_looked, r);
}

void registry_look_deleted(struct worker *w, const struct deleted_row *row, stage_look_fn *look,
                           stage_looked_cb *done, void *arg)
{
    struct reading *r = calloc(1, sizeof *r);

    check(r != NULL);
    *r = (struct reading){ NULL, look, done, arg };
    stage_adopt(w, row->store, row->key, row->size, &row->digests, on_read_adopted, r);
}

bool registry_look_deleted_at(struct worker *w, struct arena *a, const struct repo *repo, const char *path,
                              stage_look_fn *look, stage_looked_cb *done, void *arg)
{
    struct deleted_row row;

    if (deleted_before(w->reader, a, repo->id, path, INT64_MAX, &row) != OK)
        return false;
    registry_look_deleted(w, &row, look, done, arg);
    return true;
}

bool registry_deleted_serves_pushes(struct worker *w, const struct repo *repo, const char *path)
{
    return deleted_serves_pushes(w->reader, repo->id, path);
}

json_t *registry_deleted_tags(struct worker *w, struct arena *a, const struct repo *repo,
                              const char *manifest)
{
    return deleted_tags_of(w->reader, a, repo->id, manifest);
}

/* --- entrance --- */

static struct restoring *restoring_begin(struct http_request *req, const struct repo *repo,
                                         const struct restore_way *way, const struct deleted_row *rows,
                                         unsigned count, registry_restored_cb *done)
{
    struct restoring *r = arena_alloc(&req->arena, sizeof *r);

    *r = (struct restoring){ .req = req,
                             .repo = repo_ref_of(repo),
                             .way = way,
                             .rows = rows,
                             .count = count,
                             .result.way = way,
                             .done = done };
    return r;
}

void registry_restore_rows(struct http_request *req, const struct repo *repo, const struct restore_way *way,
                           const struct deleted_row *rows, unsigned count, registry_restored_cb *done)
{
    rows_restore(restoring_begin(req, repo, way, rows, count, done), repo);
}

void registry_restore(struct http_request *req, const struct repo *repo, const char *path,
                      const struct restore_way *way, registry_restored_cb *done)
{
    struct deleted_row *rows = arena_alloc(&req->arena, FILES * sizeof *rows);
    struct worker *w = worker_of(req);
    unsigned count =
        deleted_list(w->reader, &req->arena, repo->id, path, way->choice.deleted_id, FILES, rows);
    struct restoring *r = restoring_begin(req, repo, way, rows, count, done);
    struct why why = { "" };
    enum err e = OK;

    req->context = r;
    r->result.more = count == FILES;
    if (!cluster_current(w->cluster))
        e = ERR_NOT_CURRENT;
    else if (!r->count)
        e = fail(&why, ERR_NOT_FOUND, "no restorable files found at '%.200s'", path);
    if (e)
        restore_end(e, &why, r);
    else if (way->import)
        next_import(req);
    else
        rows_restore(r, repo);
}
