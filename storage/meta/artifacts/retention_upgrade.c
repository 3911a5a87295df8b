/* SPDX-License-Identifier: Apache-2.0 */
/* An upgrade must not make a saved rule delete more. Where a release has widened the meaning of a key, the
 * repository's row lists what was saved since, and everything else keeps its old meaning:
 *
 *   tag_patterns   since 0.6.0, a `match` like "TAG" or "NAME:TAG" is for tags instead of paths
 *   dated_rules    since 0.8.0, imported files are as old as they were at their source. Until then, runs
 *                  skipped every file that had such a date. Also, `packages` matches a generic file's path */
#include "pantera/base/json.h"
#include "storage/meta/artifacts/retention_internal.h"
#include "storage/meta/sql.h"

/* The patterns in the stored rules of the repository ?1 that match only paths. */
#define OLD_PATTERNS                                                                                         \
    "SELECT j.value ->> 'match' FROM repository r, json_each(r.config, '$.repo.retention') j WHERE r.id = "  \
    "?1 "                                                                                                    \
    "EXCEPT SELECT j.value FROM retention t, json_each(t.tag_patterns) j WHERE t.repo_id = ?1"

bool retention_pattern_is_old(struct meta_reader *r, int64_t repo_id, const char *pattern)
{
    return sql_exists(r, OLD_PATTERNS " INTERSECT SELECT ?2", repo_id, pattern);
}

void retention_patterns_note(struct txn *t, int64_t repo_id, const json_t *old_rules, const json_t *rules)
{
    struct arena *a = txn_arena(t);

    check(
        sql_run(
            t,
            "UPDATE retention SET tag_patterns = (SELECT json_group_array(n.value ->> 'match') "
            "FROM json_each(?3) n WHERE n.value ->> 'match' IN (SELECT value FROM json_each(tag_patterns)) "
            "OR NOT EXISTS (SELECT 1 FROM json_each(?2) o WHERE o.value ->> 'match' = n.value ->> 'match')) "
            "WHERE repo_id = ?1",
            repo_id, json_is_array(old_rules) ? json_text(a, json_deep_copy(old_rules)) : "[]",
            json_text(a, json_deep_copy(rules))) == OK);
}

/* Ignores `except`, because nobody expects a new exception to make a rule delete more. */
static bool is_same_rule(const json_t *left, const json_t *right)
{
    json_t *a = json_deep_copy(left), *b = json_deep_copy(right);

    json_object_del(a, "except");
    json_object_del(b, "except");
    bool is_same = json_equal(a, b);
    json_decref(a);
    json_decref(b);
    return is_same;
}

static bool rules_contain(const json_t *rules, const json_t *rule)
{
    for (size_t i = 0; i < json_array_size(rules); i++)
        if (is_same_rule(json_array_get(rules, i), rule))
            return true;
    return false;
}

/* `text` is a JSON array of rules, or NULL. */
static bool text_contains(const char *text, const json_t *rule)
{
    json_t *rules = text ? json_loads(text, 0, NULL) : NULL;
    bool found = rules_contain(rules, rule);

    json_decref(rules);
    return found;
}

static bool was_saved_since_upgrade(struct meta_reader *r, struct arena *a, int64_t repo_id,
                                    const json_t *rule)
{
    const char *text = sql_text(r, a, "SELECT dated_rules FROM retention WHERE repo_id = ?", repo_id);

    return text_contains(text, rule);
}

bool retention_rule_is_dated(struct meta_reader *r, struct arena *a, int64_t repo_id, const json_t *rule)
{
    const char *stored =
        sql_text(r, a, "SELECT config -> '$.repo.retention' FROM repository WHERE id = ?", repo_id);
    return !text_contains(stored, rule) || was_saved_since_upgrade(r, a, repo_id, rule);
}

void retention_dated_rules_note(struct txn *t, int64_t repo_id, const json_t *old_rules, const json_t *rules)
{
    struct arena *a = txn_arena(t);
    json_t *dated = json_array(), *rule;
    size_t i;

    json_array_foreach (rules, i, rule)
        if (!rules_contain(old_rules, rule) || was_saved_since_upgrade(txn_reader(t), a, repo_id, rule))
            json_array_append(dated, rule);
    check(sql_run(t, "UPDATE retention SET dated_rules = ? WHERE repo_id = ?", json_text(a, dated),
                  repo_id) == OK);
}
