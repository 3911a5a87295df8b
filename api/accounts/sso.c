/* SPDX-License-Identifier: Apache-2.0 */
/* Signing in with a provider in a browser: sends the browser to the provider and handles its
 * return. If a sign-in fails, only the log has the reason. docs/guide/sso.md. */
#include <string.h>

#include "api/accounts/sign_in.h"
#include "api/internal.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"

/* --- the browser that began a sign-in: RFC 9700 §4.7.1 ---
 * An attacker could make a victim's browser finish the attacker's sign-in, so that the victim works in
 * the attacker's account. So the start sets a cookie, and a page of this server must send it back. The
 * cookie grants nothing. Programs and pages of other sites have no such cookie and must compare the
 * state themselves. */

/* Each sign-in has its own cookie, because two tabs may sign in at once. */
static const char *browser_cookie(struct http_request *req, const char *state, const char **ret_value)
{
    const char *hash = sso_state_hash(&req->arena, state);
    *ret_value = hash + 16;
    return arena_printf(&req->arena, "%spantera-sso-%.16s", req->tls ? "__Host-" : "", hash);
}

static void browser_mark(struct http_request *req, const char *state)
{
    const char *value, *name = browser_cookie(req, state, &value);
    http_set_header(req, "Set-Cookie",
                    arena_printf(&req->arena, "%s=%s; Path=/; Max-Age=%d; HttpOnly; SameSite=Lax%s", name,
                                 value, SSO_STATE_MS / 1000, req->tls ? "; Secure" : ""));
}

static bool browser_began(struct http_request *req, const char *state)
{
    const char *value, *sent = http_cookie(req, browser_cookie(req, state, &value));
    return (sent && strcmp(sent, value) == 0) || !auth_own_page(worker_of(req)->auth, req);
}

/* --- to the provider --- */

struct redirect {
    const char *url, *state;
};

static void redirect_kept(struct http_request *req, json_t *result)
{
    const struct redirect *r = req->context;
    http_set_header(req, "Cache-Control", "no-store");
    browser_mark(req, r->state);
    reply_done(req, 200, json_pack("{s:s, s:s}", "url", r->url, "state", r->state));
}

static void redirect_started(struct http_request *req, enum err e, const struct why *why,
                             const struct sso_start *start)
{
    if (e) {
        log_warn("auth", "request %s: unexpected response from the provider: %s", req->id, why_text(why, e));
        reply_fail_text(req, ERR_UNAVAILABLE, "the provider is temporarily unavailable");
        return;
    }
    struct redirect *r = arena_alloc(&req->arena, sizeof *r);
    r->url = arena_strdup(&req->arena, start->url);
    r->state = arena_strdup(&req->arena, start->state);
    req->context = r;
    api_propose(req, "sso.begin", start->operation, redirect_kept);
}

static enum err attempt(struct http_request *req, const char *type, struct why *why)
{
    enum err e = sso_attempt(req, type, why);
    if (e == ERR_TOO_MANY)
        audit_refused(req, worker_of(req)->cluster, &worker_of(req)->loop, "", type, why_text(why, e));
    return e;
}

void auth_redirect_get(struct http_request *req)
{
    struct worker *w = worker_of(req);
    const char *callback = query_get(&req->arena, req->query, "callback_url");
    struct provider p;
    struct why why = { "" };
    enum err e = provider_read(req, req->params[0], &p, &why);
    if (!e && !p.enabled)
        e = fail(&why, ERR_NOT_FOUND, "the provider '%s' is not enabled", p.type);
    if (!e && !callback)
        e = fail(&why, ERR_BAD_REQUEST, "callback_url is missing");
    if (!e && !provider_allows_callback(&p, callback))
        e = fail(&why, ERR_BAD_REQUEST, "callback_url is not one of the provider's callback-urls");
    if (!e)
        e = attempt(req, p.type, &why);
    if (e)
        reply_refuse(req, e, &why);
    else
        sso_start(w->auth, w->client, req, &p, callback, redirect_started);
}

/* --- and back --- */

struct callback {
    struct sso_attempt attempt;
    const char *code, *url, *state;
};

void sso_fail(struct http_request *req, enum err e, const struct why *why)
{
    const struct sso_attempt *t = req->context;
    log_warn("auth", "request %s from %s: sign-in with %s failed: %s", req->id, req->peer ? req->peer : "",
             t->provider.type, why_text(why, e));
    audit_refused(req, worker_of(req)->cluster, &worker_of(req)->loop, t->name, t->provider.type,
                  why_text(why, e));
    if (e == ERR_CONFLICT || (err_status(e) == 503 && e != ERR_UPSTREAM))
        reply_fail(req, e, why);
    else
        reply_fail_text(req, ERR_UNAUTHORIZED, "%s", t->refusal);
}

static void signed_in(struct http_request *req, enum err e, const struct why *why, json_t *result, void *arg)
{
    const struct sso_attempt *t = req->context;
    const struct principal *p;
    struct why text = { "" };
    const char *name = json_string_value(json_object_get(result, "name"));
    if (e) {
        sso_fail(req, e, why);
        return;
    }
    sso_skipped_warn(t->provider.type, result);
    e = auth_vouched(worker_of(req)->auth, req, name, t->provider.type, &p, &text);
    if (e)
        sso_fail(req, e, &text);
    else
        session_begin(req, p, NULL);
}

static void roles_taken(struct http_request *req, enum err e, const struct why *why, json_t *result,
                        void *arg)
{
    sso_fail(req, ERR_FORBIDDEN, arg);
}

void sso_finish(struct http_request *req, const struct sso_identity *who)
{
    const struct sso_attempt *t = req->context;
    struct why *why = arena_alloc(&req->arena, sizeof *why);
    json_t *args;
    enum err e = sso_sign_in_args(&t->provider, who, &args, why);
    if (!args)
        sso_fail(req, e, why);
    else
        auth_propose(req, "sso.sign_in", args, e ? roles_taken : signed_in, why);
}

static void exchanged(struct http_request *req, enum err e, const struct why *why,
                      const struct sso_identity *who)
{
    if (e)
        sso_fail(req, e, why);
    else
        sso_finish(req, who);
}

/* The operation sso.take has deleted the state, so it cannot be used again. Its provider and
 * callback must be those of this request. */
static void taken(struct http_request *req, enum err e, const struct why *why, json_t *result, void *arg)
{
    struct worker *w = worker_of(req);
    struct callback *c = req->context;
    struct why text = { "" };
    const char *url = json_string_value(json_object_get(result, "callback"));
    if (e) {
        sso_fail(req, e, why);
        return;
    }
    if (json_integer_value(json_object_get(result, "id")) != c->attempt.provider.id)
        e = fail(&text, ERR_UNAUTHORIZED, "the sign-in was started with a different provider");
    else if (strcmp(url, c->url) != 0 || !provider_allows_callback(&c->attempt.provider, url))
        e = fail(&text, ERR_UNAUTHORIZED,
                 "callback_url differs from the URL used to start the sign-in, or is no longer allowed");
    if (e) {
        sso_fail(req, e, &text);
        return;
    }
    json_object_set_new(result, "state", json_string(sso_state_hash(&req->arena, c->state)));
    sso_exchange(w->auth, w->client, req, &c->attempt.provider, result, c->code, exchanged);
}

void auth_callback_post(struct http_request *req)
{
    json_t *body = req->call->body;
    struct callback *c = arena_alloc(&req->arena, sizeof *c);
    struct provider *p = &c->attempt.provider;
    const char *type = json_string_at(body, "provider");
    struct why why = { "" };
    c->code = json_string_at(body, "code");
    c->url = json_string_at(body, "callback_url");
    c->state = json_string_at(body, "state");
    c->attempt.name = "";
    c->attempt.refusal = "Sign-in failed";
    req->context = c;
    enum err e = provider_read(req, type, p, &why);
    if (!e)
        e = attempt(req, type, &why);
    if (e) {
        reply_refuse(req, e, &why);
    } else if (!p->enabled) {
        sso_fail(req, fail(&why, ERR_UNAUTHORIZED, "the provider is not enabled"), &why);
    } else if (!browser_began(req, c->state)) {
        sso_fail(req, fail(&why, ERR_UNAUTHORIZED, "the sign-in was started in a different browser"), &why);
    } else {
        auth_propose(req, "sso.take", json_pack("{s:s}", "state", sso_state_hash(&req->arena, c->state)),
                     taken, NULL);
    }
}
