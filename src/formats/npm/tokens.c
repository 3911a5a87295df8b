/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/npm/tokens.c: npm token list, create and revoke; npm profile get and set password.
 * Tokens belong to the signed-in user and are valid for all repositories. Restrictions that our
 * tokens do not support are refused, not ignored: otherwise a token would allow more than its user
 * requested. */
#include <string.h>

#include "pantera/auth/account.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/reply.h"
#include "src/formats/npm/doc.h"
#include "src/formats/npm/npm.h"

/* --- npm token list --- */

/* Makes npm's "key" from a token's id. It has no hyphens, because npm hides all text that looks
 * like a UUID. */
static const char *key_of(struct arena *a, const char *id)
{
    char *key = arena_strdup(a, id), *out = key;

    for (; *id; id++)
        if (*id != '-')
            *out++ = *id;
    *out = 0;
    return key;
}

/* Makes the id from a key: 8-4-4-4-12. */
static const char *id_of(struct arena *a, const char *key)
{
    return strlen(key) == 32 && !strchr(key, '-')
               ? arena_printf(a, "%.8s-%.4s-%.4s-%.4s-%s", key, key + 8, key + 12, key + 16, key + 20)
               : key;
}

/* npm shows "token" and compares it with a token that the user gives. The server does not store
 * tokens, so it sends the key's first characters. */
static json_t *token_described(struct arena *a, const json_t *t)
{
    const char *key = key_of(a, json_string_value(json_object_get(t, "id")));
    const char *label = json_string_value(json_object_get(t, "label"));
    const char *created = json_string_value(json_object_get(t, "created_at"));
    const char *expires = json_string_value(json_object_get(t, "expires_at"));

    return json_pack("{s:s, s:s%, s:s, s:s, s:s?, s:b, s:n}", "key", key, "token", key, strnlen(key, 8),
                     "name", label, "created", created, "expires", expires, "readonly", 0, "cidr_whitelist");
}

void npm_tokens_list(struct http_request *req, const struct repo *repo, const char *const *values)
{
    json_t *tokens, *objects = json_array();
    const json_t *t;
    struct why why = { "" };
    enum err e =
        account_tokens(req, ((const struct principal *)req->principal)->name, TOKEN_API, &tokens, &why);
    size_t i;

    (void)repo, (void)values;
    if (e) {
        json_decref(objects);
        reply_fail(req, e, &why);
        return;
    }
    json_array_foreach (tokens, i, t)
        json_array_append_new(objects, token_described(&req->arena, t));
    json_decref(tokens);
    reply_done(req, 200,
               json_pack("{s:o, s:I, s:{}}", "objects", objects, "total",
                         (json_int_t)json_array_size(objects), "urls"));
}

/* --- npm token create --- */

static void on_created(struct http_request *req, enum err e, const struct why *why,
                       const struct token_order *token)
{
    char created[32], expires[32];

    if (e) {
        npm_refuse(req, e, why);
        return;
    }
    http_set_header(req, "Cache-Control", "no-store");
    reply_done(req, 201,
               json_pack("{s:s, s:s, s:s, s:s, s:b, s:[]}", "token", token->token, "key",
                         key_of(&req->arena, token->id), "created", npm_time_text(token->issued_ms, created),
                         "expires", npm_time_text(token->expires_ms, expires), "readonly", 0,
                         "cidr_whitelist"));
}

/* The name of a requested restriction that is not supported. NULL: none. */
static const char *limit_of(const json_t *body)
{
    static const char *const lists[] = { "cidr_whitelist", "packages", "scopes", "orgs" };
    static const char *const permissions[] = { "packages_and_scopes_permission", "orgs_permission" };

    if (json_is_true(json_object_get(body, "readonly")))
        return "readonly";
    for (unsigned i = 0; i < sizeof lists / sizeof *lists; i++)
        if (json_array_size(json_object_get(body, lists[i])))
            return lists[i];
    for (unsigned i = 0; i < sizeof permissions / sizeof *permissions; i++) {
        const char *value = json_string_value(json_object_get(body, permissions[i]));
        if (value && strcmp(value, "read-write") != 0)
            return permissions[i];
    }
    return NULL;
}

static const char *label_of(struct http_request *req, const json_t *body)
{
    const char *name = json_string_value(json_object_get(body, "name"));

    if (!name || !*name)
        name = json_string_value(json_object_get(body, "token_description"));
    return name && *name ? arena_strdup(&req->arena, name) : "npm token";
}

static void on_create(struct http_request *req, char *data, size_t size, enum err e, void *arg)
{
    json_t *body = e ? NULL : json_read(data, size, 0, NULL);
    const char *password = json_string_value(json_object_get(body, "password")), *limit = limit_of(body);
    const json_t *days = json_object_get(body, "expires");
    const struct principal *p = req->principal;

    (void)arg;
    if (e)
        reply_fail(req, e, NULL);
    else if (!password || (days && !json_is_null(days) && json_integer_value(days) < 1))
        reply_fail_text(req, ERR_BAD_REQUEST, "expected {\"password\": string, \"expires\": days}");
    else if (strlen(label_of(req, body)) > 255)
        reply_fail_text(req, ERR_BAD_REQUEST, "a token name cannot exceed 255 bytes");
    else if (limit)
        reply_fail_text(req, ERR_BAD_REQUEST,
                        "the token restriction '%s' is not supported; tokens created with npm have all of "
                        "their user's permissions on packages",
                        limit);
    else
        account_sign_in(req,
                        &(struct account_sign_in){ .name = arena_strdup(&req->arena, p->name),
                                                   .password = arena_strdup(&req->arena, password),
                                                   .code = http_header(req, "npm-otp"),
                                                   .label = label_of(req, body),
                                                   .days = json_integer_value(days) },
                        on_created);
    json_decref(body);
}

void npm_tokens_post(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)repo, (void)values;
    http_body_collect(req, KIB(64), on_create, NULL);
}

/* --- npm token revoke --- */

static void on_revoked(struct http_request *req, enum err e, const struct why *why)
{
    if (e)
        reply_fail(req, e, why);
    else
        reply_done(req, 200, json_pack("{s:b}", "ok", 1));
}

void npm_token_revoke(struct http_request *req, const char *id)
{
    account_token_revoke(req, id, on_revoked);
}

void npm_tokens_delete(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)repo;
    npm_token_revoke(req, id_of(&req->arena, values[0]));
}

/* --- npm profile --- */

/* "auth-only" is npm's name for a second factor that is needed to sign in, but not to publish. */
static json_t *profile_described(const json_t *p)
{
    bool on = json_is_true(json_object_get(p, "second_factor"));
    bool pending = json_is_true(json_object_get(p, "second_factor_pending"));
    json_t *tfa =
        on || pending ? json_pack("{s:b, s:s}", "pending", pending, "mode", "auth-only") : json_null();

    return json_pack("{s:O, s:O, s:b, s:O, s:O, s:o}", "name", json_object_get(p, "name"), "email",
                     json_object_get(p, "email"), "email_verified", 0, "created",
                     json_object_get(p, "created_at"), "updated", json_object_get(p, "updated_at"), "tfa",
                     tfa);
}

static void on_password(struct http_request *req, enum err e, const struct why *why)
{
    if (e)
        npm_refuse(req, e, why);
    else
        reply_done(req, 200, json_object());
}

/* npm sends the whole profile back with one change. Returns the first changed key, or NULL. */
static const char *changed_of(const json_t *body, const json_t *profile)
{
    const char *key;
    json_t *value;

    json_object_foreach ((json_t *)body, key, value)
        if (strcmp(key, "password") != 0 && !json_is_null(value) &&
            !json_equal(value, json_object_get(profile, key)))
            return key;
    return NULL;
}

static void profile_change(struct http_request *req, const json_t *body, const json_t *profile)
{
    const json_t *password = json_object_get(body, "password");
    const char *old = json_string_value(json_object_get(password, "old"));
    const char *next = json_string_value(json_object_get(password, "new"));
    const char *key = changed_of(body, profile);

    if (key && strcmp(key, "tfa") == 0)
        reply_fail_text(req, ERR_FORBIDDEN,
                        "two-factor authentication cannot be changed with npm; use the web console");
    else if (key)
        reply_fail_text(req, ERR_FORBIDDEN,
                        "the profile field '%.60s' cannot be changed with npm; ask an administrator", key);
    else if (!old || !next)
        reply_fail_text(req, ERR_BAD_REQUEST, "expected {\"password\": {\"old\": string, \"new\": string}}");
    else
        account_password(req, arena_strdup(&req->arena, old), arena_strdup(&req->arena, next), on_password);
}

static void on_profile(struct http_request *req, char *data, size_t size, enum err e, void *arg)
{
    json_t *body = e ? NULL : json_read(data, size, 0, NULL), *profile = NULL;
    struct why why = { "" };

    (void)arg;
    if (!e)
        e = json_is_object(body) ? account_profile(req, &profile, &why)
                                 : fail(&why, ERR_BAD_REQUEST, "the request body is not a JSON object");
    if (e)
        reply_fail(req, e, &why);
    else
        profile_change(req, body, profile);
    json_decref(profile);
    json_decref(body);
}

void npm_profile_post(struct http_request *req, const struct repo *repo, const char *const *values)
{
    (void)repo, (void)values;
    http_body_collect(req, KIB(64), on_profile, NULL);
}

void npm_profile_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    json_t *profile;
    struct why why = { "" };
    enum err e;

    (void)repo, (void)values;
    e = account_profile(req, &profile, &why);
    if (e) {
        reply_fail(req, e, &why);
        return;
    }
    reply_done(req, 200, profile_described(profile));
    json_decref(profile);
}
