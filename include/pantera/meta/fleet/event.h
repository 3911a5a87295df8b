/* SPDX-License-Identifier: Apache-2.0 */
/* The events of agents, and the policy that selects those which reach webhooks. Events never count as reports
 * of threats (pantera/meta/policy/threat.h), so no number of agents can block anything.
 * Ops:     agent.events {uuid, account, events: [{type, severity, details, time_ms?, source_ip?, ruleId?,
 *            confidence?}]} → {ids}. NOT_FOUND: as for agent.heartbeat.
 *          agent.policy {uuid, name, rules: [{type, enabled, config}]} → {version, agent_count, created_ms}
 * Limits:  events stay for 90 days. Only the newest 10,000 of an agent and 200,000 in total are kept.
 * Threads: the reader's; count on a pool thread. */
#ifndef PANTERA_META_FLEET_EVENT_H
#define PANTERA_META_FLEET_EVENT_H

#include <jansson.h>

#include "pantera/meta/advisories/advisory.h"

enum { AGENT_EVENTS_AT_ONCE = 100 };

struct agent_event {
    int64_t id, time_ms;
    const char *agent_uuid, *hostname, *type, *severity;
    const char *details;    /* JSON */
    const char *rule_id;    /* or NULL */
    const char *confidence; /* a JSON number, or NULL */
    bool is_from_server;    /* threat.h */
};
struct agent_event_query {
    const char *agent_uuid; /* NULL: all agents */
    int64_t since_ms, offset, limit;
};
/* Lists the newest first. Strings are valid until `each` returns. */
void agent_events_each(struct meta_reader *r, const struct agent_event_query *query,
                       void (*each)(const struct agent_event *event, void *arg), void *arg);

/* Where the events fall in a list that has them together with the reports of threats, newest first. */
struct events_among_reports {
    int64_t total;         /* of both kinds */
    int64_t events_before; /* the page */
    bool *is_event;        /* for each item of the page */
    unsigned count;
};
struct events_among_reports agent_events_among_reports(struct meta_reader *r, struct arena *a,
                                                       const struct agent_event_query *page);

enum event_facet { FACET_SEVERITY, FACET_TYPE, FACET_AGENT, FACET_SOURCE_IP };
int64_t agent_events_count(struct meta_reader *r, int64_t since_ms);
/* The most frequent values as a new array of [value, count, hostname]. */
json_t *agent_events_top(struct meta_reader *r, enum event_facet facet, int64_t since_ms, int64_t limit);

/* --- the policy --- */

#define RULE_ALERT_THRESHOLD "alert_threshold" /* config: {minSeverity?, minConfidence?} */
#define RULE_CUSTOM "custom"                   /* config: {runningImageSeverity} */

struct agent_policy {
    int64_t version, agent_count, created_ms;
    const char *uuid, *name;
    json_t *rules; /* the arena's */
};
bool agent_policy_get(struct meta_reader *r, struct arena *a, struct agent_policy *ret); /* false: none */
/* The lowest severity of a finding in a running image that raises an event. SEVERITY_UNKNOWN: none does. */
enum severity agent_policy_image_severity(struct meta_reader *r, struct arena *a);

#endif
