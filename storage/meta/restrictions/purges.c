/* SPDX-License-Identifier: Apache-2.0 */
/* Applies later purges to a restored copy of the replica, before any object is copied or served.
 *
 * The files are deleted and purged here. Their indexes are objects, which only a running cluster can rewrite,
 * so the paths wait in purged_listing (pantera/meta/artifacts/purge.h). */
#include "pantera/base/json.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/repositories/format.h"
#include "storage/meta/artifacts/deletion.h"
#include "storage/meta/artifacts/purge_record.h"
#include "storage/meta/restrictions/copies.h"

/* The restored repository exists again, so it is not `is_whole`. A record does not apply to a file that was
 * written after it: the newest copy then comes from a restore to an earlier time. */
#define RECORDS_COPY                                                                                         \
    "INSERT OR IGNORE INTO purged_repository (repo_id, name, type) "                                         \
    "SELECT repo_id, name, type FROM newest.purged_repository;"                                              \
    "INSERT OR REPLACE INTO purged_file (repo_id, path, sha256, name, version, is_part, purged_ms) "         \
    "SELECT repo_id, path, sha256, name, version, is_part, purged_ms FROM newest.purged_file p "             \
    "WHERE NOT EXISTS (SELECT 1 FROM artifact a CROSS JOIN blob b ON b.id = a.blob_id "                      \
    "WHERE (a.repo_id, a.path, b.sha256) = (p.repo_id, p.path, p.sha256) AND a.modified_ms > p.purged_ms)"

#define RECORDED(table)                                                                                      \
    "purged_file p CROSS JOIN " table " f ON f.repo_id = p.repo_id AND f.path = p.path "                     \
    "CROSS JOIN blob b ON b.id = f.blob_id AND b.sha256 = p.sha256"
#define OF_PURGED_REPOSITORY(table)                                                                          \
    "newest.purged_repository p CROSS JOIN " table " f ON f.repo_id = p.repo_id AND p.is_whole"

/* A layer was purged because the images of the newest copy did not need it. That proves nothing if the
 * restored copy has an image of that name which the newest one has neither kept nor purged. Then only its
 * manifest can tell, so the layer waits in purged_listing for a collection. */
#define MANIFESTS_FOLDER "substr(f.path, 1, instr(f.path, '/_blobs/')) || '_manifests'"
#define MAY_BE_NEEDED                                                                                        \
    "instr(f.path, '/_blobs/') AND EXISTS (SELECT 1 FROM artifact m WHERE m.repo_id = f.repo_id "            \
    "AND m.path > " MANIFESTS_FOLDER " || '/' AND m.path < " MANIFESTS_FOLDER " || '0' "                     \
    "AND NOT EXISTS (SELECT 1 FROM newest.artifact n WHERE (n.repo_id, n.path) = (m.repo_id, m.path)) "      \
    "AND NOT EXISTS (SELECT 1 FROM newest.deleted_artifact n WHERE (n.repo_id, n.path) = (m.repo_id, "       \
    "m.path)) "                                                                                              \
    "AND NOT EXISTS (SELECT 1 FROM purged_file n WHERE (n.repo_id, n.path) = (m.repo_id, m.path)))"

#define RECORDED_FILES RECORDED("artifact")
#define RECORDED_DELETED_FILES RECORDED("deleted_artifact")
#define FILES_OF_REPOSITORIES OF_PURGED_REPOSITORY("artifact")
#define DELETED_FILES_OF_REPOSITORIES OF_PURGED_REPOSITORY("deleted_artifact")
#define REPOSITORY_STAYS "f.repo_id NOT IN (SELECT repo_id FROM newest.purged_repository WHERE is_whole)"

#define FILES_FIND                                                                                           \
    "CREATE TEMP TABLE purged_again AS "                                                                     \
    "SELECT f.repo_id, f.path, f.name, f.version, f.doc, true AS is_listed FROM " RECORDED_FILES " "         \
    "WHERE " REPOSITORY_STAYS " AND NOT (" MAY_BE_NEEDED ") UNION ALL "                                      \
    "SELECT f.repo_id, f.path, f.name, f.version, f.doc, false FROM " FILES_OF_REPOSITORIES ";"              \
    "INSERT OR IGNORE INTO purged_listing SELECT f.repo_id, f.path FROM " RECORDED_FILES " "                 \
    "WHERE " REPOSITORY_STAYS " AND " MAY_BE_NEEDED

#define VERSIONS                                                                                             \
    "SELECT DISTINCT r.name, " VERSION_TITLE " FROM purged_again a "                                         \
    "CROSS JOIN repository r ON r.id = a.repo_id WHERE a.doc NOT NULL ORDER BY r.name"

static void files_delete(struct txn *t)
{
    enum { REPO_ID, PATH, IS_VISIBLE, IS_LISTED };
    json_t *item = json_pack("{s:b}", "was_purged", true);
    struct sql *q = sql_txn(t, "SELECT repo_id, path, doc NOT NULL, is_listed FROM purged_again");

    while (sql_row(q)) {
        int64_t repo_id = sql_int(q, REPO_ID);
        const char *path = sql_str(q, PATH, NULL);
        if (sql_int(q, IS_VISIBLE) && sql_int(q, IS_LISTED))
            check(sql_run(t, "INSERT OR IGNORE INTO purged_listing VALUES (?, ?)", repo_id, path) == OK);
        purge_record_file(t, repo_id, path);
        check(file_delete(t, repo_id, path, item, &(struct why){ "" }) == OK);
    }
    sql_end(q);
    json_decref(item);
}

/* Purges what files_delete has just deleted, and what was already deleted at the restore point. */
static void deleted_files_purge(struct txn *t)
{
    struct sql *q = sql_txn(t, "WITH found AS MATERIALIZED (SELECT f.id FROM " RECORDED_DELETED_FILES " "
                               "WHERE NOT (" MAY_BE_NEEDED ") UNION "
                               "SELECT f.id FROM " DELETED_FILES_OF_REPOSITORIES ") SELECT id FROM found");

    while (sql_row(q)) {
        purge_record_deleted(t, sql_int(q, 0));
        deleted_drop(t, sql_int(q, 0), DELETION_FILE_PURGED);
    }
    sql_end(q);
}

static enum err purges_carry(struct txn *t, json_t *left_out, struct why *why)
{
    sqlite3 *db = t->connection->db;

    if (sqlite3_exec(db, "BEGIN;" RECORDS_COPY ";" FILES_FIND, NULL, NULL, NULL) != SQLITE_OK)
        return comparison_failed(db, "purges", why);
    enum err e = difference_collect(db, VERSIONS, left_out, why);
    if (e != OK)
        return e;
    files_delete(t);
    deleted_files_purge(t);
    return copies_commit(db, why);
}

bool meta_copy_has_purges(const char *path)
{
    struct meta_reader *copy = meta_frozen_open(path);
    bool has_purges = sql_exists(copy, "SELECT 1 FROM purged_repository");

    meta_reader_close(copy);
    return has_purges;
}

enum err meta_purges_carry(const char *path, const char *newest_path, int64_t now_ms, json_t *left_out,
                           struct why *why)
{
    struct connection c = { .db = NULL };
    struct txn t = { .connection = &c, .now_ms = now_ms };

    arena_init(&t.arena);
    enum err e = copies_open(&t, path, newest_path, why);
    if (e == OK)
        e = purges_carry(&t, left_out, why);
    arena_release(&t.arena);
    connection_close(&c);
    return e;
}
