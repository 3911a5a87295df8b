/* SPDX-License-Identifier: Apache-2.0 */
/* Denia's sessions, users and API tokens. */
#include <string.h>

#include "api/accounts/users.h"
#include "api/dialects/denia/denia.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/meta/accounts/user.h"

/* --- signing in --- */

static void signed_in(struct http_request *req, enum err e, const struct why *why,
                      const struct token_order *token)
{
    char text[32];
    if (e) {
        reply_fail(req, e, why);
        return;
    }
    http_set_header(req, "Cache-Control", "no-store");
    reply_done(
        req, 200,
        json_pack("{s:s, s:s}", "token", token->token, "expires_at", clock_rfc3339(token->expires_ms, text)));
}

static void login(struct http_request *req, json_t *body)
{
    bool bad = false;
    const char *name = api_string(body, "username", &bad), *password = api_string(body, "password", &bad);
    if (bad || !name || !password)
        reply_fail_text(req, ERR_BAD_REQUEST, "expected {\"username\": text, \"password\": text}");
    else
        account_sign_in(req, &(struct account_sign_in){ .name = name, .password = password, .session = true },
                        signed_in);
}

void denia_login(struct http_request *req)
{
    if (http_header(req, "authorization"))
        reply_fail_text(req, ERR_BAD_REQUEST, "a sign-in request must not include an Authorization header");
    else
        api_body(req, login);
}

/* --- users --- */

static json_t *user_describe(const struct user *u)
{
    char created[32];
    return json_pack("{s:s, s:s, s:s}", "id", u->name, "username", u->name, "created_at",
                     clock_rfc3339(u->created_ms, created));
}

void denia_me(struct http_request *req)
{
    struct why why;
    struct user user;
    struct project_member *in;
    unsigned count;
    enum err e = user_get(worker_of(req)->reader, &req->arena, principal_of(req)->name, &user, &why);
    if (e) {
        reply_refuse(req, e, &why);
        return;
    }
    json_t *memberships = json_array();
    project_list_of_user(worker_of(req)->reader, &req->arena, user.name, &in, &count);
    for (unsigned i = 0; i < count; i++)
        json_array_append_new(memberships, json_pack("{s:s, s:s, s:s}", "user_id", user.name, "project_id",
                                                     in[i].project, "role", project_levels[in[i].level]));
    reply_json(req, 200,
               json_pack("{s:{s:s, s:o}, s:b, s:b, s:o}", "principal", "kind", "user", "user",
                         user_describe(&user), "is_super_admin", may_everything(req->principal),
                         "admin_initialized", 1, "memberships", memberships));
}

void denia_users_list(struct http_request *req)
{
    json_t *all = json_array();
    struct page page;
    struct user *users;
    unsigned count;
    int64_t total;
    api_page(req, LIST_MOST, &page);
    user_list(worker_of(req)->reader, &req->arena,
              &(struct user_query){ .limit = page.size, .offset = page.page * page.size }, &users, &count,
              &total);
    for (unsigned i = 0; i < count; i++)
        json_array_append_new(all, user_describe(&users[i]));
    dialect_reply_list(req, &page, all, total);
}

static void created(struct http_request *req, json_t *result)
{
    reply_done(req, 201, json_pack("{s:b}", "created", 1));
}

static void create(struct http_request *req, json_t *body)
{
    bool bad = false;
    const char *name = api_string(body, "username", &bad);
    const json_t *super = json_object_get(body, "is_super_admin");
    struct user old;
    struct why why;
    if (bad || !name || (super && !json_is_boolean(super))) {
        reply_fail_text(
            req, ERR_BAD_REQUEST,
            "expected {\"username\": text, \"password\": text, \"is_super_admin\"?: true or false}");
    } else if (user_get(worker_of(req)->reader, &req->arena, name, &old, NULL) == OK) {
        reply_refuse(req, fail(&why, ERR_CONFLICT, "user '%.100s' already exists", name), &why);
    } else {
        json_t *user = json_pack("{s:O*, s:o}", "password", json_object_get(body, "password"), "roles",
                                 json_is_true(super) ? json_pack("[s]", "admin") : json_array());
        user_put(req, name, json_in(&req->arena, user), true, created);
    }
}

void denia_users_post(struct http_request *req)
{
    api_body(req, create);
}

void denia_deleted(struct http_request *req, json_t *result)
{
    reply_done(req, 200, json_pack("{s:b}", "deleted", 1));
}

void denia_users_delete(struct http_request *req)
{
    user_delete(req, req->params[0], denia_deleted);
}

/* --- API tokens --- */

void denia_tokens_list(struct http_request *req)
{
    json_t *tokens, *all = json_array();
    const json_t *t;
    size_t i;
    struct why why;
    enum err e = account_tokens(req, principal_of(req)->name, TOKEN_API, &tokens, &why);
    if (e) {
        json_decref(all);
        reply_fail(req, e, &why);
        return;
    }
    json_array_foreach (tokens, i, t)
        json_array_append_new(all,
                              json_pack("{s:O, s:s, s:O, s:O}", "id", json_object_get(t, "id"), "user_id",
                                        principal_of(req)->name, "name", json_object_get(t, "label"),
                                        "created_at", json_object_get(t, "created_at")));
    json_decref(tokens);
    reply_json(req, 200, all);
}

static void token_made(struct http_request *req, enum err e, const struct why *why,
                       const struct token_order *token)
{
    if (e) {
        reply_fail(req, e, why);
        return;
    }
    http_set_header(req, "Cache-Control", "no-store");
    reply_done(req, 201,
               json_pack("{s:s, s:s, s:s}", "id", token->id, "name", req->context, "token", token->token));
}

static void token_make(struct http_request *req, json_t *body)
{
    bool bad = false;
    const char *name = api_string(body, "name", &bad);
    struct token_policy policy;
    struct why why;
    enum err e = token_policy_now(req, &policy, &why);
    req->context = (void *)(uintptr_t)name;
    if (e)
        reply_fail(req, e, &why);
    else if (bad || !name || !*name || strlen(name) > 255)
        reply_fail_text(req, ERR_BAD_REQUEST, "expected {\"name\": 1 to 255 bytes}");
    else /* Denia's tokens never expire */
        account_token(req, name, NULL, policy.permanent ? DAYS_FOR_EVER : DAYS_LONGEST, token_made);
}

void denia_tokens_post(struct http_request *req)
{
    api_body(req, token_make);
}

static void token_revoked(struct http_request *req, enum err e, const struct why *why)
{
    if (e)
        reply_fail(req, e, why);
    else
        reply_done(req, 200, json_pack("{s:b}", "revoked", 1));
}

void denia_tokens_delete(struct http_request *req)
{
    account_token_revoke(req, req->params[0], token_revoked);
}
