/* SPDX-License-Identifier: Apache-2.0 */
/* Subscription keys. The id of a key is the key itself: subscribers use it as a password, with any user name.
 * It is an API token of the component (pantera/auth/component.h). */
#include <string.h>

#include "api/dialects/packyard/packyard.h"
#include "pantera/base/clock.h"
#include "pantera/base/digest.h"
#include "pantera/base/ids.h"
#include "pantera/base/text.h"
#include "pantera/meta/accounts/token.h"

enum { LABEL_MOST = 255 };

static const char *component_of(const struct token *t)
{
    return t->user + strlen(COMPONENT_OWNER);
}

static json_t *described(struct http_request *req, const struct token *t)
{
    struct worker *w = worker_of(req);
    char created[32], expires[32];
    void *text = NULL;
    size_t size = 0;
    const json_t *component = packyard_component(req, component_of(t));
    /* The id stays "" for a caller who may read less than the key, and if the key that sealed it is lost. */
    if (!component_covered(req->principal, component_of(t), component, NULL))
        (void)unseal(&req->arena, cluster_seal_key(w->cluster), token_aad(&req->arena, t->id), t->secret,
                     &text, &size, NULL);
    bool active = !t->revoked && (!t->expires_ms || t->expires_ms > clock_wall_ms());
    const json_t *visibility = json_object_get(component, "visibility");
    return json_pack("{s:s%, s:s, s:s, s:b, s:s, s:s?, s:s}", "id", text ? (const char *)text : "", size,
                     "component", component_of(t), "label", t->label ? t->label : "", "active", active,
                     "created_at", clock_rfc3339(t->created_ms, created), "expires_at",
                     t->expires_ms ? clock_rfc3339(t->expires_ms, expires) : NULL, "component_visibility",
                     visibility ? json_string_value(visibility) : "private");
}

/* The hash by which the replica knows a key. */
static void hash_of(const char *key, char ret[65])
{
    unsigned char hash[32];
    sha256(key, strlen(key), hash);
    hex_encode(hash, sizeof hash, ret);
}

/* Finds the key whose id is in the path. If the key does not exist, answers 404 and returns false. */
static bool key_find(struct http_request *req, struct token *ret)
{
    char id[65];
    hash_of(req->params[0], id);
    if (!token_find(worker_of(req)->reader, &req->arena, id, ret, NULL) &&
        strncmp(ret->user, COMPONENT_OWNER, strlen(COMPONENT_OWNER)) == 0)
        return true;
    packyard_refuse(req, 404, "KEY_NOT_FOUND", NULL, "key not found");
    return false;
}

static void component_unknown(struct http_request *req, const char *name)
{
    packyard_refuse(req, 400, "INVALID_COMPONENT", NULL, "component '%.100s' not found", name);
}

/* --- create --- */

static void created(struct http_request *req, json_t *result)
{
    struct token token;
    struct why why = { "" };
    enum err e = token_find(worker_of(req)->reader, &req->arena, req->context, &token, &why);
    if (e) /* revoked and swept already */
        reply_refuse(req, e, &why);
    else
        reply_done(req, 201, described(req, &token));
}

static void create(struct http_request *req, json_t *body)
{
    bool bad = false;
    const char *component = api_string(body, "component", &bad), *label = api_string(body, "label", &bad);
    const char *expires = api_string(body, "expires_at", &bad);
    char key[SECRET_DIGITS + 1], id[65];
    int64_t expires_ms = 0;
    if (bad || !component || (label && strlen(label) > LABEL_MOST)) {
        reply_fail_text(req, ERR_BAD_REQUEST,
                        "expected {\"component\": text, \"label\"?: at most %d bytes, \"expires_at\"?: time}",
                        LABEL_MOST);
        return;
    }
    if (expires && (!clock_parse_rfc3339(expires, &expires_ms) || expires_ms <= clock_wall_ms())) {
        reply_fail_text(req, ERR_BAD_REQUEST,
                        "'expires_at' must be a time in the future, like 2030-01-31T00:00:00Z");
        return;
    }
    if (!packyard_component(req, component)) {
        component_unknown(req, component);
        return;
    }
    random_hex(key, SECRET_DIGITS / 2);
    hash_of(key, id);
    req->context = arena_strdup(&req->arena, id);
    const char *sealed = seal(&req->arena, cluster_seal_key(worker_of(req)->cluster),
                              token_aad(&req->arena, id), key, SECRET_DIGITS);
    api_propose(req, "token.add",
                json_pack("{s:s+, s:s, s:s, s:s, s:I, s:s}", "user", COMPONENT_OWNER, component, "id", id,
                          "type", "api", "label", label ? label : "", "expires_ms", (json_int_t)expires_ms,
                          "secret", sealed),
                created);
}

void packyard_keys_post(struct http_request *req)
{
    api_body(req, create);
}

/* --- read --- */

struct listing {
    struct http_request *req;
    json_t *keys;
};

static void add(const struct token *t, void *arg)
{
    struct listing *l = arg;
    json_array_append_new(l->keys, described(l->req, t));
}

void packyard_keys_list(struct http_request *req)
{
    const char *component = query_get(&req->arena, req->query, "component");
    const char *owner = component ? arena_printf(&req->arena, COMPONENT_OWNER "%s", component) : NULL;
    struct listing l = { .req = req };
    struct page page;
    if (component && !packyard_component(req, component)) {
        component_unknown(req, component);
        return;
    }
    l.keys = json_array();
    api_page(req, LIST_MOST, &page);
    int64_t total =
        token_each(worker_of(req)->reader, &req->arena, owner, page.page * page.size, page.size, add, &l);
    dialect_reply_list(req, &page, l.keys, total);
}

void packyard_keys_get(struct http_request *req)
{
    struct token token;
    if (key_find(req, &token))
        reply_json(req, 200, described(req, &token));
}

/* Explains a refusal that subscribers only see as a bare 401. */
void packyard_keys_check(struct http_request *req)
{
    const char *text = query_get(&req->arena, req->query, "path");
    struct component_path path;
    struct token token;
    struct why why = { "" };
    char *clean;
    if (!key_find(req, &token))
        return;
    if (!text || path_normalise(&req->arena, text, strlen(text), &clean, &why) ||
        !component_path_parse(worker_of(req)->reader, &req->arena, clean, &path))
        reply_fail_text(req, ERR_BAD_REQUEST, "'path' must be a path within a component");
    else if (!path.open && strcmp(path.owner ? path.owner : "", token.user) != 0)
        packyard_refuse(
            req, 403, "KEY_SCOPE_MISMATCH",
            json_pack("{s:s, s:s}", "component_requested", path.name, "key_scope", component_of(&token)),
            "the key is scoped to '%s', but the path belongs to '%.100s'", component_of(&token), path.name);
    else
        reply_json(req, 200, described(req, &token));
}

/* --- revoke --- */

static void revoked(struct http_request *req, enum err e, const struct why *why, json_t *result, void *arg)
{
    if (e && e != ERR_NOT_FOUND) /* NOT_FOUND: somebody else has just revoked it */
        reply_fail(req, e, why);
    else
        reply_done(req, 204, NULL);
}

void packyard_keys_delete(struct http_request *req)
{
    struct token token;
    if (!key_find(req, &token))
        return;
    if (token.revoked)
        reply_empty(req, 204);
    else
        auth_propose(req, "token.revoke",
                     json_pack("{s:s, s:s, s:s}", "user", token.user, "id", token.id, "type", "api"), revoked,
                     NULL);
}
