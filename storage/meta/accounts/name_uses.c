/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the active and the dormant grants of a repository (pantera/meta/accounts/name_uses.h). */
#include "pantera/meta/accounts/name_uses.h"

#include "pantera/base/json.h"
#include "pantera/meta/accounts/project.h"
#include "pantera/meta/accounts/token_limit.h"
#include "storage/meta/accounts/repo_grants.h"
#include "storage/meta/sql.h"

static json_t *list_add(json_t *uses, const char *key)
{
    json_object_set_new(uses, key, json_array());
    return json_object_get(uses, key);
}

static void name_add(json_t *list, const char *name)
{
    json_array_append_new(list, json_pack("{s:s}", "name", name));
}

json_t *name_uses_find(struct meta_reader *r, struct arena *a, const char *name, int64_t now_ms)
{
    int64_t repo_id = sql_number(r, "SELECT id FROM repository WHERE name = ?", name);
    json_t *uses = json_in(a, json_object());
    struct project_member *members;
    unsigned count;

    for (const struct holder_kind *kind = holder_kinds; kind->name; kind++) {
        json_t *list = list_add(uses, kind->plural);
        for (const struct holder *holder = holders_find(r, a, kind, name); holder->name; holder++)
            name_add(list, holder->name);
    }
    json_t *list = list_add(uses, "members");
    project_members(r, a, name, &members, &count);
    for (unsigned i = 0; i < count; i++)
        name_add(list, members[i].user);
    list = list_add(uses, "tokens");
    if (repo_id)
        json_array_extend(list, tokens_limited_to(r, a, repo_id, name, now_ms));
    return uses;
}

static void dormant_holders_add(struct meta_reader *r, int64_t repo_id, const char *kind, json_t *list)
{
    struct sql *q =
        sql_query(r, "SELECT holder FROM dormant_grant WHERE repo_id = ? AND kind = ?", repo_id, kind);

    while (sql_row(q))
        name_add(list, sql_str(q, 0, NULL));
    sql_end(q);
}

json_t *dormant_uses_find(struct meta_reader *r, struct arena *a, const char *name, int64_t now_ms)
{
    int64_t repo_id = deleted_namesake(r, name);
    json_t *uses = json_in(a, json_object());

    for (const struct holder_kind *kind = holder_kinds; kind->name; kind++)
        dormant_holders_add(r, repo_id, kind->name, list_add(uses, kind->plural));
    dormant_holders_add(r, repo_id, HOLDER_MEMBER, list_add(uses, "members"));
    json_t *tokens = list_add(uses, "tokens");
    if (repo_id)
        json_array_extend(tokens, tokens_limited_to(r, a, repo_id, name, now_ms));
    return uses;
}

int64_t name_last_holder(struct meta_reader *r, const char *name)
{
    return sql_number(r, "SELECT repo_id FROM former_name WHERE name = ? ORDER BY seq DESC LIMIT 1", name);
}

int64_t deleted_namesake(struct meta_reader *r, const char *name)
{
    return sql_number(r,
                      "SELECT ?1 WHERE NOT EXISTS (SELECT 1 FROM repository WHERE id = ?1) "
                      "AND ?2 = (SELECT name FROM former_name WHERE repo_id = ?1 ORDER BY seq DESC LIMIT 1)",
                      name_last_holder(r, name), name);
}

const char *role_permissions_revived(struct meta_reader *r, struct arena *a, const char *role,
                                     int64_t deleted_id, const char *name)
{
    const struct holder_kind *kind = holder_kind_find(HOLDER_ROLE);
    const char *stored = sql_text(r, a, kind->read, role);
    const char *dormant = sql_text(
        r, a,
        "SELECT grants FROM dormant_grant WHERE repo_id = ? AND kind = '" HOLDER_ROLE "' AND holder = ?",
        deleted_id, role);
    json_t *permissions = json_loads(stored ? stored : "{}", 0, NULL);

    if (sql_exists(r, "SELECT 1 FROM repository WHERE name = ?",
                   name)) /* These are for another repository. */
        kind->take(permissions, name, json_in(a, json_array()));
    if (dormant)
        kind->give(a, permissions, name, json_in(a, json_loads(dormant, 0, NULL)));
    return json_text(a, permissions);
}

bool name_was_given_up(struct meta_reader *r, const char *name, const char *except_project)
{
    return sql_exists(r,
                      "SELECT 1 FROM audit INDEXED BY audit_by_resource WHERE resource = ?"
                      " AND action IN ('repo.move', 'repo.delete')"
                      " AND (old_value ->> '$.project' = ?) IS NOT TRUE LIMIT 1",
                      name, except_project);
}
