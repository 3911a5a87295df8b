/* SPDX-License-Identifier: Apache-2.0 */
/* Writes and reads the records of purged files (purge_record.h). */
#include "storage/meta/artifacts/purge_record.h"

#include "pantera/base/json.h"
#include "pantera/meta/addition.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/search/summary.h"
#include "pantera/meta/time.h"
#include "pantera/meta/upgrade.h"
#include "storage/meta/artifacts/deletion.h"
#include "storage/meta/erasure.h"
#include "storage/meta/ops.h"

enum { SHA256_BYTES = 32 };

/* The repository ?1, and the deleted ones that had its name. */
#define SAME_REPOSITORY                                                                                      \
    "repo_id IN (SELECT ?1 UNION SELECT repo_id FROM purged_repository "                                     \
    "WHERE name = (SELECT name FROM repository WHERE id = ?1) AND repo_id NOT IN (SELECT id FROM "           \
    "repository))"

/* --- reading --- */

bool file_was_purged(struct meta_reader *r, int64_t repo_id, const char *path, const unsigned char sha256[32])
{
    return sql_exists(r, "SELECT 1 FROM purged_file WHERE " SAME_REPOSITORY " AND path = ?2 AND +sha256 = ?3",
                      repo_id, path, sql_bytes(sha256, SHA256_BYTES));
}

unsigned purged_files(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                      const struct purged_file *after, unsigned limit, struct purged_file *ret)
{
    enum { PATH, SHA256, NAME, VERSION, PURGED_MS };
    const struct path_range below = paths_below(a, path);
    struct sql *q = sql_query(r,
                              "SELECT path, sha256, name, version, max(purged_ms) FROM purged_file "
                              "WHERE " SAME_REPOSITORY " AND path >= max(?2, ?5) AND path < ?4 "
                              "AND (path = ?2 OR path >= ?3) AND (path, sha256) > (?5, ?6) AND NOT is_part "
                              "GROUP BY path, sha256 ORDER BY path, sha256 LIMIT ?7",
                              repo_id, path, below.from, below.to, after->path,
                              sql_bytes(after->sha256, SHA256_BYTES), limit);
    unsigned count = 0;

    for (; sql_row(q); count++) {
        ret[count] = (struct purged_file){ .path = sql_str(q, PATH, a),
                                           .name = sql_str(q, NAME, a),
                                           .version = sql_str(q, VERSION, a),
                                           .purged_ms = sql_int(q, PURGED_MS) };
        check(sql_digest(q, SHA256, ret[count].sha256, SHA256_BYTES));
    }
    sql_end(q);
    return count;
}

bool purges_are_recorded(struct meta_reader *r)
{
    return meta_op_available(r, "purge.unlisted");
}

/* --- recording --- */

/* A repository that is being swept has its row already. */
static void repository_note(struct txn *t, int64_t repo_id)
{
    check(sql_run(t,
                  "INSERT OR IGNORE INTO purged_repository (repo_id, name, type) "
                  "SELECT id, name, type FROM repository WHERE id = ?",
                  repo_id) == OK);
}

#define INSERT_RECORD                                                                                        \
    "INSERT OR REPLACE INTO purged_file (repo_id, path, sha256, name, version, is_part, purged_ms) "

/* Up to 0.8.0, a deletion left the version's readme in the package's index. */
static void earlier_readme_note(struct txn *t, int64_t repo_id, const struct deleted_row *file)
{
    if (file->hidden || file->deleted_ms > meta_upgraded_ms(txn_reader(t)))
        return;
    const char *type = sql_text(t, txn_arena(t), "SELECT type FROM repository WHERE id = ?", repo_id);
    const struct meta_format *rules = type ? type_rules(type) : NULL;

    if (rules && rules->shares_readme)
        check(sql_run(t, "INSERT OR IGNORE INTO purged_listing VALUES (?, ?)", repo_id, file->path) == OK);
}

/* If the path has the same content again, that file is not purged, and a restore must keep it. */
void purge_record_deleted(struct txn *t, int64_t file_id)
{
    struct deleted_row file;

    erasure_want(t);
    if (deleted_is_index(t, file_id) || deleted_get_row(txn_reader(t), txn_arena(t), file_id, &file) != OK)
        return;
    int64_t repo_id = sql_number(t, "SELECT repo_id FROM deleted_artifact WHERE id = ?", file_id);
    const struct sql_value sha256 = sql_bytes(file.digests.sha256, SHA256_BYTES);

    summary_withdraw(t, repo_id, file.name);
    if (sql_exists(t,
                   "SELECT 1 FROM artifact a CROSS JOIN blob b ON b.id = a.blob_id "
                   "WHERE a.repo_id = ? AND a.path = ? AND b.sha256 = ?",
                   repo_id, file.path, sha256))
        return;
    repository_note(t, repo_id);
    earlier_readme_note(t, repo_id, &file);
    check(sql_run(t, INSERT_RECORD "VALUES (?, ?, ?, ?, ?, ?, ?)", repo_id, file.path, sha256, file.name,
                  file.version, file.hidden, txn_date(t)) == OK);
}

void purge_record_file(struct txn *t, int64_t repo_id, const char *path)
{
    const char *type =
        sql_text(t, txn_arena(t), "SELECT type FROM purged_repository WHERE repo_id = ?", repo_id);

    erasure_want(t);
    check(sql_run(t,
                  INSERT_RECORD "SELECT repo_id, path, sha256, name, version, doc IS NULL, ? "
                                "FROM artifact a CROSS JOIN blob b ON b.id = a.blob_id "
                                "WHERE repo_id = ? AND path = ? AND (doc IS NOT NULL OR ?)",
                  txn_date(t), repo_id, path, type && type_is_its_files(type)) == OK);
}

void purge_record_repository(struct txn *t, int64_t deletion_id)
{
    check(sql_run(t,
                  "INSERT OR REPLACE INTO purged_repository (repo_id, name, type, is_whole) "
                  "SELECT repo_id, repository, type, true FROM deletion "
                  "WHERE id = ? AND is_of_repository AND state = '" DELETION_KEPT "'",
                  deletion_id) == OK);
}

bool repository_was_purged(struct txn *t, int64_t repo_id)
{
    return sql_exists(t, "SELECT 1 FROM purged_repository WHERE repo_id = ? AND is_whole", repo_id);
}

void purge_record_last_name(struct txn *t, int64_t repo_id)
{
    check(sql_run(t,
                  "UPDATE purged_repository SET name = (SELECT name FROM repository WHERE id = ?1) "
                  "WHERE repo_id = ?1",
                  repo_id) == OK);
}

/* --- obeying --- */

enum err purge_record_admit(struct txn *t, const struct written_file *file, bool obeys_purges,
                            struct why *why)
{
    if (obeys_purges && file_was_purged(txn_reader(t), file->repo_id, file->path, file->sha256))
        return fail(why, ERR_CONFLICT,
                    "this file was purged from the repository, so imports leave it out; use --include-purged "
                    "to import it anyway");
    return sql_run(t, "DELETE FROM purged_file WHERE repo_id = ? AND path = ? AND +sha256 = ?", file->repo_id,
                   file->path, sql_bytes(file->sha256, SHA256_BYTES));
}

/* --- indexes that still have a purged file --- */

bool purged_listing_exists(struct meta_reader *r, int64_t repo_id)
{
    return sql_exists(r, "SELECT 1 FROM purged_listing WHERE repo_id = ?", repo_id);
}

bool purged_listing_next(struct meta_reader *r, struct arena *a, int64_t after_repo_id,
                         struct purged_listing *ret)
{
    enum { PATHS_MAX = 100 };
    int64_t repo_id = sql_number(r,
                                 "SELECT id FROM repository WHERE id > ? AND id IN "
                                 "(SELECT repo_id FROM purged_listing) ORDER BY id LIMIT 1",
                                 after_repo_id);

    if (!repo_id)
        return false;
    *ret = (struct purged_listing){
        .repo_id = repo_id,
        .repository = sql_text(r, a, "SELECT name FROM repository WHERE id = ?", repo_id),
        .paths = json_in(a, json_array()),
    };
    struct sql *q = sql_query(r, "SELECT path FROM purged_listing WHERE repo_id = ? LIMIT ?", repo_id,
                              (int64_t)PATHS_MAX);
    while (sql_row(q))
        json_array_append_new(ret->paths, json_string(sql_str(q, 0, NULL)));
    sql_end(q);
    return true;
}

/* A collection only deletes the layer, which could be undone. */
static void collected_layer_purge(struct txn *t, int64_t repo_id, const char *path)
{
    int64_t id = sql_number(t,
                            "SELECT id FROM deleted_artifact WHERE repo_id = ? AND path = ? AND hidden & 1 "
                            "AND instr(path, '/_blobs/') LIMIT 1",
                            repo_id, path);

    if (id)
        deleted_drop(t, id, DELETION_FILE_PURGED);
}

enum err op_purge_unlisted(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    int64_t repo_id = arg_int(args, "repo_id", 0);
    const json_t *path;
    size_t i;

    json_array_foreach (json_object_get(args, "paths"), i, path) {
        collected_layer_purge(t, repo_id, json_string_value(path));
        check(sql_run(t, "DELETE FROM purged_listing WHERE repo_id = ? AND path = ?", repo_id,
                      json_string_value(path)) == OK);
    }
    erasure_want(t);
    return OK;
}
