/* SPDX-License-Identifier: Apache-2.0 */
/* GET /dashboard/space: the repositories, packages and folders that use the most space, among the
 * repositories that the caller may read in full. Also the metrics of sizes and quotas. */
#include "api/operate/space.h"

#include <string.h>

#include "api/internal.h"
#include "api/repositories/group_names.h"
#include "pantera/base/json.h"
#include "pantera/base/metrics.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/build_cache.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/artifacts/package_usage.h"
#include "pantera/meta/policy/file_name.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/store_usage.h"
#include "pantera/registry/search_job.h"

enum { TOP_DEFAULT = 20, TOP_MAX = 1000 };
enum { FOLDER_ROWS_MAX = 1000000 }; /* for one request; no table has the sizes of folders */

/* The limit is 90%. A full cache is normal, because it evicts files instead of rejecting requests. */
static bool is_nearly_full(struct meta_reader *r, int64_t repo_id, const char *type, int64_t bytes,
                           int64_t quota)
{
    return quota > 0 && !type_is_proxy(type) && bytes >= quota - quota / 10 &&
           !repository_is_build_cache(r, repo_id);
}

static bool stores_files(const struct search_repo *repo)
{
    return !text_has_suffix(repo->type, "-group");
}

void space_figures_add(struct meta_reader *r, int64_t repo_id, const char *type, json_t *item)
{
    struct store_usage usage = repository_usage_get(r, repo_id);
    int64_t quota = repository_quota(r, repo_id);

    json_object_set_new(item, "size", json_integer(usage.bytes));
    json_object_set_new(item, "deleted_size", json_integer(usage.deleted_bytes));
    if (quota <= 0)
        return;
    json_object_set_new(item, "quota", json_integer(quota));
    json_object_set_new(item, "nearly_full",
                        json_boolean(is_nearly_full(r, repo_id, type, usage.bytes, quota)));
}

/* --- the report, on the thread pool --- */

struct space_report {
    struct meta_reader *reader;
    const char *only;         /* the name of one repository, or NULL */
    const json_t *only_names; /* that one, and its members */
    unsigned top;
    json_t *repositories, *packages, *folders; /* largest first */
    int64_t folder_budget;
    bool has_partial_folder;
    const struct search_repo *repo; /* the one that is being read */
};

static int64_t occupied_bytes(const json_t *item)
{
    return json_integer_value(json_object_get(item, "size")) +
           json_integer_value(json_object_get(item, "deleted_size"));
}

/* The position in the sorted list at which an item of this size belongs. */
static size_t rank_in(const json_t *list, int64_t bytes)
{
    size_t rank = json_array_size(list);

    while (rank > 0 && occupied_bytes(json_array_get(list, rank - 1)) < bytes)
        rank--;
    return rank;
}

static bool package_add(const char *name, int64_t bytes, void *report)
{
    struct space_report *s = report;
    size_t rank = rank_in(s->packages, bytes);
    struct package_row row;
    struct arena a;

    if (rank >= s->top)
        return false;
    arena_init(&a);
    bool is_listed = package_get(s->reader, &a, s->repo->id, name, &row);
    const char *title = is_listed ? package_title(&a, s->repo->type, name, row.path) : name;
    json_array_insert_new(s->packages, rank,
                          json_pack("{s:s, s:s, s:I, s:b}", "name", title, "repository", s->repo->name,
                                    "size", (json_int_t)bytes, "listed", is_listed));
    json_array_remove(s->packages, s->top);
    arena_release(&a);
    return true;
}

static void folder_add(const struct folder_usage *folder, void *report)
{
    struct space_report *s = report;
    size_t rank = rank_in(s->folders, folder->bytes);

    s->has_partial_folder = s->has_partial_folder || folder->is_partial;
    if (rank >= s->top)
        return;
    json_array_insert_new(s->folders, rank,
                          json_pack("{s:s, s:s, s:I}", "name", folder->path, "repository", s->repo->name,
                                    "size", (json_int_t)folder->bytes));
    json_array_remove(s->folders, s->top);
}

static void report_run(struct search_job *j, struct meta_reader *r)
{
    struct space_report *s = j->arg;

    s->reader = r;
    for (unsigned i = 0; i < j->repo_count; i++) {
        s->repo = &j->repos[i];
        if (!stores_files(s->repo) || (s->only && !json_has_text(s->only_names, s->repo->name)))
            continue;
        json_t *item = json_pack("{s:s, s:s}", "name", s->repo->name, "type", s->repo->type);
        space_figures_add(r, s->repo->id, s->repo->type, item);
        json_array_insert_new(s->repositories, rank_in(s->repositories, occupied_bytes(item)), item);
        if (s->top > 0)
            packages_walk(r, s->repo->id, "", WALK_LARGEST_FIRST, package_add, s);
        if (s->top > 0 && type_names_paths(s->repo->type))
            folders_walk(r, s->repo->id, "", &s->folder_budget, folder_add, s);
    }
    if (s->only && json_array_size(s->repositories) == 0)
        j->err = fail(
            &j->why, ERR_NOT_FOUND,
            "'%.200s' is not a hosted or proxy repository that you can read in full, or a group with one",
            s->only);
}

static void report_done(struct search_job *j)
{
    const struct space_report *s = j->arg;
    json_t *body =
        json_pack("{s:O, s:O, s:O, s:b}", "repositories", s->repositories, "packages", s->packages, "folders",
                  s->folders, "folders_partial", s->has_partial_folder || s->folder_budget <= 0);

    if (!s->only && may(j->req->principal, PERM_ADMIN))
        json_object_set_new(body, "deleted_repositories_size",
                            json_integer(deleted_repositories_size(worker_of(j->req)->reader)));
    reply_json(j->req, 200, body);
}

void space_get(struct http_request *req)
{
    struct search_job *j = search_job_new(req, NULL);

    if (!j)
        return;
    struct arena *a = &j->arena;
    const char *only = query_get(a, req->query, "repository");
    struct space_report *s = j->arg = arena_alloc(a, sizeof *s);
    *s = (struct space_report){ .only = only && *only ? only : NULL,
                                .top = query_number(a, req->query, "top", TOP_DEFAULT, TOP_MAX),
                                .repositories = json_in(a, json_array()),
                                .packages = json_in(a, json_array()),
                                .folders = json_in(a, json_array()),
                                .folder_budget = FOLDER_ROWS_MAX };
    if (s->only)
        s->only_names = repository_with_members(req, a, s->only);
    search_job_start(j, req, report_run, report_done);
}

/* --- metrics --- */

void space_metrics(struct scrape *s, struct meta_reader *r)
{
    struct search_repo *repos;
    unsigned count, nearly_full = 0;
    bool is_whole;
    struct arena a;

    arena_init(&a);
    search_repos(r, &a, &repos, &count, &is_whole);
    for (unsigned i = 0; i < count; i++) {
        const struct search_repo *repo = &repos[i];
        if (!stores_files(repo))
            continue;
        long long bytes = repository_usage_get(r, repo->id).bytes, quota = repository_quota(r, repo->id);
        nearly_full += is_nearly_full(r, repo->id, repo->type, bytes, quota);
        metric_set(s, METRIC_REPOSITORY_SIZE_BYTES, (double)bytes, LABELS(repo->name));
        if (quota > 0)
            metric_set(s, METRIC_REPOSITORY_QUOTA_BYTES, (double)quota, LABELS(repo->name));
    }
    metric_set(s, METRIC_QUOTAS_NEARLY_FULL, nearly_full, NULL);
    arena_release(&a);
}
