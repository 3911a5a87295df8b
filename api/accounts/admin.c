/* SPDX-License-Identifier: Apache-2.0 */
/* Revokes a user's tokens, and shows and changes the token policy. */
#include <stdlib.h>
#include <string.h>

#include "api/internal.h"
#include "api/settings.h"

#define DAY_S (24 * 3600)

static void revoked(struct http_request *req, json_t *result)
{
    reply_done(req, 200,
               json_pack("{s:s, s:s, s:I}", "status", "revoked", "username", req->params[0], "tokens_revoked",
                         json_integer_value(json_object_get(result, "tokens_revoked"))));
}

void admin_revoke_user(struct http_request *req)
{
    api_propose(req, "user.revoke", json_pack("{s:s}", "name", req->params[0]), revoked);
}

/* NULL: the error has been sent. */
static json_t *policy_json(struct http_request *req)
{
    struct token_policy p;
    struct why why;
    enum err e = token_policy_now(req, &p, &why);
    if (e) {
        reply_fail(req, e, &why);
        return NULL;
    }
    return json_pack("{s:I, s:I, s:I, s:b}", "access_token_expiry_seconds", (json_int_t)p.access_s,
                     "refresh_token_expiry_seconds", (json_int_t)p.refresh_s, "api_token_max_expiry_days",
                     (json_int_t)p.api_max_days, "allow_permanent_tokens", p.permanent);
}

void admin_auth_settings_get(struct http_request *req)
{
    json_t *policy = policy_json(req);
    if (policy)
        reply_json(req, 200, policy);
}

/* Each key has a second name, under which clients may also send numbers as strings. */
static const struct policy_alias {
    const char *name, *key;
    int64_t unit; /* of the key, in the alias's seconds; 0 for a switch */
} aliases[] = {
    { "access_token_ttl_seconds", "access_token_expiry_seconds", 1 },
    { "refresh_token_ttl_seconds", "refresh_token_expiry_seconds", 1 },
    { "api_token_max_ttl_seconds", "api_token_max_expiry_days", DAY_S },
    { "api_token_allow_permanent", "allow_permanent_tokens", 0 },
};

static enum err alias_replace(struct arena *a, const struct policy_alias *alias, json_t *body,
                              struct why *why)
{
    json_t *value = json_object_get(body, alias->name), *other = json_object_get(body, alias->key);
    int64_t seconds = json_integer_value(value);
    if (!value)
        return OK;
    if (json_is_string(value) && !api_number(json_string_value(value), &seconds))
        return fail_input(why, alias->name, "'%s' must be a number of seconds", alias->name);
    if (alias->unit && seconds % alias->unit)
        return fail_input(why, alias->name, "'%s' must be a whole number of days, given in seconds",
                          alias->name);
    if (alias->unit)
        value = json_in(a, json_integer(seconds / alias->unit));
    if (other && !json_equal(other, value))
        return fail_input(why, alias->name,
                          "'%s' conflicts with another name for the same setting; send only one of them",
                          alias->name);
    json_object_set(body, alias->key, value);
    json_object_del(body, alias->name);
    return OK;
}

void admin_auth_settings_put(struct http_request *req)
{
    json_t *body = req->call->body, *shown = json_in(&req->arena, policy_json(req));
    struct why why;
    for (size_t i = 0; shown && i < sizeof aliases / sizeof *aliases; i++)
        if (alias_replace(&req->arena, &aliases[i], body, &why) != OK) {
            reply_fail(req, ERR_BAD_REQUEST, &why);
            return;
        }
    if (shown && api_check(req, json_object_get(req->call->description, "body"), body)) /* the keys' bounds */
        settings_merge(req, "auth_settings", json_incref(settings_unless_shown(body, shown)));
}
