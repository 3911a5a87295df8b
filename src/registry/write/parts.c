/* SPDX-License-Identifier: Apache-2.0 */
/* Helps formats and the API to delete images (pantera/registry/parts.h). It has three small jobs:
 *
 *   1. It answers two questions about a file from the metadata.
 *   2. It warns a user who deletes an image that workloads still need.
 *   3. It passes orders to collect unused *parts*, such as layers, on to the collector. That is in a higher
 *      layer (src/jobs/retention), and registers itself here. */
#include "pantera/registry/parts.h"

#include <string.h>

#include "pantera/auth.h"
#include "pantera/meta/artifacts/attachment.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/reply.h"
#include "pantera/worker.h"

/* A collection reads every manifest of its package from the store. */
enum { AWAITED_FILES_MAX = 2000 };

static parts_collector_fn *the_collector;

bool registry_is_attachment(struct worker *w, const struct repo *repo, const char *path)
{
    return file_is_attachment(w->reader, repo->id, path);
}

bool registry_was_collected(struct http_request *req, const struct repo *repo, const char *path)
{
    struct worker *w = worker_of(req);
    struct registry_stat stat;

    return registry_stat(w->registry, &req->arena, repo, path, &stat) == ERR_NOT_FOUND &&
           part_was_collected(w->reader, repo->id, path);
}

void registry_warn_of_need(struct http_request *req, const char *subject, struct image_need need)
{
    if (!need.summary)
        return;
    bool sees_fleet = req->principal && may(req->principal, PERM_AGENT_READ);
    reply_warn(req, "%s is %s; without the image, restarts may fail", subject,
               sees_fleet ? need.detail : need.summary);
}

void registry_warn_if_needed(struct http_request *req, const struct repo *repo, const char *path, bool tree)
{
    struct meta_reader *reader = worker_of(req)->reader;
    struct arena *a = &req->arena;
    const char *subject = *path ? image_path_to_name(a, path) : repo->name, *blob = strstr(path, "/_blobs/");

    if (tree) {
        registry_warn_of_need(req, subject, image_need_below(reader, a, repo->id, path));
    } else if (blob && !type_is_proxy(repo->type)) {
        /* Only the manifests in the store tell which hosted images have a layer. */
        const char *image = arena_strndup(a, path, (size_t)(blob - path));
        registry_warn_of_need(req, arena_printf(a, "the blob may be part of %s, and that image", image),
                              image_need_below(reader, a, repo->id, arena_printf(a, "%s/_blobs", image)));
    } else {
        registry_warn_of_need(req, subject, image_need_of(reader, a, repo->id, path, NEED_RECENT));
    }
}

void registry_warn_if_version_needed(struct http_request *req, const struct repo *repo, const char *package,
                                     const char *version)
{
    registry_warn_if_needed(req, repo, image_reference_path(&req->arena, package, version), false);
}

void parts_collector_set(parts_collector_fn *collector)
{
    the_collector = collector;
}

void parts_collect(struct worker *w, const struct parts_order *order)
{
    the_collector(w, order);
}

void parts_collect_for_request(struct worker *w, const struct parts_order *order)
{
    struct parts_order queued = *order;
    bool waits = the_collector &&
                 !retention_files_exceed(w->reader, order->repo.id, order->package, AWAITED_FILES_MAX);

    if (!waits)
        queued.done = NULL; /* The client gets its answer below. */
    if (the_collector)
        parts_collect(w, &queued);
    if (!waits)
        order->done(OK, NULL, &(struct parts_collected){ 0 }, order->arg);
}
