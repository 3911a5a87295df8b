/* SPDX-License-Identifier: Apache-2.0 */
/* Sessions and API tokens. Each token is signed first; then an operation stores its row, and the
 * response is sent after that write was acknowledged. */
#include <stdio.h>
#include <string.h>

#include "api/accounts/sign_in.h"
#include "api/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/accounts/provider.h"
#include "pantera/meta/accounts/role.h"
#include "pantera/meta/accounts/token.h"
#include "pantera/meta/accounts/user.h"

enum { ACCESS, REFRESH };

/* The state of a request between its steps; req->context. */
struct session {
    const struct principal *principal;
    const struct principal *spent; /* the refresh token that is exchanged; NULL: a new session */
    struct token_order *orders;
    int64_t expires_in_s;
};

/* --- a session: an access and a refresh token --- */

static bool wants_cookies(struct http_request *req)
{
    const char *cookie = query_get(&req->arena, req->query, "cookie");
    return cookie && strcmp(cookie, "true") == 0;
}

/* Otherwise another site could sign the browser in to an account of its choice, and see what the person then
 * uploads. Browsers name the sender in one of these headers; other clients send neither. */
enum err session_cookies_check(struct http_request *req, struct why *why)
{
    bool from_browser = http_header(req, "sec-fetch-site") || http_header(req, "origin");
    if (!from_browser || !wants_cookies(req) || auth_own_page(worker_of(req)->auth, req))
        return OK;
    return fail(
        why, ERR_FORBIDDEN,
        "cookie sessions can only be requested from pages served by this server; remove ?cookie=true");
}

/* What the client gets of a new session. With ?cookie=true the tokens are in cookies only, so that scripts in
 * the browser cannot read them. Both cookies last as long as the session: an expired access token gets a 401,
 * and then the console renews it. */
static json_t *session_give(struct http_request *req, const struct session *s)
{
    const struct token_order *r = &s->orders[REFRESH];
    int64_t seconds = (r->expires_ms - r->issued_ms) / 1000;
    http_set_header(req, "Cache-Control", "no-store"); /* RFC 6749 §5.1 */
    if (!wants_cookies(req))
        return json_pack("{s:s, s:s, s:I}", "token", s->orders[ACCESS].token, "refresh_token", r->token,
                         "expires_in", (json_int_t)s->expires_in_s);
    auth_cookie_set(req, TOKEN_ACCESS, s->orders[ACCESS].token, seconds);
    auth_cookie_set(req, TOKEN_REFRESH, r->token, seconds);
    return json_pack("{s:I}", "expires_in", (json_int_t)s->expires_in_s);
}

static void session_added(struct http_request *req, json_t *result)
{
    if (json_is_true(json_object_get(result, "reused")))
        reply_fail_text(req, ERR_UNAUTHORIZED, "Refresh token expired or revoked");
    else
        reply_done(req, 200, session_give(req, req->context));
}

/* Tells users which of their sessions this is. */
static const char *session_label(struct http_request *req)
{
    const char *agent = http_header(req, "user-agent");
    return agent && *agent && strlen(agent) < 256 && utf8_valid(agent, strlen(agent)) ? agent
                                                                                      : "unknown client";
}

static void session_signed(struct http_request *req, enum err e, const struct why *why,
                           struct token_order *orders, void *arg)
{
    struct session *s = req->context;
    if (e) {
        reply_fail(req, e, why);
        return;
    }
    s->orders = orders;
    const struct token_order *r = &orders[REFRESH];
    if (s->spent) {
        api_propose(req, "token.refresh",
                    json_pack("{s:s, s:s, s:s, s:I, s:I}", "user", s->spent->name, "id", s->spent->token_id,
                              "new_id", r->id, "expires_ms", (json_int_t)r->expires_ms, "epoch_ms",
                              (json_int_t)s->spent->epoch_ms),
                    session_added);
        return;
    }
    const char *family = token_session(&req->arena, orders[ACCESS].id);
    api_propose(req, "token.add",
                json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:I, s:I}", "user", s->principal->name, "context",
                          s->principal->context, "id", r->id, "type", "refresh", "label", session_label(req),
                          "family", family, "expires_ms", (json_int_t)r->expires_ms, "epoch_ms",
                          (json_int_t)s->principal->epoch_ms),
                session_added);
}

typedef void signed_cb(struct http_request *req, enum err e, const struct why *why,
                       struct token_order *orders, void *arg);

/* Only a sign-in brings news of a user's groups from a provider, so a refresh does not extend the session
 * of a provider's user. */
static int64_t refresh_lifetime_ms(const struct session *s, const struct token_policy *policy)
{
    int64_t whole_ms = policy->refresh_s * 1000;
    if (!s->spent || strcmp(s->spent->context, PROVIDER_LOCAL) == 0)
        return whole_ms;
    int64_t left_ms = s->spent->expires_ms - clock_wall_ms();
    return left_ms < 1 ? 1 : left_ms < whole_ms ? left_ms : whole_ms; /* 0 would mean for ever */
}

/* Signs both tokens of `s`. False: this node is not current, and the 503 response has been sent. */
static bool session_sign(struct http_request *req, struct session *s, signed_cb *done, void *arg)
{
    struct token_policy policy;
    struct why why;
    if (token_policy_now(req, &policy, &why)) {
        reply_fail(req, ERR_NOT_CURRENT, &why);
        return false;
    }
    s->expires_in_s = policy.access_s;
    struct token_order orders[] = {
        [ACCESS] = { .type = TOKEN_ACCESS, .lifetime_ms = policy.access_s * 1000 },
        [REFRESH] = { .type = TOKEN_REFRESH, .lifetime_ms = refresh_lifetime_ms(s, &policy) },
    };
    auth_issue(worker_of(req)->auth, req, s->principal, orders, 2, done, arg);
    return true;
}

void session_begin(struct http_request *req, const struct principal *p, const struct principal *spent)
{
    struct session *s = arena_alloc(&req->arena, sizeof *s);
    s->principal = p;
    s->spent = spent;
    req->principal = (void *)(uintptr_t)p;
    req->context = s;
    (void)session_sign(req, s, session_signed, NULL);
}

/* --- a change that ends all sessions of the caller and gives the caller a new one --- */

struct replacing {
    struct session session;
    struct principal principal; /* the caller, with the epoch that `op` begins */
    const char *op;
    json_t *args;
    session_replaced_cb *done;
    void *context; /* req->context of the caller; restored before `done` */
};

static void replace_done(struct http_request *req, enum err e, const struct why *why, json_t *result,
                         void *arg)
{
    const struct replacing *r = req->context;
    bool good = !e && json_is_true(json_object_get(result, "session"));
    json_t *session = good ? session_give(req, &r->session) : NULL;
    req->context = r->context;
    r->done(req, e, why, session);
    json_decref(session);
}

static void replace_signed(struct http_request *req, enum err e, const struct why *why,
                           struct token_order *orders, void *arg)
{
    struct replacing *r = arg;
    if (e) {
        req->context = r->context;
        r->done(req, e, why, NULL);
        return;
    }
    r->session.orders = orders;
    const char *family = token_session(&req->arena, orders[ACCESS].id);
    json_object_set_new(r->args, "session",
                        json_pack("{s:s, s:s, s:s, s:I, s:I}", "id", orders[REFRESH].id, "family", family,
                                  "label", session_label(req), "expires_ms",
                                  (json_int_t)orders[REFRESH].expires_ms, "epoch_ms",
                                  (json_int_t)r->principal.epoch_ms));
    req->context = r;
    auth_propose(req, r->op, json_incref(r->args), replace_done, NULL);
}

/* Signs the new tokens first, for the epoch that `op` will begin. So a single operation makes the
 * change and stores the new session. */
void session_replace(struct http_request *req, const char *op, json_t *args, session_replaced_cb *done)
{
    struct replacing *r = arena_alloc(&req->arena, sizeof *r);
    int64_t now = clock_wall_ms();
    *r = (struct replacing){
        .principal = *principal_of(req), .op = op, .args = args, .done = done, .context = req->context
    };
    r->principal.epoch_ms = now > r->principal.epoch_ms ? now : r->principal.epoch_ms + 1;
    r->session.principal = &r->principal;
    http_on_end(req, json_release, args);
    (void)session_sign(req, &r->session, replace_signed, r);
}

static void session_first(struct http_request *req)
{
    session_begin(req, req->principal, NULL);
}

static void password_refuse(struct http_request *req, void *arg)
{
    reply_fail_text(req, ERR_UNAUTHORIZED, "Invalid credentials");
}

void password_accepted(struct http_request *req, const char *mfa_code)
{
    if (principal_of(req)->second_factor)
        mfa_ask(req, mfa_code, session_first);
    else
        session_first(req);
}

/* req->context: the name that was sent. */
static void signed_in(struct http_request *req, enum err e, const struct why *why, void *arg)
{
    const char *code = arg;
    if (e == ERR_UNAUTHORIZED && sso_password_possible(req, req->context))
        sign_in_refuse_later(req, password_refuse, NULL);
    else if (e)
        reply_fail(req, e, why);
    else
        password_accepted(req, code);
}

void auth_token_post(struct http_request *req)
{
    json_t *body = req->call->body;
    const char *name = json_string_at(body, "name"), *pass = json_string_at(body, "pass");
    const char *code = json_string_at(body, "mfa_code");
    req->context = (void *)(uintptr_t)name;
    if (!sso_password_try(req, name, pass, code))
        auth_login(worker_of(req)->auth, req, name, pass, signed_in, (void *)(uintptr_t)code);
}

/* `fallback`, which may be NULL, counts if `token` is no valid refresh token. */
static void refresh(struct http_request *req, const char *token, const char *fallback)
{
    struct why why = { "" };
    const struct principal *p;
    enum err e = auth_check_refresh(worker_of(req)->auth, req, token, &p, &why);
    if (e == ERR_UNAUTHORIZED && fallback)
        e = auth_check_refresh(worker_of(req)->auth, req, fallback, &p, &why);
    if (e)
        reply_refuse(req, fail(&why, ERR_UNAUTHORIZED, "Refresh token expired or revoked"), &why);
    else
        session_begin(req, p, p);
}

/* The console's refresh token, if a page of this server sent the request. */
static const char *session_cookie(struct http_request *req)
{
    return auth_own_page(worker_of(req)->auth, req) ? auth_cookie(req, TOKEN_REFRESH) : NULL;
}

/* NULL: the request has none. */
static const char *bearer_token(struct http_request *req)
{
    const char *header = http_header(req, "authorization");

    return header && strncasecmp(header, "Bearer ", 7) == 0 ? header + 7 + strspn(header + 7, " ") : NULL;
}

void auth_refresh_post(struct http_request *req)
{
    const char *bearer = bearer_token(req), *cookie;
    const char *token = json_string_at(req->call->body, "refresh_token");
    /* Many clients send their access token with every request, also with this one. */
    if (bearer)
        refresh(req, bearer, token);
    else if (!req->has_body && wants_cookies(req))
        refresh(req, (cookie = session_cookie(req)) ? cookie : "", NULL);
    else if (token)
        refresh(req, token, NULL);
    else
        reply_fail_missing(req, "refresh_token", "'refresh_token' is required");
}

/* --- signing out --- */

static void session_ended(struct http_request *req, enum err e, const struct why *why, json_t *result,
                          void *arg)
{
    if (e && e != ERR_NOT_FOUND) { /* not found: it has ended already */
        reply_fail(req, e, why);
        return;
    }
    auth_cookie_set(req, TOKEN_ACCESS, "", 0);
    auth_cookie_set(req, TOKEN_REFRESH, "", 0);
    reply_done(req, 204, NULL);
}

/* Anybody may ask, because the access token may have expired. It ends with the session. */
void auth_session_delete(struct http_request *req)
{
    const char *token = session_cookie(req);
    const struct principal *p;
    if (!token)
        token = bearer_token(req);
    if (!token || auth_check_refresh(worker_of(req)->auth, req, token, &p, NULL)) {
        session_ended(req, OK, NULL, NULL, NULL);
        return;
    }
    req->principal = (void *)(uintptr_t)p;
    auth_propose(req, "token.revoke",
                 json_pack("{s:s, s:s, s:s}", "user", p->name, "id", p->token_id, "type", "refresh"),
                 session_ended, NULL);
}

/* --- who am I --- */

/* A build's token learns its limits, and nothing about the account's other rights. */
static void limited_token_describe(struct http_request *req, const struct principal *p)
{
    struct why why;

    if (p->via != TOKEN_API) { /* the short-lived token of one pull or push */
        reply_refuse(req, refusal(p, PERM_ANYONE, &why), &why);
        return;
    }
    reply_json(req, 200,
               json_pack("{s:s, s:s, s:s, s:[], s:[], s:o, s:{}}", "name", p->name, "context", p->context,
                         "scope", p->scope ? p->scope : SCOPE_PACKAGES, "groups", "roles", "permissions",
                         grants_describe(p), "repositories"));
}

void auth_me_get(struct http_request *req)
{
    const struct principal *p = req->principal;
    if (p->scope || p->is_for_packages) {
        limited_token_describe(req, p);
        return;
    }
    struct user user;
    struct why why = { "" };
    enum err e = user_get(worker_of(req)->reader, &req->arena, p->name, &user, &why);
    if (e) {
        reply_refuse(req, ERR_UNAUTHORIZED, NULL); /* the user was deleted a moment ago */
        return;
    }
    struct role *roles;
    unsigned count;
    role_list_of_user(worker_of(req)->reader, &req->arena, p->name, user.provider, &roles, &count);
    json_t *names = json_array();
    for (unsigned i = 0; i < count; i++)
        json_array_append_new(names, json_string(roles[i].name));
    json_t *groups = provider_groups_of_user(worker_of(req)->reader, p->name);
    json_t *me = json_pack("{s:s, s:s, s:o, s:o, s:o}", "name", p->name, "context", p->context, "groups",
                           groups, "roles", names, "permissions", grants_describe(p));
    json_object_set_new(me, "repositories", grants_repositories(p));
    if (user.email)
        json_object_set_new(me, "email", json_string(user.email));
    if (user.must_change)
        json_object_set_new(me, "must_change_password", json_true());
    reply_json(req, 200, me);
}

/* --- sessions --- */

void auth_sessions_get(struct http_request *req)
{
    const char *cookie = session_cookie(req);
    const struct principal *current = NULL;
    struct why why = { "" };
    json_t *sessions, *item;
    size_t i;
    enum err e = account_tokens(req, principal_of(req)->name, TOKEN_REFRESH, &sessions, &why);
    if (e) {
        reply_fail(req, e, &why);
        return;
    }
    if (cookie && auth_check_refresh(worker_of(req)->auth, req, cookie, &current, NULL))
        current = NULL;
    json_array_foreach (sessions, i, item)
        json_object_set_new(
            item, "current",
            json_boolean(current &&
                         strcmp(current->token_id, json_string_value(json_object_get(item, "id"))) == 0));
    reply_json(req, 200, json_pack("{s:o}", "sessions", sessions));
}

void auth_sessions_delete(struct http_request *req)
{
    token_revoke(req, principal_of(req)->name, req->params[0], "refresh");
}

/* --- the key that signs tokens --- */

static void key_made(struct http_request *req, enum err e, const struct why *why, json_t *key, void *arg)
{
    if (e)
        reply_fail(req, e, why);
    else
        api_propose(req, "signing_key.replace",
                    json_pack("{s:o, s:b}", "signing_key", key, "end_tokens", arg != NULL), api_done_204);
}

void auth_signing_key_post(struct http_request *req)
{
    auth_key_make(req, key_made, json_flag_at(req->call->body, "end_tokens") ? req : NULL);
}
