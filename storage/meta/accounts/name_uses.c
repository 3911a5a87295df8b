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
    int64_t repo_id = dormant_namesake(r, a, name, now_ms);
    json_t *uses = json_in(a, json_object());

    for (const struct holder_kind *kind = holder_kinds; kind->name; kind++)
        dormant_holders_add(r, repo_id, kind->name, list_add(uses, kind->plural));
    dormant_holders_add(r, repo_id, HOLDER_MEMBER, list_add(uses, "members"));
    json_t *tokens = list_add(uses, "tokens");
    if (repo_id)
        json_array_extend(tokens, tokens_limited_to(r, a, repo_id, name, now_ms));
    return uses;
}

bool grants_follow_renames(struct meta_reader *r)
{
    return sql_exists(r, "SELECT 1 FROM pragma_table_list('former_name') WHERE schema = 'main'");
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

int64_t dormant_namesake(struct meta_reader *r, struct arena *a, const char *name, int64_t now_ms)
{
    if (!name_last_holder(r, name))
        return 0;
    return sql_number(
        r,
        "SELECT repo_id FROM former_name f WHERE name = ?1 "
        "AND NOT EXISTS (SELECT 1 FROM repository WHERE id = f.repo_id) "
        "AND seq = (SELECT max(seq) FROM former_name WHERE repo_id = f.repo_id) "
        "AND (repo_id IN (SELECT value FROM json_each(?2)) OR EXISTS (SELECT 1 FROM dormant_grant "
        "WHERE repo_id = f.repo_id AND kind NOT IN ('" FACT_TYPE "', '" FACT_SOURCE "'))) "
        "ORDER BY seq DESC LIMIT 1",
        name, json_text(a, json_incref(token_limits_moved(r, a, now_ms))));
}

bool deleted_was_managed_by(struct meta_reader *r, int64_t deleted_id, const char *source)
{
    return sql_exists(
        r, "SELECT 1 FROM dormant_grant WHERE repo_id = ? AND kind = '" FACT_SOURCE "' AND holder = ?",
        deleted_id, source);
}

bool name_was_created_by(struct meta_reader *r, const char *name, const char *user)
{
    return sql_exists(r,
                      "SELECT 1 FROM repository r WHERE name = ? AND created_by = ? "
                      "AND NOT EXISTS (SELECT 1 FROM former_name WHERE repo_id = r.id AND name <> r.name)",
                      name, user);
}

struct dormant_grant *dormant_grants_of(struct meta_reader *r, struct arena *a, const char *kind,
                                        const char *holder)
{
    struct dormant_grant *grants = NULL;
    unsigned count = 0;

    struct sql *q =
        sql_query(r,
                  "SELECT repo_id, ifnull((SELECT name FROM former_name WHERE repo_id = d.repo_id "
                  "ORDER BY seq DESC LIMIT 1), '') FROM dormant_grant d WHERE kind = ? AND holder = ?",
                  kind, holder);
    while (sql_row(q)) {
        grants = arena_grow(a, grants, count, sizeof *grants);
        grants[count++] = (struct dormant_grant){ sql_int(q, 0), sql_str(q, 1, a) };
    }
    sql_end(q);
    grants = arena_grow(a, grants, count, sizeof *grants);
    grants[count] = (struct dormant_grant){ 0 };
    return grants;
}

int64_t dormant_level(struct meta_reader *r, int64_t deleted_id, const char *user)
{
    return sql_number(
        r, "SELECT grants FROM dormant_grant WHERE repo_id = ? AND kind = '" HOLDER_MEMBER "' AND holder = ?",
        deleted_id, user);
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
