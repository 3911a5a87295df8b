/* SPDX-License-Identifier: Apache-2.0 */
/* Previews a proxy's rule against vulnerable versions: applies the rule to past downloads, to show which ones
 * it would refuse. Runs on the thread pool.
 *
 * For each package that the proxy has served, items_find asks which advisories the rule would enforce, and
 * version_evaluate makes an item for each downloaded version that they match. on_download then adds the
 * downloads of the period to these items. Items without any are left out. */
#include <string.h>

#include "api/internal.h"
#include "api/repositories/repositories.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/meta/downloads/search.h"
#include "pantera/meta/policy/advisory_rule.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/document.h"
#include "pantera/registry/search_job.h"

enum { VERSIONS_MAX = 1000, DOWNLOADERS_MAX = 100, DEFAULT_DAYS = 30, DAY_MS = 24 * 3600 * 1000 };

struct preview {
    const char *unreachable; /* for download_period_get */
    struct advisory_rule rule;
    int64_t since_ms;
    bool names_users, lacks_downloaders;
    struct download_search *downloads;
    json_t *refused; /* an item for each version that the rule refuses, whenever it was downloaded */
    json_t *answer;
    /* of the current package */
    struct arena scratch;
    const struct meta_format *rules;
    struct advisory_refusals refusals;
    json_t *by_version; /* its items */
};

static void version_evaluate(const struct downloaded_version *v, void *arg)
{
    struct preview *p = arg;

    if (v->repo_id != p->rule.repo_id)
        return;
    json_t *ids = json_in(&p->scratch, json_array());
    for (unsigned i = 0; i < p->refusals.count; i++) {
        const struct advisory_refusal *r = &p->refusals.items[i];
        if (range_contains(p->rules, r->versions, v->version) &&
            !(r->spared && range_contains(p->rules, r->spared, v->version)))
            json_array_append_new(ids, json_string(r->id));
    }
    if (!json_array_size(ids))
        return;
    json_t *item = json_object_get(p->by_version, v->version);
    if (!item) {
        item =
            json_pack("{s:s, s:s, s:O, s:i, s:o*}", "package", v->name, "version", v->version, "advisories",
                      ids, "downloads", 0, "downloaders", p->names_users ? json_array() : NULL);
        json_object_set(p->by_version, v->version, item);
        json_array_append_new(p->refused, item);
    }
    download_search_add(p->downloads, v->id, item);
}

static void downloader_add(json_t *names, const struct download_record *d)
{
    const char *user = d->user ? d->user : "(erased)";

    if (!*user)
        user = "(anonymous)";
    json_t *name =
        d->token_label && *d->token_label ? json_sprintf("%s (%s)", user, d->token_label) : json_string(user);
    if (!json_has_text(names, json_string_value(name)))
        json_array_append(names, name);
    json_decref(name);
}

static void on_download(const struct download_record *d, void *item, void *arg)
{
    struct preview *p = arg;

    if (d->last_ms < p->since_ms)
        return;
    json_t *count = json_object_get(item, "downloads"), *names = json_object_get(item, "downloaders");
    json_integer_set(count, json_integer_value(count) + d->count);
    if (!names)
        return;
    downloader_add(names, d);
    p->lacks_downloaders |= json_array_remove(names, DOWNLOADERS_MAX) == 0;
}

/* Returns the refused versions that were downloaded in the period, up to one more than VERSIONS_MAX. */
static json_t *items_find(struct preview *p, struct meta_reader *r, struct arena *a, const char *family)
{
    const char *key = advisory_rule_next_used(r, a, &p->rule, "");
    json_t *items = json_in(a, json_array()), *item;
    size_t i;

    p->downloads = download_search_new(r, a);
    for (; key; key = advisory_rule_next_used(r, a, &p->rule, key)) {
        arena_init(&p->scratch);
        p->rules = package_rules(&p->scratch, family, key);
        p->refusals = advisory_refusals_of(r, &p->scratch, &p->rule, key);
        p->by_version = json_in(&p->scratch, json_object());
        if (p->refusals.count)
            downloaded_versions_each(r, family, key, "*", version_evaluate, p);
        arena_release(&p->scratch);
    }
    download_search_run(p->downloads, on_download, p);
    json_array_foreach (p->refused, i, item)
        if (json_integer_value(json_object_get(item, "downloads")) && json_array_size(items) <= VERSIONS_MAX)
            json_array_append(items, item);
    return items;
}

static void preview_run(struct search_job *j, struct meta_reader *r)
{
    struct preview *p = j->arg;
    const char *family = type_family(&j->arena, p->rule.type);
    json_t *items = items_find(p, r, &j->arena, family);
    bool has_more = json_array_remove(items, VERSIONS_MAX) == 0;
    struct download_period period = download_period_get(r, &j->arena, clock_wall_ms(), p->unreachable);
    bool is_complete = period.from_ms && period.from_ms <= p->since_ms;
    for (const struct download_gap *gap = period.gaps; gap; gap = gap->next)
        if (!gap->until_ms || gap->until_ms > p->since_ms)
            is_complete = false;
    p->answer =
        json_in(&j->arena, json_pack("{s:O, s:b, s:b, s:b}", "items", items, "hasMore", has_more, "complete",
                                     is_complete, "has_advisories", advisories_cover(r, family)));
}

static void preview_done(struct search_job *j)
{
    const struct preview *p = j->arg;

    if (json_flag_at(p->answer, "hasMore"))
        api_incomplete(j->req, "it has only the first %d versions", VERSIONS_MAX);
    else if (p->lacks_downloaders)
        api_incomplete(j->req,
                       "it shows at most %d users for each version; use `pantera affected` to see all",
                       DOWNLOADERS_MAX);
    reply_json(j->req, 200, json_incref(p->answer));
}

void advisory_preview_get(struct http_request *req)
{
    struct repository_row row;

    if (!api_repository(req, req->params[0], &row))
        return;
    const struct repo *repo = registry_repo(worker_of(req)->registry, req->params[0]);
    if (repo && repository_kind(repo) == REPO_GROUP) {
        reply_fail_text(req, ERR_BAD_REQUEST,
                        "advisory rules cannot be set on a group; specify one of its proxy repositories");
        return;
    }
    struct search_job *j = search_job_new(req, (const char *const[]){ NULL });
    if (!j)
        return;
    json_t *keys = json_in(&req->arena, json_object());
    if (repo)
        json_object_update_new(keys, json_deep_copy(json_get_nested(repo->config, "repo.advisories")));
    json_object_update_new(keys, json_deep_copy(req->call->query));
    json_int_t days = json_integer_value(json_object_get(keys, "days"));
    struct repo_settings draft =
        repo_settings_read(json_in(&req->arena, json_pack("{s:O}", "advisories", keys)));
    struct preview *p = j->arg = arena_alloc(&j->arena, sizeof *p);
    *p = (struct preview){
        .rule = advisory_rule_read(row.id, arena_strdup(&j->arena, row.type), &draft),
        .since_ms = clock_wall_ms() - (days ? days : DEFAULT_DAYS) * DAY_MS,
        .unreachable = json_text(&j->arena, cluster_unreachable(worker_of(req)->cluster)),
        .names_users = may(principal_of(req), PERM_DOWNLOAD_READ),
        .refused = json_in(&j->arena, json_array()),
    };
    search_job_start(j, req, preview_run, preview_done);
}
