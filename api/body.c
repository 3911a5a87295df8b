/* SPDX-License-Identifier: Apache-2.0 */
/* Reads JSON bodies up to the route's limit. A body must be an object in UTF-8 without duplicate keys. */
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>

#include "api/internal.h"
#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json_depth.h"
#include "pantera/base/limits.h"
#include "pantera/base/schema.h"
#include "pantera/base/typed.h"
#include "pantera/meta/policy/cooldown.h"

struct body {
    void (*then)(struct http_request *req, json_t *body);
    json_t *json;
};

static void body_release(void *arg)
{
    json_decref(((struct body *)arg)->json);
}

bool api_check(struct http_request *req, const json_t *schema, json_t *object)
{
    struct schema_check c = { .arena = &req->arena };
    enum err e = schema_check(&c, schema, object);
    if (e)
        reply_fail(req, e, &c.why);
    return e == OK;
}

static void body_collected(struct http_request *req, char *data, size_t size, enum err e, void *arg)
{
    struct body *b = arg;
    json_error_t at;
    struct why why;
    if (e) {
        reply_fail(req, e, NULL);
        return;
    }
    if (json_depth_check(data, size, "the request body", &why) != OK) {
        reply_fail(req, ERR_BAD_REQUEST, &why);
        return;
    }
    size_t mark = typed_mark(data, size);
    budget_begin_on_loop(size);
    b->json = json_read(mark ? data + mark : data, size - mark, JSON_REJECT_DUPLICATES, &at);
    e = budget_end(OK, "the request body", &why);
    if (!e) /* The client decides how long its body takes. */
        e = auth_recheck(req, &why);
    if (e) {
        reply_fail(req, e, &why);
        return;
    }
    if (!json_is_object(b->json)) {
        if (b->json || !size)
            reply_fail_text(req, ERR_BAD_REQUEST, "expected a JSON object");
        else
            reply_fail_text(req, ERR_BAD_REQUEST, "malformed JSON at line %d, column %d", at.line, at.column);
        return;
    }
    b->then(req, b->json);
}

void api_body(struct http_request *req, void (*then)(struct http_request *req, json_t *body))
{
    const struct api_route *route = req->route;
    size_t limit = route && route->body_limit ? route->body_limit : LIMIT_API_BODY;
    struct body *b = arena_alloc(&req->arena, sizeof *b);
    b->then = then;
    http_on_end(req, body_release, b);
    http_body_collect(req, limit, body_collected, b);
}

json_t *api_with_body(struct http_request *req, json_t *args)
{
    const char *key;
    json_t *value;
    json_object_foreach (req->call->body, key, value)
        if (!json_is_null(value))
            json_object_set(args, key, value);
    return args;
}

json_t *api_changes(struct http_request *req, const json_t *shown)
{
    json_t *changes = json_in(&req->arena, json_object()), *value;
    const char *key;
    json_object_foreach (req->call->body, key, value)
        if (!json_equal(value, json_object_get(shown, key)))
            json_object_set(changes, key, value);
    return changes;
}

bool api_number(const char *text, int64_t *ret)
{
    char *end;
    if (!text || !*text)
        return false;
    errno = 0;
    *ret = strtoll(text, &end, 10);
    return !*end && !errno;
}

json_int_t api_id(const char *text)
{
    int64_t id;
    return isdigit((unsigned char)*text) && api_number(text, &id) ? id : -1;
}

const char *api_string(const json_t *object, const char *key, bool *ret_bad)
{
    const json_t *v = json_object_get(object, key);
    if (!v || json_is_null(v))
        return NULL;
    if (!json_is_string(v))
        *ret_bad = true;
    return json_string_value(v);
}

enum err api_expiry(const json_t *value, int64_t *ret_ms, struct why *why)
{
    const char *text = json_string_value(value);
    int64_t ms;
    *ret_ms = 0;
    if (!value || json_is_null(value) || (text && clock_parse_rfc3339(text, ret_ms)))
        return OK;
    if (typed_duration(text, &ms) == TYPED_BAD)
        return fail_input(
            why, "expires",
            "'expires' must be null, a time like \"2026-12-31T00:00:00Z\" or a duration like \"30d\"");
    enum err e = typed_duration_check("expires", text, 1, COOLDOWN_AGE_MOST_MS, &ms, why);
    if (!e)
        *ret_ms = clock_wall_ms() + ms;
    return e;
}

json_t *api_time(int64_t ms)
{
    char text[32];
    return ms ? json_string(clock_rfc3339(ms, text)) : json_null();
}
