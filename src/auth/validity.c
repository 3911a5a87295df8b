/* SPDX-License-Identifier: Apache-2.0 */
/* Asks whether the credential behind a principal is still valid: neither revoked, nor suspended until its
 * user signs in again. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/meta/accounts/token.h"
#include "pantera/worker.h"
#include "src/auth/internal.h"

/* API tokens do not depend on the provider, and neither do the principals of auth_as, which have no token. A
 * refresh token's row is left to token.refresh, which must see a spent token in order to end its session. */
struct revocable principal_revocable(const struct principal *p)
{
    bool has_signed_in = p->via == TOKEN_NONE || (p->via != TOKEN_API && p->token_id);
    bool has_token = p->token_id && (p->via == TOKEN_ACCESS || p->via == TOKEN_API);

    return (struct revocable){
        .owner = p->name,
        .epoch_ms = p->epoch_ms,
        .provider = has_signed_in ? p->context : NULL,
        .token_id = has_token ? p->token_id : NULL,
        .type = has_token ? token_type_name(p->via) : NULL,
    };
}

/* A token without a signature has no claims, and those of 0.8.0 do not state their purpose. */
static bool row_is_for_packages(struct auth *a, const struct principal *p)
{
    struct arena arena;
    struct token_use use;

    if (p->via != TOKEN_API || !p->token_id)
        return false;
    arena_init(&arena);
    bool is_for_packages = token_use_get(a->o.reader, &arena, p->name, p->token_id, &use) && use.scope &&
                           strcmp(use.scope, SCOPE_PACKAGES) == 0;
    arena_release(&arena);
    return is_for_packages;
}

bool token_stands(struct auth *a, struct credential *c)
{
    struct revocable revocable = principal_revocable(&c->principal);
    int64_t expires_ms = 0;

    if (!c->identity->enabled || is_revoked(a->o.reader, &revocable, &expires_ms))
        return false;
    c->principal.suspended_ms = c->identity->sign_in.due_ms;
    c->principal.notice_ms = c->identity->sign_in.notice_ms;
    if (row_is_for_packages(a, &c->principal))
        c->principal.is_for_packages = true;
    if (!expires_ms || (c->expires_ms && c->expires_ms <= expires_ms))
        return true;
    c->expires_ms = c->principal.expires_ms = expires_ms; /* A new token has replaced it. */
    return expires_ms > clock_wall_ms();
}

enum err token_ended(const struct principal *p, struct why *why)
{
    const char *advice = "sign in again";
    char time[32];

    if (p->via == TOKEN_API)
        advice = "create a new one, or sign in again";
    if (p->expires_ms && p->expires_ms <= clock_wall_ms())
        return fail(why, ERR_UNAUTHORIZED, "this token expired on %s; %s", clock_rfc3339(p->expires_ms, time),
                    advice);
    return fail(why, ERR_UNAUTHORIZED, "this token was revoked; %s", advice);
}

const char *suspension_notice(struct http_request *req)
{
    const struct principal *p = req->principal;
    char time[32];

    if (!p || !p->notice_ms || clock_wall_ms() < p->notice_ms)
        return NULL;
    return arena_printf(&req->arena,
                        "the Pantera tokens of this account will be suspended on %s. To keep them working, "
                        "sign in to the console or run `pantera login --browser`",
                        clock_rfc3339(p->suspended_ms, time));
}

enum err suspension_check(const struct principal *p, struct why *why)
{
    if (!p->suspended_ms || clock_wall_ms() < p->suspended_ms)
        return OK;
    return fail(
        why, ERR_UNAUTHORIZED,
        "your tokens are suspended until you sign in with your identity provider again. To reactivate "
        "them, sign in to the console or run `pantera login --browser`");
}

enum err auth_recheck(const struct http_request *req, struct why *why)
{
    if (!req->principal)
        return OK;
    struct revocable revocable = principal_revocable(req->principal);
    return is_revoked(worker_of(req)->reader, &revocable, NULL)
               ? fail(why, ERR_UNAUTHORIZED, REVOKED_MEANWHILE)
               : OK;
}
