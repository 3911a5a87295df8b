/* SPDX-License-Identifier: Apache-2.0 */
/* Ansible collections, by version 3 of Galaxy's API: routes, permissions and responses. Uploads, proxies,
 * groups and the cooldown are in src/packages. */
#include "src/formats/galaxy/galaxy.h"

#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/registry/reach.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/semver.h"
#include "src/formats/common/verbs.h"

#define COLLECTIONS "api/v3/collections"
#define TASKS "api/v3/imports/collections"

/* The client prints the detail and the code of each error. */
static void galaxy_error(struct http_request *req, struct reply_error *e)
{
    const char *status = arena_printf(&req->arena, "%d", e->status);

    reply_error_body(req, e,
                     json_pack("{s:[{s:s, s:s, s:s, s:o}]}", "errors", "status", status, "code", status,
                               "title", err_text(e->err), "detail", reply_error_message(e)));
}

static void missing(struct http_request *req, const char *name)
{
    reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", name);
}

/* --- indexes --- */

static void api_versions_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    reply_json(req, 200,
               json_pack("{s:{s:s}, s:s}", "available_versions", "v3", "v3/", "current_version", "v3"));
}

static void document_send(struct http_request *req, const struct repo *repo, const struct document_kind *kind,
                          const char *const *values, const char *version)
{
    const char *package = galaxy_package(&req->arena, values[0], values[1]);

    if (!package) {
        reply_fail_text(req, ERR_NOT_FOUND, "'%.80s.%.80s' is not a valid collection name", values[0],
                        values[1]);
        return;
    }
    const struct document d = galaxy_document(&req->arena, kind, package, version);
    registry_document(req, repo, &d, reply_fail);
}

static void collection_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    document_send(req, repo, &galaxy_collection, values, NULL);
}

static void versions_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    document_send(req, repo, &galaxy_versions, values, NULL);
}

static void version_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    if (galaxy_version_valid(values[2]))
        document_send(req, repo, &galaxy_version, values, values[2]);
    else
        reply_fail_text(req, ERR_NOT_FOUND, "'%.80s' is not a valid version", values[2]);
}

/* --- archives --- */

static void archive_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct arena *a = &req->arena;
    struct galaxy_release release;

    if (!galaxy_archive_name_parse(a, values[0], &release)) {
        missing(req, values[0]);
        return;
    }
    const struct document index = galaxy_document(a, &galaxy_versions, release.package, NULL);
    const struct document list = galaxy_document(a, &galaxy_listing, release.package, NULL);
    const struct file_want want = { .path = galaxy_archive_path(a, release.package, release.version),
                                    .package = release.package,
                                    .version = release.version,
                                    .content_type = "application/gzip",
                                    .index = &index,
                                    .version_list = &list,
                                    .locate = galaxy_locate };
    registry_file(req, repo, &want, reply_fail);
}

static void stored_archive_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct galaxy_release release;

    if (galaxy_archive_name_parse(&req->arena, values[2], &release) &&
        strcmp(release.package, values[0]) == 0 && strcmp(release.version, values[1]) == 0)
        archive_get(req, repo, &values[2]);
    else
        missing(req, values[2]);
}

/* --- publishing: the client uploads the archive, and then polls an import task --- */

/* The task's id is the name of the archive. */
static void published(struct http_request *req, const struct upload *u)
{
    struct arena *a = &req->arena;
    const char *id = percent_encode(a, galaxy_archive_name(a, u->package, u->release.version), false);

    reply_done(req, 202, json_pack("{s:o}", "task", json_sprintf("%s/" TASKS "/%s/", u->base, id)));
}

const struct publish galaxy_publish = {
    .body = PUBLISH_FORM,
    .file_field = "file",
    .file_limit = MIB(256),
    .text_limit = KIB(64),
    .inspect = galaxy_inspect,
    .answer = published,
    .fail = reply_fail,
};

static void publish(struct http_request *req, const struct repo *repo, const char *const *values)
{
    package_publish(req, repo, "", &galaxy_publish);
}

static void task_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct galaxy_release release;
    struct registry_stat archive;
    struct why why;
    char time[32];

    if (!galaxy_archive_name_parse(&req->arena, values[0], &release)) {
        missing(req, values[0]);
        return;
    }
    const char *path = galaxy_archive_path(&req->arena, release.package, release.version);
    if (!reach_admits(req, path, release.package, reply_fail))
        return;
    if (registry_stat(worker_of(req)->registry, &req->arena, repo, path, &archive) != OK) {
        reply_refuse(req, fail(&why, ERR_NOT_FOUND, "'%.200s' has not been published", values[0]), &why);
        return;
    }
    clock_rfc3339(archive.modified_ms, time);
    reply_json(req, 200,
               json_pack("{s:s, s:s, s:s, s:s, s:[], s:n}", "id", values[0], "state", "completed",
                         "started_at", time, "finished_at", time, "messages", "error"));
}

static void galaxy_import(struct imported *m)
{
    package_import(m, &galaxy_publish);
}

/* --- the format --- */

static void galaxy_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    enum { READ = HTTP_M_GET | HTTP_M_HEAD };
    static const struct format_route routes[] = {
        { READ, REPO_READ, "api", api_versions_get },
        { READ, REPO_READ, COLLECTIONS "/:namespace/:name", collection_get },
        { READ, REPO_READ, COLLECTIONS "/:namespace/:name/versions", versions_get },
        { READ, REPO_READ, COLLECTIONS "/:namespace/:name/versions/:version", version_get },
        { READ, REPO_READ, GALAXY_CONTENT "/index/:namespace/:name", collection_get },
        { READ, REPO_READ, GALAXY_CONTENT "/index/:namespace/:name/versions", versions_get },
        { READ, REPO_READ, GALAXY_CONTENT "/index/:namespace/:name/versions/:version", version_get },
        { READ, REPO_READ, GALAXY_CONTENT "/artifacts/:file", archive_get },
        { READ, REPO_READ, ":package/:version/:file", stored_archive_get },
        { HTTP_M_POST, REPO_WRITE, "api/v3/artifacts/collections", publish },
        { HTTP_M_PUT, REPO_WRITE, GALAXY_CONTENT "/artifacts/:file", publish },
        { READ, REPO_WRITE, TASKS "/:id", task_get },
        { HTTP_M_DELETE, REPO_DELETE, "...", format_delete_file },
        { 0 },
    };
    /* The API's URLs end in a slash, which some tools leave out. */
    const char *trimmed = text_without_suffix(&req->arena, path, "/");

    format_route(req, repo, trimmed && req->method != HTTP_M_DELETE ? trimmed : path, routes);
}

const struct format galaxy_format = {
    .name = "galaxy",
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP,
    .clients = &galaxy_clients,
    .keys = KEY_TOKEN,
    .rules.identify = identify_release,
    .rules.variant = variant_single,
    .rules.model = &galaxy_model,
    .rules.validate = galaxy_validate,
    .rules.notation = &galaxy_notation,
    .rules.package_key = lower_case_key,
    .rules.stores_names_as_written = true,
    .rules.version_valid = galaxy_version_valid,
    .rules.version_key = semver_without_v,
    .rules.version_compare = semver_compare,
    .rules.has_distinct_builds = true,
    .rules.token_prefix = "Token ",
    .rules.is_unknown_to_scanners = true,
    .error = galaxy_error,
    .handle = galaxy_handle,
    .import = galaxy_import,
    .import_places = true,
};
