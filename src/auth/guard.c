/* SPDX-License-Identifier: Apache-2.0 */
/* The guard before every handler: credentials → proof → principal → permission → lease.
 *
 *   cached: hash → credential that is up to date → permission → lease. No SQL, no signature, no arena.
 *   new:    checks a token's signature, or a password on the pool (login.c); then reads the replica.
 * A proof (we signed this token; this password matched that argon2id hash) stays true for ever. The
 * user's state and permissions are read again when their generation has changed. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/digest.h"
#include "pantera/base/ids.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/http/cleartext.h"
#include "pantera/meta/accounts/erasure.h"
#include "pantera/meta/accounts/token.h"
#include "src/auth/oidc/oidc.h"
#include "src/auth/passwords/login.h"
#include "src/auth/trust/trust.h"

struct auth *auth_new(const struct auth_options *o)
{
    struct auth *a = calloc(1, sizeof *a);
    check(a != NULL);
    a->o = *o;
    random_bytes(a->secret, sizeof a->secret);
    return a;
}

void auth_free(struct auth *a)
{
    if (!a)
        return;
    for (unsigned s = 0; s < CREDENTIAL_SETS; s++)
        for (unsigned w = 0; w < CREDENTIAL_WAYS; w++)
            credential_unref(a->credentials[s][w]);
    for (unsigned s = 0; s < IDENTITY_SETS; s++)
        for (unsigned w = 0; w < IDENTITY_WAYS; w++)
            identity_unref(a->identities[s][w]);
    credential_unref(a->anonymous);
    logins_abandon(a);
    keyring_free(&a->keyring);
    sso_free(a->sso);
    issuers_free(a->issuers);
    explicit_bzero(a->secret, sizeof a->secret);
    explicit_bzero(a->recent, sizeof a->recent);
    free(a);
}

/* --- the user's current state, from the replica --- */

const char *identity_context(struct auth *a, struct arena *arena, const struct identity *i)
{
    if (!i->provider || strcmp(i->provider, PROVIDER_LOCAL) == 0)
        return PROVIDER_LOCAL;
    const char *type = provider_admitting(a->o.reader, arena, i->name, i->provider);
    return type ? type : i->provider;
}

enum err credential_renew(struct auth *a, struct credential *c, struct why *why)
{
    struct principal *p = &c->principal;
    /* The generations in the identity decide when this credential is outdated. So get the identity
     * first: a change during the reads below then makes the credential outdated at once. */
    struct identity *i = identity_get(a, p->name);
    identity_unref(c->identity);
    c->identity = i;
    p->grants = i->grants;
    credential_resolve_scope(a, c);
    p->anonymous = i->anonymous;
    p->must_change_password = i->must_change;
    p->second_factor = i->second_factor;
    if (p->via == TOKEN_NONE) {
        bool stands = c->remote.source ? remote_proof_stands(a, &c->remote, p->name)
                                       : i->password && strcmp(i->password, c->encoded) == 0;
        if (!i->exists || !i->enabled || !stands)
            return fail(why, ERR_UNAUTHORIZED, "Invalid credentials");
        p->epoch_ms = i->epoch_ms;
        return OK;
    }
    if (!i->enabled && user_awaits_erasure(a->o.reader, p->name))
        return fail_because(why, ERR_UNAUTHORIZED, CAUSE_USER_ERASED,
                            "The account that owns this token was deleted at the user's request");
    if (c->secret) /* a new epoch revokes the row of such a token */
        p->epoch_ms = i->epoch_ms;
    keyring_refresh(&a->keyring, a->o.reader, cluster_seal_key(a->o.cluster));
    if ((!c->secret && !keyring_find(&a->keyring, c->kid)) || !token_stands(a, c))
        return token_ended(p, why);
    return OK;
}

/* --- the last step of every decision --- */

static void release(void *arg)
{
    credential_unref(arg);
}

/* Anonymous requests and those of auth_as have none. */
static bool has_password_or_token(const struct principal *p)
{
    return !p->anonymous && (p->via != TOKEN_ACCESS || p->token_id);
}

void guard_finish(struct auth *a, struct http_request *req, enum permission need, enum err e,
                  const struct why *why, struct credential *c, auth_guard_cb *done, void *arg)
{
    struct why denied = { "" };
    /* No cluster could say what is current. But data below the floor cannot show revocations. */
    bool rescue = need == PERM_RESCUE && meta_reader_schema(a->o.reader) >= SCHEMA_FLOOR;
    if (need == PERM_RESCUE || need == PERM_MAINTAIN)
        need = PERM_ADMIN;
    if (!e && has_password_or_token(&c->principal))
        cleartext_note(req);
    /* Users with a second factor cannot use their password alone. Only auth_login passes
     * PERM_PUBLIC, and its caller checks the second factor. */
    if (!e && need != PERM_PUBLIC && c->principal.via == TOKEN_NONE && c->principal.second_factor) {
        e = fail(&denied, ERR_UNAUTHORIZED,
                 "this user has two-factor authentication enabled; use a token instead of the password");
        why = &denied;
    }
    if (!e && (e = suspension_check(&c->principal, &denied))) {
        token_rejection_record(a, req, &c->principal, &denied);
        why = &denied;
    }
    if (!e && !may(&c->principal, need)) {
        e = refusal(&c->principal, need, &denied);
        why = &denied;
    }
    if (c && (!e || e == ERR_FORBIDDEN)) {
        c->refs++;
        http_on_end(req, release, c);
        req->user = c->principal.anonymous ? NULL : c->principal.name;
        /* A request with a rejected key continues as anonymous, and can still end with 401. */
        if (!c->principal.anonymous || !req->record.token_problem) {
            req->record.token_id = c->principal.token_id;
            req->record.token_owner = req->record.token_problem = NULL;
        }
        if (!e)
            req->principal = &c->principal;
        if (!e && !c->has_connected && c->principal.scope && scope_names_repositories(&c->principal))
            http_on_end(req, audit_first_use, req);
    }
    /* The data that was read is reliable only if this node was current and still is. */
    if (!rescue && (req->began_stale || !cluster_current(a->o.cluster))) {
        req->principal = NULL;
        done(req, ERR_NOT_CURRENT, NULL, arg);
        return;
    }
    if (!e && !rescue && c && c->principal.via == TOKEN_API && c->principal.token_id)
        audit_token_use(a, c);
    done(req, e, why, arg);
}

/* --- tokens --- */

static enum err token_prove(struct auth *a, struct http_request *req, const char *text, size_t length,
                            const unsigned char key[32], struct credential **ret, struct why *why)
{
    struct claims claims;
    keyring_refresh(&a->keyring, a->o.reader, cluster_seal_key(a->o.cluster));
    enum err e = token_parse(&a->keyring, &req->arena, text, length, &claims, why);
    if (e)
        return e;
    struct credential *c = credential_new(claims.user, claims.context, claims.id, claims.scope);
    memcpy(c->key, key, 32);
    c->principal.via = claims.type;
    c->principal.is_for_packages = claims.is_for_packages;
    c->principal.epoch_ms = claims.epoch_ms;
    c->expires_ms = c->principal.expires_ms = claims.expires_ms;
    snprintf(c->kid, sizeof c->kid, "%s", claims.kid);
    *ret = c;
    return OK;
}

/* Copies the proof into a new credential, because requests that still run use the old one, which
 * must not change. */
static struct credential *credential_copy(const struct credential *c)
{
    struct credential *n =
        credential_new(c->principal.name, c->principal.context, c->principal.token_id, c->pinned_scope);
    memcpy(n->key, c->key, 32);
    n->principal.via = c->principal.via;
    n->principal.is_for_packages = c->principal.is_for_packages;
    n->principal.epoch_ms = c->principal.epoch_ms;
    n->expires_ms = n->principal.expires_ms = c->expires_ms;
    memcpy(n->kid, c->kid, sizeof n->kid);
    n->secret = c->secret;
    n->chosen_for = c->chosen_for;
    n->remote = c->remote;
    n->encoded = c->encoded ? strdup(c->encoded) : NULL;
    return n;
}

enum err credential_current(struct auth *a, struct credential *c, struct credential **ret, struct why *why)
{
    if (c->expires_ms && c->expires_ms <= clock_wall_ms()) {
        enum err e = token_ended(&c->principal, why);
        credential_drop(a, c);
        return e;
    }
    *ret = c;
    if (c->identity && identity_stands(c->identity))
        return OK;
    struct credential *fresh = credential_copy(c);
    enum err e = credential_renew(a, fresh, why);
    if (e) {
        credential_drop(a, c);
    } else {
        credential_keep(a, fresh); /* replaces c */
        *ret = fresh;
    }
    credential_unref(fresh); /* the cache has its own reference */
    return e;
}

/* credential_current for the token of a request. */
static enum err token_current(struct auth *a, struct http_request *req, struct credential *c,
                              struct credential **ret, struct why *why)
{
    struct why reason;

    c->refs++; /* The cache drops a credential that is no longer valid. */
    enum err e = credential_current(a, c, ret, &reason);
    if (e != OK) {
        token_rejection_record(a, req, &c->principal, &reason);
        if (why)
            *why = reason;
        *ret = NULL;
    }
    credential_unref(c);
    return e;
}

/* The user name in Basic credentials (RFC 7617) must be the token's user, a name of that user in the
 * directory, or "__token__", which Python's clients send with every token. A job's token works with any
 * name. */
static bool token_takes_name(struct auth *a, const struct credential *c, const char *typed)
{
    char folded[LIMIT_NAME + 1];
    bool found = false;
    if (c->secret || strcmp(typed, "__token__") == 0 || strcmp(typed, c->principal.name) == 0)
        return true;
    name_fold(typed, folded);
    struct identity *i = identity_get(a, c->principal.name);
    for (size_t n = 0; !found && n < json_array_size(i->login_names); n++)
        found = strcmp(json_string_value(json_array_get(i->login_names, n)), folded) == 0;
    identity_unref(i);
    return found;
}

enum err signed_token_check(struct auth *a, struct http_request *req, const char *user, const char *text,
                            struct credential **ret, struct why *why)
{
    unsigned char key[32];
    size_t length = strlen(text);
    enum err e = OK;
    if (length > JOB_TOKEN_MOST)
        return fail(why, ERR_UNAUTHORIZED, INVALID_TOKEN);
    credential_key(a, text, length, key);
    struct credential *c = credential_find(a, key);
    if (!c) {
        if ((e = token_prove(a, req, text, length, key, &c, why)))
            return e;
        credential_keep(a, c);
        credential_unref(c);
    }
    if (user && !token_takes_name(a, c, user))
        return fail(why, ERR_UNAUTHORIZED, "Invalid credentials");
    if (c->principal.via == TOKEN_REFRESH)
        return fail(why, ERR_UNAUTHORIZED, "a refresh token can only be used to get a new access token");
    return token_current(a, req, c, ret, why);
}

bool is_secret(const char *text, size_t length)
{
    size_t prefix = length - SECRET_DIGITS;
    return length >= SECRET_DIGITS && (!prefix || text[prefix - 1] == '_') &&
           strspn(text + prefix, "0123456789abcdef") >= SECRET_DIGITS;
}

/* A token with a secret instead of a signature. False: `text` is not one, so it may be a password. */
static bool secret_check(struct auth *a, struct http_request *req, const char *text, struct credential **ret,
                         enum err *ret_err, struct why *why)
{
    unsigned char key[32];
    char id[65];
    struct token row;
    if (!text || !is_secret(text, strlen(text)))
        return false;
    sha256(text, strlen(text), key);
    struct credential *c = credential_find(a, key);
    if (!c) {
        hex_encode(key, sizeof key, id);
        if (token_find(a->o.reader, &req->arena, id, &row, NULL))
            return false;
        c = credential_new(row.user, PROVIDER_LOCAL, id, NULL);
        memcpy(c->key, key, sizeof key);
        c->secret = true;
        c->principal.via = TOKEN_API;
        c->expires_ms = c->principal.expires_ms = row.expires_ms;
        credential_keep(a, c);
        credential_unref(c);
    }
    *ret_err = token_current(a, req, c, ret, why);
    return true;
}

enum err auth_check_refresh(struct auth *a, struct http_request *req, const char *token,
                            const struct principal **ret, struct why *why)
{
    const unsigned char key[32] = { 0 };
    struct credential *c = NULL;
    /* Does not check whether the token was used before: the operation must see such a token, to
     * revoke all tokens of its family. */
    enum err e = token_prove(a, req, token, strlen(token), key, &c, why);
    if (e)
        return e;
    c->identity = identity_get(a, c->principal.name);
    c->principal.grants = c->identity->grants;
    if (c->principal.via != TOKEN_REFRESH || c->expires_ms <= clock_wall_ms() || !token_stands(a, c)) {
        token_owner_record(req, &c->principal);
        credential_unref(c);
        return fail(why, ERR_UNAUTHORIZED, "Refresh token expired or revoked");
    }
    req->user = c->principal.name;
    req->record.token_id = c->principal.token_id;
    http_on_end(req, release, c);
    *ret = &c->principal;
    return OK;
}

/* --- requests --- */

/* The identity of requests without credentials. It is cached, so that such a request costs only a
 * look at two generations. NULL: the role `anonymous` grants nothing. */
static struct credential *anonymous(struct auth *a)
{
    struct credential *c = a->anonymous;
    if (!c || !identity_stands(c->identity)) {
        credential_unref(c); /* running requests have their own references */
        c = a->anonymous = credential_new(ANONYMOUS, PROVIDER_LOCAL, NULL, NULL);
        c->identity = identity_get(a, ANONYMOUS);
        c->principal.grants = c->identity->grants;
        c->principal.anonymous = true;
    }
    return c->identity->exists ? c : NULL;
}

const struct principal *auth_anonymous(struct auth *a)
{
    const struct credential *c = anonymous(a);

    return c ? &c->principal : NULL;
}

/* A signed URL, or an API token in the special way of a format's clients. NULL: it is not valid for the
 * requested repository. */
static struct credential *key_check(struct auth *a, struct http_request *req, const struct credentials *given,
                                    auth_takes_cb *takes, void *arg)
{
    struct credential *c = NULL;
    enum err e;
    if (given->form == KEY_SIGNED)
        e = signature_check(a, req, given->token, &c, NULL);
    else if (!secret_check(a, req, given->token, &c, &e, NULL))
        e = signed_token_check(a, req, NULL, given->token, &c, NULL);
    return !e && !trust_must_choose(req, c) && takes(req, &c->principal, given->form, arg) ? c : NULL;
}

const char *auth_token_id(struct auth *a, struct http_request *req)
{
    struct credentials given;
    struct credential *c = NULL;
    enum err e = credentials_of(req, false, &given, NULL);
    if (!e && !secret_check(a, req, given.password ? given.password : given.token, &c, &e, NULL) &&
        given.token)
        e = signed_token_check(a, req, given.user, given.token, &c, NULL);
    return !e && c ? arena_strdup(&req->arena, c->principal.token_id) : NULL;
}

void auth_as(struct auth *a, struct http_request *req, const char *name, enum permission need,
             auth_guard_cb *done, void *arg)
{
    struct why why = { "" };
    struct identity *i = identity_get(a, name);
    struct credential *c = credential_new(name, identity_context(a, &req->arena, i), NULL, NULL);
    c->identity = i;
    enum err e = origin_check(req, a->o.base_url, &why);
    c->principal.via = TOKEN_ACCESS; /* whoever decided this has asked for a second factor, if it matters */
    c->principal.grants = i->grants;
    c->principal.epoch_ms = i->epoch_ms;
    if (!e && (!i->exists || !i->enabled))
        e = fail(&why, ERR_UNAUTHORIZED, "'%.100s' does not exist or is disabled", name);
    guard_finish(a, req, need, e, &why, e ? NULL : c, done, arg);
    credential_unref(c);
}

void auth_guard(struct auth *a, struct http_request *req, enum permission need, auth_takes_cb *takes,
                auth_guard_cb *done, void *arg)
{
    struct why why = { "" };
    struct credentials given;
    struct credential *c = NULL;
    if (need == PERM_PUBLIC) {
        done(req, OK, NULL, arg);
        return;
    }
    enum err e = credentials_of(req, takes != NULL, &given, &why);
    if (!e && need == PERM_MAINTAIN && !given.user && (c = maintenance_credential(a, given.token))) {
        guard_finish(a, req, PERM_SCOPED, OK, NULL, c, done, arg);
        credential_unref(c);
        return;
    }
    if (!e && given.form) {
        if ((c = key_check(a, req, &given, takes, arg))) {
            guard_finish(a, req, need, OK, NULL, c, done, arg);
            return;
        }
        if (given.form != KEY_SIGNED && trust_guard(req, given.token, need, done, arg))
            return;
        e = credentials_of(req, false, &given, &why); /* as if the client had not sent the key */
    }
    if (!e && req->listener->is_for_management && !given.user && !given.token &&
        (given.token = auth_cookie(req, TOKEN_ACCESS)))
        given.remembered = true;
    if (!e && given.remembered)
        e = origin_check(req, a->o.base_url, &why);
    if (!e && secret_check(a, req, given.password ? given.password : given.token, &c, &e, &why)) {
        guard_finish(a, req, need, e, &why, c, done, arg);
        return;
    }
    if (!e && given.password) {
        login_start(a, req, given.user, given.password, need, false, done, arg);
        return;
    }
    if (!e && given.token)
        e = signed_token_check(a, req, given.user, given.token, &c, &why);
    else if (!e && ((need != PERM_SCOPED && need != PERM_READER) || !(c = anonymous(a))))
        e = fail(&why, ERR_UNAUTHORIZED, req->signature ? INVALID_SIGNATURE : "Authentication required");
    bool asks_rules = e == ERR_UNAUTHORIZED || (!e && trust_must_choose(req, c));
    if (!asks_rules || !trust_guard(req, given.token, need, done, arg))
        guard_finish(a, req, need, e, &why, c, done, arg);
}
