/* SPDX-License-Identifier: Apache-2.0 */
/* The checksum database, through a proxy's upstream.
 *
 * A tile at the edge of its tree is partial: "TILE.p/WIDTH" has the first WIDTH hashes. The widths that go
 * asks for depend on the order of its parallel lookups, so the same build can need other ones tomorrow. If
 * upstream fails then, the beginning of a wider tile answers. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/stage.h"
#include "pantera/registry/task.h"
#include "pantera/reply.h"
#include "src/formats/go/go.h"

enum { HASH_BYTES = 32, TILE_WIDTH = 256, TILE_BYTES = TILE_WIDTH * HASH_BYTES };

struct partial_tile { /* the request's memory */
    struct repo_ref repo;
    const char *folder; /* "TILE.p" */
    size_t width;
};

static void on_wider_loaded(enum err e, const struct why *why, const char *data, size_t size,
                            const struct digest_values *digests, void *arg)
{
    struct request_task *task = arg;
    struct http_request *req = task->req;

    task_free(task);
    if (!req)
        return;
    const struct partial_tile *tile = req->context;
    size_t wanted = tile->width * HASH_BYTES;
    if (e == OK && size >= wanted)
        http_reply(req, 200, "application/octet-stream", arena_memdup(&req->arena, data, wanted), wanted);
    else
        reply_fail_text(req, ERR_UPSTREAM,
                        "the upstream is unavailable, and the cached checksum database tile cannot be read");
}

/* False: the proxy has no wider partial tile. go asks for the full one by itself. */
static bool wider_send(struct http_request *req, const struct repo *proxy)
{
    const struct partial_tile *tile = req->context;
    struct worker *w = worker_of(req);
    struct registry_stat row;

    for (size_t width = tile->width + 1; width < TILE_WIDTH; width++) {
        const char *path = arena_printf(&req->arena, "%s/%zu", tile->folder, width);
        if (registry_stat(w->registry, &req->arena, proxy, path, &row) != OK)
            continue;
        registry_load(w, proxy, path, TILE_BYTES, on_wider_loaded,
                      task_new(sizeof(struct request_task), req, proxy));
        return true;
    }
    return false;
}

static void on_tile_failed(struct http_request *req, enum err e, const struct why *why)
{
    const struct partial_tile *tile = req->context;
    struct registry *r = worker_of(req)->registry;
    const struct repo *repo = repo_ref_get(r, &tile->repo);

    if (repo && err_is_outage(e))
        for (const struct repo **proxy = registry_members(r, &req->arena, repo, REPO_PROXY); *proxy; proxy++)
            if (wider_send(req, *proxy))
                return;
    reply_fail(req, e, why);
}

/* NULL: the path is not that of a partial tile of hashes. */
static struct partial_tile *partial_tile_read(struct arena *a, const struct repo *repo, const char *path)
{
    const char *slash = strrchr(path, '/');
    char *end;
    const struct partial_tile tile = { .repo = repo_ref_of(repo),
                                       .folder = arena_strndup(a, path, (size_t)(slash - path)),
                                       .width = strtoul(slash + 1, &end, 10) };

    if (!strstr(path, "/tile/") || strstr(path, "/data/") || !text_has_suffix(tile.folder, ".p"))
        return NULL;
    if (*end || tile.width == 0 || tile.width >= TILE_WIDTH)
        return NULL;
    return arena_memdup(a, &tile, sizeof tile);
}

/* The module in "sumdb/NAME/lookup/MODULE@VERSION". NULL: another path. */
static const char *looked_up(struct arena *a, const char *path)
{
    const char *lookup = strstr(path, "/lookup/"), *at = lookup ? strchr(lookup, '@') : NULL;

    if (!at)
        return NULL;
    lookup += strlen("/lookup/");
    return go_unescape(a, arena_strndup(a, lookup, (size_t)(at - lookup)));
}

/* The checksum database only grows ("Go Modules Reference", checksum database), so its records and
 * the tiles of its tree are cached as immutable files. Its latest state is always forwarded. */
void go_sumdb_get(struct http_request *req, const struct repo *repo, const char *path)
{
    const char *name = strrchr(path, '/');
    const char *encoded = percent_encode(&req->arena, path, true);
    struct file_want want = { .path = path,
                              .url_path = encoded,
                              .package = looked_up(&req->arena, path),
                              .hidden = true,
                              .owns = go_owns };

    if (!want.package) /* the tree of checksums names no module */
        reach_lift(req);
    req->context = partial_tile_read(&req->arena, repo, path);
    if (strcmp(name, "/latest") == 0)
        registry_forward(req, repo, encoded, NULL, reply_fail);
    else
        registry_file(req, repo, &want, req->context ? on_tile_failed : reply_fail);
}
