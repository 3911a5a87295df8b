/* SPDX-License-Identifier: Apache-2.0 */
/* Lists and restores deleted files that a repository still keeps (pantera/meta/artifacts/deleted.h). */
#include "pantera/meta/artifacts/deleted.h"

#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/packages/package.h"
#include "pantera/packages/package_restore.h"

enum { ROWS = 500 };

void deleted_get(struct http_request *req)
{
    const struct repo *repo = artifacts_repo(req, REPO_READ);
    const char *path = repo ? artifacts_query_path(req, PATH_ROOT_TOO) : NULL;
    const char *marker = query_get(&req->arena, req->query, "marker");
    struct deleted_row *rows = arena_alloc(&req->arena, ROWS * sizeof *rows);
    json_t *items;
    unsigned n;
    size_t size;

    if (!path)
        return;
    marker = marker ? base64_decode(&req->arena, marker, strlen(marker), &size) : "";
    if (!marker) {
        reply_fail_input(req, "marker", "'marker' is not one of this API's");
        return;
    }
    n = deleted_list(worker_of(req)->reader, &req->arena, repo->id, path, marker, ROWS, rows);
    items = json_array();
    for (unsigned i = 0; i < n; i++) {
        char deleted[32], until[32];
        if (!rows[i].hidden)
            json_array_append_new(items,
                                  json_pack("{s:s, s:s?, s:I, s:s, s:s}", "path", rows[i].path, "version",
                                            rows[i].version, "size", (json_int_t)rows[i].size, "deleted",
                                            clock_rfc3339(rows[i].deleted_ms, deleted), "until",
                                            clock_rfc3339(rows[i].until_ms, until)));
    }
    marker = n == ROWS ? base64url_encode(&req->arena, rows[n - 1].path, strlen(rows[n - 1].path)) : NULL;
    reply_json(req, 200,
               json_pack("{s:o, s:s?, s:b}", "items", items, "marker", marker, "hasMore", !!marker));
}

static void on_restored(struct http_request *req, enum err e, const struct why *why,
                        const struct restored *ret)
{
    if (e)
        reply_fail(req, e, why);
    else
        reply_done(req, 200, json_pack("{s:I, s:b}", "files", (json_int_t)ret->files, "more", ret->more));
}

void restore_files_post(struct http_request *req)
{
    const struct repo *repo = artifacts_repo(req, REPO_WRITE);
    const struct format *format = repo ? format_find(repo->format) : NULL;
    struct restore_way *way = arena_alloc(&req->arena, sizeof *way);
    const char *text = json_string_at(req->call->body, "path"), *path;

    if (!format || !(path = artifacts_path(req, text, PATH_ANY)))
        return;
    if (format->rules.is_its_files)
        way->restored = format->restored;
    else
        *way = (struct restore_way){ format->import_digests, format->importable, format->import, NULL };
    package_restore(req, repo, path, way, on_restored);
}
