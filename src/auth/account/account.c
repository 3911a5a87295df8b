/* SPDX-License-Identifier: Apache-2.0 */
/* Creates an API token for a name and a password, and reads the user's tokens and profile. */
#include "pantera/auth/account.h"

#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/meta/accounts/mfa.h"
#include "pantera/meta/accounts/token.h"
#include "pantera/meta/accounts/user.h"
#include "pantera/worker.h"
#include "src/auth/internal.h"

#define DAY_MS (24ll * 3600 * 1000)

static const struct principal *principal_of(const struct http_request *req)
{
    return req->principal;
}

/* --- signing in --- */

struct entrance {
    struct account_sign_in asked;
    const char *scope;             /* limits the token; NULL: to nothing */
    const char *prefix;            /* account_secret; NULL: a signed token */
    const struct principal *owner; /* NULL: the caller */
    const char *replaces;
    int64_t overlap_ms;
    account_token_cb *done;
    void *context; /* req->context of the caller; restored before `done` */
    struct token_order *order;
};

static void entrance_end(struct http_request *req, enum err e, const struct why *why)
{
    const struct entrance *s = req->context;
    req->context = s->context;
    s->done(req, e, why, e ? NULL : s->order);
}

static void entrance_added(struct http_request *req, enum err e, const struct why *why, json_t *result,
                           void *arg)
{
    entrance_end(req, e, why);
}

static void entrance_signed(struct http_request *req, enum err e, const struct why *why,
                            struct token_order *orders, void *arg)
{
    struct entrance *s = req->context;
    const struct principal *p = s->owner ? s->owner : req->principal;
    s->order = orders;
    if (e || s->asked.session) {
        entrance_end(req, e, why);
        return;
    }
    const char *scope = orders->is_for_packages ? SCOPE_PACKAGES : "";
    if (orders->scope)
        scope = orders->scope;
    auth_propose(req, "token.add",
                 json_pack("{s:s, s:s, s:s, s:s, s:I, s:I, s:s*, s:s, s:s*, s:I}", "user", p->name, "id",
                           orders->id, "type", "api", "label", s->asked.label, "expires_ms",
                           (json_int_t)orders->expires_ms, "epoch_ms", (json_int_t)p->epoch_ms, "secret",
                           s->prefix ? "" : NULL, "scope", scope, "replaces", s->replaces, "overlap_ms",
                           (json_int_t)s->overlap_ms),
                 entrance_added, NULL);
}

static void entrance_issue(struct http_request *req)
{
    const struct entrance *s = req->context;
    struct token_policy policy;
    struct why why;
    enum err e = token_policy_now(req, &policy, &why);
    int64_t days = s->asked.days;
    if (!e && days > policy.api_max_days)
        e = fail(&why, ERR_BAD_REQUEST,
                 "a token's lifetime cannot exceed %lld days. An administrator can raise the limit in the "
                 "settings, or with "
                 "`pantera settings set jwt api_token_max_expiry_days=DAYS`",
                 (long long)policy.api_max_days);
    if (!e && days == DAYS_FOR_EVER && !policy.permanent)
        e = fail(
            &why, ERR_BAD_REQUEST,
            "tokens without an expiry date are not allowed on this server. An administrator can allow them "
            "with `pantera settings set jwt allow_permanent_tokens=true`");
    if (e) {
        entrance_end(req, e, &why);
        return;
    }
    days = days == DAYS_LONGEST ? policy.api_max_days : days == DAYS_FOR_EVER ? 0 : days;
    struct token_order order = { .type = TOKEN_API, .lifetime_ms = days * DAY_MS, .prefix = s->prefix };
    if (s->scope && strcmp(s->scope, SCOPE_PACKAGES) == 0) /* It replaces such a token. */
        order.is_for_packages = true;
    else
        order.scope = s->scope;
    if (s->asked.session)
        order = (struct token_order){ .type = TOKEN_ACCESS, .lifetime_ms = policy.access_s * 1000 };
    auth_issue(worker_of(req)->auth, req, s->owner ? s->owner : req->principal, &order, 1, entrance_signed,
               NULL);
}

/* For a user who has signed in. */
static void token_make(struct http_request *req, const struct entrance *asked)
{
    struct entrance *s = arena_memdup(&req->arena, asked, sizeof *asked);
    s->context = req->context;
    req->context = s;
    entrance_issue(req);
}

void account_token(struct http_request *req, const char *label, const char *scope, int64_t days,
                   account_token_cb *done)
{
    account_token_make(req, &(struct token_asked){ .label = label, .scope = scope, .days = days }, done);
}

/* The token is worthless without its row, and account_change_check decides who may add that. */
void account_token_make(struct http_request *req, const struct token_asked *asked, account_token_cb *done)
{
    struct principal *service = asked->service ? arena_alloc(&req->arena, sizeof *service) : NULL;
    struct why why;
    if (service && service_principal(req, asked->service, service, &why))
        done(req, ERR_BAD_REQUEST, &why, NULL);
    else
        token_make(req, &(struct entrance){ .asked = { .label = asked->label, .days = asked->days },
                                            .scope = asked->scope,
                                            .owner = service,
                                            .replaces = asked->replaces,
                                            .overlap_ms = asked->overlap_ms,
                                            .done = done });
}

void account_secret(struct http_request *req, const char *prefix, const char *label, int64_t days,
                    account_token_cb *done)
{
    token_make(
        req, &(struct entrance){ .asked = { .label = label, .days = days }, .prefix = prefix, .done = done });
}

static void entrance_asked(struct http_request *req, enum err e, const struct why *why)
{
    struct why text;
    if (e == ERR_UNAUTHORIZED)
        entrance_end(req,
                     fail_because(&text, e, CAUSE_SECOND_FACTOR,
                                  "the one-time password is incorrect or was already used"),
                     &text);
    else if (e)
        entrance_end(req, e, why);
    else
        entrance_issue(req);
}

static void entered(struct http_request *req, enum err e, const struct why *why, void *arg)
{
    struct entrance *s = arg;
    struct why text;
    req->context = s;
    if (e)
        entrance_end(req, e, why);
    else if (principal_of(req)->must_change_password)
        entrance_end(req, fail(&text, ERR_FORBIDDEN, "you must change your password first"), &text);
    else if (principal_of(req)->second_factor && !s->asked.code)
        entrance_end(
            req,
            fail_because(&text, ERR_UNAUTHORIZED, CAUSE_SECOND_FACTOR, "a one-time password is required"),
            &text);
    else if (principal_of(req)->second_factor)
        account_second_factor(req, s->asked.code, entrance_asked);
    else
        entrance_issue(req);
}

void account_sign_in(struct http_request *req, const struct account_sign_in *asked, account_token_cb *done)
{
    struct entrance *s = arena_alloc(&req->arena, sizeof *s);
    *s = (struct entrance){ .asked = *asked, .done = done, .context = req->context };
    if (s->asked.code && !*s->asked.code)
        s->asked.code = NULL;
    auth_login(worker_of(req)->auth, req, asked->name, asked->password, entered, s);
}

/* --- reading tokens and profile --- */

/* Called after reading, because the data is reliable only if this node still holds its lease. */
static enum err current(struct http_request *req, json_t **ret, struct why *why)
{
    if (request_current(req))
        return OK;
    json_decref(*ret);
    *ret = NULL;
    return fail(why, ERR_NOT_CURRENT, "%s", err_text(ERR_NOT_CURRENT));
}

/* "artifacts:libs:read,write" as {"libs": ["read", "write"]}, the form in which people ask for it. */
static json_t *scope_describe(struct arena *a, const char *scope)
{
    json_t *repositories = json_object();
    char *entries = arena_strdup(a, scope);
    for (char *entry; (entry = strsep(&entries, " "));) {
        char *name = strchr(entry, ':'), *actions = strrchr(entry, ':');
        if (name == actions)
            continue;
        *actions++ = '\0';
        json_t *list = json_array();
        for (const char *action; (action = strsep(&actions, ","));)
            json_array_append_new(list, json_string(action));
        json_object_set_new(repositories, name + 1, list);
    }
    return repositories;
}

static void use_describe(struct http_request *req, const char *user, const char *id, json_t *item)
{
    struct token_use use;
    char text[32];
    if (!token_use_get(worker_of(req)->reader, &req->arena, user, id, &use))
        return;
    if (use.scope)
        json_object_set_new(item, "limited", json_boolean(*use.scope));
    if (use.scope && strcmp(use.scope, SCOPE_PACKAGES) == 0)
        json_object_set_new(item, "packages_only", json_true());
    else if (use.scope && *use.scope)
        json_object_set_new(item, "repositories", scope_describe(&req->arena, use.scope));
    if (use.used_ms)
        json_object_set_new(item, "last_used_at", json_string(clock_rfc3339(use.used_ms, text)));
}

enum err account_tokens(struct http_request *req, const char *user, enum token_type type, json_t **ret,
                        struct why *why)
{
    struct token *tokens;
    unsigned count;
    char text[32];
    int64_t now = clock_wall_ms(), suspended_ms = sign_in_deadline_of(worker_of(req)->reader, user).due_ms;
    token_list(worker_of(req)->reader, &req->arena, user, type == TOKEN_REFRESH ? "refresh" : "api", &tokens,
               &count);
    json_t *list = json_array();
    for (unsigned i = 0; i < count; i++) {
        const struct token *t = &tokens[i];
        json_t *item = json_pack("{s:s, s:s, s:s}", "id", t->id, "label", t->label ? t->label : "",
                                 "created_at", clock_rfc3339(t->created_ms, text));
        if (t->expires_ms) {
            json_object_set_new(item, "expires_at", json_string(clock_rfc3339(t->expires_ms, text)));
            json_object_set_new(item, "expired", json_boolean(t->expires_ms <= now));
        } else {
            json_object_set_new(item, "permanent", json_true());
        }
        if (suspended_ms && (!t->expires_ms || suspended_ms < t->expires_ms)) {
            json_object_set_new(item, "suspends_at", json_string(clock_rfc3339(suspended_ms, text)));
            json_object_set_new(item, "suspended", json_boolean(suspended_ms <= now));
        }
        use_describe(req, user, t->id, item);
        json_array_append_new(list, item);
    }
    *ret = list;
    return current(req, ret, why);
}

enum err account_profile(struct http_request *req, json_t **ret, struct why *why)
{
    const struct principal *p = principal_of(req);
    struct meta_reader *r = worker_of(req)->reader;
    struct user user;
    struct mfa mfa;
    char created[32], updated[32];
    enum err e = user_get(r, &req->arena, p->name, &user, why);
    if (e)
        return e;
    bool second = mfa_get(r, &req->arena, p->name, &mfa) == OK;
    *ret = json_pack("{s:s, s:s?, s:s, s:s, s:b, s:b}", "name", p->name, "email", user.email, "created_at",
                     clock_rfc3339(user.created_ms, created), "updated_at",
                     clock_rfc3339(user.updated_ms, updated), "second_factor", second && mfa.confirmed,
                     "second_factor_pending", second && !mfa.confirmed);
    return current(req, ret, why);
}

/* --- changes --- */

static void proposed(struct http_request *req, enum err e, const struct why *why, json_t *result, void *arg)
{
    account_done_cb *const *done = arg;
    (*done)(req, e, why);
}

static void propose(struct http_request *req, const char *op, json_t *args, account_done_cb *done)
{
    auth_propose(req, op, args, proposed, arena_memdup(&req->arena, &done, sizeof done));
}

void account_token_revoke(struct http_request *req, const char *id, account_done_cb *done)
{
    propose(req, "token.revoke",
            json_pack("{s:s, s:s, s:s}", "user", principal_of(req)->name, "id", id, "type", "api"), done);
}

static void password_ready(struct http_request *req, enum err e, const struct why *why, json_t *args,
                           void *arg)
{
    account_done_cb *const *done = arg;
    if (e)
        (*done)(req, e, why);
    else
        propose(req, "user.password", args, *done);
}

void account_password(struct http_request *req, const char *old, const char *next, account_done_cb *done)
{
    password_change(req, principal_of(req)->name, old, next, password_ready,
                    arena_memdup(&req->arena, &done, sizeof done));
}
