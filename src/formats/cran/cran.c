/* SPDX-License-Identifier: Apache-2.0 */
/* Repositories of R packages, with the layout of CRAN: routes, downloads and deletions.
 * Not here: uploads (package.c) and indexes (index.c). */
#include "src/formats/cran/cran.h"

#include <string.h>

#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/reply.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/labels.h"
#include "src/formats/common/validate.h"
#include "src/formats/common/verbs.h"

#define ARCHIVE "Archive/"
#define ARCHIVE_LIST "Meta/archive.rds"
#define ARCHIVE_LIST_BYTES_MAX MIB(256)

/* --- downloads --- */

/* CRAN moves a source package to Archive/PACKAGE/ when it gets a successor, and other servers leave it where
 * it was. Both addresses work here for every version, and a proxy tries both upstream. */
static void package_get(struct http_request *req, const struct repo *repo, const struct cran_path *p)
{
    struct arena *a = &req->arena;
    const char *file = cran_file_name(a, p), *current = cran_client_path(a, p);
    const char *archived = arena_printf(a, "%s/" ARCHIVE "%s/%s", p->folder, p->package, file);
    const struct document table = suite_table(&cran_joint, cran_index_path(a, p->folder), NULL);
    struct file_want want = { .path = cran_stored_path(a, p),
                              .package = p->package,
                              .version = p->version,
                              .url_path = current,
                              .index = &table,
                              .locate = suite_locate,
                              .looks_up = true,
                              .named_by_index = true,
                              .is_named_by_path = true };

    if (p->is_binary) {
        want.change = FILE_MAY_CHANGE;
    } else if (strncmp(p->rest, ARCHIVE, strlen(ARCHIVE)) == 0) {
        want.url_path = archived;
        want.other_url_path = current;
    } else {
        want.other_url_path = archived;
    }
    registry_file(req, repo, &want, reply_fail);
}

/* Upstream's list of its archived versions is an object of R, and is passed on unchanged. Hosted repositories
 * need none, because their PACKAGES has every version. */
static void archive_list_get(struct http_request *req, const struct repo *repo, const char *path)
{
    static const struct document_kind kind = {
        .name = "cran-archive", .limit = ARCHIVE_LIST_BYTES_MAX, .streamed = true, .compose = document_pass
    };

    registry_document(req, repo, &(struct document){ .kind = &kind, .path = path }, reply_fail);
}

/* PACKAGES.rds is not found on purpose: R then reads PACKAGES.gz, which the policy can filter. */
static void cran_get(struct http_request *req, const struct repo *repo, const char *path)
{
    struct cran_path p;

    if (!cran_path_read(&req->arena, path, &p))
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found; R packages are in " CRAN_SOURCES "/", path);
    else if (p.package)
        package_get(req, repo, &p);
    else if (strcmp(p.rest, CRAN_INDEX) == 0 || strcmp(p.rest, CRAN_PACKED_INDEX) == 0)
        cran_index_get(req, repo, &p);
    else if (strcmp(p.rest, ARCHIVE_LIST) == 0)
        archive_list_get(req, repo, path);
    else
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", path);
}

/* --- changes --- */

static void cran_put(struct http_request *req, const struct repo *repo, const char *path)
{
    package_publish(req, repo, path, &cran_publish);
}

static void cran_delete(struct http_request *req, const struct repo *repo, const char *path)
{
    struct cran_path p;

    if (cran_path_read(&req->arena, path, &p) && p.package)
        package_remove(req, repo, cran_stored_path(&req->arena, &p), false, reply_changed);
    else
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' is not the path of a package", path);
}

static void cran_import(struct imported *m)
{
    package_import(m, &cran_publish);
}

/* --- the format --- */

static void cran_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    static const struct format_verb verbs[] = {
        { HTTP_M_GET | HTTP_M_HEAD, REPO_READ, cran_get },
        { HTTP_M_PUT | HTTP_M_POST, REPO_WRITE, cran_put },
        { HTTP_M_DELETE, REPO_DELETE, cran_delete },
        { 0 },
    };

    format_dispatch(req, repo, path, verbs, reply_fail);
}

static enum err cran_validate(const struct response *r, struct why *why)
{
    static const char field[] = "Package:";

    if (!r->body.kind || text_has_suffix(r->path, ".rds"))
        return validate_mixed_format(r, why);
    if (text_has_suffix(r->path, ".gz"))
        return validate_archive(r, why);
    if (r->body.size == 0 && !r->copy_has_bytes) /* the index of a folder without packages */
        return validate_file(r, why);
    if (!memmem(r->text, r->text_size, field, strlen(field)))
        return response_reject(r, "it is not an index of R packages", why);
    return validate_text(r, why);
}

static const struct package_label labels[] = {
    { "*", "*/DESCRIPTION", label_from_lines, "Package", "Version" },
    { 0 },
};

const struct format cran_format = {
    .name = "cran",
    .clients = &cran_clients,
    .rules.identify = identify_cran,
    .rules.variant = variant_cran,
    .rules.model = &cran_model,
    .rules.validate = cran_validate,
    .rules.labels = labels,
    .rules.notation = &cran_notation,
    .rules.version_compare = cran_version_compare,
    .rules.version_key = cran_version_key,
    .error = reply_error_reason,
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP,
    .handle = cran_handle,
    .suite = &cran_suite,
    .import = cran_import,
    .import_digests = DIGEST_MD5,
    .import_places = true,
};
