/* SPDX-License-Identifier: Apache-2.0 */
/* Proposes an operation for a handler, and answers if it fails. */
#include <string.h>

#include "api/advice.h"
#include "api/config/plan.h"
#include "api/internal.h"
#include "pantera/base/json.h"
#include "pantera/meta/accounts/role.h"
#include "pantera/meta/accounts/user.h"
#include "pantera/meta/repositories/repository.h"

struct proposing {
    void (*then)(struct http_request *req, json_t *result);
};

static void proposed(struct http_request *req, enum err e, const struct why *why, json_t *result, void *arg)
{
    const struct proposing *p = arg;
    if (e)
        reply_fail(req, e, why);
    else if (config_object_changed(req, result))
        p->then(req, result);
}

/* RFC 9110 §13.1.2. Changes ignore other values of the header. */
static bool only_creates(struct http_request *req)
{
    const char *condition = http_header(req, "if-none-match");
    return req->method == HTTP_M_PUT && condition && strcmp(condition, "*") == 0;
}

/* A leader of 0.2.0 ignores `only_new`, but three operations have an older way to forbid an update. Its error
 * is not 412, so this node answers for what it sees already. NOT_IMPLEMENTED: `op` has no such way. */
static enum err update_forbid(struct http_request *req, const char *op, json_t *args)
{
    struct meta_reader *r = worker_of(req)->reader;
    const char *name = json_get_text(args, "name");
    bool exists;

    if (strcmp(op, "repo.put") == 0) {
        struct repository_row row;
        if (strcmp(json_get_text(args, "expect"), "any") == 0)
            json_object_set_new(args, "expect", json_string("create"));
        exists = repository_get(r, &req->arena, name, &row) == OK && may_see(req->principal, name);
        return exists ? ERR_PRECONDITION : OK;
    }
    if (strcmp(op, "user.put") == 0)
        exists = user_get(r, &req->arena, name, &(struct user){ 0 }, NULL) == OK;
    else if (strcmp(op, "role.put") == 0)
        exists = role_get(r, &req->arena, name, &(struct role){ 0 }, NULL) == OK;
    else
        return ERR_NOT_IMPLEMENTED;
    if (exists && json_is_true(json_object_get(args, "update")))
        return ERR_PRECONDITION;
    json_object_set_new(args, "update", json_false());
    return OK;
}

/* False: the error response has been sent. */
static bool only_new_set(struct http_request *req, const char *op, json_t *args)
{
    bool leader_knows = meta_reader_schema(worker_of(req)->reader) >= V0_3;
    enum err e = leader_knows ? OK : update_forbid(req, op, args);

    if (e == ERR_PRECONDITION) {
        reply_fail_text(req, e, "'%.100s' already exists", json_get_text(args, "name"));
        return false;
    }
    if (leader_knows || e == ERR_NOT_IMPLEMENTED)
        json_object_set_new(args, "only_new", json_true());
    return true;
}

void api_propose(struct http_request *req, const char *op, json_t *args,
                 void (*then)(struct http_request *req, json_t *result))
{
    struct proposing *p = arena_alloc(&req->arena, sizeof *p);
    p->then = then;
    if (!req->call)
        advise_dialect_change(req, op, args);
    if (req->call && req->call->object) {
        json_object_set(args, "_object", req->call->object);
        req->call->object = NULL; /* later operations only finish what this one begins */
    }
    if (only_creates(req) && !only_new_set(req, op, args))
        json_decref(args);
    else if (req->call && req->call->draft)
        trial_propose(req, op, args, proposed, p);
    else
        auth_propose(req, op, args, proposed, p);
}

void api_done_200(struct http_request *req, json_t *result)
{
    reply_done(req, 200, NULL);
}

void api_done_204(struct http_request *req, json_t *result)
{
    reply_done(req, 204, NULL);
}
