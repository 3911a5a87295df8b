/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pakx/account.c: what users do with their own account, as pakx names it. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "src/formats/pakx/pakx.h"

#define GRACE_DAYS 30
#define DAY_MS (24ll * 3600 * 1000)

/* The user's profile, or NULL: the error response has been sent. */
static json_t *profile(struct http_request *req)
{
    json_t *p = NULL;
    struct why why;
    enum err e = account_profile(req, &p, &why);

    if (!e)
        return json_in(&req->arena, p);
    reply_fail(req, e, &why);
    return NULL;
}

void pakx_whoami(struct http_request *req, const struct repo *repo, const char *const *values)
{
    const json_t *p = profile(req);
    /* Limited tokens stand in URLs and build logs, so they get only the name. */
    const json_t *email = may(req->principal, PERM_ACCOUNT) ? json_object_get(p, "email") : NULL;

    (void)repo, (void)values;
    if (p)
        reply_json(req, 200,
                   json_pack("{s:O, s:O, s:O?}", "id", json_object_get(p, "name"), "login",
                             json_object_get(p, "name"), "email", email));
}

/* --- tokens --- */

/* A new reference; NULL: the response has been sent. */
static json_t *tokens(struct http_request *req)
{
    json_t *list, *all = json_array();
    const json_t *t;
    struct why why;
    size_t i;
    enum err e = account_tokens(req, req->user, TOKEN_API, &list, &why);

    if (e) {
        json_decref(all);
        reply_fail(req, e, &why);
        return NULL;
    }
    json_array_foreach (list, i, t)
        json_array_append_new(all, json_pack("{s:O, s:O?, s:O?, s:O?}", "id", json_object_get(t, "id"),
                                             "label", json_object_get(t, "label"), "lastUsedAt",
                                             json_object_get(t, "last_used_at"), "createdAt",
                                             json_object_get(t, "created_at")));
    json_decref(list);
    return all;
}

void pakx_tokens_list(struct http_request *req, const struct repo *repo, const char *const *values)
{
    json_t *all = tokens(req);

    (void)repo, (void)values;
    if (all)
        reply_json(req, 200, json_pack("{s:o}", "tokens", all));
}

static void token_made(struct http_request *req, enum err e, const struct why *why,
                       const struct token_order *token)
{
    char created[32];

    if (e) {
        reply_fail(req, e, why);
        return;
    }
    http_set_header(req, "Cache-Control", "no-store");
    reply_done(req, 201,
               json_pack("{s:s, s:s, s:s, s:s}", "id", token->id, "label", req->context, "key", token->token,
                         "createdAt", clock_rfc3339(token->issued_ms, created)));
}

static void token_make(struct http_request *req, json_t *body)
{
    const char *label = json_string_value(json_object_get(body, "label"));

    req->context = (void *)(uintptr_t)label;
    if (!label || !*label || strlen(label) > 255)
        reply_fail_text(req, ERR_BAD_REQUEST, "expected {\"label\": 1 to 255 bytes}");
    else
        account_secret(req, PAKX_TOKEN, label, DAYS_LONGEST, token_made);
}

void pakx_tokens_post(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)repo, (void)values;
    pakx_body(req, token_make);
}

static void token_revoked(struct http_request *req, enum err e, const struct why *why)
{
    if (e)
        reply_fail(req, e, why);
    else
        reply_done(req, 200, json_pack("{s:b}", "revoked", 1));
}

void pakx_tokens_delete(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)repo;
    account_token_revoke(req, values[0], token_revoked);
}

/* --- data export: the account, and the user's packages in this repository --- */

static void exported(struct http_request *req, json_t *packages, int64_t total)
{
    const char *owner = arena_printf(&req->arena, "%s/", req->user);
    const json_t *p = profile(req);
    json_t *keys = p ? tokens(req) : NULL, *own = json_array(), *one;
    char now[32];
    size_t i;

    (void)total;
    if (!keys) {
        json_decref(own);
        return;
    }
    json_array_foreach (packages, i, one)
        if (strncmp(json_string_value(json_object_get(one, "id")), owner, strlen(owner)) == 0)
            json_array_append(own, one);
    json_array_foreach (keys, i, one) /* a token's id is its hash, or the id in its signed text */
        json_object_set(one, "hashedKey", json_object_get(one, "id"));
    reply_json(req, 200,
               json_pack("{s:s, s:s, s:{s:O, s:O, s:O?, s:O?}, s:o, s:o, s:n}", "schema",
                         "https://registry.pakx.dev/schemas/me-export-v1.json", "exportedAt",
                         clock_rfc3339(clock_wall_ms(), now), "user", "id", json_object_get(p, "name"),
                         "githubLogin", json_object_get(p, "name"), "email", json_object_get(p, "email"),
                         "createdAt", json_object_get(p, "created_at"), "tokens", keys, "packages", own,
                         "stripe"));
}

void pakx_export(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)values;
    const char **words = arena_alloc(&req->arena, 2 * sizeof *words);
    words[0] = arena_printf(&req->arena, "%s/", req->user);
    words[1] = NULL;
    package_search(
        req, repo,
        &(struct package_search){
            .words = words, .limit = 1000, .describe = pakx_describe_versions, .answer = exported });
}

/* --- erasure --- */

static void erased(struct http_request *req, enum err e, const struct why *why, json_t *result, void *arg)
{
    char due[32];

    (void)arg;
    if (e)
        reply_fail(req, e, why);
    else
        reply_done(req, 200,
                   json_pack("{s:b, s:s, s:b, s:i, s:s, s:s}", "requested", 1, "user", req->user,
                             "tokensRevoked", 1, "graceDays", GRACE_DAYS, "scheduledFor",
                             clock_rfc3339(json_integer_value(json_object_get(result, "due_ms")), due),
                             "hint", "an administrator can restore the account until the scheduled date"));
}

static void erase(struct http_request *req, json_t *body)
{
    const char *confirm = json_string_value(json_object_get(body, "confirm"));

    if (!confirm || strcmp(confirm, req->user) != 0)
        reply_fail_text(req, ERR_BAD_REQUEST, "expected {\"confirm\": your login}");
    else
        auth_propose(
            req, "user.erase",
            json_pack("{s:s, s:I}", "name", req->user, "after_ms", (json_int_t)(GRACE_DAYS * DAY_MS)), erased,
            NULL);
}

/* Only pakx gives users tokens without a signature. Their id is the SHA-256 of their text. */
static bool is_from_other_client(const struct principal *p)
{
    enum { SHA256_HEX_DIGITS = 64 };

    return p->is_for_packages && !(p->token_id && strlen(p->token_id) == SHA256_HEX_DIGITS);
}

void pakx_erase(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)repo, (void)values;
    if (is_from_other_client(req->principal))
        reply_fail_text(
            req, ERR_FORBIDDEN,
            "a token from another package client cannot delete the account. Run `pakx login` first");
    else
        pakx_body(req, erase);
}
