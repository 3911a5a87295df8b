/* SPDX-License-Identifier: Apache-2.0 */
/* Bridges the time until migration 80 has written the meaning of older settings into their keys. That
 * migration explains the columns and views. Nothing here has an effect once its rewrites have finished. */
#include "storage/meta/repositories/spelled_out.h"

#include "pantera/base/json.h"
#include "pantera/meta/repositories/repository.h"
#include "storage/meta/sql.h"

const char *repository_config_in_effect(struct meta_reader *r, struct arena *a,
                                        const struct repository_row *row)
{
    const char *config = sql_text(r, a, "SELECT config FROM spelled_repository WHERE id = ?", row->id);

    return config ? config : row->config;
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
                  "json_each(dated_rules) UNION SELECT value FROM json_each(?3) WHERE value ->> 'protect')) "
                  "WHERE repo_id = ?1 AND EXISTS (SELECT 1 FROM unspelled_repository WHERE id = ?1)",
                  repo_id, old_text, json_text(a, json_deep_copy(rules))) == OK);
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
