/* SPDX-License-Identifier: Apache-2.0 */
/* Decides what happens to input that a route does not understand.
 *
 * An unknown key could be a limit, such as a filter, an expiry or a dry run, so ignoring it could change more
 * than the sender wants. A route therefore rejects unknown keys, unless it only reads or its description is
 * marked "tolerant". Those routes ignore them with a warning. */
#include <string.h>

#include "api/input/input.h"

/* RFC 7240, section 4.4. */
static bool prefers_strict(const struct http_request *req)
{
    for (const struct http_header *h = req->headers; h < req->headers + req->header_count; h++)
        if (strcasecmp(h->name, "prefer") == 0 &&
            (strcasestr(h->value, "handling=strict") || strcasestr(h->value, "handling=\"strict\"")))
            return true;
    return false;
}

static bool tolerates_unknown(const struct http_request *req)
{
    return req->method == HTTP_M_GET || req->method == HTTP_M_HEAD ||
           json_flag_at(req->call->description, "tolerant");
}

/* Improves the message if the key belongs in the other part of the request. */
static void misplaced_key_explain(struct input_check *c, const char *key)
{
    const char *part = c->is_query ? "query" : "body", *other_part = c->is_query ? "body" : "query";
    const json_t *other_schema = json_object_get(c->req->call->description, other_part);

    if (json_object_get(json_object_get(other_schema, "properties"), key))
        fail(&c->check.why, ERR_BAD_REQUEST, "'%.60s' is not valid in the %s; send it in the %s", key, part,
             other_part);
}

bool input_may_ignore(struct schema_check *check, const struct schema_member *member)
{
    struct input_check *c = container_of(check, struct input_check, check);
    bool is_known = json_object_get(member->properties, member->key) != NULL;
    bool is_repeated = c->is_query && is_known && json_is_array(json_object_get(member->object, member->key));

    if (is_repeated)
        fail(&check->why, ERR_BAD_REQUEST, "'%.60s' is given more than once", member->key);
    if (!is_known && strcmp(check->field, member->key) == 0)
        misplaced_key_explain(c, member->key);
    if (prefers_strict(c->req) || (!is_known && !tolerates_unknown(c->req)))
        return false;
    reply_warn(c->req, "%s: %s", is_repeated ? "only the first value is used" : "ignored", check->why.text);
    return true;
}
