/* SPDX-License-Identifier: Apache-2.0 */
/* Serves the paths inside a repository as Nexus and Artifactory have them. Lock files and scripts hold such
 * paths. The format knows their translation (pantera/format/clients.h), and checks it like any other path. */
#include "api/artifacts/artifacts.h"
#include "api/dialects/stand_in/stand_in.h"
#include "pantera/format.h"
#include "pantera/format/clients.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/made_folder.h"
#include "pantera/registry/document.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/stored_path.h"

bool layout_has(struct http_request *req, const struct repo *repo, const char *path)
{
    struct artifact_row row;

    return !artifact_get(worker_of(req)->reader, &req->arena, repo->id, path, &row) && !row.hidden;
}

const char *layout_translate(struct http_request *req, const struct repo *repo, const char *path)
{
    const struct format_clients *foreign = format_clients(repo->format);

    return foreign->foreign_path ? foreign->foreign_path(req, repo, path) : path;
}

bool layout_has_files_in(struct http_request *req, const struct repo *repo, const char *path)
{
    struct registry_entry *first;
    unsigned count;
    bool more;

    return !registry_list(worker_of(req)->registry, &req->arena, repo, path, NULL, 1, &first, &count, &more);
}

bool layout_has_folder(struct http_request *req, const struct repo *repo, const char *path)
{
    return layout_has_files_in(req, repo, path) || made_folder_exists(worker_of(req)->reader, repo->id, path);
}

static void stored_send(struct http_request *req, const struct repo *repo, const char *path)
{
    const struct stored_path wanted = { .path = path, .descriptors = DESCRIPTORS_REFUSED };
    struct path_holder holder;
    struct why why;

    if (!artifacts_part_named(req, repo->name, REPO_READ))
        return;
    enum err e = stored_path_resolve(worker_of(req)->registry, &req->arena, repo, wanted, &holder, &why);
    const char *download = holder.is_in_doubt ? artifacts_download_path(&req->arena, repo, path) : NULL;
    if (download)
        format_serve(req, format_find(repo->format), repo, download);
    else if (e == ERR_FORBIDDEN && reach_has_stored(req->reach, worker_of(req), holder.member, path))
        reply_fail(req, e, &why);
    else if (e == ERR_NOT_FOUND || !registry_get(req, holder.member, path, reply_fail))
        artifacts_missing(req, path);
}

void layout_serve(struct http_request *req, const struct repo *repo, const char *path)
{
    bool by_stored_path =
        req->method & (HTTP_M_GET | HTTP_M_HEAD) && format_clients(repo->format)->has_other_urls;
    const struct repo *holder = by_stored_path ? artifacts_holder(req, repo, path) : NULL;

    if (holder && layout_has(req, holder, path))
        stored_send(req, repo, path);
    else
        format_serve(req, format_find(repo->format), repo,
                     req->method == HTTP_M_PUT ? path : layout_translate(req, repo, path));
}
