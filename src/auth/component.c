/* SPDX-License-Identifier: Apache-2.0 */
/* Components (pantera/auth/component.h): what their keys can read, and what their URLs mean. */
#include "pantera/auth/component.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/meta/accounts/token.h"
#include "pantera/meta/setting.h"
#include "src/auth/internal.h"

/* Before the component's name in the name of its image. */
#define IMAGE "lts-"
enum { NAME_MOST = 63 };

enum err component_name_check(const char *name, struct why *why)
{
    size_t n = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-");
    if (!n || n > NAME_MOST || name[n] || *name == '-' || name[n - 1] == '-')
        return fail(why, ERR_BAD_REQUEST,
                    "'%.100s' is not a valid component name; use up to %d lowercase letters and digits, with "
                    "'-' between them",
                    name, NAME_MOST);
    return OK;
}

/* --- permissions --- */

static void grant(const char *name, const json_t *component, struct grants *g)
{
    const char *oci = json_string_value(json_object_get(component, "oci"));
    json_t *role = json_pack("{s:{}, s:{}}", "adapter_basic_permissions", "docker_repository_permissions");
    json_t *files = json_object_get(role, "adapter_basic_permissions");
    static const char *const kinds[] = { "rpm", "deb" };
    for (unsigned i = 0; i < 2; i++) {
        const char *repo = json_string_value(json_object_get(component, kinds[i]));
        if (repo)
            json_object_set_new(files, repo, json_pack("[s]", "read"));
    }
    if (oci)
        json_object_set_new(json_object_get(role, "docker_repository_permissions"), oci,
                            json_pack("{s+:[s]}", IMAGE, name, "pull"));
    char *text = json_dumps(role, JSON_COMPACT);
    check(text != NULL);
    grants_add(g, text);
    free(text);
    json_decref(role);
}

bool component_grant(struct meta_reader *r, const char *name, struct grants *g)
{
    const json_t *component = json_object_get(setting_now(r, COMPONENTS_SETTING), name);
    if (component)
        grant(name, component, g);
    return component != NULL;
}

enum err component_covered(const struct principal *p, const char *name, const json_t *component,
                           struct why *why)
{
    static const char *const kinds[] = { "rpm", "deb", "oci" };
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        const char *repo = json_string_value(json_object_get(component, kinds[i]));
        if (repo && !may_repo(p, repo, REPO_READ))
            return fail(
                why, ERR_FORBIDDEN,
                "the component '%.100s' gives access to a repository that you are not allowed to read", name);
    }
    return OK;
}

static bool is_public(const json_t *component)
{
    const char *visibility = json_string_value(json_object_get(component, "visibility"));
    return visibility && strcmp(visibility, "public") == 0;
}

void components_grant_public(struct meta_reader *r, struct grants *g)
{
    const char *name;
    json_t *component;
    const json_t *all = setting_now(r, COMPONENTS_SETTING);
    json_object_foreach ((json_t *)all, name, component)
        if (is_public(component))
            grant(name, component, g);
}

/* --- paths --- */

/* What follows `prefix` in `path`, or NULL. `path` may be NULL. */
static const char *after(const char *path, const char *prefix)
{
    size_t n = strlen(prefix);
    return path && strncmp(path, prefix, n) == 0 ? path + n : NULL;
}

/* `name` has `length` bytes. `before` and `rest` are around the repository's name in its own path. */
static void resolve(struct meta_reader *r, struct arena *a, const char *name, size_t length, const char *kind,
                    const char *before, const char *rest, struct component_path *ret)
{
    ret->name = arena_strndup(a, name, length);
    ret->owner = arena_printf(a, COMPONENT_OWNER "%s", ret->name);
    const json_t *component = json_object_get(setting_now(r, COMPONENTS_SETTING), ret->name);
    const char *repo = json_string_value(json_object_get(component, kind));
    ret->known = component != NULL;
    ret->open = is_public(component);
    if (repo) {
        ret->repo = arena_strdup(a, repo);
        ret->path = arena_printf(a, "%s/%s%s", before, repo, rest);
    }
}

/* Runs for every request, so other paths must cost only comparisons. */
bool component_path_parse(struct meta_reader *r, struct arena *a, const char *path,
                          struct component_path *ret)
{
    static const char *const kinds[] = { "rpm", "deb" };
    const char *at;
    *ret = (struct component_path){ .name = "" };
    for (unsigned i = 0; i < 2; i++) {
        const char *kind = kinds[i];
        if ((at = after(after(after(path, "/"), kind), "/"))) {
            size_t n = strcspn(at, "/");
            resolve(r, a, at, n, kind, "", at + n, ret);
            return true;
        }
        if (!(at = after(path, "/gpg/")))
            continue;
        const char *suffix = arena_printf(a, "-%s.asc", kind);
        if (strlen(at) > strlen(suffix) && strcmp(at + strlen(at) - strlen(suffix), suffix) == 0) {
            resolve(r, a, at, strlen(at) - strlen(suffix), kind, "", "/key.asc", ret);
            ret->open = ret->path != NULL;
            return true;
        }
    }
    if ((at = after(path, "/v2/oci/")) || (at = after(path, "/oci/v2/"))) {
        const char *name = after(at, IMAGE);
        if (name)
            resolve(r, a, name, strcspn(name, "/"), "oci", "/v2", arena_printf(a, "/%s", at), ret);
        return true;
    }
    return after(path, "/gpg/") != NULL;
}

/* --- requests --- */

struct visit {
    struct auth *auth;
    const struct component_path *path;
    auth_guard_cb *done;
};

static void enter(struct http_request *req, const struct visit *v)
{
    auth_as(v->auth, req, v->path->owner, PERM_SCOPED, v->done, (void *)(uintptr_t)v->path);
}

/* Keys open only their own component, even if another one has the same repository. */
static bool may_enter(const struct principal *p, const struct component_path *path)
{
    if (*p->name == ':')
        return path->known && strcmp(p->name, path->owner) == 0;
    return path->repo && !p->must_change_password && may_repo(p, path->repo, REPO_READ);
}

static void identified(struct http_request *req, enum err e, const struct why *why, void *arg)
{
    const struct visit *v = arg;
    const struct component_path *path = v->path;
    const struct principal *p = req->principal;
    struct why refused = { "" };
    if (!e && !path->known && !p->anonymous)
        e = fail(&refused, ERR_NOT_FOUND, "component not found");
    else if (!e && !may_enter(p, path))
        e = fail(&refused, ERR_UNAUTHORIZED, "these credentials are not valid for component '%s'",
                 path->name);
    if (e)
        v->done(req, e, *refused.text ? &refused : why, (void *)(uintptr_t)path);
    else
        enter(req, v);
}

void component_guard(struct auth *a, struct http_request *req, const struct component_path *path,
                     auth_guard_cb *done)
{
    struct visit *v = arena_alloc(&req->arena, sizeof *v);
    *v = (struct visit){ a, path, done };
    if (path->open)
        enter(req, v);
    else
        auth_guard(a, req, PERM_SCOPED, NULL, identified, v);
}
