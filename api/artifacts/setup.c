/* SPDX-License-Identifier: Apache-2.0 */
/* Tells people how to use a repository with their clients: the set-up texts, the token that they need, and
 * the commands that install one package. The formats have the texts. */
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/internal.h"
#include "api/repositories/repositories.h"
#include "pantera/auth/patterns.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/registry/document.h"

/* Where clients find the repository. */
static struct pull_place place_of(struct http_request *req, const struct repo *repo)
{
    const char *url = api_repository_url(req), *host = strstr(url, "://");

    host = host ? host + 3 : url;
    return (struct pull_place){ .url = url,
                                .host = arena_strndup(&req->arena, host, strcspn(host, "/")),
                                .upstream = repository_kind(repo) != REPO_LOCAL };
}

static const struct repo **members_of(struct http_request *req, const struct repo *repo, enum repo_kind kind)
{
    return registry_members(worker_of(req)->registry, &req->arena, repo, kind);
}

/* --- one package --- */

static bool is_hosted_file(struct http_request *req, const struct repo *repo, const char *path)
{
    struct artifact_row row;

    for (const struct repo **hosted = members_of(req, repo, REPO_LOCAL); path && *hosted; hosted++)
        if (!artifact_get(worker_of(req)->reader, &req->arena, (*hosted)->id, path, &row))
            return true;
    return false;
}

json_t *artifacts_install(struct http_request *req, const struct repo *repo, const char *path,
                          const char *name, const char *version)
{
    struct pull_place place = place_of(req, repo);
    const char *lines[PULL_LINES];
    json_t *list = json_array();

    place.name = name;
    place.version = version;
    place.own = !place.upstream || is_hosted_file(req, repo, path);
    unsigned n = format_pull(&req->arena, repo->format, &place, repo->name, path, lines);
    for (unsigned i = 0; i < n; i++)
        json_array_append_new(list, json_string(lines[i]));
    return list;
}

/* --- set-up --- */

/* NULL: `target` takes the uploads that are sent to `repo`, and the caller may know its name. */
static const char *why_no_uploads(struct http_request *req, const struct repo *repo,
                                  const struct repo *target)
{
    if (repository_kind(repo) == REPO_PROXY)
        return "A proxy takes no uploads. Publish to a hosted repository; a group serves both at one "
               "address.";
    if (repository_kind(target) == REPO_GROUP)
        return "This group takes no uploads. Publish to one of its hosted members, or ask an administrator "
               "to "
               "name that member in the group's setting upload_to.";
    if (target != repo && !may_part(principal_of(req), target->name, REPO_WRITE))
        return "You are not allowed to write to the hosted member that takes this group's uploads.";
    return NULL;
}

/* The `repositories` of the tokens that the texts need. `target` NULL: nothing can be published. */
static json_t *token_scopes(const struct repo *repo, const struct repo *target)
{
    json_t *scopes = json_pack("{s:{s:[s]}}", "install", repo->name, "read"), *publish;

    if (!target)
        return scopes;
    publish = json_pack("{s:[s]}", repo->name, "read");
    json_object_set_new(publish, target->name, json_pack("[s, s]", "read", "write"));
    json_object_set_new(scopes, "publish", publish);
    return scopes;
}

/* The member `files`, which older command lines read. They can merge only keys and JSON. */
static json_t *files_of(const json_t *clients)
{
    json_t *files = json_array(), *client, *step;
    size_t i, k;

    json_array_foreach (clients, i, client)
        json_array_foreach (json_object_get(client, "configure"), k, step) {
            const char *syntax = json_get_text(step, "syntax");
            bool keys =
                strcmp(syntax, "ini") == 0 || strcmp(syntax, "env") == 0 || strcmp(syntax, "toml") == 0;
            const char *how = keys ? "keys" : strcmp(syntax, "json") == 0 ? "json" : "own";

            if (*syntax)
                json_array_append_new(files, json_pack("{s:s, s:s, s:s, s:s}", "client",
                                                       json_get_text(client, "name"), "path",
                                                       json_get_text(step, "path"), "how", how, "text",
                                                       json_get_text(step, "text")));
        }
    return files;
}

void artifacts_setup(struct http_request *req)
{
    static const char *const kinds[] = {
        [REPO_LOCAL] = "hosted", [REPO_PROXY] = "proxy", [REPO_GROUP] = "group"
    };
    const struct repo *repo = artifacts_part(req, REPO_READ), *target;
    struct why why = { "" };
    json_t *clients;

    if (!repo)
        return;
    target = registry_upload_target(worker_of(req)->registry, repo);
    struct setup_repo about = {
        .repo = repo,
        .hosted = repository_kind(target) == REPO_LOCAL ? target : *members_of(req, repo, REPO_LOCAL),
        .has_proxy = *members_of(req, repo, REPO_PROXY) != NULL,
        .no_uploads = why_no_uploads(req, repo, target),
    };
    struct pull_place place = place_of(req, repo);
    place.own = about.hosted != NULL;
    if (format_setup(&req->arena, &place, &about, &clients, &why)) {
        reply_fail_text(req, ERR_INTERNAL, "the table of set-up texts cannot be read");
        return;
    }
    reply_json(req, 200,
               json_pack("{s:s, s:s, s:s, s:s++, s:o, s:o, s:o}", "type", repo->type, "format", repo->format,
                         "kind", kinds[repository_kind(repo)], "url", place.url, "/",
                         percent_encode(&req->arena, repo->name, false), "files", files_of(clients),
                         "clients", clients, "scopes", token_scopes(repo, about.no_uploads ? NULL : target)));
}
