/* SPDX-License-Identifier: Apache-2.0 */
/* Records and checks which account a package belongs to (pantera/meta/artifacts/package_owner.h). */
#include "storage/meta/artifacts/package_owner.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/repository.h"
#include "storage/meta/accounts/caller.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/internal.h"

enum { NO_ACCOUNT = -1 };

static meta_may_delete *may_delete;

void meta_set_may_delete(meta_may_delete *judge)
{
    may_delete = judge;
}

struct package {
    struct meta_reader *reader;
    struct arena *arena;
    int64_t repo_id;
    const char *name, *namesake, *registration;
};

struct owner {
    const char *name; /* NULL: anybody can change the package */
    int64_t created_ms, namesake_created_ms;
};

/* NULL: the repository's packages have no owners. */
static const struct package_ownership *ownership_of(struct meta_reader *r, struct arena *a, int64_t repo_id)
{
    const char *type = sql_text(r, a, "SELECT type FROM repository WHERE id = ?", repo_id);
    const struct meta_format *rules = type && !type_is_proxy(type) ? type_rules(type) : NULL;

    return rules ? rules->ownership : NULL;
}

/* False: the package cannot have an owner. */
static bool package_open(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *name,
                         struct package *ret)
{
    const struct package_ownership *ownership = name ? ownership_of(r, a, repo_id) : NULL;

    if (!ownership || !strchr(name, '/'))
        return false;
    *ret = (struct package){ .reader = r,
                             .arena = a,
                             .repo_id = repo_id,
                             .name = name,
                             .namesake = arena_strndup(a, name, strcspn(name, "/")),
                             .registration = ownership->registration_path(a, name) };
    return true;
}

static bool package_open_at(struct txn *t, int64_t repo_id, const char *path, struct package *ret)
{
    const struct package_ownership *ownership = ownership_of(txn_reader(t), txn_arena(t), repo_id);

    return ownership &&
           package_open(txn_reader(t), txn_arena(t), repo_id, ownership->package_of(txn_arena(t), path), ret);
}

/* '0' is the byte after '/'. */
static bool has_files_besides(const struct package *p, const char *path)
{
    return sql_exists(p->reader,
                      "SELECT 1 FROM artifact WHERE repo_id = ?1 AND path > ?2 || '/' AND path < ?2 || '0' "
                      "AND path <> ?4 UNION ALL SELECT 1 FROM artifact WHERE repo_id = ?1 AND path = ?3",
                      p->repo_id, p->name, p->registration, path);
}

/* --- finding the owner --- */

/* The second half of an account's ID, if the account existed at `time_ms` or at the upgrade from 0.8.0. */
static int64_t account_created_ms(const struct package *p, const char *account, int64_t time_ms)
{
    return sql_number(p->reader,
                      "SELECT ifnull((SELECT created_ms FROM user WHERE name = ?1 AND created_ms <= max(?2, "
                      "ifnull((SELECT value FROM counter WHERE name = 'named_owners_until_ms'), 0))), ?3)",
                      account, time_ms, (int64_t)NO_ACCOUNT);
}

static struct owner owner_named(const struct package *p, const char *account, int64_t time_ms)
{
    return (struct owner){ .name = account && *account ? account : NULL,
                           .created_ms = account_created_ms(p, account, time_ms),
                           .namesake_created_ms = account_created_ms(p, p->namesake, time_ms) };
}

static struct owner owner_recorded(const struct package *p)
{
    struct owner owner = { 0 };

    struct sql *q = sql_query(p->reader,
                              "SELECT owner, owner_created_ms, namesake_created_ms FROM package_owner "
                              "WHERE repo_id = ? AND package = ?",
                              p->repo_id, p->name);
    if (sql_row(q))
        owner = (struct owner){ sql_str(q, 0, p->arena), sql_int(q, 1), sql_int(q, 2) };
    sql_end(q);
    return owner;
}

/* Only the namesake can have registered a package. Any of the first 200 versions had a rightful publisher. */
static struct owner owner_from_files(const struct package *p)
{
    struct owner owner = { 0 };

    struct sql *q = sql_query(
        p->reader,
        "SELECT ?4, modified_ms, 0 FROM artifact WHERE repo_id = ?1 AND path = ?3 UNION ALL SELECT * FROM "
        "(SELECT owner, modified_ms, created_ms FROM artifact WHERE repo_id = ?1 AND path > ?2 || '/' "
        "AND path < ?2 || '0' LIMIT 200) ORDER BY 3 LIMIT 1",
        p->repo_id, p->name, p->registration, p->namesake);
    if (sql_row(q))
        owner = owner_named(p, sql_str(q, 0, p->arena), sql_int(q, 1));
    sql_end(q);
    return owner;
}

/* A package whose files have all been deleted is free again. Its record waits for an undo. */
static struct owner owner_get(const struct package *p)
{
    struct owner owner = has_files_besides(p, "") ? owner_recorded(p) : (struct owner){ 0 };

    return owner.name ? owner : owner_from_files(p);
}

static enum err owner_check(const struct package *p, const struct owner *owner, const char *account,
                            struct why *why)
{
    if (!owner->name)
        return OK;
    int64_t created_ms = account_created_ms(p, account, INT64_MAX);
    bool is_owner = strcmp(account, owner->name) == 0 && created_ms == owner->created_ms;
    bool is_namesake = strcmp(account, p->namesake) == 0 && created_ms == owner->namesake_created_ms;
    if (created_ms != NO_ACCOUNT && (is_owner || is_namesake))
        return OK;
    return fail(why, ERR_FORBIDDEN, "'%.100s' belongs to another user", p->name);
}

enum err package_owner_check(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *package,
                             const char *account, struct why *why)
{
    struct package p;

    if (!package_open(r, a, repo_id, package, &p))
        return OK;
    const struct owner owner = owner_get(&p);
    return owner_check(&p, &owner, account, why);
}

/* --- the commit --- */

/* NULL: the server itself runs the operation. */
static const char *caller_text(struct txn *t, const char *key)
{
    return t->trace ? json_string_at(t->trace->envelope, key) : NULL;
}

static enum err caller_check(struct txn *t, const struct package *p, const struct owner *owner,
                             struct why *why)
{
    const char *caller = caller_text(t, "actor");
    unsigned count;

    if (!caller || owner_check(p, owner, caller, NULL) == OK)
        return OK;
    const char **roles = caller_roles(t, caller, &count);
    const char *repo = repository_name_of(p->reader, p->arena, p->repo_id);
    if (may_delete && may_delete(roles, count, caller_text(t, "scope"), repo, p->name))
        return OK;
    return owner_check(p, owner, caller, why);
}

static void owner_record(struct txn *t, const struct package *p, const struct owner *owner)
{
    if (owner->name)
        check(sql_run(t, "INSERT OR REPLACE INTO package_owner VALUES (?, ?, ?, ?, ?)", p->repo_id, p->name,
                      owner->name, owner->created_ms, owner->namesake_created_ms) == OK);
    else
        check(sql_run(t, "DELETE FROM package_owner WHERE repo_id = ? AND package = ?", p->repo_id,
                      p->name) == OK);
}

/* The owner of a package that gets its first file. */
static struct owner owner_first(const struct package *p, const struct owned_write *file)
{
    if (!file->is_restored)
        return owner_named(p, file->publisher, INT64_MAX);
    const struct owner recorded = owner_recorded(p);
    return recorded.name ? recorded : owner_named(p, file->publisher, 0);
}

enum err package_owner_admit(struct txn *t, const struct owned_write *file, struct why *why)
{
    struct package p;

    if (!package_open_at(t, file->repo_id, file->path, &p))
        return OK;
    struct owner owner = owner_get(&p);
    enum err e = caller_check(t, &p, &owner, why);
    if (e != OK)
        return e;
    const char *caller = caller_text(t, "actor");
    if (caller && strcmp(caller, p.namesake) == 0 && strcmp(file->path, p.registration) == 0)
        owner = owner_named(&p, caller, INT64_MAX);
    else if (!has_files_besides(&p, ""))
        owner = owner_first(&p, file);
    owner_record(t, &p, &owner);
    return OK;
}

enum err package_owner_admit_edits(struct txn *t, int64_t repo_id, const json_t *edits, struct why *why)
{
    enum err e = OK;

    for (size_t i = 0; e == OK && i < json_array_size(edits); i++) {
        const char *name = json_string_at(json_array_get(edits, i), "package");
        struct package p;
        if (!package_open(txn_reader(t), txn_arena(t), repo_id, name, &p))
            continue;
        const struct owner owner = owner_get(&p);
        e = caller_check(t, &p, &owner, why);
    }
    return e;
}

void package_owner_copy(struct txn *t, int64_t from_repo_id, int64_t repo_id, const char *path)
{
    struct package original, copy;

    if (!package_open_at(t, repo_id, path, &copy) || has_files_besides(&copy, path) ||
        !package_open_at(t, from_repo_id, path, &original))
        return;
    const struct owner owner = owner_get(&original);
    owner_record(t, &copy, &owner);
}

bool package_owners_forget(struct txn *t, int64_t repo_id)
{
    return sql_run_repeatedly(t,
                              "DELETE FROM package_owner WHERE repo_id = ?1 AND package = "
                              "(SELECT package FROM package_owner WHERE repo_id = ?1)",
                              repo_id);
}
