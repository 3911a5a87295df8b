/* SPDX-License-Identifier: Apache-2.0 */
/* What still refers to the name of a repository (pantera/meta/accounts/name_uses.h). */
#include "pantera/meta/accounts/name_uses.h"

#include "pantera/base/json.h"
#include "storage/meta/accounts/token_end.h"

/* Ends a query, and returns its rows as objects. `keys` names the columns, and ends with NULL. */
static json_t *rows_read(struct sql *q, struct arena *a, const char *const keys[])
{
    json_t *rows = json_in(a, json_array());

    while (sql_row(q)) {
        json_t *row = json_object();
        for (int column = 0; keys[column]; column++)
            json_object_set_new(row, keys[column], json_string(sql_str(q, column, a)));
        json_array_append_new(rows, row);
    }
    sql_end(q);
    return rows;
}

struct name_uses name_uses_find(struct meta_reader *r, struct arena *a, const char *name, int64_t now_ms)
{
    static const char *const named[] = { "name", NULL };
    struct name_uses uses;
    /* A role names repositories at its top, or inside a type of permissions. Deeper keys are images. */
    struct sql *q = sql_query(r,
                              "SELECT DISTINCT r.name FROM role r, json_tree(r.permissions) repo"
                              " WHERE instr(r.permissions, ?1) AND typeof(repo.key) = 'text'"
                              " AND repo.path NOT LIKE '$.%.%' AND instr(repo.key || '/', ?1 || '/') = 1",
                              name);

    uses.roles = rows_read(q, a, named);
    q = sql_query(r, "SELECT name FROM trust_rule, json_each(config, '$.repositories') WHERE key = ?", name);
    uses.trust_rules = rows_read(q, a, named);
    q = sql_read(r, "SELECT user, id, ifnull(label, '') FROM token"
                    " WHERE instr(scope, 'artifacts:' || ?1 || ':')"
                    " AND (user, id) IN (SELECT user, id FROM unrevoked_token "
                    "WHERE kind = 'api' AND valid_until_ms > ?2)");
    sql_with(q, name, now_ms);
    uses.tokens = rows_read(q, a, (const char *const[]){ "user", "id", "label", NULL });
    return uses;
}

bool name_was_given_up(struct meta_reader *r, const char *name, const char *except_project)
{
    return sql_exists(r,
                      "SELECT 1 FROM audit INDEXED BY audit_by_resource WHERE resource = ?"
                      " AND action IN ('repo.move', 'repo.delete')"
                      " AND (old_value ->> '$.project' = ?) IS NOT TRUE LIMIT 1",
                      name, except_project);
}
