/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the query and the body of a request, and checks them against the route's schemas.
 *
 *     input_dispatch -> call_begin (permissions, admit.c) -> read the body -> handler_call -> the handler
 *
 * A route's *description* is its entry in api/schemas. README.md explains the keys. */
#include "api/input/input.h"

#include <string.h>

#include "api/config/plan.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"

/* Routes without a body read one of this size, because a limit in it must not go unnoticed. */
#define UNEXPECTED_BODY_MAX KIB(64)

json_t *api_parameters(struct arena *a, const char *query)
{
    json_t *parameters = json_in(a, json_object());
    char *rest = arena_strdup(a, query);

    for (char *pair; (pair = strsep(&rest, "&"));) {
        const char *name = arena_strndup(a, pair, strcspn(pair, "="));
        json_t *earlier = json_object_get(parameters, name);
        json_t *value = json_in(a, json_string(query_get(a, pair, name)));
        if (*name && !earlier)
            json_object_set(parameters, name, value);
        else if (json_is_string(earlier) && !json_equal(earlier, value))
            json_object_set_new(parameters, name, json_pack("[O, O]", earlier, value));
    }
    return parameters;
}

/* A query has only texts. */
static void numbers_read(json_t *query, const json_t *schemas)
{
    const char *name;
    json_t *value;
    int64_t number;

    json_object_foreach (query, name, value) {
        const char *type = json_get_text(json_object_get(schemas, name), "type");
        if (strcmp(type, "integer") == 0 && api_number(json_string_value(value), &number))
            json_object_set_new(query, name, json_integer(number));
    }
}

/* `part` is "query" or "body". False: the error has been sent. */
static bool part_check(struct http_request *req, const char *part, json_t *value)
{
    struct input_check c = {
        .check = { .arena = &req->arena, .may_ignore = input_may_ignore },
        .req = req,
        .is_query = value == req->call->query,
    };

    if (schema_check(&c.check, json_object_get(req->call->description, part), value) == OK)
        return true;
    req->call->field = c.check.field;
    reply_fail(req, ERR_BAD_REQUEST, &c.check.why);
    return false;
}

static void handler_call(struct http_request *req, json_t *body)
{
    struct api_call *call = req->call;
    const char *bare = json_string_at(call->description, "bare");

    if (bare && !json_is_object(json_object_get(body, bare)))
        body = json_in(&req->arena, json_pack("{s:O}", bare, body));
    call->body = body;
    if (part_check(req, "query", call->query) && part_check(req, "body", body) && config_object_enter(req))
        ((const struct api_route *)req->route)->handler(req);
}

/* Some shells strip the quotes of {"dry_run": true}, so each word of a text may be meant as a key. */
static json_t *words_as_keys(struct arena *a, char *text)
{
    json_t *keys = json_in(a, json_object());

    for (const char *word; (word = strsep(&text, " \t\r\n{}[],:=&\\\"'"));)
        if (*word && strcmp(word, "null") != 0)
            json_object_set(keys, word, json_true());
    return keys;
}

static void on_unexpected_body(struct http_request *req, char *data, size_t size, enum err e, void *arg)
{
    struct arena *a = &req->arena;

    if (e) {
        reply_fail(req, e, NULL);
        return;
    }
    char *text = typed_trim(a, arena_strndup(a, size ? data : "", size));
    json_t *body = json_in(a, json_loads(text, 0, NULL));
    handler_call(req, json_is_object(body) ? body : words_as_keys(a, text));
}

/* False: the error has been sent. */
static bool call_begin(struct http_request *req, const json_t *description, struct meta_draft *draft)
{
    struct api_call *call = req->call = arena_alloc(&req->arena, sizeof *call);

    call->description = description;
    call->draft = draft;
    call->query = api_parameters(&req->arena, req->query);
    numbers_read(call->query, json_get_nested(description, "query.properties"));
    dry_run_read(req);
    return input_admit(req);
}

void input_dispatch_trial(struct http_request *req, const json_t *description, json_t *body,
                          struct meta_draft *draft)
{
    if (call_begin(req, description, draft))
        handler_call(req, body ? body : json_in(&req->arena, json_object()));
}

void input_dispatch(struct http_request *req, const json_t *description)
{
    const struct api_route *route = req->route;
    bool needs_body = route->body_limit && !json_is_false(json_object_get(description, "body_required"));

    if (!call_begin(req, description, NULL))
        return;
    if (!json_object_get(description, "body") || (!req->has_body && !needs_body))
        handler_call(req, json_in(&req->arena, json_object()));
    else if (route->body_limit)
        api_body(req, handler_call);
    else
        http_body_collect(req, UNEXPECTED_BODY_MAX, on_unexpected_body, NULL);
}
