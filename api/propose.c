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
    if (only_creates(req))
        json_object_set_new(args, "only_new", json_true());
    if (req->call && req->call->draft)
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
