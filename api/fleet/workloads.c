/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the workloads of an agent, and those that use an image. Both lists can be long, so the pool reads
 * them. */
#include "api/artifacts/artifacts.h"
#include "api/fleet/fleet.h"
#include "api/internal.h"
#include "pantera/base/clock.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/repositories/image_type.h"
#include "pantera/registry/document.h"
#include "pantera/registry/search_job.h"

enum { LIST_PAGE_SIZE = 100 };

struct workload_listing {
    struct page page;
    int64_t agent_id, repo_id;
    const char *package, *version; /* version NULL: all */
    json_t *items, *answer;
};

void workload_append(const struct workload *workload, void *items)
{
    const struct inventory_entry *entry = &workload->entry;
    json_t *item = json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:s?, s:b}", "agent", workload->agent_uuid,
                             "cluster", workload->hostname, "namespace", entry->namespace, "kind",
                             entry->kind, "workload", entry->name, "image", entry->image, "digest",
                             *entry->digest ? entry->digest : NULL, "running", entry->is_running);

    if (workload->label)
        json_object_update_new(item, json_deep_copy(workload->label));
    json_array_append_new(items, item);
}

json_t *inventory_problems(struct meta_reader *r, struct arena *a, int64_t *ret_inventories)
{
    json_t *problems = json_in(a, json_array());
    unsigned count;
    const struct agent *agents = agent_list(r, a, &count);

    *ret_inventories = 0;
    for (unsigned i = 0; i < count; i++) {
        const char *problem = agent_inventory_problem(a, &agents[i], clock_wall_ms());
        *ret_inventories += agents[i].reports_inventory;
        if (problem)
            json_array_append_new(problems, json_string(problem));
    }
    return problems;
}

static struct workload_page page_of(const struct workload_listing *l)
{
    return (struct workload_page){
        .offset = l->page.page * l->page.size, .limit = l->page.size, .each = workload_append, .arg = l->items
    };
}

static void listing_answer(struct search_job *j)
{
    const struct workload_listing *l = j->arg;

    reply_json(j->req, 200, json_incref(l->answer));
}

static void listing_start(struct http_request *req, struct workload_listing l,
                          void (*run)(struct search_job *j, struct meta_reader *r))
{
    struct search_job *j = search_job_new(req, (const char *const[]){ NULL });

    if (!j)
        return;
    api_page(req, LIST_PAGE_SIZE, &l.page);
    l.page.q = arena_strdup(&j->arena, l.page.q ? l.page.q : "");
    l.package = arena_strdup_or_null(&j->arena, l.package);
    l.version = arena_strdup_or_null(&j->arena, l.version);
    l.items = json_in(&j->arena, json_array());
    j->arg = arena_memdup(&j->arena, &l, sizeof l);
    search_job_start(j, req, run, listing_answer);
}

/* --- of an agent --- */

static void agent_workloads_find(struct search_job *j, struct meta_reader *r)
{
    struct workload_listing *l = j->arg;
    const struct workload_page page = page_of(l);
    int64_t total = workloads_of_agent(r, l->agent_id, l->page.q, &page);

    l->answer = json_in(&j->arena, api_page_json(&l->page, json_incref(l->items), total));
}

void agents_workloads_get(struct http_request *req)
{
    struct agent agent;

    if (agent_of_path(req, &agent))
        listing_start(req, (struct workload_listing){ .agent_id = agent.id }, agent_workloads_find);
}

/* --- of an image --- */

static void image_workloads_find(struct search_job *j, struct meta_reader *r)
{
    struct workload_listing *l = j->arg;
    struct arena *a = &j->arena;
    const struct workload_page page = page_of(l);
    struct workload_search *search = workload_search_new(r, a);
    int64_t inventories;

    if (l->version)
        workload_search_image(search, l->repo_id, image_reference_path(a, l->package, l->version));
    else
        workload_search_name(search, l->repo_id, l->package);
    struct workload_totals totals = workload_search_list(search, &page);
    json_t *unchecked = inventory_problems(r, a, &inventories);
    l->answer = json_in(a, api_page_json(&l->page, json_incref(l->items), totals.workloads));
    json_object_update_new(l->answer, json_pack("{s:I, s:I, s:I, s:O}", "running", (json_int_t)totals.running,
                                                "clusters", (json_int_t)totals.agents, "inventories",
                                                (json_int_t)inventories, "unchecked", unchecked));
}

void image_workloads_get(struct http_request *req)
{
    const json_t *query = req->call->query;
    const char *package = json_get_text(query, "package");
    const struct repo *repo = artifacts_part(req, REPO_READ);

    if (!repo)
        return;
    if (!*package) {
        reply_fail_missing(req, "package", "'package' must be an image name");
        return;
    }
    if (!type_has_images(repo->type) || repository_kind(repo) == REPO_GROUP) {
        reply_fail_text(req, ERR_BAD_REQUEST, "'%.100s' is not a hosted or proxy image repository",
                        repo->name);
        return;
    }
    if (!artifacts_reach_has_name(&req->arena, req->reach, repo, package)) {
        reply_fail_text(req, ERR_NOT_FOUND, "image '%.100s' not found in the repository", package);
        return;
    }
    listing_start(req,
                  (struct workload_listing){
                      .repo_id = repo->id, .package = package, .version = json_string_at(query, "version") },
                  image_workloads_find);
}
