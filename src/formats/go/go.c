/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/go/go.c: Go modules by the GOPROXY protocol ("Go Modules Reference"): methods,
 * permissions, settings, deletion. Errors are plain text, which the go command shows. */
#include "src/formats/go/go.h"

#include <ctype.h>
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/registry/reach.h"
#include "pantera/reply.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/labels.h"
#include "src/formats/common/listing.h"
#include "src/formats/common/semver.h"
#include "src/formats/common/validate.h"
#include "src/formats/common/verbs.h"

static bool is_version_file(const struct go_path *p)
{
    return p->kind == GO_ZIP || p->kind == GO_MOD || p->kind == GO_INFO;
}

/* --- GET --- */

static void go_get(struct http_request *req, const struct repo *repo, const char *path)
{
    size_t n = strlen(path);
    struct why why = { "" };
    struct go_path p;
    enum err e = go_path_parse(&req->arena, path, &p, &why);

    if (!e && p.module)
        e = go_path_judge(&p, &why);
    if (e)
        reply_fail(req, e, &why);
    else if (p.kind == GO_SUMDB)
        go_sumdb_get(req, repo, path);
    else if (p.kind == GO_LIST || p.kind == GO_LATEST)
        go_document_get(req, repo, path, &p);
    else if (is_version_file(&p) && (p.kind == GO_INFO || repository_kind(repo) != REPO_LOCAL))
        go_elsewhere_get(req, repo, path, &p);
    else if (is_version_file(&p) && registry_get(req, repo, path, reply_fail))
        return;
    else if ((n == 0 || path[n - 1] == '/') && repository_kind(repo) != REPO_GROUP)
        format_folder_get(req, repo, path);
    else
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", path);
}

/* --- DELETE: removes a version's three files together --- */

static void go_remove(struct http_request *req, const struct repo *repo, const char *path, bool tree,
                      registry_done_cb *done)
{
    static const char *const suffixes[] = { ".zip", ".mod", ".info" };
    struct go_path p;

    if (!reach_admits_deletion(req, repo, path, tree, done))
        return;
    if (repository_kind(repo) != REPO_LOCAL || go_path_parse(&req->arena, path, &p, NULL) ||
        !is_version_file(&p)) {
        (tree ? registry_delete_tree : registry_delete)(req, repo, path, done);
        return;
    }
    struct upload *u = package_change(req, repo, done);
    for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++)
        upload_delete(u, arena_printf(&u->arena, "%s%s", p.stem, suffixes[i]),
                      strcmp(path + strlen(p.stem), suffixes[i]) != 0);
    package_change_run(u, NULL);
}

static void go_delete(struct http_request *req, const struct repo *repo, const char *path)
{
    size_t n = strlen(path);
    bool tree = n && path[n - 1] == '/';

    if (!n)
        reply_fail_text(req, ERR_BAD_REQUEST,
                        "a path is required; you cannot delete the whole repository this way");
    else
        go_remove(req, repo, tree ? arena_strndup(&req->arena, path, n - 1) : path, tree, reply_changed);
}

/* --- PUT, imports --- */

static enum err upload_check(struct arena *a, const char *path, struct go_path *ret, struct why *why)
{
    enum err e = go_path_parse(a, path, ret, why);

    if (e)
        return e;
    if (ret->kind == GO_LIST)
        return fail(why, ERR_BAD_REQUEST, "cannot upload '%.200s': version lists are generated", path);
    if (!is_version_file(ret))
        return fail(why, ERR_BAD_REQUEST, "'%.200s' must be MODULE/@v/VERSION.zip, .mod or .info", path);
    return go_module_check(ret->module, ret->version, why);
}

static void go_put(struct http_request *req, const struct repo *repo, const char *path)
{
    struct why why = { "" };
    struct go_path p;
    enum err e = upload_check(&req->arena, path, &p, &why);

    if (e)
        reply_fail(req, e, &why);
    else
        package_publish(req, repo, path, go_publish(p.kind));
}

static enum err go_importable(const struct repo *repo, const char *path, struct why *why)
{
    struct arena a;
    struct go_path p;

    arena_init(&a);
    enum err e = upload_check(&a, path, &p, why);
    arena_release(&a);
    return e == ERR_NOT_FOUND ? ERR_BAD_REQUEST : e;
}

static void go_import(struct imported *m)
{
    struct go_path p;

    check(!go_path_parse(&m->arena, m->path, &p, NULL)); /* go_importable has checked the path */
    package_import(m, go_publish(p.kind));
}

static void go_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    static const struct format_verb verbs[] = {
        { HTTP_M_GET | HTTP_M_HEAD, REPO_READ, go_get },
        { HTTP_M_PUT, REPO_WRITE, go_put },
        { HTTP_M_DELETE, REPO_DELETE, go_delete },
        { 0 },
    };

    format_dispatch(req, repo, path, verbs, reply_fail);
}

static const char *const go_aliases[] = { "go", NULL };

/* go ignores the lines that are not versions. A module without tags has an empty list, which some servers
 * call text/html. */
static enum err list_validate(const struct response *r, struct why *why)
{
    char first = response_first(r);

    if (r->text_size == 0 && !r->copy_has_bytes)
        return OK;
    if (first && first != 'v' &&
        (response_has_markup(r) || !response_is_text(r) || !memmem(r->text, r->text_size, "\nv", 2)))
        return response_reject(r, "it is not a list of versions", why);
    return validate_file(r, why);
}

static enum err go_validate(const struct response *r, struct why *why)
{
    char first = response_first(r);

    if (text_has_suffix(r->path, ".zip"))
        return validate_archive(r, why);
    if (text_has_suffix(r->path, "/@v/list"))
        return list_validate(r, why);
    /* A go.mod is empty, or begins with a directive or a comment. */
    if (text_has_suffix(r->path, ".mod") && first && first != '/' && !islower((unsigned char)first))
        return response_reject(r, "it is not a go.mod file", why);
    return validate_json_format(r, why);
}

/* Every path in a module's archive begins with "MODULE@VERSION/". */
static json_t *label_from_path(struct arena *a, const char *path, size_t size)
{
    const char *at = strchr(path, '@');

    if (!at)
        return NULL;
    return json_pack("{s:s%, s:s%}", "module", path, (size_t)(at - path), "version", at + 1,
                     strcspn(at + 1, "/"));
}

static const struct package_label labels[] = {
    { "*.zip", NULL, label_from_path, "module", "version" },
    { 0 },
};

const struct format go_format = {
    .name = "go",
    .clients = &go_clients,
    .rules.identify = identify_go,
    .rules.variant = variant_go,
    .rules.model = &go_model,
    .rules.validate = go_validate,
    .rules.labels = labels,
    .rules.notation = &go_notation,
    .rules.version_key = semver_without_v,
    .rules.version_compare = semver_compare,
    .aliases = go_aliases,
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP,
    .error = reply_error_text,
    .handle = go_handle,
    .remove = go_remove,
    .importable = go_importable,
    .import = go_import,
};
