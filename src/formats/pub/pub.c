/* SPDX-License-Identifier: Apache-2.0 */
/* Dart and Flutter packages, by the "Hosted Pub Repository Specification", version 2: routes, permissions and
 * responses. Uploads, proxies, groups and the cooldown are in src/packages. */
#include "src/formats/pub/pub.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/registry/reach.h"
#include "pantera/worker/address.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/labels.h"
#include "src/formats/common/validate.h"
#include "src/formats/common/verbs.h"

#define PUBLISHING "api/packages/versions"

/* --- errors --- */

/* After a 403, the client shows only this header's message. It must be a quoted string of ASCII. */
static void challenge_set(struct http_request *req, const char *text)
{
    char *message = arena_strdup(&req->arena, text);

    for (char *c = message; *c; c++)
        if (*c == '"' || *c == '\\')
            *c = '\'';
        else if ((unsigned char)*c < ' ' || (unsigned char)*c > '~')
            *c = '?';
    http_set_header(req, "WWW-Authenticate",
                    arena_printf(&req->arena, "Bearer realm=\"pub\", message=\"%s\"", message));
}

/* The client never shows the response to its upload, only the result that it requests next. It does show
 * challenges, and retries after a timeout or a rate limit. */
static bool client_would_hide(const struct http_request *req, int status)
{
    const char *agent = http_header(req, "user-agent");

    if (req->method != HTTP_M_POST || !agent || strncmp(agent, "Dart pub", strlen("Dart pub")) != 0)
        return false;
    return status == 400 || status == 409 || status == 413;
}

static void rejection_redirect(struct http_request *req, struct reply_error *e)
{
    const char *origin = public_address(req, PUBLIC_REPOSITORIES).url;
    const char *reason = percent_encode(&req->arena, e->text, false);

    e->status = 303;
    http_set_header(req, "Location",
                    arena_printf(&req->arena, "%s%s/rejected?reason=%s", origin, req->target, reason));
}

static void pub_error(struct http_request *req, struct reply_error *e)
{
    json_t *code = json_sprintf("%d", e->status);

    reply_error_body(req, e,
                     json_pack("{s:{s:o, s:o}}", "error", "code", code, "message", reply_error_message(e)));
    if (e->status == 403)
        challenge_set(req, e->text);
    if (client_would_hide(req, e->status))
        rejection_redirect(req, e);
}

/* Replies with 404 unless the name and the version, which may be NULL, are valid. */
static bool names_admit(struct http_request *req, const char *package, const char *version)
{
    if (!pub_name_valid(package))
        reply_fail_text(req, ERR_NOT_FOUND, "'%.80s' is not a valid package name", package);
    else if (version && !pub_version_valid(version))
        reply_fail_text(req, ERR_NOT_FOUND, "'%.80s' is not a valid version", version);
    else
        return true;
    return false;
}

/* --- indexes --- */

static void versions_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    if (!names_admit(req, values[0], NULL))
        return;
    const struct document d = pub_index_document(&req->arena, values[0], NULL);
    registry_document(req, repo, &d, reply_fail);
}

static void version_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    if (!names_admit(req, values[0], values[1]))
        return;
    const char *key = pub_version_key(&req->arena, values[1]);
    const struct document d = pub_index_document(&req->arena, values[0], key);
    registry_document(req, repo, &d, reply_fail);
}

static void advisories_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    if (!names_admit(req, values[0], NULL))
        return;
    const struct document d = pub_advisories_document(&req->arena, values[0]);
    registry_document(req, repo, &d, reply_fail);
}

/* --- archives --- */

static void archive_send(struct http_request *req, const struct repo *repo, const char *package,
                         const char *version)
{
    if (!names_admit(req, package, version))
        return;
    const struct document index = pub_index_document(&req->arena, package, NULL);
    const struct file_want want = { .path = pub_archive_path(&req->arena, package, version),
                                    .package = package,
                                    .version = version,
                                    .content_type = "application/gzip",
                                    .index = &index,
                                    .locate = package_locate };
    registry_file(req, repo, &want, reply_fail);
}

/* Divides NAME-VERSION.tar.gz. A name has no dash. */
static bool archive_name_split(struct arena *a, const char *file, struct written *ret)
{
    char *stem = text_without_suffix(a, file, PUB_SUFFIX);

    if (!stem)
        return false;
    ret->name = strsep(&stem, "-");
    ret->versions = stem;
    return stem != NULL;
}

static void archive_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    struct written archive;

    if (archive_name_split(&req->arena, values[0], &archive))
        archive_send(req, repo, archive.name, archive.versions);
    else
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", values[0]);
}

/* The deprecated URL, which clients before Dart 2.8 and some tools build themselves. */
static void old_archive_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    const char *version = text_without_suffix(&req->arena, values[1], PUB_SUFFIX);

    if (version)
        archive_send(req, repo, values[0], version);
    else
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", values[1]);
}

static void stored_archive_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    if (strcmp(values[2], pub_archive_name(&req->arena, values[0], values[1])) == 0)
        archive_send(req, repo, values[0], values[1]);
    else
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", values[2]);
}

/* --- publishing: the client asks where to post the archive, posts it, and asks for the result --- */

static void publish_begin(struct http_request *req, const struct repo *repo, const char *const *values)
{
    json_t *url = json_sprintf("%s/" PUBLISHING "/upload", registry_base(req, repo));

    reply_json(req, 200, json_pack("{s:o, s:{}}", "url", url, "fields"));
}

static void published(struct http_request *req, const struct upload *u)
{
    const char *version = percent_encode(&req->arena, u->release.version, false);

    http_set_header(
        req, "Location",
        arena_printf(&req->arena, "%s/" PUBLISHING "/result/%s/%s", u->base, u->package, version));
    reply_done(req, 204, NULL);
}

const struct publish pub_publish = {
    .body = PUBLISH_FORM,
    .file_field = "file",
    .file_limit = MIB(256),
    .text_limit = KIB(64),
    .inspect = pub_inspect,
    .answer = published,
    .fail = reply_fail,
};

static void publish(struct http_request *req, const struct repo *repo, const char *const *values)
{
    package_publish(req, repo, "", &pub_publish);
}

static void publish_result(struct http_request *req, const struct repo *repo, const char *const *values)
{
    const char *package = values[0], *version = values[1];
    const char *path = pub_archive_path(&req->arena, package, version);
    struct registry_stat archive;
    struct why why;

    if (!names_admit(req, package, version) || !reach_admits(req, path, package, reply_fail))
        return;
    if (registry_stat(worker_of(req)->registry, &req->arena, repo, path, &archive) != OK) {
        reply_refuse(req, fail(&why, ERR_NOT_FOUND, "%s %s has not been published", package, version), &why);
        return;
    }
    json_t *message = json_sprintf("Published %s %s.", package, version);
    reply_json(req, 200, json_pack("{s:{s:o}}", "success", "message", message));
}

static void publish_rejected(struct http_request *req, const struct repo *repo, const char *const *values)
{
    const char *reason = query_get(&req->arena, req->query, "reason");

    reply_fail_text(req, ERR_BAD_REQUEST, "%s", reason ? reason : "the upload was rejected");
}

static void pub_import(struct imported *m)
{
    package_import(m, &pub_publish);
}

/* --- the format --- */

static void pub_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    enum { READ = HTTP_M_GET | HTTP_M_HEAD };
    static const struct format_route routes[] = {
        { READ, REPO_WRITE, PUBLISHING "/new", publish_begin },
        { HTTP_M_POST, REPO_WRITE, PUBLISHING "/upload", publish },
        { READ, REPO_WRITE, PUBLISHING "/result/:package/:version", publish_result },
        { READ, REPO_WRITE, PUBLISHING "/upload/rejected", publish_rejected },
        { READ, REPO_READ, "api/packages/:package", versions_get },
        { READ, REPO_READ, "api/packages/:package/advisories", advisories_get },
        { READ, REPO_READ, "api/packages/:package/versions/:version", version_get },
        { READ, REPO_READ, "api/archives/:file", archive_get },
        { READ, REPO_READ, "packages/:package/versions/:file", old_archive_get },
        { READ, REPO_READ, ":package/:version/:file", stored_archive_get },
        { HTTP_M_DELETE, REPO_DELETE, "...", format_delete_file },
        { 0 },
    };

    format_route(req, repo, path, routes);
}

static const struct package_label labels[] = {
    { "*.tar.gz", "pubspec.yaml", label_from_yaml, "name", "version" },
    { 0 },
};

const struct format pub_format = {
    .name = "pub",
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP,
    .clients = &pub_clients,
    .rules.identify = identify_release,
    .rules.variant = variant_single,
    .rules.model = &pub_model,
    .rules.validate = validate_json_format,
    .rules.labels = labels,
    .rules.notation = &pub_notation,
    .rules.package_key = lower_case_key,
    .rules.stores_names_as_written = true,
    .rules.version_valid = pub_version_valid,
    .rules.version_key = pub_version_key,
    .rules.version_compare = pub_version_compare,
    .error = pub_error,
    .handle = pub_handle,
    .import = pub_import,
    .import_places = true,
};
