/* SPDX-License-Identifier: Apache-2.0 */
/* Lists, shows, deletes and counts agents. */
#include <string.h>

#include "api/fleet/fleet.h"
#include "api/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/metrics.h"
#include "pantera/meta/fleet/need.h"
#include "pantera/meta/fleet/threat.h"

enum { LIST_PAGE_SIZE = 100, THREATS_SHOWN = 500 };

/* --- reports --- */

json_t *agent_report_args(struct http_request *req, const char *uuid)
{
    const struct config *config = worker_of(req)->config;

    return json_pack("{s:s, s:s, s:I, s:I}", "uuid", uuid, "account", principal_of(req)->name,
                     "stale_after_ms", (json_int_t)config->agent_stale_ms, "offline_after_ms",
                     (json_int_t)config->agent_offline_ms);
}

/* All agents of an account can share a token, and each sends a heartbeat and an inventory in a minute. */
enum err agent_rate(struct http_request *req, struct why *why)
{
    static const struct rate rate = { "agents", 2 * ACCOUNT_AGENTS_MAX, 60, RATE_LEGACY };

    return auth_rate(req, &rate, auth_token_id(worker_of(req)->auth, req), why);
}

/* --- agents --- */

static json_t *agent_json(struct meta_reader *r, struct arena *a, const struct agent *agent)
{
    int64_t now_ms = clock_wall_ms();
    json_t *inventory = json_null();

    if (agent->reports_inventory)
        inventory =
            json_pack("{s:I, s:o, s:o, s:s?}", "workloads", (json_int_t)agent->workload_count, "changed",
                      api_time(agent->inventory_ms), "confirmed", api_time(agent->confirmed_ms), "problem",
                      agent_inventory_problem(a, agent, now_ms));
    return json_pack("{s:s, s:s, s:s?, s:s, s:s, s:s, s:o, s:o, s:o, s:s?, s:o, s:I}", "id", agent->uuid,
                     "name", agent->hostname, "account", *agent->account ? agent->account : NULL, "status",
                     agent_status_name(agent_status_of(agent, now_ms)), "os", agent->os, "version",
                     agent->version, "tags", json_loads(agent->tags, 0, NULL), "registered",
                     api_time(agent->registered_ms), "last_heartbeat", api_time(agent->heartbeat_ms), "error",
                     agent->error, "inventory", inventory, "threat_count",
                     (json_int_t)workload_threats_count(r, agent->id));
}

void agents_list(struct http_request *req)
{
    struct meta_reader *r = worker_of(req)->reader;
    json_t *items = json_array();
    struct page page;
    unsigned count;
    int64_t total = 0;

    api_page(req, LIST_PAGE_SIZE, &page);
    const struct agent *agents = agent_list(r, &req->arena, &count);
    for (unsigned i = 0; i < count; i++)
        if ((!page.q || strcasestr(agents[i].hostname, page.q)) && total++ / page.size == page.page)
            json_array_append_new(items, agent_json(r, &req->arena, &agents[i]));
    json_t *answer = api_page_json(&page, items, total);
    const char *pause = image_retention_pause(r, &req->arena).detail;
    json_object_set_new(answer, "retention_paused", pause ? json_string(pause) : json_null());
    reply_json(req, 200, answer);
}

bool agent_of_path(struct http_request *req, struct agent *ret)
{
    struct why why = { "" };
    enum err e = agent_get(worker_of(req)->reader, &req->arena, req->params[0], ret, &why);

    if (e != OK)
        reply_refuse(req, e, &why);
    return e == OK;
}

static void threat_append(const struct workload_threat *threat, void *items)
{
    if (json_array_size(items) <= THREATS_SHOWN)
        json_array_append_new(items, json_pack("{s:s, s:s, s:s, s:o}", "type", threat->type, "image",
                                               threat->reference, "reason", threat->reason, "since",
                                               api_time(threat->since_ms)));
}

void agents_get(struct http_request *req)
{
    struct meta_reader *r = worker_of(req)->reader;
    struct agent agent;

    if (!agent_of_path(req, &agent))
        return;
    json_t *answer = agent_json(r, &req->arena, &agent), *threats = json_array();
    workload_threats_each(r, agent.id, threat_append, threats);
    if (json_array_remove(threats, THREATS_SHOWN) == 0)
        api_incomplete(
            req, "it has only %d of the agent's dangerous images; use `pantera affected` to find others",
            THREATS_SHOWN);
    json_object_set_new(answer, "threats", threats);
    reply_json(req, 200, answer);
}

void agent_delete(struct http_request *req, void (*then)(struct http_request *req, json_t *result))
{
    struct agent agent;

    if (agent_of_path(req, &agent))
        api_propose(req, "agent.delete", json_pack("{s:s}", "uuid", agent.uuid), then);
}

void agents_delete(struct http_request *req)
{
    agent_delete(req, api_done_204);
}

/* --- metrics --- */

void fleet_metrics(struct scrape *s, struct meta_reader *r)
{
    int64_t now_ms = clock_wall_ms(), by_status[AGENT_STATUSES] = { 0 }, outdated = 0, workloads = 0;
    struct arena a;
    unsigned count;

    arena_init(&a);
    const struct agent *agents = agent_list(r, &a, &count);
    for (unsigned i = 0; i < count; i++) {
        by_status[agent_status_of(&agents[i], now_ms)]++;
        outdated += agent_inventory_problem(&a, &agents[i], now_ms) != NULL;
        workloads += agents[i].workload_count;
    }
    arena_release(&a);
    for (enum agent_status status = 0; status < AGENT_STATUSES; status++)
        metric_set(s, METRIC_AGENTS, (double)by_status[status], LABELS(agent_status_name(status)));
    metric_set(s, METRIC_INVENTORIES_OUTDATED, (double)outdated, NULL);
    metric_set(s, METRIC_WORKLOADS, (double)workloads, NULL);
    metric_set(s, METRIC_WORKLOAD_THREATS, count ? (double)workload_threats_count(r, 0) : 0, NULL);
}
