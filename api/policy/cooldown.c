/* SPDX-License-Identifier: Apache-2.0 */
/* Cooldown, which blocks versions that were published recently: its configuration, the list of blocked
 * versions, and unblocking. Only cooldown_decide (registry.h) decides whether a version is blocked. */
#include <string.h>

#include "api/advice.h"
#include "api/internal.h"
#include "api/policy/exception_targets.h"
#include "api/repositories/repositories.h"
#include "api/settings.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/meta/policy/cooldown.h"
#include "pantera/meta/repositories/dashboard.h"
#include "pantera/meta/setting.h"
#include "pantera/registry/repo_field.h"

#define HOUR_MS (3600ll * 1000)

/* --- configuration --- */

void cooldown_config_get(struct http_request *req)
{
    reply_json(req, 200, cooldown_config_describe(setting_now(worker_of(req)->reader, COOLDOWN_SETTING)));
}

/* Repeats the operation until it has updated all blocks. It works in steps, so that the size of a
 * log entry does not depend on the number of blocks. The first step saves the configuration, which
 * decides what is blocked, so the steps in between are not visible. */
static void config_step(struct http_request *req, json_t *result)
{
    json_t *args = req->context;

    if (result && !json_is_true(json_object_get(result, "more"))) {
        settings_saved(req, NULL);
        return;
    }
    if (result)
        json_object_update_new(
            args, json_pack("{s:b, s:O}", "continued", true, "after", json_object_get(result, "after")));
    api_propose(req, "cooldown.config", json_copy(args), config_step);
}

static void rule_understand(struct arena *a, json_t *rule)
{
    field_understand(a, FIELD_SWITCH, rule, "enabled");
    field_understand(a, FIELD_WORD, rule, "unknown");
    field_understand(a, FIELD_DURATION, rule, "minimum_allowed_age");
}

enum err cooldown_body_check(struct arena *a, json_t *body, struct why *why)
{
    const char *type;
    json_t *rule;

    rule_understand(a, body);
    json_object_foreach (json_object_get(body, "repo_types"), type, rule)
        rule_understand(a, rule);
    return cooldown_config_check(body, why);
}

/* A client that sends back the whole configuration means only what it has changed. Otherwise a new contact
 * would also save "enabled": false, which overrides the default of proxies. */
static void unchanged_keys_drop(json_t *body, json_t *shown)
{
    const char *key;
    json_t *value;

    json_object_foreach (shown, key, value)
        if (!json_object_get(body, key))
            return;
    json_object_foreach (shown, key, value)
        if (json_equal(json_object_get(body, key), value))
            json_object_del(body, key);
}

void cooldown_config_put(struct http_request *req)
{
    json_t *body = req->call->body;
    struct why why = { "" };
    json_t *now = cooldown_config_describe(setting_now(worker_of(req)->reader, COOLDOWN_SETTING));
    unchanged_keys_drop(body, json_in(&req->arena, now));
    enum err e = cooldown_body_check(&req->arena, body, &why);
    if (e) {
        reply_fail(req, e, &why);
        return;
    }
    const char *type;
    json_t *rule;
    json_object_foreach (json_object_get(body, "repo_types"), type, rule)
        advise_cooldown(req, type, rule);
    req->context = json_pack("{s:s, s:O, s:s, s:{}}", "name", COOLDOWN_SETTING, "patch", body, "by",
                             principal_of(req)->name, "after");
    http_on_end(req, json_release, req->context);
    config_step(req, NULL);
}

/* --- what is blocked --- */

struct overview {
    const struct principal *principal;
    const json_t *config;
    json_t *repos;
    json_t *not_covered; /* the names of proxies that would have to turn on their own cooldown */
};

static void overview_each(const struct repository_figures *f, void *arg)
{
    struct overview *o = arg;
    char age[32], frozen[32];
    if (!may_repo(o->principal, f->name, REPO_READ))
        return;
    json_t *own = json_loads(f->config, 0, NULL);
    struct cooldown_rule rule = cooldown_rule(o->config, f->type, own);
    json_decref(own);
    if (!rule.enabled && type_is_proxy(f->type) && type_cooldown_is_opt_in(f->type))
        json_array_append_new(o->not_covered, json_string(f->name));
    if (rule.enabled)
        json_array_append_new(o->repos,
                              json_pack("{s:s, s:s, s:s, s:I, s:s*}", "name", f->name, "type", f->type,
                                        "cooldown", typed_duration_text(rule.age_ms, age), "active_blocks",
                                        (json_int_t)f->blocked, "frozen_at",
                                        rule.frozen_ms ? clock_rfc3339(rule.frozen_ms, frozen) : NULL));
}

void cooldown_overview_get(struct http_request *req)
{
    struct meta_reader *r = worker_of(req)->reader;
    struct overview o = { req->principal, setting_now(r, COOLDOWN_SETTING), json_array(), json_array() };
    dashboard_repositories(r, clock_wall_ms(), overview_each, &o);
    reply_json(req, 200, json_pack("{s:o, s:o}", "repos", o.repos, "not_covered", o.not_covered));
}

struct visible {
    const struct principal *principal;
    json_t *ids;
};

static void visible_each(const struct repository_figures *f, void *arg)
{
    struct visible *v = arg;
    if (f->blocked && may_repo(v->principal, f->name, REPO_READ))
        json_array_append_new(v->ids, json_integer((json_int_t)f->id));
}

static enum cooldown_sort sort_of(const char *text)
{
    static const struct {
        const char *text;
        enum cooldown_sort sort;
    } words[] = {
        { "package_name", COOLDOWN_BY_PACKAGE },
        { "version", COOLDOWN_BY_VERSION },
        { "repo", COOLDOWN_BY_REPO },
        { "blocked_until", COOLDOWN_BY_UNTIL },
        { "remaining_hours", COOLDOWN_BY_UNTIL },
    };
    for (size_t i = 0; text && i < sizeof words / sizeof *words; i++)
        if (strcmp(text, words[i].text) == 0)
            return words[i].sort;
    return COOLDOWN_BY_DATE;
}

static json_t *row_json(const struct cooldown_row *row, int64_t now)
{
    char from[32], until[32];
    /* Rounds up, because 0 hours would mean that the block has ended. */
    return json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:I}", "package_name", row->package, "version",
                     row->version, "repo", row->repo, "repo_type", row->type, "reason", row->reason,
                     "blocked_date", clock_rfc3339(row->blocked_ms, from), "blocked_until",
                     clock_rfc3339(row->until_ms, until), "remaining_hours",
                     (json_int_t)((row->until_ms - now + HOUR_MS - 1) / HOUR_MS));
}

void cooldown_blocked_get(struct http_request *req)
{
    struct meta_reader *r = worker_of(req)->reader;
    struct page page;
    struct cooldown_row *rows;
    struct visible visible = { .principal = req->principal };
    unsigned count;
    int64_t total, now = clock_wall_ms();
    api_page(req, 50, &page);
    const char *by = query_get(&req->arena, req->query, "sort_by");
    if (!may_repo_any(req->principal, REPO_READ)) {
        visible.ids = json_array();
        dashboard_repositories(r, now, visible_each, &visible);
    }
    struct cooldown_query query = {
        .search = query_get(&req->arena, req->query, "search"),
        .repo_ids = visible.ids,
        .sort = sort_of(by ? by : page.sort),
        .descending = page.descending,
        .now_ms = now,
        .offset = page.page * page.size,
        .limit = page.size,
    };
    cooldown_list(r, &req->arena, &query, &rows, &count, &total);
    json_decref(visible.ids);
    json_t *items = json_array();
    for (unsigned i = 0; i < count; i++)
        json_array_append_new(items, row_json(&rows[i], now));
    reply_json(req, 200, api_page_json(&page, items, total));
}

/* --- unblocking --- */

static bool repository_seen(struct http_request *req)
{
    struct repository_row row;
    return api_repository(req, req->params[0], &row);
}

/* req->context has the names of the repositories that are left. */
static void unblock_step(struct http_request *req, json_t *result)
{
    json_t *names = req->context;
    bool continues = json_is_true(json_object_get(result, "more"));

    if (result && !continues)
        json_array_remove(names, 0);
    if (json_array_size(names) == 0) {
        reply_done(req, 204, NULL);
        return;
    }
    json_t *args = json_pack("{s:O, s:s}", "repo", json_array_get(names, 0), "by", principal_of(req)->name);
    if (continues)
        json_object_update_new(args, json_pack("{s:b, s:O}", "continued", true, "before_ms",
                                               json_object_get(result, "before_ms")));
    api_propose(req, "cooldown.unblock_all", args, unblock_step);
}

void cooldown_unblock_all_post(struct http_request *req)
{
    if (!repository_seen(req))
        return;
    req->context =
        exception_targets(req, req->params[0], (struct exception_scope){ exception_needs_cooldown }, NULL);
    if (req->context)
        unblock_step(req, NULL);
}
