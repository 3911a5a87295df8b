/* SPDX-License-Identifier: Apache-2.0 */
/* Repositories for Alpine's apk.
 * Not here: uploads (src/packages/publish), and merging indexes (src/packages/suite). */
#include "src/formats/apk/apk.h"

#include <string.h>
#include <strings.h>

#include "pantera/archive/stream.h"
#include "pantera/format.h"
#include "pantera/reply.h"
#include "pantera/sign/distributions.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/labels.h"
#include "src/formats/common/validate.h"
#include "src/formats/common/verbs.h"

#define KEY_PATH "key.rsa.pub"

static void missing(struct http_request *req, const char *path)
{
    reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", path);
}

static bool is_index(const char *file)
{
    return strcmp(file, APK_INDEX) == 0 || strcasecmp(file, "Packages.adb") == 0;
}

static void apk_get(struct http_request *req, const struct repo *repo, const char *path)
{
    struct apk_path p;
    bool has_architecture = apk_path_read(&req->arena, path, &p);

    if (strcmp(path, KEY_PATH) == 0 && apk_signs(repo))
        suite_key_get(req, repo, SUITE_KEY_PEM);
    else if (has_architecture && is_index(p.file))
        apk_index_get(req, repo, &p);
    else if (has_architecture && p.package)
        apk_download(req, repo, &p);
    else if (repository_kind(repo) == REPO_LOCAL || !suite_vendor_file_get(req, repo, path))
        missing(req, path);
}

static void apk_put(struct http_request *req, const struct repo *repo, const char *path)
{
    package_publish(req, repo, path, &apk_publish);
}

static void apk_delete(struct http_request *req, const struct repo *repo, const char *path)
{
    struct apk_path p;

    if (apk_path_read(&req->arena, path, &p) && p.package)
        package_remove(req, repo, apk_stored_path(&req->arena, &p), false, reply_changed);
    else
        missing(req, path);
}

static void apk_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    static const struct format_verb verbs[] = {
        { HTTP_M_GET | HTTP_M_HEAD, REPO_READ, apk_get },
        { HTTP_M_PUT | HTTP_M_POST, REPO_WRITE, apk_put },
        { HTTP_M_DELETE, REPO_DELETE, apk_delete },
        { 0 },
    };

    format_dispatch(req, repo, path, verbs, reply_fail);
}

static void apk_import(struct imported *m)
{
    package_import(m, &apk_publish);
}

static enum err apk_validate(const struct response *r, struct why *why)
{
    if (!r->body.kind || strcmp(path_file_name(r->path), APK_INDEX) != 0)
        return validate_mixed_format(r, why);
    if (!archive_is_packed(r->text, r->text_size))
        return response_reject(r, "it is not an archive", why);
    return apk_index_check(&r->body, why);
}

static const struct package_label labels[] = {
    { "*.apk", ".PKGINFO", label_from_lines, "pkgname", "pkgver" },
    { 0 },
};

static const struct distribution distributions[] = {
    { "alpine", "apk/keys/alpine-devel@*.pub" },
    { 0 },
};

const struct format apk_format = {
    .name = "apk",
    .clients = &apk_clients,
    .rules.identify = identify_apk,
    .rules.variant = variant_apk,
    .rules.model = &apk_model,
    .rules.validate = apk_validate,
    .rules.signs_again = true,
    .rules.distributions = distributions,
    .rules.labels = labels,
    .rules.searches_stored_indexes = true,
    .rules.notation = &apk_notation,
    .rules.whole_indexes = true,
    .rules.version_compare = apk_version_compare,
    .error = reply_error_reason,
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP,
    .handle = apk_handle,
    .verifies_upstreams = true,
    .suite = &apk_suite,
    .import = apk_import,
    .import_places = true,
};
