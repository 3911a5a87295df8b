/* SPDX-License-Identifier: Apache-2.0 */
/* Moves grants when a repository is renamed, deleted or restored (repo_grants.h). */
#include "storage/meta/accounts/repo_grants.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/accounts/name_uses.h"
#include "pantera/meta/accounts/project.h"
#include "storage/meta/accounts/scim_account.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/internal.h"
#include "storage/meta/ops.h"

/* False: the table is still a stand-in, which ignores the row. */
static bool former_name_add(struct txn *t, int64_t repo_id, const char *name)
{
    check(sql_run(t, "INSERT INTO former_name (name, repo_id) VALUES (?, ?)", name, repo_id) == OK);
    return sql_changes(t) > 0;
}

static void holder_write(struct txn *t, const struct holder_kind *kind, const char *name, json_t *document)
{
    check(sql_run(t, kind->write, name, json_text(txn_arena(t), json_incref(document))) == OK);
}

bool repo_grants_rename(struct txn *t, int64_t repo_id, const char *name, const char *new_name)
{
    struct arena *a = txn_arena(t);

    if (!former_name_add(t, repo_id, name))
        return false;
    for (const struct holder_kind *kind = holder_kinds; kind->name; kind++)
        for (const struct holder *h = holders_find(txn_reader(t), a, kind, name); h->name; h++) {
            kind->give(a, h->document, new_name, h->grants);
            holder_write(t, kind, h->name, h->document);
        }
    return true;
}

/* --- deleting --- */

/* If a user has several levels, the highest one counts. */
static void project_suspend(struct txn *t, int64_t repo_id, const char *project)
{
    struct arena *a = txn_arena(t);
    struct project_member *members;
    unsigned count;

    project_members(txn_reader(t), a, project, &members, &count);
    for (unsigned i = 0; i < count; i++)
        check(sql_run(t,
                      "INSERT INTO dormant_grant VALUES (?1, '" HOLDER_MEMBER "', ?2, ?3) "
                      "ON CONFLICT DO UPDATE SET grants = max(0 + grants, ?3)",
                      repo_id, members[i].user, (int64_t)members[i].level) == OK);
    const char **registries = project_repositories(txn_reader(t), a, project, &count);
    for (unsigned i = 0; i < count; i++)
        check(sql_run(t,
                      "INSERT INTO dormant_grant SELECT ?, '" HOLDER_REGISTRY "', id, 'true' "
                      "FROM repository WHERE name = ?",
                      repo_id, registries[i]) == OK);
}

static void facts_keep(struct txn *t, int64_t repo_id)
{
    check(sql_run(t,
                  "INSERT INTO dormant_grant SELECT id, '" FACT_TYPE "', type, 'true' FROM repository "
                  "WHERE id = ?1 UNION ALL SELECT r.id, '" FACT_SOURCE
                  "', m.source, 'true' FROM repository r "
                  "JOIN object_mark m USING (name, created_ms) WHERE r.id = ?1 AND m.kind = 'repository'",
                  repo_id) == OK);
}

void repo_grants_suspend(struct txn *t, int64_t repo_id, const char *name)
{
    struct arena *a = txn_arena(t);

    if (!former_name_add(t, repo_id, name))
        return;
    for (const struct holder_kind *kind = holder_kinds; kind->name; kind++)
        for (const struct holder *h = holders_find(txn_reader(t), a, kind, name); h->name; h++) {
            const char *object = kind->object ? sql_text(t, a, kind->object, h->name) : h->name;
            if (object_is_managed(t, kind->name, object))
                continue;
            holder_write(t, kind, h->name, h->document);
            check(sql_run(t, "INSERT OR REPLACE INTO dormant_grant VALUES (?, ?, ?, ?)", repo_id, kind->name,
                          h->name, json_text(a, json_incref(h->grants))) == OK);
        }
    project_suspend(t, repo_id, name);
    facts_keep(t, repo_id);
}

/* `find` selects the id and the type of each provider that names ?1. Returns such a type, or NULL. */
static const char *unmanaged_provider(struct txn *t, const char *find, const char *name)
{
    struct sql *q = sql_query(t, find, name);
    const char *type = NULL;

    while (!type && sql_row(q))
        if (!object_is_managed(t, HOLDER_PROVIDER, sql_str(q, 0, NULL)))
            type = sql_str(q, 1, txn_arena(t));
    sql_end(q);
    return type;
}

enum err role_deletion_check(struct txn *t, const char *role, struct why *why)
{
    const char *provider =
        unmanaged_provider(t,
                           "SELECT id, type FROM auth_provider WHERE config ->> '$.\"default-role\"' = ?1 OR "
                           "EXISTS (SELECT 1 FROM json_tree(config, '$.\"group-roles\"') WHERE atom = ?1)",
                           role);

    return provider ? fail(why, ERR_CONFLICT,
                           "the sign-in provider '%s' assigns the role '%.80s'; remove the role from its "
                           "'group-roles' and 'default-role' first",
                           provider, role)
                    : OK;
}

enum err account_deletion_check(struct txn *t, const char *account, struct why *why)
{
    const char *provider =
        unmanaged_provider(t, "SELECT id, type FROM auth_provider WHERE " SCIM_ACCOUNT " = ?1", account);

    return provider ? fail(why, ERR_CONFLICT,
                           "'%.80s' is the 'scim-account' of the sign-in provider '%s'; change that setting "
                           "first, or disable the account",
                           account, provider)
                    : OK;
}

/* --- reviving --- */

static void holder_revive(struct txn *t, const struct holder_kind *kind, const char *holder,
                          const json_t *grants, const char *repo)
{
    struct arena *a = txn_arena(t);
    const char *stored = sql_text(t, a, kind->read, holder);

    if (!stored)
        return;
    json_t *document = json_in(a, json_loads(stored, 0, NULL));
    kind->give(a, document, repo, grants);
    holder_write(t, kind, holder, document);
}

static void member_revive(struct txn *t, const char *project, const char *user, int64_t level)
{
    check(project_repo_add(t, project, project, NULL) == OK);
    check(sql_run(
              t,
              "INSERT INTO user_role (user, role) SELECT ?2, 'project/' || ?1 || '/' || ?3 WHERE NOT EXISTS "
              "(SELECT 1 FROM user_role WHERE user = ?2 AND instr(role, 'project/' || ?1 || '/') = 1)",
              project, user, project_levels[level]) == OK);
}

static void registry_revive(struct txn *t, const char *project, const char *id)
{
    const char *registry = sql_text(t, txn_arena(t), "SELECT name FROM repository WHERE id = ?", id);

    if (registry)
        check(project_repo_add(t, project, registry, NULL) == OK);
}

void repo_grants_revive(struct txn *t, int64_t deleted_id, const char *name)
{
    enum { KIND, HOLDER, GRANTS };
    struct arena *a = txn_arena(t);

    /* A repository of another type is not a project. */
    bool has_its_type = sql_exists(t,
                                   "SELECT 1 FROM dormant_grant JOIN repository r ON holder = r.type "
                                   "WHERE repo_id = ? AND kind = '" FACT_TYPE "' AND r.name = ?",
                                   deleted_id, name);
    struct sql *q =
        sql_query(t, "SELECT kind, holder, grants FROM dormant_grant WHERE repo_id = ?", deleted_id);
    while (sql_row(q)) {
        const char *kind = sql_str(q, KIND, a), *holder = sql_str(q, HOLDER, a);
        bool is_provider = strcmp(kind, HOLDER_PROVIDER) == 0;
        if (has_its_type && strcmp(kind, HOLDER_MEMBER) == 0)
            member_revive(t, name, holder, sql_int(q, GRANTS));
        else if (has_its_type && strcmp(kind, HOLDER_REGISTRY) == 0)
            registry_revive(t, name, holder);
        else if (has_its_type && is_provider) /* It needs the project's roles, even without members. */
            check(project_repo_add(t, name, name, NULL) == OK);
        if (holder_kind_find(kind) && (has_its_type || !is_provider))
            holder_revive(t, holder_kind_find(kind), holder,
                          json_in(a, json_loads(sql_str(q, GRANTS, NULL), 0, NULL)), name);
    }
    sql_end(q);
    check(sql_run(t, "DELETE FROM dormant_grant WHERE repo_id = ?", deleted_id) == OK);
    check(sql_run(t,
                  "UPDATE former_name SET repo_id = r.id FROM repository r "
                  "WHERE repo_id = ?1 AND r.name = ?2 AND r.id <> ?1",
                  deleted_id, name) == OK);
    t->has_unlisted_change = true;
}

/* The API has checked that the caller may revive the grants of this very repository. */
void repo_grants_inherit(struct txn *t, const json_t *put_args, int64_t found_id)
{
    const char *name = arg_text(put_args, "name");
    int64_t deleted_id = arg_int(put_args, "revives", 0);

    if (!deleted_id || arg_int(put_args, "revives_into", 0) != found_id ||
        deleted_id != dormant_namesake(txn_reader(t), txn_arena(t), name, txn_now(t)))
        return;
    const json_t *revived = dormant_uses_find(txn_reader(t), txn_arena(t), name, txn_now(t));
    repo_grants_revive(t, deleted_id, name);
    audit_append_own(t, "repo.revive_grants", "repository", name, revived);
}

/* --- revoking --- */

bool dormant_grants_drop(struct txn *t, const char *kind, const char *holder)
{
    check(sql_run(t, "DELETE FROM dormant_grant WHERE kind = ? AND holder = ?", kind, holder) == OK);
    if (sql_changes(t) == 0)
        return false;
    t->has_unlisted_change = true;
    return true;
}

bool dormant_grants_replace(struct txn *t, const json_t *args, const char *kind, const char *holder)
{
    const json_t *request = json_object_get(args, "_object");
    bool replaces = !arg_text(request, "if_match") || arg_text(request, "source");

    return replaces && dormant_grants_drop(t, kind, holder);
}
