/* SPDX-License-Identifier: Apache-2.0 */
/* The figures of the console's home page and of its table of repositories. Both answers cover
 * only the repositories that the caller may read. */
#include <string.h>

#include "api/internal.h"
#include "api/operate/space.h"
#include "api/repositories/repositories.h"
#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/policy/cooldown.h"
#include "pantera/meta/setting.h"
#include "pantera/meta/repositories/dashboard.h"
#include "pantera/meta/repositories/name_source.h"
#include "pantera/meta/repositories/usage.h"
#include "pantera/registry/document.h"
#include "pantera/worker/address.h"

enum { HOUR_MS = 3600000 };
/* Counting packages runs on the loop, so a page ends once it has counted this many. */
enum { PACKAGES_MAX = 10000, PAGE_REPOSITORIES = 200 };

/* --- traffic --- */

struct series {
    struct http_request *req;
    int64_t first_hour, width;
    unsigned count;
    struct usage *sums;
};

static void series_add(const struct repository_figures *f, void *arg)
{
    struct series *s = arg;

    if (may_repo(s->req->principal, f->name, REPO_READ))
        usage_add_up(worker_of(s->req)->reader, f->id, s->first_hour, s->width, s->count, s->sums);
}

static json_t *bucket_json(int64_t hour, const struct usage *u)
{
    char time[32];

    return json_pack("{s:s, s:I, s:I, s:I, s:I, s:I}", "time", clock_rfc3339(hour * HOUR_MS, time),
                     "requests", (json_int_t)u->requests, "bytes_out", (json_int_t)u->bytes_out, "cache_hits",
                     (json_int_t)u->hits, "cache_misses", (json_int_t)u->misses, "blocked",
                     (json_int_t)u->blocked);
}

void usage_traffic_get(struct http_request *req)
{
    const char *period = query_get(&req->arena, req->query, "period");
    int64_t ms = 0, now_ms = clock_wall_ms();
    struct why why;

    if (typed_duration_check("period", period && *period ? period : "24h", HOUR_MS, (int64_t)7 * 24 * HOUR_MS,
                             &ms, &why)) {
        reply_fail(req, ERR_BAD_REQUEST, &why);
        return;
    }
    int64_t hours = ms / HOUR_MS;
    struct series s = { .req = req, .width = hours <= 48 ? 1 : 6 };
    s.count = (unsigned)((hours + s.width - 1) / s.width);
    s.first_hour = (now_ms / HOUR_MS / s.width - (s.count - 1)) * s.width; /* the last bucket is incomplete */
    s.sums = arena_alloc(&req->arena, s.count * sizeof *s.sums);
    dashboard_repositories(worker_of(req)->reader, now_ms, series_add, &s);

    json_t *data = json_array();
    for (unsigned i = 0; i < s.count; i++)
        json_array_append_new(data, bucket_json(s.first_hour + i * s.width, &s.sums[i]));
    reply_json(req, 200,
               json_pack("{s:I, s:o}", "interval_seconds", (json_int_t)s.width * 3600, "data", data));
}

/* --- repositories --- */

struct overview {
    struct http_request *req;
    const char *after;
    json_t *items;
    int64_t packages;
    bool more;
};

static json_t *upstream_json(struct meta_reader *r, int64_t repo_id, const json_t *repo)
{
    static const char *const states[] = {
        [UPSTREAM_NOT_ASKED] = "unknown", [UPSTREAM_ANSWERS] = "ok", [UPSTREAM_FAILS] = "failing"
    };
    int64_t ms = 0;
    char time[32], since[32];
    enum upstream_health health = usage_upstream(r, repo_id, &ms);
    int64_t since_ms = health == UPSTREAM_FAILS ? usage_upstream_fails_since(r, repo_id) : 0;

    return json_pack("{s:s, s:s*, s:s*, s:O*}", "state", states[health], "time",
                     ms ? clock_rfc3339(ms, time) : NULL, "since",
                     since_ms ? clock_rfc3339(since_ms, since) : NULL, "offline",
                     json_object_get(repo, "offline"));
}

static unsigned suspended_rules(struct http_request *req, const char *repo)
{
    const struct retention *rules = retention_of(worker_of(req)->reader, &req->arena, repo);

    return rules ? rules->warning_count : 0;
}

static void shared_names_add(struct http_request *req, const char *name, json_t *item)
{
    enum { NAMES_MAX = 10 };
    const struct repo *repo = registry_repo(worker_of(req)->registry, name);
    const char *names[NAMES_MAX];
    unsigned count = repo ? shared_names_list(worker_of(req)->reader, &req->arena, registry_group(repo),
                                              repo->type, NAMES_MAX, names)
                          : 0;

    if (count > 0)
        json_object_set_new(item, "shared_names", json_array());
    for (unsigned i = 0; i < count; i++)
        json_array_append_new(json_object_get(item, "shared_names"), json_string(names[i]));
}

static json_t *item_json(struct http_request *req, const struct repository_figures *f, int64_t packages)
{
    json_t *config = json_loads(f->config, 0, NULL), *repo = json_object_get(config, "repo");
    const char *url = arena_printf(&req->arena, "%s/%s", public_address(req, PUBLIC_REPOSITORIES).url,
                                   percent_encode(&req->arena, f->name, false));

    members_show(req->principal, repo);
    json_t *item =
        json_pack("{s:s, s:s, s:s, s:O*, s:O*, s:I, s:I, s:b}", "name", f->name, "type", f->type, "url", url,
                  "description", json_object_get(repo, "description"), "members",
                  json_object_get(repo, "members"), "artifact_count", (json_int_t)f->artifact_count,
                  "package_count", (json_int_t)(packages > PACKAGES_MAX ? PACKAGES_MAX : packages),
                  "more_packages", packages > PACKAGES_MAX);
    space_figures_add(worker_of(req)->reader, f->id, f->type, item);
    if (json_object_get(repo, "order"))
        json_object_set(item, "order", json_object_get(repo, "order"));
    if (json_object_get(repo, "remotes"))
        json_object_set_new(item, "upstream", upstream_json(worker_of(req)->reader, f->id, repo));
    if (cooldown_spares_undated_by_default(setting_now(worker_of(req)->reader, COOLDOWN_SETTING), f->type,
                                           config))
        json_object_set_new(item, "lacks_dates",
                            json_boolean(cooldown_lacks_dates(worker_of(req)->reader, f->id)));
    if (json_object_get(repo, "retention"))
        json_object_set_new(item, "suspended_rules", json_integer(suspended_rules(req, f->name)));
    if (json_object_get(repo, "members"))
        shared_names_add(req, f->name, item);
    json_decref(config);
    return item;
}

static void overview_add(const struct repository_figures *f, void *arg)
{
    struct overview *o = arg;

    if (o->more || strcmp(f->name, o->after) <= 0 || !may_repo(o->req->principal, f->name, REPO_READ))
        return;
    o->more = o->packages >= PACKAGES_MAX || json_array_size(o->items) == PAGE_REPOSITORIES;
    if (o->more)
        return;
    int64_t packages = usage_packages(worker_of(o->req)->reader, f->id, PACKAGES_MAX + 1);
    o->packages += packages;
    json_array_append_new(o->items, item_json(o->req, f, packages));
}

void usage_repositories_get(struct http_request *req)
{
    const char *after = query_get(&req->arena, req->query, "after");
    struct overview o = { .req = req, .after = after ? after : "", .items = json_array() };

    dashboard_repositories(worker_of(req)->reader, clock_wall_ms(), overview_add, &o);
    reply_json(req, 200, json_pack("{s:o, s:b}", "items", o.items, "hasMore", o.more));
}
