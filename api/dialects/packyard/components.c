/* SPDX-License-Identifier: Apache-2.0 */
/* Components: packyard reads them from a file; here they are a setting of the whole cluster. */
#include <string.h>

#include "api/dialects/packyard/packyard.h"
#include "pantera/format.h"
#include "pantera/meta/accounts/token.h"
#include "pantera/meta/setting.h"
#include "pantera/registry.h"

const json_t *packyard_component(struct http_request *req, const char *name)
{
    return json_object_get(setting_now(worker_of(req)->reader, COMPONENTS_SETTING), name);
}

static json_t *described(const char *name, const json_t *component)
{
    json_t *all = json_pack("{s:s}", "name", name);
    json_object_update(all, (json_t *)component);
    return all;
}

void packyard_components_list(struct http_request *req)
{
    const char *name;
    json_t *component, *all = json_array();
    const json_t *setting = setting_now(worker_of(req)->reader, COMPONENTS_SETTING);
    json_object_foreach ((json_t *)setting, name, component)
        json_array_append_new(all, described(name, component));
    reply_json(req, 200, all);
}

/* `kind`: how components call the repository's format. */
static enum err repo_check(struct http_request *req, const char *kind, const json_t *value, struct why *why)
{
    const char *name = json_string_value(value);
    const struct repo *repo = name ? registry_repo(worker_of(req)->registry, name) : NULL;
    const struct format *format = repo ? format_find(repo->format) : NULL;
    if (format && format->component && strcmp(format->component, kind) == 0)
        return OK;
    return fail(why, ERR_BAD_REQUEST,
                "invalid field '%.60s'; use \"visibility\", or a package format set to the name of a "
                "repository in that format",
                kind);
}

static enum err component_check(struct http_request *req, const json_t *body, struct why *why)
{
    const char *key;
    json_t *value;
    enum err e = component_name_check(req->params[0], why);
    json_object_foreach ((json_t *)body, key, value) {
        const char *text = json_string_value(value);
        if (e)
            break;
        if (strcmp(key, "visibility") != 0)
            e = repo_check(req, key, value, why);
        else if (!text || (strcmp(text, "private") != 0 && strcmp(text, "public") != 0))
            e = fail(why, ERR_BAD_REQUEST, "'visibility' must be \"private\" or \"public\"");
    }
    return e ? e : component_covered(req->principal, req->params[0], body, why);
}

static void put_done(struct http_request *req, json_t *result)
{
    reply_done(req, 200, described(req->params[0], req->context));
}

static void put(struct http_request *req, json_t *body)
{
    struct why why = { "" };
    enum err e = component_check(req, body, &why);
    if (e) {
        reply_refuse(req, e, &why);
        return;
    }
    if (!json_object_get(body, "visibility"))
        json_object_set_new(body, "visibility", json_string("private"));
    req->context = body;
    api_propose(req, "setting.merge",
                json_pack("{s:s, s:{s:O}, s:s}", "name", COMPONENTS_SETTING, "patch", req->params[0], body,
                          "by", ((const struct principal *)req->principal)->name),
                put_done);
}

void packyard_components_put(struct http_request *req)
{
    api_body(req, put);
}

/* A key belongs to the name of its component. So the keys are revoked before the component is deleted;
 * otherwise they would open the next component with that name. */
struct deletion {
    struct token *keys;
    unsigned left;
};

static void deletion_step(struct http_request *req, enum err e, const struct why *why, json_t *result,
                          void *arg)
{
    struct deletion *d = arg;
    const char *name = req->params[0];
    if (d->left == 0) /* One list may not have all keys. */
        token_list(worker_of(req)->reader, &req->arena, arena_printf(&req->arena, COMPONENT_OWNER "%s", name),
                   "api", &d->keys, &d->left);
    if (e && e != ERR_NOT_FOUND) /* NOT_FOUND: another request has just revoked the key */
        reply_fail(req, e, why);
    else if (d->left > 0)
        auth_propose(req, "token.revoke",
                     json_pack("{s:s+, s:s, s:s}", "user", COMPONENT_OWNER, name, "id", d->keys[--d->left].id,
                               "type", "api"),
                     deletion_step, d);
    else
        api_propose(req, "setting.merge",
                    json_pack("{s:s, s:{s:n}, s:s}", "name", COMPONENTS_SETTING, "patch", name, "by",
                              ((const struct principal *)req->principal)->name),
                    api_done_204);
}

void packyard_components_delete(struct http_request *req)
{
    struct arena *a = &req->arena;
    const char *name = req->params[0];
    if (!packyard_component(req, name)) {
        packyard_refuse(req, 404, "COMPONENT_NOT_FOUND", NULL, "component '%.100s' not found", name);
        return;
    }
    deletion_step(req, OK, NULL, NULL, arena_alloc(a, sizeof(struct deletion)));
}
