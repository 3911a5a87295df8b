/* SPDX-License-Identifier: Apache-2.0 */
/* Passes one request of a plan through the steps of a real one: route, permission, input, handler and
 * operation. Its worker reads the draft instead of the replica, and has no HTTP client. */
#include <string.h>

#include "api/config/plan.h"
#include "api/openapi.h"
#include "pantera/auth/configuration.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"

void trial_propose(struct http_request *req, const char *op, json_t *args, auth_proposed_cb *done, void *arg)
{
    struct why why = { "" };
    json_t *result = NULL;
    enum err e = account_change_check(req, op, args, &why);

    if (e == OK)
        e = meta_draft_run(req->call->draft, op, args, cluster_seal_key(worker_of(req)->cluster), &result,
                           &why);
    done(req, e, &why, result, arg);
    json_decref(result);
    json_decref(args);
}

static void head_fill(struct http_request *req, const json_t *request)
{
    const char *if_match = json_string_at(request, "if_match");
    char *rest = arena_printf(&req->arena, "/api/v1%s", json_get_text(request, "path"));

    req->method_text = json_get_text(request, "method");
    for (unsigned method = HTTP_M_PUT; method <= HTTP_M_DELETE; method <<= 1)
        if (strcasecmp(http_method_name(method), req->method_text) == 0)
            req->method = method;
    req->target = req->untidy_target = strsep(&rest, "?");
    req->query = rest ? rest : "";
    if (if_match) {
        struct http_header header = { "if-match", if_match };
        req->headers = arena_memdup(&req->arena, &header, sizeof header);
        req->header_count = 1;
    }
}

/* A preview shows what an administrator would get, but only for kinds that the caller may read. */
static enum err preview_enter(struct http_request *req, const char *object, struct why *why)
{
    const char *kind = arena_strndup(&req->arena, object, strcspn(object, "/"));

    if (!may_read_configuration(req->principal) && !may_read_object(req, kind, ""))
        return refusal(req->principal, PERM_CONFIG_READ, why);
    struct principal *administrator = principal_for_preview(&req->arena, req->principal);
    administrator->name = "#preview"; /* no user has this name, so no account counts as the own one */
    req->principal = administrator;
    return OK;
}

/* OK: the handler has answered. */
static enum err trial_dispatch(struct http_request *req, struct meta_draft *draft, bool is_preview,
                               json_t *body, struct why *why)
{
    if (api_route_find(req, why) != OK || query_check(&req->arena, req->query, why) != OK)
        return fail(why, ERR_BAD_REQUEST, "no endpoint matches this method and path");
    const struct api_route *route = req->route;
    const json_t *description = openapi_input(route->name);
    const char *object = json_string_at(description, "object");

    if (!object)
        return fail(why, ERR_BAD_REQUEST, "a plan can only change configuration objects");
    if (is_preview && preview_enter(req, object, why) != OK)
        return ERR_FORBIDDEN;
    if (!may(req->principal, route->permission))
        return refusal(req->principal, route->permission, why);
    if (body && json_dumpb(body, NULL, 0, JSON_COMPACT) > route->body_limit)
        return fail(why, ERR_TOO_BIG, "the request body exceeds the limit of %zu bytes", route->body_limit);
    input_dispatch_trial(req, description, body, draft);
    return OK;
}

static void on_answer(struct http_request *req, int status, const void *body, size_t size, void *arg)
{
    json_t **answer = arg;

    *answer = json_pack("{s:i, s:o*}", "status", status, "body", json_loadb(body, size, 0, NULL));
}

json_t *trial_run(struct http_request *outer, struct meta_draft *draft, bool is_preview,
                  const json_t *request)
{
    struct worker *real = worker_of(outer);
    struct worker worker = { .config = real->config,
                             .cluster = real->cluster,
                             .reader = meta_draft_reader(draft) };
    struct http_listener_options listener = { .error_form = outer->listener->error_form,
                                              .context = &worker,
                                              .is_for_management = true };
    struct http_request *req = http_own_request(outer->server, &listener, outer->id);
    struct why why = { "" };
    json_t *answer = NULL;

    /* Each request gets an empty cache of accounts, because an earlier one may have changed them. */
    worker.auth = auth_new(
        &(struct auth_options){ .loop = &real->loop, .cluster = real->cluster, .reader = worker.reader });
    req->principal = outer->principal;
    head_fill(req, request);
    http_rehearse(req, on_answer, &answer);
    json_t *body = json_in(&req->arena, json_deep_copy(json_object_get(request, "body")));
    enum err e = trial_dispatch(req, draft, is_preview, body, &why);
    if (e != OK)
        reply_fail(req, e, &why);
    check(answer != NULL); /* a handler must not wait in a plan */
    http_own_end(req);
    auth_free(worker.auth);
    return answer;
}
