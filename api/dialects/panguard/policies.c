/* SPDX-License-Identifier: Apache-2.0 */
/* Panguard's policies. Agents only report, so the server applies the rules, for all agents at once. A rule
 * that would need an agent to act is rejected. */
#include <string.h>

#include "api/dialects/panguard/panguard.h"
#include "api/fleet/fleet.h"
#include "pantera/base/ids.h"

enum { RULES_MAX = 32 };

json_t *panguard_policy_version(struct http_request *req)
{
    struct agent_policy policy;

    if (!agent_policy_get(worker_of(req)->reader, &req->arena, &policy))
        return json_null();
    return json_sprintf("v%lld", (long long)policy.version);
}

/* --- checking rules --- */

static bool is_severity(const json_t *value)
{
    enum severity severity;

    return json_is_string(value) && severity_read(json_string_value(value), &severity) &&
           severity != SEVERITY_UNKNOWN;
}

static bool is_confidence(const json_t *value)
{
    return json_is_number(value) && json_number_value(value) >= 0;
}

#define SEVERITIES "low, medium, high or critical"
static const struct setting {
    const char *rule, *key, *expected;
    bool (*is_valid)(const json_t *value);
} settings[] = {
    { RULE_ALERT_THRESHOLD, "minSeverity", SEVERITIES, is_severity },
    { RULE_ALERT_THRESHOLD, "minConfidence", "a non-negative number", is_confidence },
    { RULE_CUSTOM, "runningImageSeverity", SEVERITIES, is_severity },
};

static const struct setting *setting_find(const char *rule, const char *key)
{
    for (size_t i = 0; i < sizeof settings / sizeof *settings; i++)
        if (strcmp(settings[i].rule, rule) == 0 && strcmp(settings[i].key, key) == 0)
            return &settings[i];
    return NULL;
}

static enum err config_check(const char *type, json_t *config, struct why *why)
{
    const char *known =
        strcmp(type, RULE_CUSTOM) == 0 ? "runningImageSeverity" : "minSeverity or minConfidence";
    const char *key;
    json_t *value;

    if (json_object_size(config) == 0)
        return fail(why, ERR_BAD_REQUEST, "'config' must be an object with %s", known);
    json_object_foreach (config, key, value) {
        const struct setting *setting = setting_find(type, key);
        if (!setting)
            return fail(why, ERR_BAD_REQUEST,
                        "Pantera cannot enforce '%.60s'; a rule of this type accepts %s", key, known);
        if (!setting->is_valid(value))
            return fail(why, ERR_BAD_REQUEST, "'%s' must be %s", key, setting->expected);
    }
    return OK;
}

static enum err rule_copy(const json_t *rule, json_t *rules, struct why *why)
{
    const char *type = json_get_text(rule, "type");
    const json_t *enabled = json_object_get(rule, "enabled");
    json_t *config = json_object_get(rule, "config");

    if (strcmp(type, "block_ip") == 0)
        return fail(why, ERR_BAD_REQUEST,
                    "Pantera cannot enforce block_ip, because its agents do not change firewalls");
    if (strcmp(type, "auto_respond") == 0)
        return fail(
            why, ERR_BAD_REQUEST,
            "Pantera cannot enforce auto_respond, because its agents are read-only; use a webhook instead");
    if (strcmp(type, RULE_ALERT_THRESHOLD) != 0 && strcmp(type, RULE_CUSTOM) != 0)
        return fail(why, ERR_BAD_REQUEST, "'type' must be " RULE_ALERT_THRESHOLD " or " RULE_CUSTOM);
    if (enabled && !json_is_boolean(enabled))
        return fail(why, ERR_BAD_REQUEST, "'enabled' must be true or false");
    enum err e = config_check(type, config, why);
    if (e == OK)
        json_array_append_new(rules, json_pack("{s:s, s:O, s:b}", "type", type, "config", config, "enabled",
                                               !json_is_false(enabled)));
    return e;
}

static enum err policy_read(const json_t *body, json_t *args, struct why *why)
{
    const json_t *given = json_object_get(body, "rules");
    json_t *rules = json_array();
    struct why cause = { "" };

    json_object_set_new(args, "rules", rules);
    if (!json_is_array(given) || json_array_size(given) > RULES_MAX)
        return fail(why, ERR_BAD_REQUEST, "'rules' must be an array of at most %d rules", RULES_MAX);
    for (size_t i = 0; i < json_array_size(given); i++)
        if (rule_copy(json_array_get(given, i), rules, &cause) != OK)
            return fail(why, ERR_BAD_REQUEST, "rule %zu: %.300s", i + 1, cause.text);
    return panguard_label_copy(body, "name", PANGUARD_REQUIRED, args, why);
}

/* --- handlers --- */

static json_t *policy_json(const struct agent_policy *policy)
{
    return json_pack("{s:s, s:s, s:o, s:O, s:I, s:o}", "id", policy->uuid, "name", policy->name, "version",
                     json_sprintf("v%lld", (long long)policy->version), "rules", policy->rules,
                     "broadcastedTo", (json_int_t)policy->agent_count, "createdAt",
                     api_time(policy->created_ms));
}

static void on_policy_created(struct http_request *req, json_t *result)
{
    const json_t *args = req->context;
    const struct agent_policy policy = {
        .uuid = json_get_text(args, "uuid"),
        .name = json_get_text(args, "name"),
        .rules = json_object_get(args, "rules"),
        .version = json_integer_value(json_object_get(result, "version")),
        .agent_count = json_integer_value(json_object_get(result, "agent_count")),
        .created_ms = json_integer_value(json_object_get(result, "created_ms")),
    };

    reply_done(req, 201, panguard_ok(policy_json(&policy)));
}

static void on_policy(struct http_request *req, json_t *body)
{
    struct why why = { "" };
    char uuid[37];

    random_uuid(uuid);
    json_t *args = req->context = json_in(&req->arena, json_pack("{s:s}", "uuid", uuid));
    enum err e = policy_read(body, args, &why);
    if (e == OK)
        api_propose(req, "agent.policy", json_deep_copy(args), on_policy_created);
    else
        reply_fail(req, e, &why);
}

void panguard_policy_post(struct http_request *req)
{
    api_body(req, on_policy);
}

void panguard_policy_active(struct http_request *req)
{
    struct agent_policy policy;
    bool exists = agent_policy_get(worker_of(req)->reader, &req->arena, &policy);

    reply_json(req, 200, panguard_ok(exists ? policy_json(&policy) : json_null()));
}

void panguard_policy_of_agent(struct http_request *req)
{
    struct meta_reader *r = worker_of(req)->reader;
    struct agent_policy policy;
    struct agent agent;

    if (agent_get(r, &req->arena, req->params[0], &agent, NULL) != OK ||
        (strcmp(agent.account, principal_of(req)->name) != 0 && !may(principal_of(req), PERM_AGENT_READ))) {
        reply_refuse(req, ERR_NOT_FOUND, &(struct why){ "agent not found in this account" });
        return;
    }
    int64_t applied_ms = 0;
    if (agent_policy_get(r, &req->arena, &policy))
        applied_ms = policy.created_ms > agent.registered_ms ? policy.created_ms : agent.registered_ms;
    reply_json(req, 200,
               panguard_ok(json_pack("{s:s, s:o, s:o, s:o}", "agentId", agent.uuid, "policyVersion",
                                     panguard_policy_version(req), "rules",
                                     policy.rules ? json_incref(policy.rules) : json_array(), "appliedAt",
                                     api_time(applied_ms))));
}
