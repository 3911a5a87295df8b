/* SPDX-License-Identifier: Apache-2.0 */
/* External registries of a project. Each is a proxy that the members can read, named PROJECT-NAME:
 * `docker pull HOST/PROJECT-NAME/IMAGE`. The cluster's key seals the credentials, and no response has
 * them. */
#include <string.h>
#include <strings.h>

#include "api/advice.h"
#include "api/dialects/denia/denia.h"
#include "pantera/base/address.h"
#include "pantera/base/endpoint.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/meta/accounts/name_uses.h"
#include "pantera/meta/secret.h"
#include "pantera/upstream.h"

/* With a `user`, the token is the password of that user. */
static const struct kind {
    const char *name, *user;
} kinds[] = {
    { "anonymous", NULL },
    { "basic", NULL },
    { "token", NULL },
    { "ecr_token", "AWS" },
    { "gar_token", "oauth2accesstoken" },
};
enum { ANONYMOUS_KIND, BASIC_KIND, TOKEN_KIND, KINDS = 5 };

static unsigned kind_of(const json_t *remote)
{
    const char *user = json_string_value(json_object_get(remote, "username"));
    if (json_object_get(remote, "token"))
        return TOKEN_KIND;
    for (unsigned i = TOKEN_KIND + 1; user && i < KINDS; i++)
        if (strcmp(user, kinds[i].user) == 0)
            return i;
    return user ? BASIC_KIND : ANONYMOUS_KIND;
}

/* --- describing --- */

/* Only the host: an administrator may have added a path, and paths can contain tokens. */
static const char *endpoint_of(struct arena *a, const json_t *remote)
{
    const char *url = json_string_value(json_object_get(remote, "url"));
    const char *endpoint = url ? url_after_scheme(url) : NULL;
    return endpoint ? arena_strndup(a, endpoint, strcspn(endpoint, "/?")) : "";
}

/* A registry's repository is created as PROJECT-NAME, but either repository can be renamed later. */
static const char *name_within(const char *project, const char *repository)
{
    size_t length = strlen(project);
    bool has_prefix = strncmp(repository, project, length) == 0 && repository[length] == '-';

    return has_prefix ? repository + length + 1 : repository;
}

static json_t *described(struct http_request *req, const struct repository_row *row)
{
    const char *project = req->params[0];
    json_t *config = json_loads(row->config, 0, NULL);
    const json_t *remote = json_array_get(json_object_get(json_object_get(config, "repo"), "remotes"), 0);
    unsigned kind = kind_of(remote);
    json_t *registry = json_pack(
        "{s:s, s:s, s:s, s:s, s:s, s:s?}", "id", row->name, "project_id", project, "name",
        name_within(project, row->name), "endpoint", endpoint_of(&req->arena, remote), "auth_kind",
        kinds[kind].name, "credential_ref",
        kind == ANONYMOUS_KIND ? NULL : arena_printf(&req->arena, "registry-%lld", (long long)row->id));
    json_decref(config);
    return registry;
}

/* Finds the registry req->params[1] of the project. False: the error response has been sent. */
static bool registry_find(struct http_request *req, enum project_level need, struct repository_row *ret)
{
    struct repository_row project;
    unsigned count;
    struct why why;
    if (!denia_project(req, need, &project))
        return false;
    const char **names = project_repositories(worker_of(req)->reader, &req->arena, project.name, &count);
    for (unsigned i = 0; i < count; i++)
        if (strcmp(names[i], req->params[1]) == 0 &&
            !repository_get(worker_of(req)->reader, &req->arena, names[i], ret))
            return true;
    reply_refuse(req, fail(&why, ERR_NOT_FOUND, "registry not found"), &why);
    return false;
}

void denia_registries_list(struct http_request *req)
{
    struct meta_reader *r = worker_of(req)->reader;
    struct repository_row project, row;
    unsigned count;
    if (!denia_project(req, PROJECT_VIEWER, &project))
        return;
    json_t *all = json_array();
    const char **names = project_repositories(r, &req->arena, project.name, &count);
    for (unsigned i = 0; i < count; i++)
        if (!repository_get(r, &req->arena, names[i], &row))
            json_array_append_new(all, described(req, &row));
    reply_json(req, 200, all);
}

void denia_registries_get(struct http_request *req)
{
    struct repository_row row;
    if (registry_find(req, PROJECT_VIEWER, &row))
        reply_json(req, 200, described(req, &row));
}

/* --- changing --- */

/* "registry.example" or "registry.example:5000". As docker does: without TLS on this machine only. */
static enum err endpoint_read(struct http_request *req, const char *text, const char **ret_url,
                              struct why *why)
{
    struct endpoint at;
    struct address address;
    if (!text || !endpoint_parse(strchr(text, ':') ? text : arena_printf(&req->arena, "%s:443", text), &at) ||
        strpbrk(text, "/@ \t"))
        return fail(why, ERR_BAD_REQUEST, "'endpoint' must be a host, with or without a port");
    const char *special = address_parse(at.host, &address) ? address_special(&address) : NULL;
    bool near = strcmp(at.host, "localhost") == 0 || (special && strcmp(special, "loopback") == 0);
    *ret_url = arena_printf(&req->arena, "%s://%s", near ? "http" : "https", text);
    return OK;
}

/* Without credentials the masks of the old ones stay in `remote`, if the kind is the same. */
static enum err credentials_read(const json_t *body, unsigned kind, json_t *remote, struct why *why)
{
    static const char *const keys[] = { "username", "password", "token" };
    bool bad = false;
    const char *user = api_string(body, "username", &bad), *password = api_string(body, "password", &bad);
    const char *token = api_string(body, "token", &bad);
    bool given = user || password || token;
    if (!given && !bad && kind_of(remote) == kind)
        return OK;
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        json_object_del(remote, keys[i]);
    if (kind == ANONYMOUS_KIND)
        return given
                   ? fail(why, ERR_BAD_REQUEST, "credentials are not allowed when 'auth_kind' is 'anonymous'")
                   : OK;
    if (bad || (kind == BASIC_KIND ? !user || !password || token : !token || user || password))
        return fail(why, ERR_BAD_REQUEST, "'%s' requires %s", kinds[kind].name,
                    kind == BASIC_KIND ? "a 'username' and a 'password'" : "a 'token'");
    if (kind == TOKEN_KIND) {
        json_object_set_new(remote, "token", json_string(token));
    } else {
        json_object_set_new(remote, "username", json_string(kinds[kind].user ? kinds[kind].user : user));
        json_object_set_new(remote, "password", json_string(kinds[kind].user ? token : password));
    }
    return OK;
}

/* Writes the endpoint and the credentials into the first remote of `repo`. Denia knows nothing else of a
 * proxy, so the rest, such as a cooldown, stays as the administrator has set it. */
static enum err registry_read(struct http_request *req, const json_t *body, json_t *repo, struct why *why)
{
    json_t *remote = json_array_get(json_object_get(repo, "remotes"), 0);
    bool bad = false;
    unsigned kind = 0;
    const char *url, *word = api_string(body, "auth_kind", &bad);
    enum err e;
    while (word && kind < KINDS && strcasecmp(word, kinds[kind].name) != 0)
        kind++;
    if (bad || kind == KINDS)
        return fail(why, ERR_BAD_REQUEST,
                    "'auth_kind' must be anonymous, basic, token, ecr_token or gar_token");
    if (!remote)
        return fail(why, ERR_CONFLICT, "this repository is no longer a proxy; contact an administrator");
    const char *endpoint = api_string(body, "endpoint", &bad);
    if (!endpoint || !*endpoint || strcmp(endpoint, endpoint_of(&req->arena, remote)) != 0) {
        if ((e = endpoint_read(req, endpoint, &url, why)))
            return e;
        json_object_set_new(remote, "url", json_string(url));
    }
    e = credentials_read(body, kind, remote, why);
    return e ? e : upstream_check(repo, why);
}

static void reply_saved(struct http_request *req, int status)
{
    struct repository_row row;
    struct why why;
    if (repository_get(worker_of(req)->reader, &req->arena, req->context, &row))
        reply_refuse(req, fail(&why, ERR_NOT_FOUND, "the registry was deleted"), &why);
    else
        reply_done(req, status, described(req, &row));
}

static void added(struct http_request *req, json_t *result)
{
    reply_saved(req, 201);
}

/* An operator may not create other repositories, so a registry must not get the clients of one. */
static enum err name_check(struct http_request *req, const char *project, const char *repository,
                           struct why *why)
{
    if (!name_valid(repository))
        return fail(why, ERR_BAD_REQUEST, "'%.100s' is not a valid repository name; choose another 'name'",
                    repository);
    if (!may_repo(req->principal, repository, REPO_WRITE) &&
        name_was_given_up(worker_of(req)->reader, repository, project))
        return fail(why, ERR_FORBIDDEN,
                    "'%.100s' was the name of another repository, and clients may still use it. Choose "
                    "another name, or ask an administrator to add the registry",
                    repository);
    return OK;
}

static void add(struct http_request *req, json_t *body)
{
    bool bad = false;
    const char *name = api_string(body, "name", &bad);
    struct repository_row project;
    struct why why;
    if (!denia_project(req, PROJECT_OPERATOR, &project))
        return;
    json_t *repo = json_in(&req->arena, json_pack("{s:s, s:s, s:[{}]}", "type", denia_type(req, true),
                                                  "storage", "default", "remotes"));
    enum err e = name && *name ? registry_read(req, body, repo, &why)
                               : fail(&why, ERR_BAD_REQUEST, "'name' must be a string");
    if (e == OK) {
        req->context = arena_printf(&req->arena, "%s-%s", project.name, name);
        e = name_check(req, project.name, req->context, &why);
    }
    if (e)
        reply_fail(req, e, &why);
    else
        denia_repo_put(req, req->context, json_incref(repo), "create", project.name, added);
}

void denia_registries_post(struct http_request *req)
{
    api_body(req, add);
}

static void changed(struct http_request *req, json_t *result)
{
    reply_saved(req, 200);
}

static void change(struct http_request *req, json_t *body)
{
    struct repository_row row;
    struct why why = { "" };
    if (!registry_find(req, PROJECT_OPERATOR, &row))
        return;
    json_t *config = json_in(&req->arena, json_loads(row.config, 0, NULL));
    json_t *repo = json_object_get(config, "repo");
    const char *name = json_string_value(json_object_get(body, "name"));
    secrets_mask(&req->arena, cluster_seal_key(worker_of(req)->cluster), repository_aad(&req->arena, row.id),
                 config);
    enum err e = name && strcmp(name, name_within(req->params[0], row.name)) != 0
                     ? fail(&why, ERR_BAD_REQUEST, "a registry cannot be renamed")
                     : registry_read(req, body, repo, &why);
    req->context = (void *)(uintptr_t)row.name;
    if (e)
        reply_fail(req, e, &why);
    else
        denia_repo_put(req, row.name, json_incref(repo), "update", NULL, changed);
}

void denia_registries_put(struct http_request *req)
{
    api_body(req, change);
}

void denia_registries_delete(struct http_request *req)
{
    struct repository_row row;
    if (!registry_find(req, PROJECT_OPERATOR, &row))
        return;
    advise_images_in_use(req, row.name);
    api_propose(req, "repo.delete", json_pack("{s:s, s:s}", "name", row.name, "by", principal_of(req)->name),
                denia_deleted);
}
