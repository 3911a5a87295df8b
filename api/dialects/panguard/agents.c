/* SPDX-License-Identifier: Apache-2.0 */
/* Panguard's Manager: agents register and send heartbeats, and people list and delete them. */
#include <string.h>

#include "api/dialects/panguard/panguard.h"
#include "api/fleet/fleet.h"
#include "pantera/base/clock.h"
#include "pantera/base/ids.h"
#include "pantera/base/text.h"

enum { TEXT_BYTES_MAX = 253, TAGS_MAX = 32, HASH_BYTES_MAX = 128, ERROR_BYTES_MAX = 500 };

static bool is_printable(const char *text)
{
    for (; *text; text++)
        if ((unsigned char)*text < ' ' || *text == 0x7f)
            return false;
    return true;
}

bool panguard_is_label(const json_t *value)
{
    size_t length = json_string_length(value);

    return length > 0 && length <= TEXT_BYTES_MAX && is_printable(json_string_value(value));
}

enum err panguard_label_copy(const json_t *from, const char *key, enum panguard_need need, json_t *to,
                             struct why *why)
{
    json_t *value = json_object_get(from, key);

    if (need == PANGUARD_OPTIONAL && (!value || json_is_null(value)))
        return OK;
    if (!panguard_is_label(value))
        return fail(why, ERR_BAD_REQUEST, "'%s' must be one line of 1 to %d bytes", key, TEXT_BYTES_MAX);
    json_object_set_new(to, key, json_copy(value));
    return OK;
}

/* --- registration --- */

static json_t *registration_json(const struct agent *agent)
{
    return json_pack("{s:s, s:s, s:s, s:s, s:s?, s:s?, s:o, s:s, s:o}", "id", agent->uuid, "hostname",
                     agent->hostname, "os", agent->os, "version", agent->version, "ip", agent->ip, "org_id",
                     agent->org_id, "tags", json_loads(agent->tags, 0, NULL), "status",
                     agent_status_name(agent_status_of(agent, clock_wall_ms())), "registeredAt",
                     api_time(agent->registered_ms));
}

static void on_registered(struct http_request *req, json_t *result)
{
    struct agent agent;

    if (agent_get(worker_of(req)->reader, &req->arena, json_get_text(result, "uuid"), &agent, NULL) == OK)
        reply_done(req, 201, panguard_ok(registration_json(&agent)));
    else
        reply_fail(req, ERR_NOT_CURRENT, NULL);
}

static enum err tags_copy(const json_t *body, json_t *args, struct why *why)
{
    const json_t *tags = json_object_get(body, "tags");
    bool is_absent = !tags || json_is_null(tags);
    bool is_valid = is_absent || (json_is_array(tags) && json_array_size(tags) <= TAGS_MAX);

    for (size_t i = 0; is_valid && i < json_array_size(tags); i++)
        is_valid = panguard_is_label(json_array_get(tags, i));
    if (!is_valid)
        return fail(why, ERR_BAD_REQUEST, "'tags' must be an array of at most %d short strings", TAGS_MAX);
    json_object_set_new(args, "tags", is_absent ? json_array() : json_deep_copy(tags));
    return OK;
}

static enum err registration_read(const json_t *body, json_t *args, struct why *why)
{
    static const struct {
        const char *key;
        enum panguard_need need;
    } labels[] = { { "hostname", PANGUARD_REQUIRED },
                   { "os", PANGUARD_REQUIRED },
                   { "version", PANGUARD_REQUIRED },
                   { "ip", PANGUARD_OPTIONAL },
                   { "org_id", PANGUARD_OPTIONAL } };
    enum err e = OK;

    for (size_t i = 0; e == OK && i < sizeof labels / sizeof *labels; i++)
        e = panguard_label_copy(body, labels[i].key, labels[i].need, args, why);
    return e == OK ? tags_copy(body, args, why) : e;
}

static void on_registration(struct http_request *req, json_t *body)
{
    struct why why = { "" };
    char uuid[37];

    random_uuid(uuid);
    json_t *args = json_in(&req->arena, agent_report_args(req, uuid));
    enum err e = registration_read(body, args, &why);
    if (e == OK)
        api_propose(req, "agent.register", json_deep_copy(args), on_registered);
    else
        reply_fail(req, e, &why);
}

void panguard_agent_register(struct http_request *req)
{
    api_body(req, on_registration);
}

/* --- heartbeats --- */

/* The server enforces a policy for all agents as soon as it is created, so none is ever pending. */
static void on_heartbeat_stored(struct http_request *req, json_t *result)
{
    json_t *time = api_time(json_integer_value(json_object_get(result, "time_ms")));

    reply_done(req, 200,
               panguard_ok(json_pack("{s:s, s:s, s:o, s:i, s:s?}", "id", req->params[0], "status",
                                     agent_status_name(AGENT_ONLINE), "lastHeartbeat", time,
                                     "pendingPolicies", 0, "inventoryHash", json_string_at(result, "hash"))));
}

/* The text comes from another program's error, so it is tidied instead of rejected. */
static json_t *error_tidy(struct arena *a, const char *error)
{
    char *line = arena_strndup(a, error, strnlen(error, ERROR_BYTES_MAX));

    for (char *c = line; *c; c++)
        if ((unsigned char)*c < ' ' || *c == 0x7f)
            *c = ' ';
    return json_text_foreign(line, strlen(line));
}

static enum err heartbeat_read(struct arena *a, const json_t *body, json_t *args, struct why *why)
{
    static const char *const figures[] = { "uptime", "cpu", "memory" };
    json_t *load = json_object();
    bool is_bad = false;

    json_object_set_new(args, "load", load);
    for (size_t i = 0; i < sizeof figures / sizeof *figures; i++) {
        json_t *value = json_object_get(body, figures[i]);
        if (!value || json_is_null(value))
            continue;
        if (!json_is_number(value) || json_number_value(value) < 0)
            return fail(why, ERR_BAD_REQUEST, "'%s' must be a non-negative number", figures[i]);
        json_object_set(load, figures[i], value);
    }
    const char *hash = api_string(body, "inventoryHash", &is_bad);
    if (is_bad || (hash && strlen(hash) > HASH_BYTES_MAX))
        return fail(why, ERR_BAD_REQUEST, "'inventoryHash' must be a string of at most %d bytes",
                    HASH_BYTES_MAX);
    const char *error = api_string(body, "error", &is_bad);
    if (is_bad)
        return fail(why, ERR_BAD_REQUEST, "'error' must be a string");
    if (hash && *hash)
        json_object_set_new(args, "hash", json_string(hash));
    if (error && *error)
        json_object_set_new(args, "error", error_tidy(a, error));
    enum err e = panguard_label_copy(body, "origin", PANGUARD_OPTIONAL, args, why);
    return e == OK ? panguard_label_copy(body, "version", PANGUARD_OPTIONAL, args, why) : e;
}

static void on_heartbeat(struct http_request *req, json_t *body)
{
    json_t *args = json_in(&req->arena, agent_report_args(req, req->params[0]));
    struct why why = { "" };
    enum err e = heartbeat_read(&req->arena, body, args, &why);

    if (e == OK)
        api_propose(req, "agent.heartbeat", json_deep_copy(args), on_heartbeat_stored);
    else
        reply_fail(req, e, &why);
}

void panguard_agent_heartbeat(struct http_request *req)
{
    if (req->has_body && req->content_length != 0)
        api_body(req, on_heartbeat);
    else
        on_heartbeat(req, json_in(&req->arena, json_object()));
}

/* --- listing and deleting --- */

static json_t *agent_json(const struct agent *agent)
{
    json_t *json = registration_json(agent);

    json_object_set_new(json, "lastHeartbeat", api_time(agent->heartbeat_ms));
    return json;
}

static bool agent_matches(struct http_request *req, const json_t *agent)
{
    const char *status = query_get(&req->arena, req->query, "status");
    const char *org_id = query_get(&req->arena, req->query, "org_id");
    const char *tag = query_get(&req->arena, req->query, "tag");

    return (!status || strcmp(status, json_get_text(agent, "status")) == 0) &&
           (!org_id || strcmp(org_id, json_get_text(agent, "org_id")) == 0) &&
           (!tag || json_has_text(json_object_get(agent, "tags"), tag));
}

static bool is_status(const char *text)
{
    for (enum agent_status status = 0; status < AGENT_STATUSES; status++)
        if (strcmp(text, agent_status_name(status)) == 0)
            return true;
    return false;
}

/* Panguard's clients expect all agents in one response, so a page is as large as that of a feed. */
void panguard_agents_list(struct http_request *req)
{
    const char *status = query_get(&req->arena, req->query, "status");
    struct panguard_page page;
    int64_t total = 0;
    unsigned count;

    if (status && !is_status(status)) {
        reply_fail_text(req, ERR_BAD_REQUEST, "'status' must be online, stale or offline");
        return;
    }
    if (!panguard_page(req, PANGUARD_FEED, &page))
        return;
    const struct agent *agents = agent_list(worker_of(req)->reader, &req->arena, &count);
    json_t *items = json_array();
    for (unsigned i = 0; i < count; i++) {
        json_t *agent = json_in(&req->arena, agent_json(&agents[i]));
        if (agent_matches(req, agent) && total++ / page.limit == page.page - 1)
            json_array_append(items, agent);
    }
    panguard_reply_page(req, &page, items, total);
}

void panguard_agents_get(struct http_request *req)
{
    enum { RECENT_EVENTS = 20 };
    struct agent agent;

    if (!agent_of_path(req, &agent))
        return;
    const struct agent_event_query recent = { .agent_uuid = agent.uuid, .limit = RECENT_EVENTS };
    json_t *json = agent_json(&agent);
    json_object_update_new(json, json_pack("{s:n, s:n, s:n, s:o, s:o}", "cpu", "memory", "uptime",
                                           "recentThreats", panguard_event_rows(req, &recent),
                                           "activePolicyVersion", panguard_policy_version(req)));
    json_object_update_new(json, json_loads(agent.load, 0, NULL));
    reply_json(req, 200, panguard_ok(json));
}

static void on_deleted(struct http_request *req, json_t *result)
{
    reply_done(req, 200,
               panguard_ok(json_pack("{s:s}", "message", "the agent was deleted; its events are kept")));
}

void panguard_agents_delete(struct http_request *req)
{
    agent_delete(req, on_deleted);
}
