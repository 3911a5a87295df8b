/* SPDX-License-Identifier: Apache-2.0 */
/* Hands the durable, verified bytes of an import to the repository's
 * format. The format names them in a commit that also marks the import's key as used
 * (commit_imported). The import goes on if the client disconnects. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/registry/reach.h"
#include "src/registry/write/staging.h"

static enum err record_make(struct imported *m, const char *owner, json_t *session, struct why *why)
{
    m->record = stage_args(m->stage, m->path, NULL);
    if (!m->record)
        return fail(why, ERR_BAD_REQUEST, "the path is not valid UTF-8");
    json_object_set_new(m->record, "repo_id", json_integer(m->repo.id));
    json_object_set_new(m->record, "owner", owner ? json_string(owner) : json_null());
    json_object_set(m->record, "session", session);
    return OK;
}

void imported_begin(struct http_request *req, const struct imported_order *o, struct stage *s)
{
    struct imported *m = tether_new(sizeof *m);
    int64_t now = clock_wall_ms();
    struct why why = { "" };
    enum err e;

    arena_init(&m->arena);
    m->worker = worker_of(req);
    m->repo = *o->repo;
    m->path = arena_strdup(&m->arena, o->path);
    m->content_type = o->content_type ? arena_strdup(&m->arena, o->content_type) : NULL;
    m->by = arena_strdup(&m->arena, o->owner ? o->owner : "");
    m->reach = reach_copy(&m->arena, req->reach);
    m->made_ms = o->made_ms >= 0 && o->made_ms < now ? o->made_ms : now;
    m->stage = s;
    m->result = (struct registry_put_result){ .size = stage_size(s), .digests = *stage_digests(s) };
    memcpy(m->result.etag, stage_etag(s), strlen(stage_etag(s)) + 1);
    m->done = o->done;
    tether_tie(m, req, &m->req);
    if ((e = record_make(m, o->owner, o->session, &why)))
        imported_end(m, e, &why);
    else
        o->take(m);
}

const struct repo *imported_repo(struct imported *m)
{
    return repo_ref_get(m->worker->registry, &m->repo);
}

void imported_end(struct imported *m, enum err e, const struct why *why)
{
    struct why text = why ? *why : (struct why){ "" };

    stage_drop(m->stage);
    if (m->req) {
        m->result.created = !m->already;
        m->result.already = m->already;
        m->result.omitted = m->omitted;
        m->done(m->req, e, &text, e ? NULL : &m->result);
    }
    json_decref(m->record);
    arena_release(&m->arena);
    tether_free(m);
}
