/* SPDX-License-Identifier: Apache-2.0 */
/* Bridges the time until migration 80 has written the meaning of older settings into their keys. That
 * migration explains the columns and views. Nothing here has an effect once its rewrites have finished. */
#include "storage/meta/repositories/spelled_out.h"

#include "pantera/base/json.h"
#include "pantera/base/release.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/repositories/repository.h"
#include "storage/meta/artifacts/retention_internal.h"
#include "storage/meta/sql.h"

const char *repository_config_in_effect(struct meta_reader *r, struct arena *a,
                                        const struct repository_row *row)
{
    const char *config =
        sql_text(r, a, "SELECT config_unseal(config) FROM spelled_repository WHERE id = ?", row->id);

    return config ? config : row->config;
}

/* Ignores `except`, like the view unspelled_rule. */
static bool rules_contain(struct arena *a, const json_t *rules, const json_t *rule)
{
    json_t *wanted = json_in(a, json_deep_copy(rule)), *candidates = json_in(a, json_deep_copy(rules));
    json_t *candidate;
    size_t i;

    json_object_del(wanted, "except");
    json_array_foreach (candidates, i, candidate) {
        json_object_del(candidate, "except");
        if (json_equal(candidate, wanted))
            return true;
    }
    return false;
}

static json_t *rules_parse(struct arena *a, const char *text)
{
    return text ? json_in(a, json_loads(text, 0, NULL)) : NULL;
}

/* The keys that the view spelled_rule will add, after spelled_out_note_rules has noted the rule. */
static json_t *implied_keys(struct meta_reader *r, struct arena *a, const struct retention *t,
                            const json_t *dated_rules, const json_t *rule)
{
    const char *pattern = json_string_at(rule, "match");
    json_t *keys = json_in(a, json_object());

    if (rules_contain(a, dated_rules, rule)) {
        json_object_set_new(keys, "include_imported", json_true());
        if (json_object_get(rule, "packages") &&
            sql_exists(r, "SELECT 1 FROM repository WHERE id = ? AND type IN ('file', 'file-proxy')",
                       t->repo_id))
            json_object_set_new(keys, "package_paths", json_true());
    }
    if (pattern && type_has_parts(t->type) && glob_is_for_tags(pattern)) {
        bool is_for_paths = sql_exists(r,
                                       "SELECT 1 FROM unspelled_rule WHERE repo_id = ? "
                                       "AND rule ->> 'match' = ? AND match_on = 'paths'",
                                       t->repo_id, pattern);
        json_object_set_new(keys, "match_on", json_string(is_for_paths ? "paths" : "tags"));
    }
    return keys;
}

json_t *spelled_out_draft(struct meta_reader *r, struct arena *a, const struct retention *t,
                          const json_t *draft)
{
    json_t *rules = json_in(a, json_deep_copy(draft)), *rule;
    size_t i;

    if (!sql_exists(r, "SELECT 1 FROM counter WHERE name = 'last_repository_of_0_5'"))
        return rules;
    const char *dated = sql_text(r, a,
                                 "SELECT json_group_array(json(rule)) FROM unspelled_rule "
                                 "WHERE repo_id = ? AND is_dated",
                                 t->repo_id);
    const json_t *dated_rules = rules_parse(a, dated);
    json_array_foreach (rules, i, rule)
        json_object_update_missing(rule, implied_keys(r, a, t, dated_rules, rule));
    return rules;
}

const char *spelled_out_key_condition(struct meta_reader *r)
{
    return meta_reader_schema(r) < meta_schema_known() ? " after the upgrade is finalized" : "";
}

/* The leader saves the rules, and any node can become the leader before that. */
void spelled_out_warn(struct meta_reader *r, struct arena *a, const struct retention *t, json_t *warnings)
{
    const char *previous = release_for_schema(SCHEMA_FLOOR);
    const json_t *rule;
    size_t i;

    if (meta_reader_schema(r) >= meta_schema_known() ||
        !sql_exists(r, "SELECT 1 FROM node WHERE version = ? AND id NOT IN (SELECT id FROM excluded_member)",
                    previous))
        return;
    const json_t *saved = rules_parse(
        a, sql_text(r, a, "SELECT config -> '$.repo.retention' FROM spelled_repository WHERE id = ?",
                    t->repo_id));
    json_array_foreach (t->given, i, rule)
        if (!json_flag_at(rule, "protect") && !rules_contain(a, saved, rule))
            json_array_append_new(
                warnings,
                json_sprintf(
                    "retention rule %zu: a node still runs %s. If that node is the leader when you save "
                    "the rule, the rule also deletes imported versions, and \"packages\" also "
                    "matches the paths of generic files. Read the preview again after saving",
                    i + 1, previous));
}

/* Neither release updates dated_rules when all rules are removed, so it can list rules that are gone. */
static const char *dated_rules_remaining(struct txn *t, int64_t repo_id, const json_t *old_rules)
{
    struct arena *a = txn_arena(t);
    const json_t *listed =
        rules_parse(a, sql_text(t, a, "SELECT dated_rules FROM retention WHERE repo_id = ?", repo_id));
    json_t *remaining = json_array(), *rule;
    size_t i;

    json_array_foreach (listed, i, rule)
        if (rules_contain(a, old_rules, rule))
            json_array_append(remaining, rule);
    return json_text(a, remaining);
}

/* 0.8.0 would take an unlisted pattern for a path, and let an unlisted `protect` rule protect less. */
void spelled_out_note_rules(struct txn *t, int64_t repo_id, const json_t *old_rules, const json_t *rules)
{
    struct arena *a = txn_arena(t);
    const char *old_text = json_is_array(old_rules) ? json_text(a, json_deep_copy(old_rules)) : "[]";

    check(sql_run(t,
                  "UPDATE retention SET "
                  "tag_patterns = (SELECT json_group_array(n.value ->> 'match') FROM json_each(?3) n "
                  "WHERE n.value ->> 'match' IN (SELECT value FROM json_each(tag_patterns)) OR NOT EXISTS "
                  "(SELECT 1 FROM json_each(?2) o WHERE o.value ->> 'match' = n.value ->> 'match')), "
                  "dated_rules = (SELECT json_group_array(json(value)) FROM (SELECT value FROM "
                  "json_each(?4) UNION SELECT value FROM json_each(?3) WHERE value ->> 'protect')) "
                  "WHERE repo_id = ?1 AND EXISTS (SELECT 1 FROM unspelled_repository WHERE id = ?1)",
                  repo_id, old_text, json_text(a, json_deep_copy(rules)),
                  dated_rules_remaining(t, repo_id, old_rules)) == OK);
}

/* If nothing records whether a pattern was for tags or paths, 0.8.0 would choose one. A repository that
 * moves back between the two rewrites would miss both. */
enum err spelled_out_restore_check(struct txn *t, int64_t repo_id, struct why *why)
{
    if (!sql_exists(t,
                    "SELECT 1 FROM unspelled_rule WHERE repo_id = ? AND match_on = 'unknown' "
                    "UNION ALL SELECT 1 FROM rewrite WHERE name = 'rules of deleted repositories'",
                    repo_id))
        return OK;
    return fail(why, ERR_CONFLICT,
                "this repository can be restored once the upgrade has converted its settings, so finish the "
                "upgrade first: see `pantera cluster status`");
}

/* This has the condition of the rewrite "first retention of images". */
bool spelled_out_wait_is_pending(struct meta_reader *r, int64_t repo_id)
{
    struct sql *q =
        sql_query(r,
                  "SELECT type FROM unspelled_repository WHERE id = ? "
                  "AND (SELECT value FROM counter WHERE name = 'retention_upgraded_ms') + 86400000 "
                  "> (SELECT value FROM counter WHERE name = 'settled_ms')",
                  repo_id);
    bool is_pending = sql_row(q) && type_has_parts(sql_str(q, 0, NULL));

    sql_end(q);
    return is_pending;
}
