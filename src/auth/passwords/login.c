/* SPDX-License-Identifier: Apache-2.0 */
/* Checks names and passwords: by a cached proof, otherwise by argon2id on the thread pool, limited
 * by the throttle. Equal attempts that arrive during a check wait for its result, so a hundred
 * connections of one build cost one hash. An unknown user takes as long as a known one, so that
 * timing does not reveal names. If the user has no hash or it does not match, another server may check
 * the password (remote.h). */
#include "src/auth/passwords/login.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/digest.h"
#include "pantera/base/limits.h"
#include "pantera/base/log.h"
#include "pantera/http/tether.h"
#include "pantera/meta/accounts/provider.h"
#include "src/auth/passwords/attempt.h"

enum { LOGINS = 256, WAITERS = 1024 };

struct waiter {
    struct waiter *next;
    struct http_request *req; /* NULL: the client has gone */
    enum permission need;
    auth_guard_cb *done;
    void *arg;
};

struct login {
    struct login *next;
    struct password_hash hash;
    struct remote_check remote;
    struct sign_in_attempt attempt;
    char password[LIMIT_PASSWORD + 1];
    struct auth *auth; /* NULL: it was freed (logins_abandon) */
    unsigned char key[32];
    char *name, *address, *encoded, *provider;
    struct waiter *waiters, **tail;
    unsigned count;
    bool session;
};

/* The hash for unknown users: argon2id with the same cost as ours. No password matches it, because
 * it was made from 32 random bytes that nobody kept. */
static const char dummy[] = "$argon2id$v=19$m=19456,t=2,p=1$qFMLSDBmsqGnGCB4WoHqwA"
                            "$sBcNZGDSmtKyBZjKO02EmlheC8Hw9T1IAacRW8EkN5w";

static void password_key(const struct auth *a, const char *name, const char *password, unsigned char ret[32])
{
    char text[LIMIT_NAME + 1 + LIMIT_PASSWORD + 2];
    size_t n = strlen(name), p = strlen(password);
    memcpy(text, name, n + 1);
    memcpy(text + n + 1, password, p);
    hmac_sha256(a->secret, sizeof a->secret, text, n + 1 + p, ret);
    explicit_bzero(text, sizeof text);
}

static void login_free(struct login *l)
{
    while (l->waiters) {
        struct waiter *w = l->waiters;
        l->waiters = w->next;
        tether_free(w);
    }
    explicit_bzero(l->password, sizeof l->password);
    explicit_bzero(&l->attempt, sizeof l->attempt);
    free(l->name);
    free(l->address);
    free(l->encoded);
    free(l->provider);
    free(l);
}

static void login_unlink(struct auth *a, struct login *l)
{
    for (struct login **at = &a->logins; *at; at = &(*at)->next)
        if (*at == l) {
            *at = l->next;
            a->login_count--;
            return;
        }
}

void logins_abandon(struct auth *a)
{
    for (struct login *l = a->logins; l; l = l->next)
        l->auth = NULL;
    a->logins = NULL;
}

static bool waiter_add(struct login *l, struct http_request *req, enum permission need, auth_guard_cb *done,
                       void *arg)
{
    if (l->count >= WAITERS)
        return false;
    struct waiter *w = tether_new(sizeof *w);
    w->need = need;
    w->done = done;
    w->arg = arg;
    tether_tie(w, req, &w->req);
    *l->tail = w;
    l->tail = &w->next;
    l->count++;
    return true;
}

/* --- audit log --- */

#define SECOND_FACTOR "two-factor authentication is enabled, so the password alone is not enough"

static void record(struct auth *a, const char *name, const char *address,
                   const struct password_source *source, const char *refused)
{
    const char *method = source ? source->context : "password";
    struct arena arena;

    arena_init(&arena);
    audit_sign_in(a->o.cluster, a->o.loop,
                  &(struct sign_in){ typed_name_for_log(a, &arena, name), address, method, refused });
    arena_release(&arena);
}

/* Clients send a cached password with every request. Records that only once per hour and address.
 * Two sign-ins may share a place in `seen`; then there are a few rows more. */
static void record_again(struct auth *a, const struct credential *c, const char *address)
{
    uint64_t mark, hour = clock_mono_ms() / 3600000;
    memcpy(&mark, c->key, sizeof mark); /* the key is an HMAC, so any part of it is random */
    for (const char *p = address; *p; p++)
        mark = (mark ^ (unsigned char)*p) * 0x100000001b3; /* FNV-1a */
    mark = (mark ^ hour) * 0x100000001b3;
    uint64_t *place = &a->seen[(mark >> 32) % SIGN_INS_SEEN];
    if (*place == mark)
        return;
    *place = mark;
    record(a, c->principal.name, address, c->remote.source,
           c->principal.second_factor ? SECOND_FACTOR : NULL);
}

/* Puts the password that matched into the cache, with the user's current state. */
static enum err login_credential(struct login *l, struct credential **ret, struct why *why)
{
    const struct remote_verdict *v = &l->remote.verdict;
    struct credential *c = v->proof.source ? credential_new(v->user, v->proof.source->context, NULL, NULL)
                                           : credential_new(l->name, l->provider, NULL, NULL);
    c->remote = v->proof;
    memcpy(c->key, l->key, 32);
    c->encoded = l->encoded;
    l->encoded = NULL;
    enum err e = credential_renew(l->auth, c, why);
    if (e) {
        credential_unref(c);
        return e;
    }
    credential_keep(l->auth, c);
    *ret = c; /* a reference for the caller, besides that of the cache */
    return OK;
}

/* The hash of the user's password; NULL: this user cannot sign in with a password here. */
static const char *hash_of(const struct identity *i)
{
    bool usable = i->exists && i->enabled && i->password && strcmp(i->provider, PROVIDER_LOCAL) == 0;
    return usable ? i->password : NULL;
}

/* The password did not match the hash that was read before. Reads the user again: if the password has
 * changed since, perhaps because this node was behind, the response is "try again" instead of 401. */
static enum err login_refuse(const struct login *l, struct why *why)
{
    struct identity *i = identity_get(l->auth, l->name);
    const char *now = hash_of(i), *then = l->encoded;
    bool same = now && then ? strcmp(now, then) == 0 : !now && !then;
    identity_unref(i);
    return same ? fail(why, ERR_UNAUTHORIZED, "Invalid credentials")
                : fail(why, ERR_AGAIN, "the account was modified during the password check; try again");
}

/* For the audit log. A new colleague may have the name of somebody who has left. */
static const char *refusal_reason(const struct login *l)
{
    char folded[LIMIT_NAME + 1];
    name_fold(l->name, folded);
    struct identity *i = identity_get(l->auth, folded);
    bool has_left = !l->encoded && i->login_names && !i->enabled;
    identity_unref(i);
    return has_left ? "this user name belongs to a disabled directory user" : NULL;
}

struct throttled {
    struct auth *auth;
    enum permission need;
    auth_guard_cb *done;
    void *arg;
};

static void throttled_answer(struct http_request *req, void *arg)
{
    const struct throttled *t = arg;
    struct why why;
    enum err e = auth_attempt_refuse(req, &why);

    guard_finish(t->auth, req, t->need, e, &why, NULL, t->done, t->arg);
}

/* Neither the response to an attempt from the reserve nor its time tells whether the password was checked. */
static void refuse_as_throttled(struct http_request *req, struct throttled answer)
{
    sign_in_refuse_later(req, throttled_answer, arena_memdup(&req->arena, &answer, sizeof answer));
}

/* Answers all waiters and frees the login. `reason`: for the audit log, if `why` tells the client less. */
static void login_end(struct login *l, enum err e, struct why *why, const char *reason)
{
    struct auth *a = l->auth;
    struct credential *c = NULL;
    login_unlink(a, l);
    if (!e)
        e = login_credential(l, &c, why);
    if (e == ERR_UNAUTHORIZED || reason)
        record(a, l->name, l->address, l->remote.verdict.proof.source, reason ? reason : why->text);
    else if (!e && !l->session)
        record_again(a, c, l->address);
    if (e != ERR_UNAUTHORIZED)
        attempt_give_back(&l->attempt);
    while (l->waiters) {
        struct waiter *w = l->waiters;
        l->waiters = w->next;
        if (w->req && e && l->attempt.is_reserve)
            refuse_as_throttled(w->req, (struct throttled){ a, w->need, w->done, w->arg });
        else if (w->req)
            guard_finish(a, w->req, w->need, e, why, c, w->done, w->arg);
        tether_free(w);
    }
    credential_unref(c);
    login_free(l);
}

static void hash_start(struct login *l)
{
    snprintf(l->hash.encoded, sizeof l->hash.encoded, "%s", l->encoded ? l->encoded : dummy);
    memcpy(l->hash.password, l->password, sizeof l->password);
    password_hash_start(&l->hash, l->auth->o.loop);
}

static void hash_read(struct login *l)
{
    struct identity *i = identity_get(l->auth, l->name);
    if (hash_of(i)) {
        l->encoded = strdup(i->password);
        l->provider = strdup(i->provider);
    }
    identity_unref(i);
}

static void on_remote(struct remote_check *check)
{
    struct login *l = container_of(check, struct login, remote);
    const struct remote_verdict *v = &check->verdict;
    struct why why = { "" };
    if (!l->auth) {
        login_free(l);
    } else if (v->err == ERR_UNAUTHORIZED && !l->encoded) {
        hash_start(l);                 /* takes the time that a local user's wrong password takes */
    } else if (v->err && l->encoded) { /* the attempt counts, because it was a guess at the local password */
        login_end(l, fail(&why, ERR_UNAUTHORIZED, "Invalid credentials"), &why, v->why.text);
    } else if (v->err) {
        log_warn("auth", "cannot check a password from %s: %s", l->address, v->why.text);
        login_end(l, fail(&why, ERR_UNAVAILABLE, "the authentication server is temporarily unavailable"),
                  &why, v->why.text);
    } else if (v->proof.source->stores_hash && !l->encoded) {
        l->remote.verdict = (struct remote_verdict){ .err = OK };
        hash_read(l);
        hash_start(l);
    } else {
        login_end(l, OK, &why, NULL);
    }
}

/* Checks that wait for another server get only half of the places, so that local users can still sign in. */
static bool remote_start(struct login *l)
{
    struct why why = { "" };
    if (l->auth->login_count <= LOGINS / 2 || l->encoded || !remote_password_applies(l->auth, l->name))
        return remote_password_start(l->auth, &l->remote, l->name, l->password);
    login_end(l, fail(&why, ERR_UNAVAILABLE, "too many sign-ins are in progress; try again"), &why, NULL);
    return true;
}

static void on_hashed(struct password_hash *h)
{
    struct login *l = container_of(h, struct login, hash);
    const struct remote_verdict *v = &l->remote.verdict;
    struct why why = { "" };
    if (!l->auth)
        login_free(l);
    else if (v->err) /* another server has refused the password; the hash only took time */
        login_end(l, fail(&why, ERR_UNAUTHORIZED, "Invalid credentials"), &why, v->why.text);
    else if (h->err)
        login_end(l, fail(&why, ERR_UNAVAILABLE, "too many sign-ins are in progress; try again"), &why, NULL);
    else if (h->matches && l->provider)
        login_end(l, OK, &why, NULL);
    else if (!l->encoded || !remote_start(l))
        login_end(l, login_refuse(l, &why), &why, refusal_reason(l));
}

static struct login *login_new(struct auth *a, struct http_request *req, const char *name,
                               const char *password, const unsigned char key[32])
{
    struct login *l = calloc(1, sizeof *l);
    check(l != NULL);
    l->auth = a;
    l->tail = &l->waiters;
    memcpy(l->key, key, 32);
    l->name = strdup(name);
    l->address = strdup(req->peer ? req->peer : "");
    hash_read(l);
    snprintf(l->password, sizeof l->password, "%s", password);
    l->hash.verify = true;
    l->hash.done = on_hashed;
    l->remote.done = on_remote;
    l->next = a->logins;
    a->logins = l;
    a->login_count++;
    return l;
}

void login_start(struct auth *a, struct http_request *req, const char *name, const char *password,
                 enum permission need, bool session, auth_guard_cb *done, void *arg)
{
    unsigned char key[32];
    struct why why = { "" };
    struct credential *c = NULL;
    struct login *l;
    struct sign_in_attempt attempt;
    enum err e = OK;
    /* No user has an empty password. zypper tries one on each connection before it sends the right one,
     * so this neither counts as a guess nor fills the audit log. */
    if (!*password || strlen(name) > LIMIT_NAME || strlen(password) > LIMIT_PASSWORD) {
        e = fail(&why, ERR_UNAUTHORIZED, "Invalid credentials");
        goto now;
    }
    password_key(a, name, password, key);
    c = credential_find(a, key);
    if (c && (!c->remote.source || clock_mono_ms() < c->remote.until_ms) &&
        !(e = credential_current(a, c, &c, &why))) {
        if (!session)
            record_again(a, c, req->peer ? req->peer : "");
        goto now;
    }
    c = NULL;
    for (l = a->logins; l; l = l->next)
        if (memcmp(l->key, key, 32) == 0 && waiter_add(l, req, need, done, arg))
            return;
    if ((e = attempt_begin(a, req, name, password, &attempt, &why))) {
        record(a, name, req->peer ? req->peer : "", NULL, "locked out: too many failed sign-ins");
        if (!attempt.is_reserve)
            goto now;
        refuse_as_throttled(req, (struct throttled){ a, need, done, arg });
        return;
    }
    if (a->login_count >= LOGINS) {
        attempt_give_back(&attempt);
        e = fail(&why, ERR_UNAVAILABLE, "too many sign-ins are in progress; try again");
        goto now;
    }
    l = login_new(a, req, name, password, key);
    l->session = session;
    l->attempt = attempt;
    check(waiter_add(l, req, need, done, arg));
    if (l->encoded || !remote_start(l))
        hash_start(l);
    return;
now:
    guard_finish(a, req, need, e, &why, c, done, arg);
}

void auth_login(struct auth *a, struct http_request *req, const char *name, const char *password,
                auth_guard_cb *done, void *arg)
{
    /* PERM_PUBLIC: needs no permission, and the caller checks the second factor (guard_finish). */
    login_start(a, req, name, password, PERM_PUBLIC, true, done, arg);
}
