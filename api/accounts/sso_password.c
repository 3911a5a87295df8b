/* SPDX-License-Identifier: Apache-2.0 */
/* Passwords that sign-in providers check.
 *
 * The password of a local user never leaves this server. The password of a provider's user is sent
 * to that provider only. For an unknown name, all providers are tried in the order of their
 * priority, until one accepts it. A directory is asked through auth_login, as for package clients. */
#include <string.h>

#include "api/accounts/sign_in.h"
#include "api/internal.h"
#include "pantera/auth/directory.h"
#include "pantera/base/limits.h"
#include "pantera/base/log.h"
#include "pantera/meta/accounts/user.h"

struct chain {
    struct sso_attempt attempt; /* with the current provider */
    struct sso_password given;
    struct provider providers[PROVIDERS];
    unsigned count, at;
    bool unreachable;
};

/* --- which providers to try --- */

static bool is_directory(const char *type)
{
    return strcmp(type, PROVIDER_LDAP) == 0;
}

static void collect(struct http_request *req, struct chain *c, const char *only)
{
    struct worker *w = worker_of(req);
    struct provider_row *rows;
    unsigned count;
    struct why why = { "" };
    provider_list(w->reader, &req->arena, &rows, &count);
    for (unsigned i = 0; i < count; i++) {
        struct provider *p = &c->providers[c->count];
        if (is_directory(rows[i].type)) {
            *p = (struct provider){ .type = PROVIDER_LDAP };
            c->count += remote_password_applies(w->auth, c->given.name);
            continue;
        }
        if (strcmp(rows[i].type, PROVIDER_LOCAL) == 0 || (only && strcmp(rows[i].type, only) != 0))
            continue;
        if (provider_open(&req->arena, cluster_seal_key(w->cluster), &rows[i], p, &why))
            log_warn("auth", "%s", why.text);
        else if (provider_takes_passwords(p) && provider_takes_name(p, c->given.name))
            c->count++;
    }
}

/* The empty name stands for one that no user has. */
bool sso_password_possible(struct http_request *req, const char *name)
{
    struct chain *c = arena_alloc(&req->arena, sizeof *c);
    c->given.name = name;
    collect(req, c, NULL);
    return c->count > 0 || remote_password_applies(worker_of(req)->auth, "");
}

/* --- trying them --- */

static void ask(struct http_request *req);

static void refuse_as_throttled(struct http_request *req, void *arg)
{
    const struct chain *c = req->context;
    struct worker *w = worker_of(req);
    struct why why;
    enum err e = auth_attempt_refuse(req, &why);

    audit_refused(req, w->cluster, &w->loop, c->attempt.name, "password", why.text);
    reply_fail(req, e, &why);
}

/* Responds 401 even if a provider cannot be reached. Any other response would reveal which names
 * are local, because a local user's wrong password is always a 401. The log has the reason. */
static void refuse(struct http_request *req, void *arg)
{
    const struct chain *c = req->context;
    struct why why = { "" };
    sso_fail(req,
             fail(&why, ERR_UNAUTHORIZED,
                  c->unreachable ? "a sign-in provider is temporarily unavailable"
                                 : "no provider accepted this user name and password"),
             &why);
}

static void answered(struct http_request *req, enum err e, const struct why *why,
                     const struct sso_identity *who)
{
    struct chain *c = req->context;
    if (!e || e == ERR_FORBIDDEN) { /* the password was right */
        auth_attempt_right(req, c->given.name);
        c->attempt.name = c->given.name;
    }
    if (!e) {
        sso_finish(req, who);
    } else if (e == ERR_FORBIDDEN) {
        c->attempt.refusal = arena_strdup(&req->arena, why_text(why, e));
        sso_fail(req, e, why);
    } else {
        c->unreachable = c->unreachable || e != ERR_UNAUTHORIZED;
        log_warn("auth", "request %s: provider %s could not authenticate the user '%s': %s", req->id,
                 c->attempt.provider.type, c->attempt.name, why_text(why, e));
        ask(req);
    }
}

/* auth_login has counted its own attempt. Only one of the two may stay counted. */
static void directory_answered(struct http_request *req, enum err e, const struct why *why, void *arg)
{
    struct chain *c = req->context;
    if (!e || e == ERR_UNAUTHORIZED)
        auth_attempt_right(req, c->given.name);
    if (!e) {
        password_accepted(req, c->given.mfa_code);
    } else if (e == ERR_UNAUTHORIZED || e == ERR_UNAVAILABLE) {
        c->unreachable = c->unreachable || e == ERR_UNAVAILABLE;
        ask(req);
    } else {
        reply_fail(req, e, why);
    }
}

static void ask(struct http_request *req)
{
    struct chain *c = req->context;
    struct worker *w = worker_of(req);
    if (c->at == c->count) {
        sign_in_refuse_later(req, req->record.is_reserve_attempt ? refuse_as_throttled : refuse, NULL);
        return;
    }
    c->attempt.provider = c->providers[c->at++];
    if (is_directory(c->attempt.provider.type))
        auth_login(w->auth, req, c->given.name, c->given.password, directory_answered, NULL);
    else
        sso_password(w->auth, w->client, req, &c->attempt.provider, &c->given, answered);
}

bool sso_password_try(struct http_request *req, const char *name, const char *password, const char *mfa_code)
{
    struct worker *w = worker_of(req);
    struct chain *c;
    struct user user;
    struct why why = { "" };
    bool known = user_get(w->reader, &req->arena, name, &user, NULL) == OK;
    if (!*name || !*password || strlen(name) > LIMIT_NAME || strlen(password) > LIMIT_PASSWORD ||
        (known && strcmp(user.provider, PROVIDER_LOCAL) == 0))
        return false;
    c = arena_alloc(&req->arena, sizeof *c);
    c->given = (struct sso_password){ name, password, mfa_code };
    collect(req, c, known ? user.provider : NULL);
    if (!c->count || (c->count == 1 && is_directory(c->providers[0].type)))
        return false;
    c->attempt.provider = c->providers[0];
    c->attempt.name = typed_name_for_log(w->auth, &req->arena, name);
    c->attempt.refusal = "Invalid credentials";
    req->context = c;
    enum err e = auth_attempt(req, name, &why);
    if (e && req->record.is_reserve_attempt) {
        sign_in_refuse_later(req, refuse_as_throttled, NULL);
    } else if (e) {
        audit_refused(req, w->cluster, &w->loop, c->attempt.name, "password", why_text(&why, e));
        reply_refuse(req, e, &why);
    } else {
        ask(req);
    }
    return true;
}
