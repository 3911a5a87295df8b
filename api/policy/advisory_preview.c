/* SPDX-License-Identifier: Apache-2.0 */
/* Previews a proxy's rule against vulnerable versions: applies the rule to past downloads, to show which ones
 * it would refuse. Runs on the thread pool. */
#include <string.h>

#include "api/internal.h"
#include "api/repositories/repositories.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/meta/artifacts/download_record.h"
#include "pantera/meta/policy/advisory_rule.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/registry/document.h"
#include "pantera/registry/search_job.h"

enum { VERSIONS_MAX = 1000, DOWNLOADERS_MAX = 100, DEFAULT_DAYS = 30, DAY_MS = 24 * 3600 * 1000 };

struct preview {
    const char *unreachable; /* for download_period_get */
    struct advisory_rule rule;
    int64_t since_ms;
    bool names_users, has_more;
    json_t *items, *answer;
    /* of the current package */
    struct arena scratch;
    const struct meta_format *rules;
    struct advisory_refusals refusals;
    json_t *by_version; /* its item, or null if the version passes */
};

static json_t *version_evaluate(struct preview *p, const struct download_record *d)
{
    json_t *ids = json_in(&p->scratch, json_array());

    for (unsigned i = 0; i < p->refusals.count; i++) {
        const struct advisory_refusal *r = &p->refusals.items[i];
        if (range_contains(p->rules, r->versions, d->version) &&
            !(r->spared && range_contains(p->rules, r->spared, d->version)))
            json_array_append_new(ids, json_string(r->id));
    }
    if (!json_array_size(ids))
        return json_null();
    p->has_more = json_array_size(p->items) == VERSIONS_MAX;
    if (p->has_more)
        return json_null();
    json_t *item =
        json_pack("{s:s, s:s, s:O, s:i, s:o*}", "package", d->name, "version", d->version, "advisories", ids,
                  "downloads", 0, "downloaders", p->names_users ? json_array() : NULL);
    json_array_append(p->items, item);
    return item;
}

static void downloader_add(struct preview *p, json_t *names, const struct download_record *d)
{
    const char *name = d->user ? d->user : "(erased)";

    if (!*name)
        name = "(anonymous)";
    if (d->token_label && *d->token_label)
        name = arena_printf(&p->scratch, "%s (%s)", name, d->token_label);
    for (size_t i = 0; i < json_array_size(names); i++)
        if (strcmp(json_string_value(json_array_get(names, i)), name) == 0)
            return;
    json_array_append_new(names, json_string(name));
}

static bool on_download(const struct download_record *d, void *arg)
{
    struct preview *p = arg;

    if (d->repo_id != p->rule.repo_id || d->last_ms < p->since_ms)
        return true;
    if (!json_object_get(p->by_version, d->version))
        json_object_set_new(p->by_version, d->version, version_evaluate(p, d));
    json_t *item = json_object_get(p->by_version, d->version);
    json_t *count = json_object_get(item, "downloads"), *names = json_object_get(item, "downloaders");
    json_integer_set(count, json_integer_value(count) + d->count);
    if (names && json_array_size(names) < DOWNLOADERS_MAX)
        downloader_add(p, names, d);
    return !p->has_more;
}

static void preview_run(struct search_job *j, struct meta_reader *r)
{
    struct preview *p = j->arg;
    const char *family = type_family(&j->arena, p->rule.type);
    const char *key = advisory_rule_next_used(r, &j->arena, &p->rule, "");

    for (; key && !p->has_more; key = advisory_rule_next_used(r, &j->arena, &p->rule, key)) {
        arena_init(&p->scratch);
        p->rules = package_rules(&p->scratch, family, key);
        p->refusals = advisory_refusals_of(r, &p->scratch, &p->rule, key);
        p->by_version = json_in(&p->scratch, json_object());
        if (p->refusals.count)
            download_records_each(r, family, key, "*", on_download, p);
        arena_release(&p->scratch);
    }
    struct download_period period = download_period_get(r, &j->arena, clock_wall_ms(), p->unreachable);
    bool is_complete = period.from_ms && period.from_ms <= p->since_ms;
    for (const struct download_gap *gap = period.gaps; gap; gap = gap->next)
        if (!gap->until_ms || gap->until_ms > p->since_ms)
            is_complete = false;
    p->answer =
        json_in(&j->arena, json_pack("{s:O, s:b, s:b, s:b}", "items", p->items, "hasMore", p->has_more,
                                     "complete", is_complete, "has_advisories", advisories_cover(r, family)));
}

static void preview_done(struct search_job *j)
{
    const struct preview *p = j->arg;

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
    struct preview *p = j->arg = arena_alloc(&j->arena, sizeof *p);
    *p = (struct preview){
        .rule = advisory_rule_read(row.id, arena_strdup(&j->arena, row.type), keys),
        .since_ms = clock_wall_ms() - (days ? days : DEFAULT_DAYS) * DAY_MS,
        .unreachable = json_text(&j->arena, cluster_unreachable(worker_of(req)->cluster)),
        .names_users = may(principal_of(req), PERM_DOWNLOAD_READ),
        .items = json_in(&j->arena, json_array()),
    };
    search_job_start(j, req, preview_run, preview_done);
}
