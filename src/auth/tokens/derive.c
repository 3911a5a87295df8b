/* SPDX-License-Identifier: Apache-2.0 */
/* Authority only shrinks: this file decides what a credential inherits from the one that asked for it. Every
 * token and every signed URL passes authority_derive, so no format or dialect has to remember the rules.
 *
 *   copy       (docker and conan tokens, signed URLs) has the id and type of the caller's token, so both are
 *              revoked together, and at most its scope and lifetime
 *   session    a refresh token with its access tokens, whose ids begin with the session's id and end with it
 *   API token  has a row of its own, and outlives the session in which a person made it
 *
 * Only a person who has signed in gets sessions and API tokens. All three end with the user's epoch.
 *
 * A package client keeps its token where install scripts can read it. So a token that is made outside of the
 * management API is only for packages, and `may` gives it no permission there. */
#include <stdio.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/ids.h"
#include "pantera/meta/accounts/token.h"
#include "src/auth/internal.h"

enum proof principal_proof(const struct principal *p)
{
    if (!may(p, PERM_ACCOUNT) || p->only)
        return PROOF_LIMITED;
    if (p->via == TOKEN_API || p->is_for_packages)
        return PROOF_API_TOKEN;
    return p->via == TOKEN_NONE ? PROOF_PASSWORD : PROOF_SESSION;
}

static void order_begin(struct token_order *o)
{
    random_uuid(o->id);
    o->issued_ms = clock_wall_ms();
    o->expires_ms = o->lifetime_ms ? o->issued_ms + o->lifetime_ms : 0;
}

static enum err copy_derive(struct arena *a, const struct principal *parent, struct token_order *o,
                            struct why *why)
{
    if (parent->only || parent->via == TOKEN_REFRESH)
        return fail(why, ERR_FORBIDDEN,
                    "this type of token cannot be created with a signed URL or a refresh token");
    if (!o->scope)
        o->scope = parent->scope;
    else if (parent->scope && !scope_within(a, o->scope, parent->scope))
        return fail(why, ERR_FORBIDDEN,
                    "a token cannot create another token with more permissions than its own");
    if (parent->token_id) {
        o->type = parent->via;
        snprintf(o->id, sizeof o->id, "%s", parent->token_id);
    }
    if (parent->expires_ms && (!o->expires_ms || parent->expires_ms < o->expires_ms))
        o->expires_ms = parent->expires_ms;
    return OK;
}

static enum err person_check(const struct principal *parent, struct why *why)
{
    enum proof proof = principal_proof(parent);
    if (proof >= PROOF_SESSION)
        return OK;
    return fail(why, parent->anonymous ? ERR_UNAUTHORIZED : ERR_FORBIDDEN,
                "%s cannot create tokens; sign in with your password",
                proof == PROOF_API_TOKEN ? "an API token" : "a limited credential");
}

/* A refresh token continues its own session; any other sign-in begins a new one. */
static void session_join(struct auth *a, struct arena *arena, const struct principal *parent,
                         struct token_order *access)
{
    struct token row;
    char own[17];
    bool continues = parent->via == TOKEN_REFRESH &&
                     !token_get(a->o.reader, arena, parent->name, parent->token_id, &row, NULL) && row.family;
    const char *session = continues ? row.family : arena_strdup(arena, access->id);
    random_hex(own, sizeof own / 2);
    snprintf(access->id, sizeof access->id, "%.36s%c%s", session, SESSION_END, own);
}

enum err authority_derive(struct auth *a, struct http_request *req, const struct principal *parent,
                          struct token_order *orders, unsigned count, struct why *why)
{
    struct arena *arena = &req->arena;
    bool session = false;
    enum err e = suspension_check(parent, why);
    for (unsigned n = 0; n < count; n++)
        session = session || orders[n].type == TOKEN_REFRESH;
    for (unsigned n = 0; n < count && !e; n++) {
        struct token_order *o = &orders[n];
        order_begin(o);
        if (parent->is_for_packages || !req->listener->is_for_management)
            o->is_for_packages = true;
        e = session || o->type == TOKEN_API ? person_check(parent, why) : copy_derive(arena, parent, o, why);
        if (!e && session && o->type == TOKEN_ACCESS)
            session_join(a, arena, parent, o);
    }
    return e;
}
