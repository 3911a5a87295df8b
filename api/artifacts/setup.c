/* SPDX-License-Identifier: Apache-2.0 */
/* Tells people how to use a repository with their clients: the set-up texts, the token that they need, and
 * the commands that install one package. The formats have the texts. */
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/internal.h"
#include "pantera/auth/patterns.h"
#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/document.h"
#include "pantera/worker/address.h"

static bool has_public_packages(const struct repo *repo)
{
    return repository_kind(repo) != REPO_LOCAL || repo->settings->third_party;
}

/* Where clients find the repository. Adds a warning to the response if that is uncertain. */
static struct pull_place place_of(struct http_request *req, const struct repo *repo)
{
    struct public_address address = public_address(req, PUBLIC_REPOSITORIES);
    const json_t *known_as = json_object_get(json_object_get(repo->config, "repo"), "repository");

    if (address.source == ADDRESS_GUESSED)
        reply_warn(req,
                   "This request came through a mapped port or an unknown proxy, so clients may not reach "
                   "%.200s. An administrator can set meta.base_url to the public address, or use one port "
                   "with meta.single_port.",
                   address.url);
    return (struct pull_place){ .url = address.url,
                                .host = address.host,
                                .upstream = has_public_packages(repo),
                                .known_as = json_string_value(known_as) };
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

/* `package` has only the name, version and image, as far as they are known. */
static json_t *commands_list(struct http_request *req, const struct repo *asked, const struct repo *repo,
                             const char *path, const struct pull_place *package)
{
    struct pull_place place = place_of(req, repo);
    const char *lines[PULL_LINES];
    json_t *list = json_array();

    place.name = package->name;
    place.version = package->version;
    place.image = package->image;
    place.own = repository_kind(asked) == REPO_LOCAL || is_hosted_file(req, asked, path);
    unsigned n = format_pull(&req->arena, repo->format, &place, repo->name, path, lines);
    for (unsigned i = 0; i < n; i++)
        json_array_append_new(list, json_string(lines[i]));
    return list;
}

json_t *artifacts_instructions(struct http_request *req, const struct repo *repo, const char *path)
{
    return commands_list(req, repo, repo, path, &(struct pull_place){ 0 });
}

json_t *artifacts_install(struct http_request *req, const struct repo *repo, const char *path,
                          const char *name, const char *version)
{
    return commands_list(req, repo, install_source(req, repo, path, name), path,
                         &(struct pull_place){ .name = name, .version = version });
}

json_t *artifacts_image_install(struct http_request *req, const struct repo *repo, const char *name,
                                const char *version, const json_t *image)
{
    const char *path = image_reference_path(&req->arena, name, version);

    return commands_list(req, repo, install_source(req, repo, path, name), path,
                         &(struct pull_place){ .name = name, .version = version, .image = image });
}

/* --- set-up --- */

/* NULL: `target` takes the uploads that are sent to `repo`, and the caller may know its name. */
static const char *why_no_uploads(struct http_request *req, const struct repo *repo,
                                  const struct repo *target)
{
    if (repository_kind(repo) == REPO_PROXY)
        return "A proxy does not accept uploads. Publish to a hosted repository; a group can serve both at "
               "one URL.";
    if (repository_kind(target) == REPO_GROUP)
        return "This group does not accept uploads. Publish to one of its hosted members, or ask an "
               "administrator to set the group's upload_to to that member.";
    if (target != repo && !may_part(principal_of(req), target->name, REPO_WRITE))
        return "You do not have write access to the hosted member that receives this group's uploads.";
    return NULL;
}

/* The `repositories` of the tokens that the texts need. `group` is where the clients of a hosted
 * repository install from, or NULL. `target` NULL: nothing can be published. */
static json_t *token_scopes(const struct repo *repo, const struct repo *group, const struct repo *target)
{
    json_t *install = json_pack("{s:[s]}", repo->name, "read");
    json_t *scopes = json_pack("{s:o}", "install", install);

    if (group)
        json_object_set_new(install, group->name, json_pack("[s]", "read"));
    if (!target)
        return scopes;
    json_t *publish = json_deep_copy(install);
    json_object_set_new(publish, target->name, json_pack("[s, s]", "read", "write"));
    json_object_set_new(scopes, "publish", publish);
    return scopes;
}

/* --- the member `files`, for programs that can only write files --- */

/* Such programs can merge only keys and JSON. */
static const char *how_of(const char *syntax)
{
    if (strcmp(syntax, "ini") == 0 || strcmp(syntax, "env") == 0 || strcmp(syntax, "toml") == 0)
        return "keys";
    return strcmp(syntax, "json") == 0 ? "json" : "own";
}

static void file_add(json_t *files, const json_t *client, const char *path, const char *how, const char *text)
{
    json_array_append_new(files, json_pack("{s:s, s:s, s:s, s:s}", "client", json_get_text(client, "name"),
                                           "path", path, "how", how, "text", text));
}

/* Adds a step that is no file to a shell script: a command as it is, and other steps as comments. */
static void script_add(struct strbuf *script, const json_t *step)
{
    const char *type = json_get_text(step, "type"), *text = json_get_text(step, "text");

    if (strcmp(type, "command") == 0) {
        strbuf_printf(script, "%s\n", text);
        return;
    }
    if (strcmp(type, "snippet") == 0)
        strbuf_printf(script, "# Add to %s:\n", json_get_text(step, "path"));
    for (size_t length; *text; text += length + (text[length] == '\n')) {
        length = strcspn(text, "\n");
        strbuf_printf(script, "# %.*s\n", (int)length, text);
    }
}

/* The script is a file that cannot be merged, so it makes a second set-up fail. A client whose files can be
 * merged therefore gets one only if it has commands. */
static void client_files_add(struct arena *a, const struct repo *repo, const json_t *client, json_t *files)
{
    const char *name = json_get_text(client, "name");
    struct strbuf script = strbuf_in(a);
    bool has_command = false, has_snippet = false, merges = false;
    json_t *step;
    size_t i;

    strbuf_printf(&script, "# Run this file with sh to configure %s, and then delete it.\nset -e\n", name);
    json_array_foreach (json_object_get(client, "configure"), i, step) {
        const char *type = json_get_text(step, "type"), *how = how_of(json_get_text(step, "syntax"));

        if (strcmp(type, "file") == 0)
            file_add(files, client, json_get_text(step, "path"), how, json_get_text(step, "text"));
        else
            script_add(&script, step);
        has_command = has_command || strcmp(type, "command") == 0;
        has_snippet = has_snippet || strcmp(type, "snippet") == 0;
        merges = merges || strcmp(how, "own") != 0;
    }
    if (has_command || (has_snippet && !merges))
        file_add(files, client,
                 arena_printf(a, "~/.config/pantera/run-to-set-up-%s-%s.sh", name,
                              percent_encode(a, repo->name, false)),
                 "own", script.text);
}

static json_t *files_of(struct arena *a, const struct repo *repo, const json_t *clients)
{
    json_t *files = json_array(), *client;
    size_t i;

    json_array_foreach (clients, i, client)
        client_files_add(a, repo, client, files);
    return files;
}

/* --- the route --- */

/* A new array. NULL: the table of snippets is invalid. */
static json_t *clients_of(struct http_request *req, const struct repo *repo, struct pull_place place)
{
    const struct repo *target = registry_upload_target(worker_of(req)->registry, repo);
    struct setup_repo about = {
        .repo = repo,
        .hosted = repository_kind(target) == REPO_LOCAL ? target : *members_of(req, repo, REPO_LOCAL),
        .has_proxy = *members_of(req, repo, REPO_PROXY) != NULL,
        .no_uploads = why_no_uploads(req, repo, target),
    };
    json_t *clients;

    place.own = about.hosted != NULL;
    place.upstream = has_public_packages(repo);
    return format_setup(&req->arena, &place, &about, &clients, &(struct why){ "" }) == OK ? clients : NULL;
}

void artifacts_setup(struct http_request *req)
{
    static const char *const kinds[] = {
        [REPO_LOCAL] = "hosted", [REPO_PROXY] = "proxy", [REPO_GROUP] = "group"
    };
    const struct repo *repo = artifacts_part(req, REPO_READ), *group = NULL;

    if (!repo)
        return;
    struct pull_place place = place_of(req, repo);
    json_t *clients = clients_of(req, repo, place);
    if (!clients) {
        reply_fail_text(req, ERR_INTERNAL, "cannot read the client configuration snippets");
        return;
    }
    if (!place.upstream && !repo->settings->build_cache) { /* A cache's tools share names with clients. */
        const struct repo *best = install_group(req, repo, query_get(&req->arena, req->query, "group"));
        const json_t *of_group = best ? json_in(&req->arena, clients_of(req, best, place)) : NULL;
        group = setup_clients_confine(&req->arena, clients, repo, best, of_group) ? best : NULL;
    }
    const struct repo *target = registry_upload_target(worker_of(req)->registry, repo);
    json_t *scopes = token_scopes(repo, group, why_no_uploads(req, repo, target) ? NULL : target);
    reply_json(req, 200,
               json_pack("{s:s, s:s, s:s, s:s++, s:o, s:o, s:o, s:o, s:O*}", "type", repo->type, "format",
                         repo->format, "kind", kinds[repository_kind(repo)], "url", place.url, "/",
                         percent_encode(&req->arena, repo->name, false), "files",
                         files_of(&req->arena, repo, clients), "clients", clients, "scopes", scopes,
                         "sources", setup_sources(req, repo), "warnings", req->warnings));
}
