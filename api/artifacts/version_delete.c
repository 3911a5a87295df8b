/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes one version of a hosted package. Its files go one after the other through format_remove, so the
 * format's indexes are right after each step, and a repeated request completes an interrupted one. Many files
 * that no index names, such as the builds of a snapshot, go in batches.
 *
 *     packages_version_delete -> remove_unless_part -> on_removed -> format_remove -> on_removed -> ... */
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/internal.h"
#include "pantera/base/text.h"
#include "pantera/format/view.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/packages/model.h"
#include "pantera/registry/document.h"
#include "pantera/registry/if_match.h"
#include "pantera/registry/reach.h"

enum { BATCH_FILES_MIN = 20, BATCH_FILES_MAX = 100 };

struct removal {
    const char *path; /* NULL: the version has no file */
    bool tree;        /* `path` is a folder */
};

/* Lists files of the request's version, and tells how the repository spells that. */
static unsigned files_find(struct http_request *req, const struct repo *repo, const char **name,
                           const char **version, unsigned limit, struct package_file_row *ret)
{
    struct arena *a = &req->arena;

    *name = req->rest;
    *version = query_get(a, req->query, "version");
    return package_named_files(worker_of(req)->reader, a, repo->id, repo->type, name, version, limit, ret);
}

/* Each step reads the request again, because formats use req->context while they delete. */
static struct removal removal_next(struct http_request *req, const struct repo *repo)
{
    struct arena *a = &req->arena;
    const char *name, *version;
    const struct notation *notation = format_rules(repo->type)->notation;
    struct package_file_row file;

    if (!files_find(req, repo, &name, &version, 1, &file))
        return (struct removal){ 0 };
    if (notation && notation->parent) /* the packages inside the version go with it */
        return (struct removal){ arena_printf(a, "%s/%s", name, version), true };
    return (struct removal){ file.path, false };
}

/* False: the version has few files, or its format must see each of them. */
static bool batch_remove(struct http_request *req, const struct repo *repo, registry_done_cb *done)
{
    const char *name, *version;
    struct package_file_row files[BATCH_FILES_MAX];

    if (!model_has_loose_files(package_model(repo->type)))
        return false;
    unsigned count = files_find(req, repo, &name, &version, BATCH_FILES_MAX, files);
    if (count < BATCH_FILES_MIN)
        return false;
    const struct reach *reach = req->reach;
    for (unsigned i = 0; i < count; i++) {
        req->reach = reach; /* each admitted deletion lifts the limit */
        if (!reach_admits_deletion(req, repo, files[i].path, false, done))
            return true;
    }
    struct upload *u = package_change(req, repo, done);
    u->path = arena_strdup(&u->arena, files->path);
    u->package = file_identify(&u->arena, repo->type, u->path).package;
    for (unsigned i = 0; i < count; i++)
        upload_delete(u, arena_strdup(&u->arena, files[i].path), true);
    package_change_run(u, NULL);
    return true;
}

/* Starts the next step, or replies if the last one has failed or no file is left. If there is no `repo`,
 * the error has been sent. */
static void on_removed(struct http_request *req, enum err e, const struct why *why)
{
    const struct repo *repo = e ? NULL : artifacts_part(req, REPO_DELETE);

    if (e)
        reply_changed(req, e, why);
    if (!repo || batch_remove(req, repo, on_removed))
        return;
    struct removal next = removal_next(req, repo);
    if (next.path && strcmp(next.path, req->rest) == 0) /* a generic file, whose namesakes must stay */
        format_remove(req, repo, next.path, false, reply_changed);
    else if (next.path)
        format_remove(req, repo, next.path, next.tree, on_removed);
    else
        reply_changed(req, OK, NULL);
}

/* A refusal would tell a caller with a right on other names that the version exists. */
static bool is_unseen(struct http_request *req, const struct repo *repo, const char *path)
{
    const struct reach *readable = reach_of(&req->arena, req->principal, repo->name, repo->type, REPO_READ);

    return !reach_has_stored(req->reach, worker_of(req), repo, path) &&
           !reach_has_stored(readable, worker_of(req), repo, path);
}

static enum err name_check(struct http_request *req, const struct repo *repo, struct why *why)
{
    enum { FILES_MAX = 1000 };
    struct package_file_row *files = arena_alloc(&req->arena, FILES_MAX * sizeof *files);
    const char *name, *version;
    unsigned count = files_find(req, repo, &name, &version, FILES_MAX, files);

    return package_files_unambiguous(&req->arena, repo->type, name, files, count, why);
}

/* Deployments can pin the digest, so only a deletion by digest deletes an image. */
static void tag_deletion_explain(struct http_request *req, const struct repo *repo, const char *path)
{
    struct artifact_row tag;
    char hex[65];

    if (!type_has_parts(repo->type) || !strstr(path, type_versions(repo->type)) ||
        artifact_get(worker_of(req)->reader, &req->arena, repo->id, path, &tag) != OK)
        return;
    hex_encode(tag.digests.sha256, sizeof tag.digests.sha256, hex);
    reply_warn(req,
               "deleting a tag keeps its image, which can still be pulled by digest and counts toward the "
               "quota. To delete the image with all its tags, run: pantera package delete %s %s sha256:%s",
               repo->name, tag.name, hex);
}

/* `whole` names an image or the like that this version is a part of, or is NULL. */
static void remove_unless_part(struct http_request *req, enum err e, const char *whole)
{
    struct why why = { "" };

    if (!e && whole)
        e = fail(&why, ERR_CONFLICT,
                 "cannot delete this version, because %.100s references it; delete that first", whole);
    on_removed(req, e, &why);
}

void packages_version_delete(struct http_request *req)
{
    const struct repo *repo = artifacts_part(req, REPO_DELETE);
    const char *version = query_get(&req->arena, req->query, "version");
    struct removal first;
    struct why why;

    if (!repo)
        return;
    if (!version)
        reply_fail_missing(req, "version", "'version' is required; specify the version to delete");
    else if (repository_kind(repo) != REPO_LOCAL)
        reply_refuse(req, fail_input(&why, repo->name, "'%.200s' is not a hosted repository", repo->name),
                     &why);
    else if (!(first = removal_next(req, repo)).path || is_unseen(req, repo, first.path))
        artifacts_missing(req, arena_printf(&req->arena, "%s %s", req->rest, version));
    else if (name_check(req, repo, &why))
        reply_fail(req, ERR_BAD_REQUEST, &why);
    else if (if_match_admits_many(req, reply_changed)) {
        tag_deletion_explain(req, repo, first.path);
        format_whole_of(req, repo, first.path, remove_unless_part);
    }
}
