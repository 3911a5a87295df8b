/* SPDX-License-Identifier: Apache-2.0 */
/* Stores and counts the events of agents, and applies the policy to them: pantera/meta/fleet/event.h. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/policy/threat.h"
#include "pantera/meta/time.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/fleet/internal.h"

enum { AGENT_EVENTS_KEPT = 10000, EVENTS_KEPT = 200000 };

/* --- the policy --- */

#define SELECT_POLICY "SELECT version, agent_count, created_ms, uuid, name, rules FROM agent_policy"

/* Ends the statement. */
static bool policy_take(struct sql *q, struct arena *a, struct agent_policy *ret)
{
    enum { VERSION, AGENT_COUNT, CREATED, UUID, NAME, RULES };
    bool found = sql_row(q);

    *ret = (struct agent_policy){ 0 };
    if (found)
        *ret = (struct agent_policy){ .version = sql_int(q, VERSION),
                                      .agent_count = sql_int(q, AGENT_COUNT),
                                      .created_ms = sql_int(q, CREATED),
                                      .uuid = sql_str(q, UUID, a),
                                      .name = sql_str(q, NAME, a),
                                      .rules = json_in(a, json_loads(sql_str(q, RULES, NULL), 0, NULL)) };
    sql_end(q);
    return found;
}

bool agent_policy_get(struct meta_reader *r, struct arena *a, struct agent_policy *ret)
{
    return policy_take(sql_read(r, SELECT_POLICY), a, ret);
}

/* NULL: the rule is disabled, or has another type. */
static const json_t *rule_config(const json_t *rule, const char *type)
{
    bool applies = json_flag_at(rule, "enabled") && strcmp(json_get_text(rule, "type"), type) == 0;

    return applies ? json_object_get(rule, "config") : NULL;
}

/* SEVERITY_UNKNOWN, the lowest one, also stands for "info". */
static enum severity severity_at(const json_t *object, const char *key)
{
    enum severity severity;

    return severity_read(json_get_text(object, key), &severity) ? severity : SEVERITY_UNKNOWN;
}

enum severity agent_policy_image_severity(struct meta_reader *r, struct arena *a)
{
    enum severity lowest = SEVERITY_UNKNOWN;
    struct agent_policy policy;

    (void)agent_policy_get(r, a, &policy);
    for (size_t i = 0; i < json_array_size(policy.rules); i++) {
        const json_t *config = rule_config(json_array_get(policy.rules, i), RULE_CUSTOM);
        enum severity severity = severity_at(config, "runningImageSeverity");
        if (config && (lowest == SEVERITY_UNKNOWN || severity < lowest))
            lowest = severity;
    }
    return lowest;
}

/* An event without a confidence is taken at its word. */
static bool event_is_alert(const struct agent_policy *policy, const json_t *event)
{
    const json_t *confidence = json_object_get(event, "confidence");

    for (size_t i = 0; i < json_array_size(policy->rules); i++) {
        const json_t *config = rule_config(json_array_get(policy->rules, i), RULE_ALERT_THRESHOLD);
        double least = json_number_value(json_object_get(config, "minConfidence"));
        if (config && severity_at(event, "severity") >= severity_at(config, "minSeverity") &&
            (!confidence || json_number_value(confidence) >= least))
            return true;
    }
    return false;
}

enum err op_agent_policy(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name = arg_text(args, "name"), *uuid = arg_text(args, "uuid");
    json_t *rules = json_object_get(args, "rules");
    struct agent_policy policy;

    if (!name || !uuid || !json_is_array(rules))
        return fail(why, ERR_BAD_REQUEST, "agent.policy: bad arguments");
    int64_t version = counter_next(t, "agent_policy");
    check(sql_run(t, "DELETE FROM agent_policy WHERE version <> ?", version) == OK);
    enum err e = sql_run(t,
                         "INSERT INTO agent_policy (version, uuid, name, rules, agent_count, created_ms) "
                         "SELECT ?, ?, ?, ?, count(uuid), ? FROM agent",
                         version, uuid, name, json_text(txn_arena(t), json_incref(rules)), txn_now(t));
    if (e != OK)
        return e;
    policy_take(sql_txn(t, SELECT_POLICY), txn_arena(t), &policy);
    json_t *after = json_pack("{s:s, s:o, s:O}", "policyId", uuid, "version",
                              json_sprintf("v%lld", (long long)version), "rules", rules);
    audit_append_own(t, "agent.policy", "agent_policy", name, json_in(txn_arena(t), after));
    *ret_result = json_pack("{s:I, s:I, s:I}", "version", (json_int_t)version, "agent_count",
                            (json_int_t)policy.agent_count, "created_ms", (json_int_t)policy.created_ms);
    return OK;
}

/* --- storing events --- */

static const char *member_text(struct txn *t, const json_t *event, const char *key)
{
    json_t *value = json_object_get(event, key);

    return value ? json_text(txn_arena(t), json_incref(value)) : NULL;
}

/* An agent's clock can be ahead, and its events must not stay among the newest for that reason. */
int64_t agent_event_add(struct txn *t, const struct agent *agent, const json_t *event, bool is_from_server)
{
    int64_t id = counter_next(t, "agent_event");
    const char *details = member_text(t, event, "details");

    check(sql_run(t, "UPDATE agent SET event_count = event_count + 1 WHERE id = ?", agent->id) == OK);
    check(sql_run(
              t,
              "INSERT INTO agent_event (id, agent_uuid, position, hostname, is_from_server, type, severity, "
              "details, source_ip, rule_id, confidence, time_ms, received_ms) "
              "SELECT ?, uuid, event_count, hostname, ?, ?, ?, ?, ?, ?, ?, min(?, ?), ? FROM agent WHERE id "
              "= ?",
              id, is_from_server, json_get_text(event, "type"), json_get_text(event, "severity"),
              details ? details : "null", arg_text(event, "source_ip"), arg_text(event, "ruleId"),
              member_text(t, event, "confidence"), arg_int(event, "time_ms", INT64_MAX), txn_now(t),
              txn_date(t), agent->id) == OK);
    check(sql_run(t,
                  "DELETE FROM agent_event WHERE agent_uuid = ? "
                  "AND position = (SELECT event_count - ? FROM agent WHERE id = ?)",
                  agent->uuid, AGENT_EVENTS_KEPT, agent->id) == OK);
    check(sql_run(t, "DELETE FROM agent_event WHERE id = ?", id - EVENTS_KEPT) == OK);
    return id;
}

enum err op_agent_events(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *events = json_object_get(args, "events"), *event;
    struct agent_policy policy;
    struct agent agent;
    size_t i;

    if (json_array_size(events) > AGENT_EVENTS_AT_ONCE)
        return fail(why, ERR_BAD_REQUEST, "agent.events: too many events");
    enum err e = agent_of_report(t, args, &agent, why);
    if (e != OK)
        return e;
    policy_take(sql_txn(t, SELECT_POLICY), txn_arena(t), &policy);
    json_t *ids = json_array();
    json_array_foreach (events, i, event) {
        json_t *id = json_sprintf("%lld", (long long)agent_event_add(t, &agent, event, false));
        json_array_append_new(ids, id);
        if (event_is_alert(&policy, event))
            agent_audit(t, "agent.alert", &agent,
                        json_pack("{s:O, s:s, s:s, s:O*}", "eventId", id, "threatType",
                                  json_get_text(event, "type"), "severity", json_get_text(event, "severity"),
                                  "details", json_object_get(event, "details")));
    }
    *ret_result = json_pack("{s:o}", "ids", ids);
    return OK;
}

/* --- reading events --- */

#define SELECT_EVENTS(condition, order)                                                                      \
    "SELECT id, time_ms, agent_uuid, hostname, type, severity, details, rule_id, confidence, "               \
    "is_from_server "                                                                                        \
    "FROM agent_event WHERE " condition " ORDER BY " order " LIMIT ?3 OFFSET ?4"

void agent_events_each(struct meta_reader *r, const struct agent_event_query *query,
                       void (*each)(const struct agent_event *event, void *arg), void *arg)
{
    enum { ID, TIME, UUID, HOSTNAME, TYPE, SEVERITY, DETAILS, RULE_ID, CONFIDENCE, FROM_SERVER };
    struct sql *q =
        sql_query(r,
                  query->agent_uuid ? SELECT_EVENTS("agent_uuid = ?1 AND +time_ms >= ?2", "position DESC")
                                    : SELECT_EVENTS("?1 IS NULL AND time_ms >= ?2", "time_ms DESC, id DESC"),
                  query->agent_uuid, query->since_ms, query->limit, query->offset);

    while (sql_row(q))
        each(&(struct agent_event){ .id = sql_int(q, ID),
                                    .time_ms = sql_int(q, TIME),
                                    .agent_uuid = sql_str(q, UUID, NULL),
                                    .hostname = sql_str(q, HOSTNAME, NULL),
                                    .type = sql_str(q, TYPE, NULL),
                                    .severity = sql_str(q, SEVERITY, NULL),
                                    .details = sql_str(q, DETAILS, NULL),
                                    .rule_id = sql_str(q, RULE_ID, NULL),
                                    .confidence = sql_str(q, CONFIDENCE, NULL),
                                    .is_from_server = sql_int(q, FROM_SERVER) != 0 },
             arg);
    sql_end(q);
}

/* As in the lists of reports alone, only the newest THREAT_LOOK_AT of each kind count. */
struct events_among_reports agent_events_among_reports(struct meta_reader *r, struct arena *a,
                                                       const struct agent_event_query *page)
{
    struct events_among_reports merged = { .is_event = arena_alloc(a, (size_t)page->limit * sizeof(bool)) };
    struct sql *q = sql_query(
        r,
        "SELECT * FROM (SELECT true, time_ms FROM agent_event WHERE time_ms >= ?1 ORDER BY time_ms DESC "
        "LIMIT ?2) UNION ALL SELECT * FROM (SELECT false, created_ms FROM threat_report "
        "WHERE created_ms >= ?1 ORDER BY created_ms DESC LIMIT ?2) ORDER BY 2 DESC, 1",
        page->since_ms, (int64_t)THREAT_LOOK_AT);

    for (; sql_row(q); merged.total++)
        if (merged.total < page->offset)
            merged.events_before += sql_int(q, 0);
        else if (merged.count < page->limit)
            merged.is_event[merged.count++] = sql_int(q, 0) != 0;
    sql_end(q);
    return merged;
}

int64_t agent_events_count(struct meta_reader *r, int64_t since_ms)
{
    return sql_number(r, "SELECT count(*) FROM agent_event WHERE time_ms >= ?", since_ms);
}

#define SELECT_TOP(column)                                                                                   \
    "SELECT " column ", count(*), hostname FROM agent_event WHERE time_ms >= ? AND " column " NOT NULL "     \
    "GROUP BY +" column " ORDER BY 2 DESC, 1 LIMIT ?"

json_t *agent_events_top(struct meta_reader *r, enum event_facet facet, int64_t since_ms, int64_t limit)
{
    static const char *const queries[] = { [FACET_SEVERITY] = SELECT_TOP("severity"),
                                           [FACET_TYPE] = SELECT_TOP("type"),
                                           [FACET_AGENT] = SELECT_TOP("agent_uuid"),
                                           [FACET_SOURCE_IP] = SELECT_TOP("source_ip") };
    struct sql *q = sql_query(r, queries[facet], since_ms, limit);
    json_t *top = json_array();

    while (sql_row(q))
        json_array_append_new(
            top, json_pack("[s, I, s]", sql_str(q, 0, NULL), (json_int_t)sql_int(q, 1), sql_str(q, 2, NULL)));
    sql_end(q);
    return top;
}
