/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pypi/pypi.c: paths, permissions and settings of a Python package index.
 *
 *     simple/                          all projects          simple/<project>/   a project's files
 *     <project>/<version>/<file>       the file; with ".metadata" appended, its metadata (PEP 658)
 *     packages/<any folders>/<file>    the same, as an upstream spells the path
 *     pypi/<project>[/<version>]/json  a version's metadata
 *     v1/query, v1/querybatch, v1/vulns/<id>   audits, as in OSV's API
 *     POST / or legacy/                an upload */
#include "src/formats/common/labels.h"
#include "src/formats/pypi/pypi.h"
#include "src/formats/pypi/project.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "pantera/format.h"
#include "pantera/registry/document.h"
#include "src/formats/common/audit/audit.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/verbs.h"
#include "src/formats/pypi/names.h"
#include "src/formats/pypi/page.h"

/* --- errors --- */

/* pip and twine show the reason phrase. */
static void pypi_error(struct http_request *req, struct reply_error *e)
{
    /* PyPI's own answer, which `twine --skip-existing` looks for */
    if (e->err == ERR_CONFLICT && req->method != HTTP_M_GET) {
        e->status = 400;
        if (e->cause != CAUSE_PINNED) /* That file does not exist, so twine must not skip it. */
            e->text = "File already exists with different content";
    }
    reply_error_reason(req, e);
}

void pypi_redirect(struct http_request *req, const char *to)
{
    http_set_header(req, "Location", to);
    http_reply(req, 301, NULL, NULL, 0);
}

/* --- paths --- */

const char *pypi_document_path(struct arena *a, const char *project)
{
    return arena_printf(a, ".pypi/%s.json", project);
}

char *pypi_metadata_path(struct arena *a, const char *project, const char *file_name)
{
    return arena_printf(a, ".pypi/metadata/%s/%s", project, file_name);
}

char *pypi_provenance_path(struct arena *a, const char *project, const char *file_name)
{
    return arena_printf(a, ".pypi/provenance/%s/%s", project, file_name);
}

char *pypi_quarantine_path(struct arena *a, const char *project)
{
    return arena_printf(a, ".pypi/quarantine/%s", project);
}

enum { SEGMENTS = 4 };

/* Splits a path. Returns the number of segments; 0: more than SEGMENTS. *ret_slash: the path ends
 * in a slash. */
static unsigned split(struct arena *a, const char *path, const char *ret[SEGMENTS], bool *ret_slash)
{
    unsigned n = 0;

    *ret_slash = false;
    while (*path) {
        size_t length = strcspn(path, "/");
        if (n == SEGMENTS)
            return 0;
        ret[n++] = arena_strndup(a, path, length);
        path += length;
        *ret_slash = *path == '/';
        path += *path == '/';
    }
    return n;
}

/* The last segment of the request's path and a slash, as prefix for relative links. */
static const char *here(struct http_request *req)
{
    const char *slash = strrchr(req->target, '/');

    return slash && slash[1] ? arena_printf(&req->arena, "%s/", slash + 1) : "";
}

static void not_found(struct http_request *req, const char *path)
{
    reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", path);
}

/* --- reading --- */

static void get_simple(struct http_request *req, const struct repo *repo, const char *name, bool slash)
{
    const char *project;

    if (!pypi_name_valid(name)) {
        not_found(req, name);
        return;
    }
    project = pypi_name_normal(&req->arena, name);
    if (slash && strcmp(project, name) == 0) /* PEP 503: redirect all other forms */
        pypi_page(req, repo, project);
    else
        pypi_redirect(req, arena_printf(&req->arena, "%s%s/%s", slash ? "../" : "", project,
                                        *req->query ? arena_printf(&req->arena, "?%s", req->query) : ""));
}

/* False if the path does not have that form. Only the file's name counts. */
static bool get_by_upstream_path(struct http_request *req, const struct repo *repo, const char *path)
{
    struct arena *a = &req->arena;
    struct pypi_file file;

    if (strncmp(path, "packages/", strlen("packages/")) != 0)
        return false;
    const char *name = path_file_name(path), *described = text_without_suffix(a, name, ".metadata");
    const char *project = pypi_file_project(a, described ? described : name);
    if (!project || !pypi_file_parse(a, project, described ? described : name, &file))
        return false;
    pypi_file(req, repo, project, file.version.text, name);
    return true;
}

static void pypi_get(struct http_request *req, const struct repo *repo, const char *path)
{
    const char *s[SEGMENTS] = { "", "", "", "" };
    bool slash;
    unsigned n = split(&req->arena, path, s, &slash);

    if (get_by_upstream_path(req, repo, path))
        return;
    if (!*path) {
        pypi_redirect(req, arena_printf(&req->arena, "%ssimple/", here(req)));
    } else if (n == 1 && strcmp(s[0], "simple") == 0) {
        if (slash)
            pypi_root(req, repo);
        else
            pypi_redirect(req, "simple/");
    } else if (n == 2 && strcmp(s[0], "simple") == 0) {
        get_simple(req, repo, s[1], slash);
    } else if (n >= 3 && !slash && strcmp(s[0], "pypi") == 0 && strcmp(s[n - 1], "json") == 0) {
        pypi_legacy(req, repo, s[1], n == 4 ? s[2] : NULL);
    } else if (n == 3 && !slash && s[0][0] != '.') {
        pypi_file(req, repo, s[0], s[1], s[2]);
    } else if (n == 1 && pypi_name_valid(s[0])) { /* the client's index URL lacks "simple/" */
        pypi_redirect(req, arena_printf(&req->arena, "%ssimple/%s/", slash ? "../" : "",
                                        pypi_name_normal(&req->arena, s[0])));
    } else {
        not_found(req, path);
    }
}

/* --- writing --- */

static void pypi_post(struct http_request *req, const struct repo *repo, const char *path)
{
    if (!*path || strcmp(path, "legacy") == 0 || strcmp(path, "legacy/") == 0) {
        package_publish(req, repo, path, &pypi_upload);
        return;
    }
    http_set_header(req, "Allow", "GET, HEAD, DELETE, OPTIONS");
    reply_fail_text(req, ERR_METHOD, "upload to '/%.100s/' or '/%.100s/legacy/'", repo->name, repo->name);
}

static void pypi_delete(struct http_request *req, const struct repo *repo, const char *path)
{
    const char *s[SEGMENTS];
    bool slash;
    unsigned n = split(&req->arena, path, s, &slash);

    if (!n || path[0] == '.')
        not_found(req, path);
    else
        package_remove(req, repo, arena_strndup(&req->arena, path, strlen(path) - slash), n < 3,
                       reply_changed);
}

/* --- the format --- */

static void pypi_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    static const struct format_verb verbs[] = {
        { HTTP_M_GET | HTTP_M_HEAD, REPO_READ, pypi_get },
        { HTTP_M_POST, REPO_WRITE, pypi_post },
        { HTTP_M_DELETE, REPO_DELETE, pypi_delete },
        { 0 },
    };

    if (!osv_handle(req, repo, path))
        format_dispatch(req, repo, path, verbs, reply_fail);
}

static const char *pypi_package_key(struct arena *a, const char *package)
{
    return pypi_name_normal(a, package);
}

/* Versions from before PEP 440, such as "2004d", are older than all valid ones, as they were for pip. */
static int any_version_compare(const char *left, const char *right)
{
    struct pypi_version x, y;
    struct arena a;

    arena_init(&a);
    bool x_valid = pypi_version_parse(&a, left, &x), y_valid = pypi_version_parse(&a, right, &y);
    int order = x_valid != y_valid ? x_valid - y_valid
                : x_valid          ? pypi_version_compare(&x, &y)
                                   : strcmp(left, right);
    arena_release(&a);
    return order;
}

static const char *const pypi_aliases[] = { "pypi", NULL };

static bool any_version_valid(const char *version)
{
    struct arena a;

    arena_init(&a);
    bool valid = pypi_version_parse(&a, version, &(struct pypi_version){ 0 });
    arena_release(&a);
    return valid;
}

static const char *normal_version(struct arena *a, const char *version)
{
    struct pypi_version v;

    return pypi_version_parse(a, version, &v) ? v.text : NULL;
}

static const struct package_label labels[] = {
    { "*.whl", "*.dist-info/METADATA", label_from_lines, "Name", "Version" },
    { "*.tar.gz", "*/PKG-INFO", label_from_lines, "Name", "Version" },
    { "*.zip", "*/PKG-INFO", label_from_lines, "Name", "Version" },
    { 0 },
};

const struct format pypi_format = {
    .name = "pypi",
    .clients = &pypi_clients,
    .rules.identify = identify_pypi,
    .rules.variant = variant_pypi,
    .rules.has_distinct_builds = true,
    .rules.model = &pypi_model,
    .rules.validate = pypi_validate,
    .rules.has_quarantines = true,
    .rules.labels = labels,
    .rules.tail_merge = project_tail_merge,
    .account_routes = pypi_account_routes,
    .rules.notation = &pypi_notation,
    .rules.version_valid = any_version_valid,
    .rules.version_key = normal_version,
    .rules.version_compare = any_version_compare,
    .aliases = pypi_aliases,
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP,
    .rules.package_key = pypi_package_key,
    .error = pypi_error,
    .handle = pypi_handle,
    .set_status = pypi_set_status,
    .importable = pypi_importable,
    .import = pypi_import,
    .import_digests = DIGEST_MD5,
    .import_places = true,
};
