/* SPDX-License-Identifier: Apache-2.0 */
/* /api/v1/trust-rules, and the exchange of a job's token by RFC 8693. */
#include "pantera/auth/trust.h"

#include <string.h>

#include "api/advice.h"
#include "api/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/meta/accounts/trust.h"

#define GRANT_TYPE "urn:ietf:params:oauth:grant-type:token-exchange"
#define TOKEN_TYPE "urn:ietf:params:oauth:token-type:"

/* --- rules --- */

static json_t *rule_json(const struct trust_rule *rule)
{
    json_t *json = json_pack("{s:s, s:s, s:o}", "name", rule->name, "service_account", rule->account,
                             "created", api_time(rule->created_ms));

    json_object_update(json, rule->config);
    return json;
}

void trust_rules_list(struct http_request *req)
{
    json_t *items = json_array();
    struct trust_rule *rules;
    unsigned count = trust_rule_list(worker_of(req)->reader, &req->arena, NULL, NULL, &rules);

    for (unsigned i = 0; i < count; i++)
        json_array_append_new(items, rule_json(&rules[i]));
    reply_json(req, 200, json_pack("{s:o}", "items", items));
}

void trust_rules_get(struct http_request *req)
{
    struct trust_rule *rule;
    struct why why;

    if (trust_rule_list(worker_of(req)->reader, &req->arena, req->params[0], NULL, &rule))
        reply_json(req, 200, rule_json(rule));
    else
        reply_refuse(req, fail(&why, ERR_NOT_FOUND, "Trust rule '%.100s' not found", req->params[0]), &why);
}

static void put_done(struct http_request *req, json_t *result)
{
    reply_done(req, json_is_true(json_object_get(result, "created")) ? 201 : 200,
               json_pack("{s:[]}", "warnings"));
}

void trust_rules_put(struct http_request *req)
{
    const char *name = req->params[0];
    json_t *args = NULL, *warnings = json_in(&req->arena, json_array());
    struct why why;
    enum err e = name_valid(name)
                     ? typed_name_check(name, &why)
                     : fail(&why, ERR_BAD_REQUEST, "a trust rule name must not contain any of / \\ %% ? # :");

    if (e || (e = trust_rule_read(req, req->call->body, &args, warnings, &why))) {
        reply_refuse(req, e, &why);
        return;
    }
    reply_warn_each(req, warnings);
    advise_scope(req, json_get_nested(args, "config.repositories"));
    json_object_set_new(args, "name", json_string(name));
    api_propose(req, "trust.put", json_deep_copy(args), put_done);
}

void trust_rules_delete(struct http_request *req)
{
    api_propose(req, "trust.delete", json_pack("{s:s}", "name", req->params[0]), api_done_204);
}

/* --- the exchange --- */

/* RFC 6749, section 5.2, beside the members of all our errors. */
static void exchange_refuse(struct http_request *req, const char *code, const char *text)
{
    json_t *message = json_text_foreign(text, strlen(text));

    reply_done(req, 400,
               json_pack("{s:i, s:s, s:O, s:o}", "status", 400, "error", code, "error_description", message,
                         "message", message));
}

static void on_exchanged(struct http_request *req, enum err e, const struct why *why,
                         const struct token_order *token)
{
    if (e == ERR_UNAUTHORIZED)
        exchange_refuse(req, "invalid_request", why_text(why, e)); /* RFC 8693, section 2.2.2 */
    else if (e)
        reply_fail(req, e, why);
    else
        reply_done(req, 200,
                   json_pack("{s:s, s:s, s:s, s:I, s:s}", "access_token", token->token, "issued_token_type",
                             TOKEN_TYPE "access_token", "token_type", "Bearer", "expires_in",
                             (json_int_t)((token->expires_ms - clock_wall_ms()) / 1000), "scope",
                             token->scope));
}

/* The RFC has a form; some tools send the same fields as JSON. */
static const char *field_of(struct arena *a, const json_t *json, const char *form, const char *name)
{
    return json ? json_string_value(json_object_get(json, name)) : query_get(a, form, name);
}

static void exchange_body(struct http_request *req, char *data, size_t size, enum err e, void *arg)
{
    struct arena *a = &req->arena;

    if (e) {
        reply_fail(req, e, NULL);
        return;
    }
    const char *form = arena_strndup(a, size ? data : "", size);
    const json_t *json = json_in(a, json_loadb(form, strlen(form), JSON_REJECT_DUPLICATES, NULL));
    const char *grant = field_of(a, json, form, "grant_type"),
               *type = field_of(a, json, form, "subject_token_type");
    struct trust_asked asked = { .token = field_of(a, json, form, "subject_token"),
                                 .rule = field_of(a, json, form, "rule") };
    http_set_header(req, "Cache-Control", "no-store");
    if (!grant || strcmp(grant, GRANT_TYPE) != 0)
        exchange_refuse(req, "unsupported_grant_type", "'grant_type' must be " GRANT_TYPE);
    else if (!asked.token ||
             (type && strcmp(type, TOKEN_TYPE "id_token") != 0 && strcmp(type, TOKEN_TYPE "jwt") != 0))
        exchange_refuse(req, "invalid_request",
                        "'subject_token' must be the CI job's token, of type " TOKEN_TYPE "id_token");
    else
        trust_exchange(req, &asked, on_exchanged);
}

void auth_exchange_post(struct http_request *req)
{
    http_body_collect(req, ((const struct api_route *)req->route)->body_limit, exchange_body, NULL);
}
