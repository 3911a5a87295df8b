/* SPDX-License-Identifier: Apache-2.0 */
/* GET and POST /affected: who is affected by one package or advisory, or by a list of them. */
#include <string.h>

#include "api/affected/affected.h"
#include "api/affected/spread.h"
#include "api/internal.h"
#include "pantera/registry/offer.h"
#include "pantera/registry/reach.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/auth/patterns.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/registry/document.h"

enum { USUAL_PAGE_SIZE = 100 };

/* Times are shown in whole seconds, and cutting off the rest must not make the period longer. */
static int64_t second_after(int64_t ms)
{
    return (ms + 999) / 1000 * 1000;
}

json_t *download_period_json(const struct download_period *period)
{
    if (!period->from_ms)
        return json_null();
    int64_t from_ms = second_after(period->from_ms);
    int64_t until_ms = period->until_ms > from_ms ? period->until_ms : from_ms;
    json_t *gaps = json_array();
    for (const struct download_gap *gap = period->gaps; gap; gap = gap->next)
        json_array_append_new(gaps, json_pack("{s:I, s:o, s:o, s:s}", "node", (json_int_t)gap->node, "from",
                                              api_time(gap->from_ms), "until",
                                              api_time(second_after(gap->until_ms)), "reason", gap->reason));
    return json_pack("{s:o, s:o, s:o, s:b}", "from", api_time(from_ms), "until", api_time(until_ms), "gaps",
                     gaps, "shortened", period->is_shortened);
}

/* Pool thread. All lists come from one state, or an SBOM that is read meanwhile would be in none of them. */
static void affected_find(struct search_job *j, struct meta_reader *r)
{
    struct affected *f = j->arg;

    f->reader = r;
    sql_snapshot_begin(r);
    f->contents = contents_search_new(r, f->arena);
    j->err = affected_questions_read(f, &j->why);
    if (j->err == OK) {
        struct download_period period = download_period_get(r, f->arena, clock_wall_ms(), f->unreachable);
        f->history_from_ms = period.from_ms;
        f->period = json_in(f->arena, download_period_json(&period));
        f->are_contents_ready = contents_ready(r);
        affected_lists_make(f);
        affected_gaps_describe(f);
        affected_spread_list(f);
        if (!f->totals[LIST_STORED] && !f->totals[LIST_DOWNLOADS] && !f->totals[LIST_CONTAINED] &&
            !f->totals[LIST_RUNNING])
            j->err = f->name_err;
    }
    sql_snapshot_end(r);
}

static const char *verdict_of(const struct affected *f)
{
    if (f->totals[LIST_STORED] || f->totals[LIST_DOWNLOADS] || f->is_contained)
        return "affected";
    if (f->totals[LIST_CONTAINED] || json_object_size(f->gaps.hosted_repos))
        return "possibly_affected";
    if (f->totals[LIST_RUNNING]) /* an image from another registry, or a campaign's digest */
        return "affected";
    return f->has_skipped_members || f->gaps.lacks_history ? "possibly_affected" : "none_found";
}

static json_t *list_json(const struct affected *f, enum affected_list list)
{
    bool has_downloads = list == LIST_DOWNLOADS || list == LIST_PULLS;

    if ((has_downloads && !f->sees_downloads) || (list == LIST_RUNNING && !f->workloads))
        return json_null();
    if (list >= LIST_CREDENTIALS && !f->spread)
        return json_null();
    json_t *json = json_pack("{s:O, s:I, s:O*}", "items", f->items[list], "total",
                             (json_int_t)f->totals[list], "summary", f->summaries[list]);
    if (has_downloads) {
        json_object_set_new(json, "users", json_integer((json_int_t)json_object_size(f->users[list])));
        json_object_set(json, "complete", f->period);
    } else if (list == LIST_RUNNING) {
        json_object_set_new(json, "running", json_integer(f->workload_totals.running));
        json_object_set_new(json, "clusters", json_integer(f->workload_totals.agents));
    }
    return json;
}

static void affected_answer(struct search_job *j)
{
    static const char *const names[LISTS] = { "stored",  "hosted",  "downloads",   "contained", "pulls",
                                              "unknown", "running", "credentials", "published", "changes" };
    const struct affected *f = j->arg;
    json_t *packages = json_array(), *package;
    json_t *advisory = f->problems ? NULL : json_array_get(f->advisories, 0);
    const char *key;
    bool has_more = false;

    json_object_foreach (f->packages, key, package)
        json_array_append(packages, package);
    json_t *answer = json_pack("{s:s, s:O, s:O*, s:O?, s:o, s:b, s:I, s:I}", "verdict", verdict_of(f),
                               "unchecked", f->unchecked, "problems", f->problems, "advisory", advisory,
                               "packages", packages, "contents_ready", f->are_contents_ready, "page",
                               (json_int_t)f->page, "size", (json_int_t)f->size);
    for (enum affected_list list = 0; list < LISTS; list++) {
        json_object_set_new(answer, names[list], list_json(f, list));
        has_more = has_more || f->totals[list] > (f->page + 1) * f->size;
    }
    json_object_set_new(answer, "hasMore", json_boolean(has_more));
    /* Older clients do not know `unchecked`, but show warnings. */
    if (!f->sees_all_repos)
        reply_warn(j->req, "this result covers only the hosted repositories and proxies listed in your "
                           "roles; others may be affected too");
    else if (!f->problems && !f->has_campaign && json_object_size(f->gaps.unseen_names))
        reply_warn(
            j->req,
            "this registry has no record of this package name. For an image, omit the repository name; "
            "for a module, omit any subfolders");
    reply_json(j->req, 200, answer);
}

/* See repository_each. */
static void name_collect(const char *name, const char *type, void *names)
{
    json_array_append_new(names, json_string(name));
}

/* True if the caller gets packages through this group from a member that the answer leaves out. */
static bool group_is_closed(struct http_request *req, const char *name)
{
    const struct principal *p = principal_of(req);
    struct registry *registry = worker_of(req)->registry;
    const struct repo *group = may_part(p, name, REPO_READ) ? registry_repo(registry, name) : NULL;

    if (!group)
        return false;
    bool reads_whole_group = may_repo(p, name, REPO_READ);
    for (const struct repo **m = registry_members(registry, &req->arena, group, REPO_GROUP); *m; m++)
        if (!may_part(p, (*m)->name, REPO_READ) || (reads_whole_group && !may_repo(p, (*m)->name, REPO_READ)))
            return true;
    return false;
}

/* The caller can list what the group offers, so the answer shows that too. */
static void group_members_add(struct http_request *req, struct affected *f, const char *name)
{
    struct registry *registry = worker_of(req)->registry;
    const struct repo *group = registry_repo(registry, name);
    struct search_repo shown = { .name = arena_strdup(f->arena, name),
                                 .type = arena_strdup(f->arena, group->type),
                                 .reach =
                                     reach_of(f->arena, principal_of(req), name, group->type, REPO_READ) };

    shown.group = offers_new(f->arena, shown.name);
    for (const struct repo **m = registry_members(registry, &req->arena, group, REPO_GROUP); *m; m++) {
        shown.id = (*m)->id;
        f->group_members = arena_grow(f->arena, f->group_members, f->group_member_count, sizeof shown);
        f->group_members[f->group_member_count++] = shown;
    }
}

static void closed_groups_find(struct http_request *req, struct affected *f)
{
    json_t *names = json_in(&req->arena, json_array()), *name;
    size_t i;

    f->closed_groups = json_in(f->arena, json_object());
    repository_each(worker_of(req)->reader, "-group", NULL, name_collect, names);
    json_array_foreach (names, i, name)
        if (group_is_closed(req, json_string_value(name))) {
            json_object_set(f->closed_groups, json_string_value(name), json_true());
            group_members_add(req, f, json_string_value(name));
        }
}

/* Takes `questions`. */
static void affected_begin(struct http_request *req, json_t *questions, bool is_list)
{
    const json_t *query = req->call->query, *size = json_object_get(query, "size");
    struct search_job *j = search_job_within_reach(req);

    if (!j) {
        json_decref(questions);
        return;
    }
    struct arena *a = &j->arena;
    struct affected *f = j->arg = arena_alloc(a, sizeof *f);
    *f = (struct affected){ .job = j,
                            .arena = a,
                            .unreachable = json_text(a, cluster_unreachable(worker_of(req)->cluster)),
                            .sees_downloads = may(principal_of(req), PERM_DOWNLOAD_READ),
                            .sees_sources = may(principal_of(req), PERM_COOLDOWN_READ),
                            .sees_fleet = may(principal_of(req), PERM_AGENT_READ),
                            .sees_all_repos = may_repo_any(principal_of(req), REPO_READ),
                            .page = json_integer_value(json_object_get(query, "page")),
                            .size = size ? json_integer_value(size) : USUAL_PAGE_SIZE,
                            .wants_summaries = json_flag_at(query, "summary"),
                            .questions = json_in(a, questions),
                            .problems = is_list ? json_in(a, json_array()) : NULL,
                            .advisories = json_in(a, json_array()),
                            .packages = json_in(a, json_object()),
                            .named = json_in(a, json_object()),
                            .digests = json_in(a, json_object()),
                            .tagged_images = json_in(a, json_object()),
                            .narrowed_tags = json_in(a, json_object()),
                            .source_families = json_in(a, json_object()),
                            .asked_versions = json_in(a, json_object()),
                            .gaps = { .unchecked_families = json_in(a, json_object()),
                                      .scanned_families = json_in(a, json_object()),
                                      .hosted_repos = json_in(a, json_object()),
                                      .reused = json_in(a, json_object()),
                                      .unseen_names = json_in(a, json_object()),
                                      .other_versions = json_in(a, json_object()),
                                      .ids_without_cve = json_in(a, json_object()),
                                      .odd_versions = json_in(a, json_object()) },
                            .unchecked = json_in(a, json_array()) };
    for (int list = 0; list < LISTS; list++) {
        f->items[list] = json_in(a, json_array());
        f->users[list] = json_in(a, json_object());
    }
    f->spread = spread_new(f, principal_of(req));
    if (!f->sees_all_repos)
        closed_groups_find(req, f);
    search_job_start(j, req, affected_find, affected_answer);
}

void affected_get(struct http_request *req)
{
    affected_begin(req, json_pack("[o]", json_deep_copy(req->call->query)), false);
}

void affected_post(struct http_request *req)
{
    affected_begin(req, json_deep_copy(json_object_get(req->call->body, "questions")), true);
}
