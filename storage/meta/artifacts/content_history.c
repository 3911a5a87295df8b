/* SPDX-License-Identifier: Apache-2.0 */
/* Records and reads which content a path has had (pantera/meta/artifacts/content_history.h). */
#include "pantera/meta/artifacts/content_history.h"

#include "pantera/meta/artifacts/purge.h"
#include "pantera/meta/upgrade.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/artifacts/same_bytes.h"

/* A file's own dates give only limits, because a copy or an overwrite keeps `created_ms`, and an identical
 * upload renews `modified_ms`. */
#define FILE_FROM "min(f.modified_ms, max(f.created_ms, b.created_ms))"
/* A proxy hides the tags and manifests of its images, although clients download them. */
#define IS_SERVED "(+f.doc NOT NULL OR instr(f.path, '/_tags/') OR instr(f.path, '/_manifests/'))"

/* --- recording --- */

void content_stay_end(struct txn *t, int64_t repo_id, const char *path)
{
    check(sql_run(t,
                  "INSERT INTO former_file (repo_id, path, sha256, name, version, from_ms, written_ms, "
                  "until_ms) SELECT repo_id, path, sha256, name, version, " FILE_FROM ", modified_ms, ? "
                  "FROM artifact f CROSS JOIN blob b ON b.id = f.blob_id "
                  "WHERE repo_id = ? AND path = ? AND " IS_SERVED,
                  txn_now(t), repo_id, path) == OK);
}

#define OLDEST_ENDED_BEFORE "FROM former_file WHERE id = (SELECT min(id) FROM former_file) AND until_ms < ?"

bool content_history_has_older(struct meta_reader *r, int64_t before_ms)
{
    return sql_exists(r, "SELECT 1 " OLDEST_ENDED_BEFORE, before_ms);
}

bool content_history_trim(struct txn *t, int64_t before_ms)
{
    return sql_run_repeatedly(t, "DELETE " OLDEST_ENDED_BEFORE, before_ms);
}

/* --- reading --- */

#define SAME_BLOBS BLOBS_WITH("?1")
#define FORMER_AT_PATH                                                                                       \
    "FROM former_file e INDEXED BY former_file_by_path WHERE (e.repo_id, e.path) = (f.repo_id, f.path) "
#define STORED_STAYS                                                                                         \
    "SELECT repo_id, path, name, version, " FILE_FROM " AS from_ms, ?2 AS until_ms, "                        \
    "modified_ms AS written_ms, false AS is_vague FROM artifact f INDEXED BY artifact_by_blob "              \
    "CROSS JOIN blob b ON b.id = f.blob_id WHERE blob_id IN " SAME_BLOBS " AND " IS_SERVED
#define FORMER_STAYS                                                                                         \
    "SELECT repo_id, path, name, version, from_ms, until_ms, written_ms, false FROM former_file "            \
    "WHERE sha256 = ?1"
/* Files that were deleted before the upgrade, or purged after the backup that was restored. */
#define IS_UNRECORDED "NOT EXISTS (SELECT 1 " FORMER_AT_PATH "AND e.sha256 = ?1)"
#define DELETED_STAYS                                                                                        \
    "SELECT repo_id, path, name, version, f.created_ms, deleted_ms, deleted_ms, "                            \
    "b.created_ms > f.created_ms FROM deleted_artifact f INDEXED BY deleted_artifact_by_blob "               \
    "CROSS JOIN blob b ON b.id = f.blob_id WHERE blob_id IN " SAME_BLOBS                                     \
    " AND NOT hidden & 1 AND " IS_UNRECORDED
#define PURGED_STAYS                                                                                         \
    "SELECT repo_id, path, name, version, 0, purged_ms, purged_ms, true FROM purged_file f "                 \
    "WHERE sha256 = ?1 AND NOT is_part AND " IS_UNRECORDED

/* The last resort reads all downloaded versions, and is needed only long after a repository's deletion. */
#define REPOSITORY_TYPE                                                                                      \
    "coalesce((SELECT type FROM repository WHERE id = f.repo_id), "                                          \
    "(SELECT type FROM deletion WHERE repo_id = f.repo_id ORDER BY id DESC LIMIT 1), (SELECT family || "     \
    "iif(proxied, '-proxy', '') FROM downloaded_version WHERE repo_id = f.repo_id LIMIT 1))"
#define PREDECESSOR                                                                                          \
    "(SELECT e.until_ms " FORMER_AT_PATH "AND e.sha256 <> ?1 AND e.until_ms <= f.written_ms "                \
    "AND NOT f.is_vague ORDER BY e.id DESC LIMIT 1)"
#define HAS_SUCCESSOR                                                                                        \
    "f.until_ms < ?2 AND (EXISTS (SELECT 1 FROM artifact a CROSS JOIN blob b ON b.id = a.blob_id "           \
    "WHERE (a.repo_id, a.path) = (f.repo_id, f.path) AND b.sha256 <> ?1) "                                   \
    "OR EXISTS (SELECT 1 " FORMER_AT_PATH "AND e.sha256 <> ?1 AND e.until_ms > f.until_ms))"

void content_stays_each(struct meta_reader *r, const unsigned char sha256[32],
                        void (*each)(const struct content_stay *stay, void *arg), void *arg)
{
    enum { REPO_ID, PATH, NAME, VERSION, FROM, UNTIL, WRITTEN, IS_VAGUE, TYPE, PREDECESSOR_MS, IS_SUCCEEDED };
    struct sql *q =
        sql_query(r,
                  "SELECT f.*, " REPOSITORY_TYPE ", " PREDECESSOR ", " HAS_SUCCESSOR " FROM (" STORED_STAYS
                  " UNION ALL " FORMER_STAYS " UNION ALL " DELETED_STAYS " UNION ALL " PURGED_STAYS ") f",
                  sql_bytes(sha256, 32), (int64_t)INT64_MAX);

    while (sql_row(q)) {
        const struct content_stay stay = { .repo_id = sql_int(q, REPO_ID),
                                           .type = sql_str(q, TYPE, NULL),
                                           .path = sql_str(q, PATH, NULL),
                                           .name = sql_str(q, NAME, NULL),
                                           .version = sql_str(q, VERSION, NULL),
                                           .from_ms = sql_int(q, FROM),
                                           .until_ms = sql_int(q, UNTIL),
                                           .written_ms = sql_int(q, WRITTEN),
                                           .predecessor_ms = sql_int(q, PREDECESSOR_MS),
                                           .has_successor = sql_int(q, IS_SUCCEEDED) != 0,
                                           .is_vague = sql_int(q, IS_VAGUE) != 0 };
        each(&stay, arg);
    }
    sql_end(q);
}

#define STAYS_OF_PATH                                                                                        \
    "(SELECT sha256, until_ms, id FROM former_file WHERE repo_id = ?1 AND path = ?2 "                        \
    "UNION ALL SELECT sha256, ?3, ?3 FROM artifact f CROSS JOIN blob b ON b.id = f.blob_id "                 \
    "WHERE repo_id = ?1 AND path = ?2)"

struct path_contents path_contents(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path)
{
    struct path_contents all = { 0 };
    struct sql *q =
        sql_query(r, "SELECT 'sha256:' || lower(hex(sha256)), until_ms FROM " STAYS_OF_PATH " ORDER BY id",
                  repo_id, path, (int64_t)INT64_MAX);

    while (sql_row(q)) {
        all.list = arena_grow(a, all.list, all.count, sizeof *all.list);
        all.list[all.count++] = (struct path_content){ sql_str(q, 0, a), sql_int(q, 1) };
    }
    sql_end(q);
    return all;
}

bool path_was_reused(struct meta_reader *r, int64_t repo_id, const char *path)
{
    return sql_number(r, "SELECT count(*) FROM (SELECT DISTINCT sha256 FROM " STAYS_OF_PATH " LIMIT 2)",
                      repo_id, path, (int64_t)INT64_MAX) > 1;
}

/* One migration brings both records. */
int64_t content_history_from_ms(struct meta_reader *r)
{
    return purges_are_recorded(r) ? meta_upgraded_ms(r) : INT64_MAX;
}
