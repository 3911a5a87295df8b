/* SPDX-License-Identifier: Apache-2.0 */
/* Stores a request's body as an artifact.
 *
 *   RECEIVE ──→ COMMIT ──→ (freed)        RECEIVE → (freed) on failure
 *
 *   RECEIVE waits until the bytes are durable (stage_body.c), then compares size and digests
 *   COMMIT  waits on artifact.put; an import goes to its format instead (import.c)
 *
 * If the client disconnects before COMMIT, the bytes are dropped. From COMMIT on the operation
 * finishes, but without a reply. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/http/record.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/hiding.h"
#include "pantera/registry/if_match.h"
#include "pantera/registry/put_stage.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/task.h"
#include "src/registry/write/staging.h"

struct put { /* for COMMIT; outlives the request */
    struct request_task task;
    struct stage *stage;
    registry_put_cb *done;
    struct proposal proposal;
    struct registry_put_result result;
};

struct receive { /* what the client asked for; the request's memory */
    struct repo_ref repo;
    int64_t made_ms;
    const char *path, *content_type, *owner, *op;
    void (*take)(struct imported *m);
    json_t *session;
    struct put_condition condition;
    struct digest_values expected;
    int64_t size; /* -1: not announced */
    registry_put_cb *done;
};

/* --- COMMIT --- */

static void on_committed(struct proposal *proposal)
{
    struct put *p = proposal->arg;
    enum err e = proposal->err;

    if (!e) {
        p->result.created = json_is_true(json_object_get(proposal->result, "created"));
        p->result.already = json_is_true(json_object_get(proposal->result, "already"));
        stage_named(p->stage);
    } else {
        if (e == ERR_UNAVAILABLE)
            stage_worthless(p->stage);
        stage_drop(p->stage);
    }
    json_decref(proposal->result);
    if (p->task.req) {
        p->done(p->task.req, e, &proposal->why, e ? NULL : &p->result);
    }
    task_free(&p->task);
}

static void result_of(const struct stage *s, struct registry_put_result *ret)
{
    *ret = (struct registry_put_result){ .size = stage_size(s), .digests = *stage_digests(s) };
    memcpy(ret->etag, stage_etag(s), strlen(stage_etag(s)) + 1);
}

static void put_commit(struct http_request *req, const struct receive *r, struct stage *s, json_t *args)
{
    struct put *p = task_new(sizeof *p, req, NULL);
    const struct repo *repo = repo_ref_get(p->task.worker->registry, &r->repo);

    if (repo)
        registry_warn_if_hiding(req, repo, r->path, NULL);
    p->stage = s;
    p->done = r->done;
    result_of(s, &p->result);
    json_object_set_new(args, "repo_id", json_integer(r->repo.id));
    json_object_set_new(args, "owner", r->owner ? json_string(r->owner) : json_null());
    json_object_set_new(args, "if_sha256",
                        r->condition.if_sha256 ? json_string(r->condition.if_sha256) : json_null());
    json_object_set_new(args, "if_absent", json_boolean(r->condition.if_absent));
    if (r->session)
        json_object_set(args, "session", r->session);
    json_object_set_new(args, "_audit", audit_envelope(req));
    p->proposal = (struct proposal){
        .op = r->op, .args = args, .home = &p->task.worker->loop, .on_done = on_committed, .arg = p
    };
    record_wait(req, WAIT_COMMIT);
    cluster_propose(p->task.worker->cluster, &p->proposal);
}

/* --- RECEIVE --- */

/* RFC 9530 §2 leaves the status open. We send 422 if the bytes differ from what was announced. */
static enum err put_compare(const struct receive *r, const struct stage *s, struct why *why)
{
    if (r->size >= 0 && r->size != stage_size(s))
        return fail(why, ERR_DIGEST_MISMATCH, "Size mismatch: expected %lld got %lld", (long long)r->size,
                    (long long)stage_size(s));
    return announced_compare(&r->expected, stage_digests(s), why);
}

static void put_give(struct http_request *req, const struct receive *r, struct stage *s)
{
    const struct imported_order o = {
        .repo = &r->repo,
        .path = r->path,
        .content_type = r->content_type,
        .owner = r->owner,
        .made_ms = r->made_ms,
        .session = r->session,
        .take = r->take,
        .done = r->done,
    };

    imported_begin(req, &o, s);
}

static void on_received(struct http_request *req, struct stage *s, enum err e, const struct why *why,
                        void *arg)
{
    struct receive *r = arg;
    struct registry_put_result result;
    struct why text = { "" };
    json_t *args;

    if (e) {
        r->done(req, e, why, NULL);
    } else if ((e = put_compare(r, s, &text))) {
        result_of(s, &result);
        stage_drop(s);
        r->done(req, e, &text, &result);
    } else if (r->take) {
        put_give(req, r, s);
    } else if (!(args = stage_args(s, r->path, r->content_type))) { /* not UTF-8 */
        stage_drop(s);
        r->done(req, ERR_BAD_REQUEST, &(struct why){ "Content-Type is not valid UTF-8" }, NULL);
    } else {
        put_commit(req, r, s, args);
    }
}

static enum err put_check(struct http_request *req, const struct repo *repo, struct receive *r,
                          const struct digest_values *expected, struct why *why)
{
    int64_t max = repo->settings->content_length_max;
    enum err e;

    if (strlen(r->path) > LIMIT_PATH)
        return fail(why, ERR_URI_TOO_LONG, "the path is longer than %d bytes", LIMIT_PATH);
    if (max > 0 && req->content_length > max)
        return fail(why, ERR_TOO_BIG, "the upload exceeds the repository's limit of %lld bytes",
                    (long long)max);
    if ((e = announced_digests(req, &req->arena, &r->expected, why)) ||
        (e = announced_add(&r->expected, expected, why)))
        return e;
    if (r->take && (http_header(req, "if-match") || http_header(req, "if-none-match")))
        return fail(why, ERR_BAD_REQUEST,
                    "If-Match and If-None-Match are not supported for imports into this repository");
    return put_condition_read(req, &req->arena, &r->condition, why);
}

static struct receive *receive_new(struct http_request *req, const struct repo *repo, const char *path,
                                   const char *content_type, const struct registry_put_order *order,
                                   registry_put_cb *done)
{
    struct arena *a = &req->arena;
    struct receive *r = arena_alloc(a, sizeof *r);
    const char *owner = order->owner ? order->owner : req->user;

    *r = (struct receive){
        .repo = repo_ref_of(repo),
        .path = arena_strdup(a, path),
        .op = order->op,
        .session = order->session,
        .take = order->take,
        .made_ms = order->made_ms,
        .content_type = content_type ? arena_strdup(a, content_type) : NULL,
        .owner = owner ? arena_strdup(a, owner) : NULL,
        .size = order->size,
        .done = done,
    };
    if (order->session)
        json_in(a, order->session);
    /* With `take`, the format finds the package in the bytes, and the publication checks it. */
    return r;
}

void registry_put_stage(struct http_request *req, const struct repo *repo, const char *path, struct stage *s,
                        const struct registry_put_order *order, registry_put_cb *done)
{
    struct receive *r = receive_new(req, repo, path, NULL, order, done);
    struct why why = { "" };

    if (order->take || reach_has(req->reach, path, NULL)) {
        r->expected = order->expected;
        on_received(req, s, OK, NULL, r);
        return;
    }
    stage_drop(s);
    done(req, reach_refusal(req->reach, req, path, &why), &why, NULL);
}

void registry_put_as(struct http_request *req, const struct repo *repo, const char *path,
                     const char *content_type, unsigned digest_kinds, const struct registry_put_order *order,
                     registry_put_cb *done)
{
    struct receive *r = receive_new(req, repo, path, content_type, order, done);
    struct why why = { "" };
    enum err e;

    if (!order->take && !reach_has(req->reach, path, NULL))
        done(req, reach_refusal(req->reach, req, path, &why), &why, NULL);
    else if ((e = put_check(req, repo, r, &order->expected, &why)))
        done(req, e, &why, NULL);
    else
        stage_receive(req, repo, -1, digest_kinds | r->expected.kinds, r->take != NULL, NULL, on_received, r);
}

void registry_put(struct http_request *req, const struct repo *repo, const char *path,
                  const char *content_type, unsigned digest_kinds, registry_put_cb *done)
{
    registry_put_as(req, repo, path, content_type, digest_kinds,
                    &(struct registry_put_order){ .op = "artifact.put", .size = -1 }, done);
}
