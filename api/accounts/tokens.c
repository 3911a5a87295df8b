/* SPDX-License-Identifier: Apache-2.0 */
/* Makes, lists and revokes API tokens, of the caller or of another account. */
#include <string.h>

#include "api/advice.h"
#include "api/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/typed.h"
#include "pantera/meta/accounts/token.h"
#include "pantera/meta/accounts/token_limit.h"

#define DAY (24LL * 3600 * 1000)
enum { OVERLAP_MAX_DAYS = 30 };

static void generated(struct http_request *req, enum err e, const struct why *why,
                      const struct token_order *token)
{
    const char *label = req->context;
    char text[32];
    if (e) {
        reply_fail(req, e, why);
        return;
    }
    json_t *body = json_pack("{s:s, s:s, s:s, s:b}", "token", token->token, "id", token->id, "label", label,
                             "permanent", token->expires_ms == 0);
    if (token->expires_ms)
        json_object_set_new(body, "expires_at", json_string(clock_rfc3339(token->expires_ms, text)));
    http_set_header(req, "Cache-Control", "no-store");
    reply_done(req, 200, body);
}

/* The new token takes the label, the repositories and the lifetime of the one that it replaces. */
static enum err replaced_read(struct http_request *req, const json_t *body, const char *user,
                              struct token_asked *asked, struct why *why)
{
    struct meta_reader *r = worker_of(req)->reader;
    const json_t *overlap = json_object_get(body, "overlap");
    struct token_use use = { 0 };
    struct token old;
    if (!asked->replaces)
        return overlap ? fail_input(why, "overlap",
                                    "'overlap' requires 'replaces', the id of the token to replace")
                       : OK;
    if (token_get(r, &req->arena, user, asked->replaces, &old, NULL) || old.revoked || old.family)
        return fail_input(why, "replaces", "'replaces': token '%.70s' not found", asked->replaces);
    (void)token_use_get(r, &req->arena, user, old.id, &use);
    if (!use.scope)
        return fail_input(
            why, "replaces",
            "'replaces': this token cannot be replaced, because it was created by an older release that did "
            "not record token scopes; create a new token and revoke the old one");
    asked->label = old.label;
    asked->scope = *use.scope ? use.scope : NULL;
    if (strstr(use.scope, "artifacts:")) /* Today's names cannot express a deleted repository. */
        asked->scope = token_pinned_scope(r, &req->arena, user, old.id);
    asked->days = old.expires_ms ? (old.expires_ms - old.created_ms + DAY / 2) / DAY : DAYS_FOR_EVER;
    asked->days = asked->days ? asked->days : 1;
    return typed_duration_check("overlap", overlap ? json_string_value(overlap) : "24h", 0,
                                OVERLAP_MAX_DAYS * DAY, &asked->overlap_ms, why);
}

/* Without "expiry_days": 30, or fewer if the policy says so. */
static enum err asked_read(struct http_request *req, const json_t *body, struct token_asked *asked,
                           struct why *why)
{
    struct token_policy policy;
    const char *label = json_string_at(body, "label");
    const json_t *days = json_object_get(body, "expiry_days"),
                 *repositories = json_object_get(body, "repositories");
    asked->replaces = json_string_at(body, "replaces");
    enum err e = token_policy_now(req, &policy, why);
    if (e ||
        (e = replaced_read(req, body, asked->service ? asked->service : principal_of(req)->name, asked, why)))
        return e;
    if (days)
        asked->days = json_integer_value(days) ? json_integer_value(days) : DAYS_FOR_EVER;
    else if (asked->days > policy.api_max_days || (asked->days == DAYS_FOR_EVER && !policy.permanent))
        asked->days = policy.api_max_days;
    asked->label = label && *label ? label : asked->label;
    return repositories ? token_scope_read(&req->arena, repositories, &asked->scope, why) : OK;
}

void token_generate(struct http_request *req, const char *service)
{
    struct token_asked asked = { .label = "API Token", .days = 30, .service = service };
    struct why why;
    enum err e = asked_read(req, req->call->body, &asked, &why);
    if (e) {
        reply_refuse(req, e, &why);
        return;
    }
    advise_scope(req, json_object_get(req->call->body, "repositories"));
    req->context = arena_strdup(&req->arena, asked.label ? asked.label : "");
    account_token_make(req, &asked, generated);
}

void auth_generate_post(struct http_request *req)
{
    token_generate(req, NULL);
}

void tokens_answer(struct http_request *req, const char *user)
{
    json_t *tokens;
    struct why why = { "" };
    enum err e = account_tokens(req, user, TOKEN_API, &tokens, &why);
    if (e)
        reply_fail(req, e, &why);
    else
        reply_json(req, 200, json_pack("{s:o}", "tokens", tokens));
}

void auth_tokens_get(struct http_request *req)
{
    tokens_answer(req, principal_of(req)->name);
}

void token_revoke(struct http_request *req, const char *user, const char *id, const char *type)
{
    api_propose(req, "token.revoke", json_pack("{s:s, s:s, s:s}", "user", user, "id", id, "type", type),
                api_done_204);
}

void auth_tokens_delete(struct http_request *req)
{
    token_revoke(req, principal_of(req)->name, req->params[0], "api");
}
