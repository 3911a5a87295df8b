/* SPDX-License-Identifier: Apache-2.0 */
/* Storage aliases. The API checks the configuration first (blob_store_check);
 * the checks here depend on other rows. */
#include "pantera/meta/repositories/alias.h"

#include <stdio.h>
#include <string.h>

#include "pantera/base/buf.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/blob.h"
#include "pantera/meta/repositories/store_objects.h"
#include "pantera/meta/repositories/store_usage.h"
#include "pantera/meta/secret.h"
#include "storage/meta/artifacts/deletion.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"
#include "storage/meta/repositories/storage_key.h"

#define COLUMNS "repo, name, config, created_ms, updated_ms, deleted_ms"

const char *alias_store(struct arena *a, int64_t repo_id, const char *name)
{
    return repo_id ? arena_printf(a, "%lld/%s", (long long)repo_id, name) : arena_strdup(a, name);
}

const char *alias_aad(struct arena *a, const char *store)
{
    return arena_printf(a, "storage_alias:%s", store);
}

static const char *scope_of(struct arena *a, int64_t repo_id)
{
    return repo_id ? arena_printf(a, "%lld", (long long)repo_id) : "";
}

static void row_read(struct sql *q, struct arena *a, struct alias_row *ret)
{
    ret->repo = sql_str(q, 0, a);
    ret->name = sql_str(q, 1, a);
    ret->config = sql_str(q, 2, a);
    ret->created_ms = sql_int(q, 3);
    ret->updated_ms = sql_int(q, 4);
    ret->is_deleted = !sql_null(q, 5);
}

enum err alias_get(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *name,
                   struct alias_row *ret)
{
    struct sql *q = sql_read(r, "SELECT " COLUMNS " FROM storage_alias "
                                "WHERE repo = ? AND name = ? AND deleted_ms IS NULL");
    bool found;

    sql_bind(q, "ss", scope_of(a, repo_id), name);
    if ((found = sql_row(q)))
        row_read(q, a, ret);
    sql_end(q);
    return found ? OK : ERR_NOT_FOUND;
}

enum err alias_of_store(struct meta_reader *r, struct arena *a, const char *store, struct alias_row *ret)
{
    struct sql *q = sql_read(r, "SELECT " COLUMNS " FROM storage_alias WHERE repo = ? AND name = ?");
    const char *slash = strchr(store, '/'); /* never in a name */
    bool found;

    sql_bind(q, "ss", slash ? arena_strndup(a, store, (size_t)(slash - store)) : "",
             slash ? slash + 1 : store);
    if ((found = sql_row(q)))
        row_read(q, a, ret);
    sql_end(q);
    return found ? OK : ERR_NOT_FOUND;
}

json_t *alias_config_open(struct meta_reader *r, const struct seal_key *key, const char *store)
{
    struct alias_row row;
    struct arena a;

    arena_init(&a);
    json_t *config = alias_of_store(r, &a, store, &row) == OK ? json_loads(row.config, 0, NULL) : NULL;
    if (secrets_unseal(&a, key, alias_aad(&a, store), config, NULL) != OK) {
        json_decref(config);
        config = NULL;
    }
    arena_release(&a);
    return config;
}

void alias_list(struct meta_reader *r, struct arena *a, int64_t repo_id, struct alias_row **ret,
                unsigned *ret_count)
{
    struct sql *q;
    unsigned n = 0, capacity;

    sql_snapshot_begin(r);
    q = sql_read(r, "SELECT count(*) FROM storage_alias WHERE repo = ?");
    sql_bind(q, "s", scope_of(a, repo_id));
    capacity = sql_row(q) ? (unsigned)sql_int(q, 0) : 0;
    sql_end(q);
    *ret = arena_alloc(a, (capacity + 1) * sizeof **ret);
    q = sql_read(r, "SELECT " COLUMNS " FROM storage_alias "
                    "WHERE repo = ? AND deleted_ms IS NULL ORDER BY name");
    sql_bind(q, "s", scope_of(a, repo_id));
    while (n < capacity && sql_row(q))
        row_read(q, a, &(*ret)[n++]);
    sql_end(q);
    sql_snapshot_end(r);
    *ret_count = n;
}

void alias_stores(struct meta_reader *r, struct arena *a, const char ***ret, unsigned *ret_count)
{
    struct sql *q = sql_read(r, "SELECT CASE repo WHEN '' THEN name ELSE repo || '/' || name END "
                                "FROM storage_alias ORDER BY 1");
    unsigned n = 0;

    *ret = NULL;
    while (sql_row(q)) {
        *ret = arena_grow(a, *ret, n, sizeof **ret);
        (*ret)[n++] = sql_str(q, 0, a);
    }
    sql_end(q);
    *ret_count = n;
}

bool alias_first_usable(struct meta_reader *r, bool must_be_shared, char ret[ALIAS_NAME_BYTES])
{
    struct sql *q =
        sql_query(r,
                  "SELECT name FROM storage_alias s WHERE repo = '' AND deleted_ms IS NULL "
                  "AND (NOT ? OR config ->> '$.type' <> 'fs' OR config ->> '$.shared') "
                  "AND (name = 'default' OR EXISTS (SELECT 1 FROM repository WHERE storage = s.name)) "
                  "ORDER BY name = 'default' DESC, created_ms, name LIMIT 1",
                  (int64_t)must_be_shared);
    bool found = sql_row(q);

    if (found)
        snprintf(ret, ALIAS_NAME_BYTES, "%s", sql_str(q, 0, NULL));
    sql_end(q);
    return found;
}

unsigned alias_main_buckets(struct meta_reader *r, struct arena *a, const char **ret, unsigned limit)
{
    struct sql *q = sql_read(
        r, "SELECT name FROM storage_alias "
           "LEFT JOIN (SELECT storage, count(*) AS users FROM repository GROUP BY storage) ON storage = name "
           "WHERE repo = '' AND deleted_ms IS NULL AND json_extract(config, '$.type') <> 'fs' "
           "AND (name = 'default' OR users > 0) ORDER BY name = 'default' DESC, users DESC, name LIMIT ?");
    unsigned count = 0;

    sql_bind(q, "i", (int64_t)limit);
    while (sql_row(q))
        ret[count++] = sql_str(q, 0, a);
    sql_end(q);
    return count;
}

/* --- operations --- */

/* Returns the previous configuration or NULL. *ret_hidden: the alias has been deleted. */
static json_t *config_before(struct txn *t, const char *scope, const char *name, bool *ret_hidden)
{
    struct sql *q = sql_txn(t, "SELECT config, deleted_ms FROM storage_alias "
                               "WHERE repo = ? AND name = ?");
    json_t *config = NULL;

    *ret_hidden = false;
    sql_bind(q, "ss", scope, name);
    if (sql_row(q)) {
        config = json_loads(sql_str(q, 0, txn_arena(t)), 0, NULL);
        *ret_hidden = !sql_null(q, 1);
    }
    sql_end(q);
    return config;
}

static enum err emptiness_check(struct txn *t, const char *store, struct why *why)
{
    if (store_has_blobs(t, store))
        return fail(why, ERR_CONFLICT, "Cannot move alias '%s': artifacts are stored in it", store);
    if (session_in_store(t, store))
        return fail(why, ERR_CONFLICT,
                    "Cannot move alias '%s': uploads to it are in progress; try again later", store);
    if (sql_exists(t, "SELECT 1 FROM garbage WHERE store = ? LIMIT 1", store))
        return fail(why, ERR_CONFLICT,
                    "Cannot move alias '%s': deleted artifacts in it are still "
                    "being collected; try again later",
                    store);
    return OK;
}

static enum err stamp_check(struct txn *t, const char *store, const char *stamp, struct why *why)
{
    if (sql_exists(t, "SELECT 1 FROM job WHERE state = 'running' AND kind IN ('check', 'relocate')"))
        return fail(why, ERR_CONFLICT,
                    "the storage was not changed, because a check or a relocation is running, which can add "
                    "objects to it. Try again when the job has ended");
    if (strcmp(stamp, store_objects_stamp(txn_reader(t), txn_arena(t), store)) != 0)
        return fail(why, ERR_CONFLICT,
                    "the storage was not changed, because it was written to, or a node started, while the "
                    "new address was being checked. Pause uploads, copy the new objects, and try again");
    return OK;
}

/* Deletions that exceed the budget stay listed, and their files count as lost. */
static enum err deleted_files_leave(struct txn *t, const char *store, struct why *why)
{
    int64_t count = 0;

    if (!store_is_spare(txn_reader(t), store))
        return fail(why, ERR_CONFLICT, "the storage was not changed, because it has files again");
    (void)deletions_give_way(t, store, &count);
    return OK;
}

/* An alias can point to another place if it is empty, or if the caller has found its objects there. Deletes
 * the reserved keys, so that uploads in progress fail and start again. */
static enum err relocate(struct txn *t, const char *store, const json_t *args, struct why *why)
{
    const char *stamp = arg_text(args, "checked_stamp");
    enum err e = stamp ? stamp_check(t, store, stamp, why) : emptiness_check(t, store, why);

    if (e == OK && json_flag_at(args, "leaves_deleted"))
        e = deleted_files_leave(t, store, why);
    if (e == OK)
        check(!sql_do(t, "DELETE FROM upload WHERE store = ?", "s", store));
    return e;
}

/* Changes nothing but the configuration, so it also works for a deleted alias or repository, whose objects
 * the collector must not delete in the old folder. */
static void home_follow(struct txn *t, const char *scope, const char *name, json_t *config)
{
    char *text = json_dumps(config, JSON_COMPACT | JSON_SORT_KEYS);

    check(text != NULL);
    check(!sql_do(t, "UPDATE storage_alias SET config = ?, updated_ms = ? WHERE repo = ? AND name = ?",
                  "siss", text, txn_now(t), scope, name));
    free(text);
}

enum err op_alias_put(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    struct arena *a = txn_arena(t);
    int64_t repo_id = arg_int(args, "repo_id", 0);
    const char *name = arg_text(args, "name"), *scope = scope_of(a, repo_id), *store;
    json_t *config = json_deep_copy(json_object_get(args, "config")), *old = NULL;
    char *text = NULL;
    bool hidden;
    enum err e = OK;

    if (!name || !name_valid(name) || !json_is_object(config)) {
        e = fail(why, ERR_BAD_REQUEST, "alias.put: bad arguments");
        goto out;
    }
    if (json_is_true(json_object_get(args, "follows_home"))) {
        home_follow(t, scope, name, config);
        goto out;
    }
    store = alias_store(a, repo_id, name);
    if (repo_id) {
        struct sql *q = sql_txn(t, "SELECT 1 FROM repository WHERE id = ?");
        sql_bind(q, "i", repo_id);
        e = sql_row(q) ? OK : fail(why, ERR_NOT_FOUND, "Repository not found");
        sql_end(q);
        if (e)
            goto out;
    }
    old = config_before(t, scope, name, &hidden);
    if (!old && (e = typed_name_check(name, why)))
        goto out;
    if (old && !blob_same_location(old, config) && (e = relocate(t, store, args, why)))
        goto out;
    e = secrets_seal(a, txn_seal_key(t), alias_aad(a, store), config, old, why);
    if (e)
        goto out;
    storage_key_replaced(t, store, old, config, json_is_true(json_object_get(args, "from_settings")));
    text = json_dumps(config, JSON_COMPACT | JSON_SORT_KEYS);
    check(text != NULL);
    check(!sql_do(t,
                  "INSERT INTO storage_alias (repo, name, config, created_ms, updated_ms) "
                  "VALUES (?, ?, ?, ?, ?) ON CONFLICT (repo, name) DO UPDATE SET "
                  "config = excluded.config, updated_ms = excluded.updated_ms, "
                  "deleted_ms = NULL",
                  "sssii", scope, name, text, txn_now(t), txn_now(t)));
    *ret_result = json_pack("{s:b}", "created", !old || hidden);
out:
    free(text);
    json_decref(config);
    json_decref(old);
    return e;
}

static const char *name_for_caller(struct txn *t, const json_t *args, const char *repo)
{
    return caller_hidden(t, args, &repo, 1) ? "(hidden)" : repo;
}

/* The repositories that use the alias: "maven-central, npm-local". A repository with its own alias
 * of that name does not use the global one. */
static const char *users_of(struct txn *t, const json_t *args, int64_t repo_id, const char *name)
{
    struct arena *a = txn_arena(t);
    struct buf list;
    const char *text = NULL;
    struct sql *q =
        sql_txn(t, "SELECT r.name FROM repository r WHERE r.storage = ?1 AND CASE ?2 WHEN 0 THEN NOT EXISTS "
                   "(SELECT 1 FROM storage_alias s WHERE s.repo = CAST(r.id AS TEXT) AND s.name = ?1 "
                   "AND s.deleted_ms IS NULL) ELSE r.id = ?2 END ORDER BY r.name LIMIT 20");

    buf_init(&list, KIB(8));
    sql_bind(q, "si", name, repo_id);
    while (sql_row(q)) {
        if (list.length)
            (void)buf_puts(&list, ", ");
        (void)buf_puts(&list, name_for_caller(t, args, sql_str(q, 0, a)));
    }
    sql_end(q);
    if (list.length)
        text = arena_strdup(a, list.data);
    buf_free(&list);
    return text;
}

enum err op_alias_delete(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    struct arena *a = txn_arena(t);
    int64_t repo_id = arg_int(args, "repo_id", 0);
    const char *name = arg_text(args, "name"), *scope = scope_of(a, repo_id), *users;

    (void)ret_result;
    if (!name)
        return fail(why, ERR_BAD_REQUEST, "alias.delete: no name");
    if (!sql_exists(t,
                    "SELECT 1 FROM storage_alias WHERE repo = ? AND name = ? "
                    "AND deleted_ms IS NULL",
                    scope, name))
        return fail(why, ERR_NOT_FOUND, "Storage alias '%s' not found", name);
    users = users_of(t, args, repo_id, name);
    if (users)
        return fail(why, ERR_CONFLICT, "Cannot delete alias '%s': used by repositories: %s", name, users);
    const char *store = alias_store(a, repo_id, name), *holder = store_needed_by(t, store);
    if (holder)
        return fail(why, ERR_CONFLICT,
                    "Cannot delete alias '%.60s': it has the only copy of live or restorable files. "
                    "Move them with `pantera repo relocate %s STORAGE`",
                    name, name_for_caller(t, args, holder));
    if (store_in_use(t, store))
        check(!sql_do(t, "UPDATE storage_alias SET deleted_ms = ? WHERE repo = ? AND name = ?", "iss",
                      txn_now(t), scope, name));
    else
        check(!sql_do(t, "DELETE FROM storage_alias WHERE repo = ? AND name = ?", "ss", scope, name));
    return OK;
}

void alias_hide_all(struct txn *t, int64_t repo_id)
{
    check(!sql_do(t,
                  "UPDATE storage_alias SET deleted_ms = ? WHERE repo = ? "
                  "AND deleted_ms IS NULL",
                  "is", txn_now(t), scope_of(txn_arena(t), repo_id)));
}

/* Releases before 0.5.0 deleted such aliases, and an upload can end after the deletion. A repository's own
 * alias stays hidden while the repository uses a global one of that name, because it would get the
 * new files. */
void alias_reveal(struct txn *t)
{
    struct arena *a = txn_arena(t);

    struct sql *q = sql_txn(t, "SELECT repo, name FROM storage_alias s WHERE deleted_ms IS NOT NULL "
                               "AND name IS NOT (SELECT storage FROM repository WHERE id = s.repo)");
    while (sql_row(q)) {
        int64_t repo_id = sql_int(q, 0);
        const char *name = sql_str(q, 1, a);
        if (store_needed_by(t, alias_store(a, repo_id, name)))
            check(!sql_do(t, "UPDATE storage_alias SET deleted_ms = NULL WHERE repo = ? AND name = ?", "ss",
                          scope_of(a, repo_id), name));
    }
    sql_end(q);
}

void alias_purge(struct txn *t)
{
    check(!sql_do(t,
                  "DELETE FROM storage_alias WHERE deleted_ms IS NOT NULL "
                  "AND NOT EXISTS (SELECT 1 FROM blob b WHERE b.store = "
                  "CASE repo WHEN '' THEN storage_alias.name ELSE repo || '/' || storage_alias.name END) "
                  "AND NOT EXISTS (SELECT 1 FROM garbage g WHERE g.store = "
                  "CASE repo WHEN '' THEN storage_alias.name ELSE repo || '/' || storage_alias.name END) "
                  "AND NOT EXISTS (SELECT 1 FROM upload u WHERE u.store = "
                  "CASE repo WHEN '' THEN storage_alias.name ELSE repo || '/' || storage_alias.name END) "
                  "AND NOT EXISTS (SELECT 1 FROM upload_chunk c WHERE c.store = "
                  "CASE repo WHEN '' THEN storage_alias.name ELSE repo || '/' || storage_alias.name END)",
                  ""));
}
