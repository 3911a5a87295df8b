/* SPDX-License-Identifier: Apache-2.0 */
/* GET /repositories/NAME/folders, on the thread pool. No table has the sizes of folders, so it adds up their
 * files, within a budget. */
#include "api/artifacts/artifacts.h"
#include "api/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/meta/artifacts/package_usage.h"
#include "pantera/registry/search_job.h"

enum { ROWS_MAX = 200000 };

struct folder_sizes {
    int64_t repo_id, budget;
    const char *parent;
    json_t *items;
};

static void folder_add(const struct folder_usage *folder, void *items)
{
    char time[32];

    json_array_append_new(items,
                          json_pack("{s:s, s:I, s:s, s:b}", "path", folder->path, "size",
                                    (json_int_t)folder->bytes, "modified",
                                    clock_rfc3339(folder->modified_ms, time), "partial", folder->is_partial));
}

static void sizes_read(struct search_job *j, struct meta_reader *r)
{
    struct folder_sizes *s = j->arg;

    folders_walk(r, s->repo_id, s->parent, &s->budget, folder_add, s->items);
}

static void sizes_send(struct search_job *j)
{
    const struct folder_sizes *s = j->arg;

    if (s->budget <= 0)
        api_incomplete(j->req, "the folder has too many files to add them all up");
    reply_json(j->req, 200, json_pack("{s:O}", "items", s->items));
}

void folder_sizes_get(struct http_request *req)
{
    const struct repo *repo = artifacts_repo(req, REPO_READ);
    const char *parent = repo ? artifacts_query_path(req, PATH_ROOT_TOO) : NULL;
    struct search_job *j = parent ? search_job_new(req, (const char *const[]){ NULL }) : NULL;

    if (!j)
        return;
    struct folder_sizes *s = j->arg = arena_alloc(&j->arena, sizeof *s);
    *s = (struct folder_sizes){ .repo_id = repo->id,
                                .budget = ROWS_MAX,
                                .parent = arena_strdup(&j->arena, parent),
                                .items = json_in(&j->arena, json_array()) };
    search_job_start(j, req, sizes_read, sizes_send);
}
