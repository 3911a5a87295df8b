/* SPDX-License-Identifier: Apache-2.0 */
/* storage/meta/backup.c: reads copies of the replica for backups. */
#include "pantera/meta/backup.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/ids.h"
#include "pantera/base/json.h"
#include "pantera/base/release.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/build_cache.h"
#include "pantera/meta/artifacts/parked.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/storage_claim.h"
#include "pantera/meta/secret.h"
#include "pantera/meta/setting.h"
#include "pantera/meta/time.h"

#include "storage/meta/artifacts/deletion.h"
#include "storage/meta/downloads/write.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/internal.h"

static void sql_is_its_files(sqlite3_context *context, int count, sqlite3_value **values)
{
    sqlite3_result_int(context, type_is_its_files((const char *)sqlite3_value_text(values[0])));
}

struct meta_reader *meta_frozen_open(const char *path)
{
    struct meta_reader *r = calloc(1, sizeof *r);
    struct arena a;

    check(r != NULL);
    arena_init(&a);
    const char *uri = arena_printf(&a, "file:%s?immutable=1", percent_encode(&a, path, true));
    if (sqlite3_open_v2(uri, &r->connection.db, SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_URI,
                        NULL))
        connection_die(r->connection.db, "opening a copy of the replica");
    r->connection.follows_schema = true;
    check(sqlite3_create_function(r->connection.db, "is_its_files", 1, SQLITE_UTF8 | SQLITE_DETERMINISTIC,
                                  NULL, sql_is_its_files, NULL, NULL) == SQLITE_OK);
    arena_release(&a);
    return r;
}

#define OBJECTS "SELECT key, store, size, sha256 FROM blob "
/* Indexes are the hidden files, which have no document for search. A format without index documents may hide
 * the content that clients address by its digest, such as the layers of images; that content stays out,
 * and so do the entries of build caches. */
#define IS_INDEX(type)                                                                                       \
    "a.blob_id = blob.id AND a.doc IS NULL AND NOT (is_its_files(" type ") "                                 \
    "AND (a.path LIKE '%/' || hex(blob.sha256) OR a.path LIKE '%/' || hex(blob.sha512)))"
#define OF_BUILD_CACHE IS_BUILD_CACHE("r")
#define OF_INDEX                                                                                             \
    "EXISTS (SELECT 1 FROM artifact a JOIN repository r ON r.id = a.repo_id "                                \
    "WHERE NOT " OF_BUILD_CACHE " AND " IS_INDEX("r.type") ")"
#define OF_DELETED_REPOSITORY_INDEX                                                                          \
    "EXISTS (SELECT 1 FROM artifact a CROSS JOIN deleted_repository k USING (repo_id) "                      \
    "CROSS JOIN deletion d ON d.id = k.deletion_id WHERE " IS_INDEX("d.type") ")"
#define OF_INDEX_KEPT_FOR_UNDO                                                                               \
    "EXISTS (SELECT 1 FROM deleted_artifact a CROSS JOIN deletion_file f ON f.deletion_id = a.deletion_id "  \
    "AND f.file_id = a.id WHERE a.blob_id = blob.id AND f.role = ?)"

#define STORES_OF_DELETED_REPOSITORIES                                                                       \
    "SELECT store FROM store_usage CROSS JOIN deleted_repository USING (repo_id)"
#define IS_IN_REPOSITORY(table)                                                                              \
    "EXISTS (SELECT 1 FROM " table " a CROSS JOIN repository r ON r.id = a.repo_id WHERE a.blob_id = "       \
    "blob.id)"
#define HAS_REPOSITORY "(" IS_IN_REPOSITORY("artifact") " OR " IS_IN_REPOSITORY("deleted_artifact") ")"
/* An object is *left behind* if its repository and its storage location have both been deleted. The operator
 * may have removed the bucket too, so nothing but an undo depends on it. */
#define IS_LEFT_BEHIND                                                                                       \
    "(store IN (SELECT name FROM storage_alias WHERE repo = '' AND deleted_ms NOT NULL "                     \
    "INTERSECT " STORES_OF_DELETED_REPOSITORIES ") AND NOT " HAS_REPOSITORY ")"

/* A proxy may have the only copy of a file: if it is offline, if it is meant to keep what upstream removes,
 * if upstream is known to have removed the file, or if the file was imported and so has no URL. */
#define IS_AT_UPSTREAM                                                                                       \
    "r.type LIKE '%-proxy' AND r.config ->> '$.repo.offline' IS NOT 1 "                                      \
    "AND r.config ->> '$.repo.cache.keep_vanished' IS NOT 1 AND EXISTS (SELECT 1 FROM upstream u "           \
    "WHERE u.repo_id = a.repo_id AND u.path = a.path AND u.url NOT NULL AND ifnull(u.kept_until_ms, 0) = 0)"
#define IS_REPLACEABLE                                                                                       \
    "(SELECT min(ifnull(" OF_BUILD_CACHE " OR (" IS_AT_UPSTREAM "), false)) FROM artifact a "                \
    "LEFT JOIN repository r ON r.id = a.repo_id WHERE a.blob_id = blob.id) IS true "                         \
    "AND NOT EXISTS (SELECT 1 FROM deleted_artifact WHERE blob_id = blob.id)"

static struct sql *objects_query(struct meta_reader *r, enum object_scope scope)
{
    if (scope == OBJECTS_ALL)
        return sql_read(r, OBJECTS "WHERE NOT " IS_LEFT_BEHIND " ORDER BY key");
    if (scope == OBJECTS_IRREPLACEABLE)
        return sql_read(r, OBJECTS "WHERE NOT (" IS_REPLACEABLE ") AND NOT " IS_LEFT_BEHIND " ORDER BY key");
    return sql_query(r,
                     OBJECTS "WHERE (" OF_INDEX " OR " OF_DELETED_REPOSITORY_INDEX
                             " OR " OF_INDEX_KEPT_FOR_UNDO ") AND NOT " IS_LEFT_BEHIND " ORDER BY key",
                     (int64_t)DELETION_INDEX);
}

enum err meta_objects(struct meta_reader *frozen, enum object_scope scope,
                      enum err (*each)(const struct object_row *row, void *arg, struct why *why), void *arg,
                      struct why *why)
{
    struct sql *q = objects_query(frozen, scope);
    enum err e = OK;

    while (!e && sql_row(q)) {
        struct object_row row = { .key = sql_str(q, 0, NULL),
                                  .store = sql_str(q, 1, NULL),
                                  .size = sql_int(q, 2) };
        if (object_is_parked(frozen, row.key)) /* Its bytes are a part of this copy of the replica. */
            continue;
        if (sql_digest(q, 3, row.sha256, sizeof row.sha256))
            e = each(&row, arg, why);
        else
            e = fail(why, ERR_DIGEST_MISMATCH, "the replica is damaged: a stored file has no digest");
    }
    sql_end(q);
    return e;
}

#define PATH_OF_KEY(table, mark)                                                                             \
    "SELECT r.name || '/' || a.path || '" mark "' FROM blob b JOIN " table " a ON a.blob_id = b.id "         \
    "JOIN repository r ON r.id = a.repo_id WHERE b.key = ?"

#define PATH_IN_DELETED_REPOSITORY                                                                           \
    "SELECT d.repository || '/' || a.path || ' (deleted)' FROM blob b JOIN artifact a ON a.blob_id = b.id "  \
    "JOIN deleted_repository k ON k.repo_id = a.repo_id JOIN deletion d ON d.id = k.deletion_id WHERE "      \
    "b.key = ?"

static const char *path_of_key(struct sql *q, struct arena *a, const char *key)
{
    sql_bind(q, "s", key);
    const char *path = sql_row(q) ? sql_str(q, 0, a) : NULL;
    sql_end(q);
    return path;
}

const char *object_user(struct meta_reader *r, struct arena *a, const char *key)
{
    const char *user = path_of_key(sql_read(r, PATH_OF_KEY("artifact", "")), a, key);

    return user ? user : object_deleted_user(r, a, key);
}

const char *object_deleted_user(struct meta_reader *r, struct arena *a, const char *key)
{
    const char *user = path_of_key(sql_read(r, PATH_IN_DELETED_REPOSITORY), a, key);

    if (user)
        return user;
    return path_of_key(sql_read(r, PATH_OF_KEY("deleted_artifact", " (deleted)")), a, key);
}

static void paths_append(struct sql *q, const char *key, json_t *paths)
{
    sql_bind(q, "s", key);
    while (sql_row(q)) {
        const char *path = sql_str(q, 0, NULL);
        json_array_append_new(paths, json_text_foreign(path, strlen(path)));
    }
    sql_end(q);
}

json_t *object_users(struct meta_reader *r, const char *key)
{
    json_t *paths = json_array();

    paths_append(sql_read(r, PATH_OF_KEY("artifact", "")), key, paths);
    if (json_array_size(paths) == 0)
        paths_append(sql_read(r, PATH_IN_DELETED_REPOSITORY), key, paths);
    if (json_array_size(paths) == 0)
        paths_append(sql_read(r, PATH_OF_KEY("deleted_artifact", " (deleted)")), key, paths);
    return paths;
}

bool storage_is_named(struct meta_reader *r, const char *name)
{
    struct sql *q = sql_read(r, "SELECT 1 FROM repository WHERE storage = ? LIMIT 1");

    sql_bind(q, "s", name);
    bool is_named = sql_row(q);
    sql_end(q);
    return is_named;
}

bool storage_serves_undo(struct meta_reader *r, const char *name)
{
    return sql_exists(
        r,
        "SELECT 1 FROM deleted_repository WHERE storage = ?1 UNION ALL " STORES_OF_DELETED_REPOSITORIES
        " WHERE store = ?1",
        name);
}

bool object_is_only_cached(struct meta_reader *r, const char *key)
{
    struct sql *q = sql_read(r, "SELECT min(" IS_CACHE ") FROM blob b JOIN artifact a ON a.blob_id = b.id "
                                "JOIN repository r ON r.id = a.repo_id WHERE b.key = ?");

    sql_bind(q, "s", key);
    bool cached = sql_row(q) && sql_int(q, 0);
    sql_end(q);
    if (!cached)
        return false;
    if (path_of_key(sql_read(r, PATH_IN_DELETED_REPOSITORY), NULL, key))
        return false;
    return !path_of_key(sql_read(r, PATH_OF_KEY("deleted_artifact", "")), NULL, key);
}

bool object_is_replaceable(struct meta_reader *r, const char *key)
{
    return sql_exists(r, "SELECT 1 FROM blob WHERE key = ? AND " IS_REPLACEABLE, key);
}

bool object_is_index(struct meta_reader *frozen, const char *key)
{
    return sql_exists(frozen, "SELECT 1 FROM blob WHERE key = ? AND " OF_INDEX, key);
}

/* Both give a row for each file with the object ?1, except for the copies in caches. */
#define SPARE_IN_DELETED_REPOSITORY "k.repo_id NOT NULL AND " KEEPS_BY_DEFAULT("k")
#define SPARENESS_OF_FILES                                                                                   \
    "SELECT " SPARE_IN_DELETED_REPOSITORY                                                                    \
    " AS is_spare FROM blob b CROSS JOIN artifact a ON a.blob_id = b.id "                                    \
    "LEFT JOIN repository r ON r.id = a.repo_id LEFT JOIN deleted_repository k ON k.repo_id = a.repo_id "    \
    "WHERE b.key = ?1 AND " IS_CACHE " IS NOT true"
#define SPARE_IN_DELETION "d.deletion_id NOT NULL AND " KEEPS_BY_DEFAULT("r") " AND " KEEPS_BY_DEFAULT("k")
#define SPARENESS_OF_DELETED_FILES                                                                           \
    "SELECT " SPARE_IN_DELETION " FROM blob b CROSS JOIN deleted_artifact d ON d.blob_id = b.id "            \
    "LEFT JOIN repository r ON r.id = d.repo_id LEFT JOIN deleted_repository k ON k.repo_id = d.repo_id "    \
    "WHERE b.key = ?1"

bool object_is_spare(struct meta_reader *r, const char *key)
{
    if (sql_exists(r, "SELECT 1 FROM blob WHERE key = ? AND " IS_LEFT_BEHIND, key))
        return true;
    return sql_number(r,
                      "SELECT min(is_spare) FROM (" SPARENESS_OF_FILES
                      " UNION ALL " SPARENESS_OF_DELETED_FILES ")",
                      key) != 0;
}

bool deletions_held(struct meta_reader *r)
{
    json_t *value = setting_get(r, HOLD_SETTING);
    bool held = json_is_true(value);

    json_decref(value);
    return held;
}

/* --- restoring --- */

/* The log begins anew at index 1. The random start of the history tells this cluster's replicas from
 * those of others (ADR 0008). */
static void begin_history(struct txn *t)
{
    char text[64];

    snprintf(text, sizeof text, "0 0 0 %llx", (unsigned long long)random_u64() | 1);
    check(!sql_do(t, "UPDATE local_state SET value = 0 WHERE name = 'applied'", ""));
    check(!sql_do(t, "INSERT OR REPLACE INTO local_state (name, value) VALUES ('history', ?)", "s", text));
}

void meta_begin_history(const char *dir)
{
    struct meta *m = meta_open(dir);

    connection_exec(m->connection.db, "PRAGMA synchronous = FULL");
    begin_history(&(struct txn){ .connection = &m->connection });
    meta_close(m);
}

/* Readers of events continue after their last id, so ids must not be given out again. A copy that has applied
 * no entry has been here before. */
static void skip_event_ids(struct txn *t)
{
    bool is_repeated = sql_exists(t, "SELECT 1 FROM local_state WHERE name = 'applied' AND value = 0");

    if (is_repeated)
        check(sql_do(t, "DELETE FROM audit WHERE seq = (SELECT max(seq) FROM audit) AND action = ?", "s",
                     AUDIT_RESTORE) == OK);
    audit_append_restore(t);
}

static enum err redefine_storages(struct txn *t, const struct restore_order *order, struct why *why)
{
    struct arena *a = txn_arena(t);
    const char *store;
    json_t *clear;

    json_object_foreach (order->storages, store, clear) {
        json_t *config = json_in(a, json_deep_copy(clear));
        enum err e = secrets_seal(a, order->key, alias_aad(a, store), config, NULL, why);
        if (e != OK)
            return e;
        check(!sql_do(t,
                      "UPDATE storage_alias SET config = ?, updated_ms = ? "
                      "WHERE CASE repo WHEN '' THEN name ELSE repo || '/' || name END = ?",
                      "sis", json_text(a, json_incref(config)), txn_now(t), store));
    }
    return OK;
}

static void forget_all(struct txn *t, const char *const tables[], struct connection *c)
{
    char text[128];

    for (; *tables; tables++) {
        snprintf(text, sizeof text, "DELETE FROM %s", *tables);
        connection_exec(c->db, text);
    }
}

static void note_job(struct txn *t, const struct job_row *job)
{
    check(!sql_do(t,
                  "INSERT INTO job (id, kind, args, state, message, progress, created_by, created_ms, "
                  "updated_ms) VALUES (?, ?, '{}', ?, ?, ?, ?, ?, ?)",
                  "isssssii", job->id, job->kind, job->state, job->message, job->progress, job->by,
                  job->created_ms, job->updated_ms));
    check(!sql_do(t, "UPDATE counter SET value = max(value, ?) WHERE name = 'job'", "i", job->id));
}

static void setting_write(struct txn *t, const char *name, const json_t *value)
{
    char *text = json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY);

    check(!sql_do(t, "INSERT OR REPLACE INTO setting (name, value, updated_ms) VALUES (?, ?, ?)", "ssi", name,
                  text, txn_now(t)));
    free(text);
}

/* The claims to artifacts stay, because they tell a takeover which storages to look at, and from which marker
 * on. The last marker is the first cluster's, so it is a rival's now. */
static void forget_disputes(struct txn *t)
{
    check(!sql_do(t, "DELETE FROM storage_claim WHERE subject <> ?", "i", (int64_t)CLAIM_ARTIFACTS));
    check(!sql_do(t, "UPDATE storage_claim SET state = ?, rival = marker", "i", (int64_t)CLAIM_OWNED));
}

/* The downloads since the backup are lost, so retention would take files that are in use for unused. A short
 * gap, as a continuous backup leaves, is not worth suspending `unused_for` for its whole period. */
static void download_notes_restart(struct txn *t)
{
    enum { GAP_MAX_MS = 3600 * 1000 };
    int64_t backup_ms = txn_settled(t); /* 0 in a cluster that has just begun */

    if (backup_ms == 0 || txn_now(t) - backup_ms <= GAP_MAX_MS)
        return;
    check(sql_do(t, "DELETE FROM counter WHERE name IN ('download_since', 'download_partial_days')", "") ==
          OK);
}

enum err meta_unused(struct meta_reader *r, struct why *why)
{
    if (sql_exists(r, "SELECT 1 FROM repository r WHERE name <> 'files' "
                      "OR EXISTS (SELECT 1 FROM artifact WHERE repo_id = r.id)"))
        return fail(why, ERR_CONFLICT,
                    "this cluster is in use: a backup can only be restored into a new cluster with no "
                    "artifacts or repositories");
    if (sql_exists(r, "SELECT 1 FROM deleted_repository k WHERE NOT " KEEPS_BY_DEFAULT("k")))
        return fail(why, ERR_CONFLICT,
                    "this cluster is in use: it keeps a deleted repository that has keep_deleted. Find it "
                    "with `pantera deletion list` and purge it, or restore into a new cluster");
    return OK;
}

enum err meta_restore(const char *path, const struct restore_order *order, struct why *why)
{
    static const char *const of_nodes[] = { "node", "excluded_member", "remote_member", "fetch_claim", "job",
                                            NULL };
    static const char *const not_copied[] = { "upload", "garbage", "upload_session", "upload_chunk", NULL };
    static const char *const sealed[] = { "signing_key", "user_mfa", "user_mfa_code", "repo_key", NULL };
    struct connection c = { .db = NULL };
    struct txn t = { .connection = &c, .key = order->key, .now_ms = order->job->updated_ms };
    int schema;
    enum err e = OK;

    if (sqlite3_open_v2(path, &c.db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, NULL))
        connection_die(c.db, "opening a copy of the replica");
    arena_init(&t.arena);
    schema = connection_schema(c.db);
    if (schema > order->cluster_schema)
        e = fail(
            why, ERR_CONFLICT,
            "the backup has schema %d, but this cluster has schema %d; finish upgrading the cluster first",
            schema, order->cluster_schema);
    if (!e) {
        stand_ins_renew(&c, schema);
        connection_exec(c.db, "BEGIN IMMEDIATE");
        skip_event_ids(&t);
        begin_history(&t);
        forget_all(&t, of_nodes, &c);
        note_job(&t, order->job);
        setting_write(&t, PREDECESSORS_SETTING, order->predecessors);
        setting_write(&t, RESTORED_FROM_SETTING, order->restored_from);
        setting_write(&t, TAKEOVER_SETTING, order->takeover);
        /* The rules of the backup may be outdated, and its periods have run on since it was made. */
        if (!order->needs_no_hold)
            setting_write(&t, HOLD_SETTING, json_true());
        forget_disputes(&t);
        download_reporters_lose(&t, 0, order->job->updated_ms);
        download_notes_restart(&t);
        if (order->has_copied)
            forget_all(&t, not_copied, &c);
        if (order->without_secrets)
            forget_all(&t, sealed, &c);
        e = redefine_storages(&t, order, why);
        connection_exec(c.db, e ? "ROLLBACK" : "COMMIT");
    }
    if (!e && sqlite3_wal_checkpoint_v2(c.db, NULL, SQLITE_CHECKPOINT_TRUNCATE, NULL, NULL) != SQLITE_OK)
        e = fail(why, ERR_IO, "cannot write the restored replica: %s", sqlite3_errmsg(c.db));
    arena_release(&t.arena);
    connection_close(&c); /* deletes the WAL; it would not report a failed checkpoint */
    return e;
}
