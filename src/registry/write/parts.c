/* SPDX-License-Identifier: Apache-2.0 */
/* Passes orders to collect parts on to the collector (pantera/registry/parts.h). */
#include "pantera/registry/parts.h"

#include "pantera/meta/artifacts/retention.h"
#include "pantera/worker.h"

/* A collection reads every manifest of its package from the store. */
enum { AWAITED_FILES_MAX = 2000 };

static parts_collector_fn *the_collector;

bool registry_was_collected(struct http_request *req, const struct repo *repo, const char *path)
{
    struct worker *w = worker_of(req);
    struct registry_stat stat;

    return registry_stat(w->registry, &req->arena, repo, path, &stat) == ERR_NOT_FOUND &&
           part_was_collected(w->reader, repo->id, path);
}

void parts_collector_set(parts_collector_fn *collector)
{
    the_collector = collector;
}

void parts_collect(struct worker *w, const struct parts_order *order)
{
    the_collector(w, order);
}

void parts_collect_released(struct worker *w, const struct repo *repo, const char *package,
                            parts_collected_cb *done, void *arg)
{
    struct parts_order order = { .repo = repo_ref_of(repo), .package = package, .arg = arg };
    bool is_wanted = the_collector && type_has_parts(repo->type);

    if (is_wanted && !retention_files_exceed(w->reader, repo->id, package, AWAITED_FILES_MAX))
        order.done = done;
    if (is_wanted)
        parts_collect(w, &order);
    if (!order.done)
        done(OK, NULL, &(struct parts_collected){ 0 }, arg);
}
