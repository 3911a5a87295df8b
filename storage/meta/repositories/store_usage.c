/* SPDX-License-Identifier: Apache-2.0 */
/* Counts the files of each repository in each store, so that neither a list of storages nor the deletion of
 * one reads all files. Also counts the files with equal bytes in each hosted docker repository, whose size
 * includes a shared layer only once, and the files of each package
 * (pantera/meta/artifacts/package_usage.h). */
#include "pantera/meta/repositories/store_usage.h"

#include "storage/meta/artifacts/deletion.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"

#define IS_HOSTED "r.type NOT LIKE '%-proxy' AND r.type NOT LIKE '%-group'"

/* --- reading --- */

/* A deleted repository is no longer in store_usage_get's sum, so it is added to both figures. */
static void deleted_usage_add(struct meta_reader *r, const char *store, struct store_usage *usage)
{
    struct sql *q =
        sql_query(r,
                  "SELECT sum(files), sum(bytes), false FROM deletion_usage u CROSS JOIN repository r "
                  "ON r.id = u.repo_id WHERE store = ?1 UNION ALL SELECT sum(files), sum(bytes), true "
                  "FROM store_usage CROSS JOIN deleted_repository USING (repo_id) WHERE store = ?1",
                  store);

    while (sql_row(q)) {
        usage->deleted_files += sql_int(q, 0);
        usage->deleted_bytes += sql_int(q, 1);
        if (sql_int(q, 2)) {
            usage->files += sql_int(q, 0);
            usage->bytes += sql_int(q, 1);
        }
    }
    sql_end(q);
}

struct store_usage store_usage_get(struct meta_reader *r, const char *store)
{
    struct sql *q = sql_query(r,
                              "SELECT sum(files), sum(bytes) FROM store_usage u "
                              "CROSS JOIN repository r ON r.id = u.repo_id WHERE u.store = ?",
                              store);

    check(sql_row(q));
    struct store_usage usage = { .files = sql_int(q, 0), .bytes = sql_int(q, 1) };
    sql_end(q);
    deleted_usage_add(r, store, &usage);
    return usage;
}

struct store_usage store_spare_get(struct meta_reader *r, const char *store)
{
    struct store_usage spare = { 0 };

    struct sql *q =
        sql_query(r,
                  "SELECT sum(files), sum(bytes) FROM (SELECT files, bytes FROM deletion_usage u "
                  "CROSS JOIN repository r ON r.id = u.repo_id WHERE store = ?1 AND " KEEPS_BY_DEFAULT(
                      "r") " UNION ALL SELECT files, bytes FROM store_usage CROSS JOIN deleted_repository k "
                           "USING (repo_id) WHERE store = ?1 AND " KEEPS_BY_DEFAULT("k") ")",
                  store);
    if (sql_row(q))
        spare = (struct store_usage){ .files = sql_int(q, 0), .bytes = sql_int(q, 1) };
    sql_end(q);
    return spare;
}

bool store_is_spare(struct meta_reader *r, const char *store)
{
    int64_t files = store_usage_get(r, store).files;

    return files > 0 && files == store_spare_get(r, store).files;
}

struct store_usage repository_usage_get(struct meta_reader *r, int64_t repo_id)
{
    struct sql *q =
        sql_query(r, "SELECT artifact_count, bytes FROM repository_stats WHERE repo_id = ?", repo_id);
    struct store_usage usage = { 0 };

    if (sql_row(q))
        usage = (struct store_usage){ .files = sql_int(q, 0), .bytes = sql_int(q, 1) };
    sql_end(q);
    q = sql_query(r, "SELECT sum(files), sum(bytes) FROM deletion_usage WHERE repo_id = ?", repo_id);
    if (sql_row(q)) {
        usage.deleted_files = sql_int(q, 0);
        usage.deleted_bytes = sql_int(q, 1);
    }
    sql_end(q);
    return usage;
}

int64_t repository_file_count(struct meta_reader *r, int64_t repo_id)
{
    return sql_number(r, "SELECT sum(files) FROM store_usage WHERE repo_id = ?", repo_id);
}

int64_t repository_quota(struct meta_reader *r, int64_t repo_id)
{
    return sql_number(r, "SELECT config ->> '$.repo.quota' FROM repository WHERE id = ?", repo_id);
}

int64_t deleted_repositories_size(struct meta_reader *r)
{
    return sql_number(r, "SELECT sum(d.bytes + (SELECT ifnull(sum(bytes), 0) FROM deletion_usage "
                         "WHERE repo_id = k.repo_id)) FROM deleted_repository k "
                         "CROSS JOIN deletion d ON d.id = k.deletion_id");
}

bool repository_has_files(struct meta_reader *r, int64_t repo_id)
{
    return sql_exists(r,
                      "SELECT 1 FROM artifact WHERE repo_id = ?1 UNION ALL "
                      "SELECT 1 FROM deleted_artifact WHERE repo_id = ?1 LIMIT 1",
                      repo_id);
}

/* --- for operations --- */

#define OF_FILE " WHERE repo_id = ?1 AND path = ?2"
#define FILE_COUNT(view) "INSERT INTO " view " SELECT repo_id, blob_id, ?3 FROM artifact" OF_FILE
#define PACKAGE_COUNT "INSERT INTO package_usage_change SELECT *, ?3 FROM package_file" OF_FILE

void store_count_file(struct txn *t, int64_t repo_id, const char *path, int64_t change)
{
    check(sql_run(t, FILE_COUNT("store_usage_change"), repo_id, path, change) == OK);
    check(sql_run(t, FILE_COUNT("repository_blob_change"), repo_id, path, change) == OK);
    check(sql_run(t, PACKAGE_COUNT, repo_id, path, change) == OK);
}

void package_date_changed(struct txn *t, int64_t repo_id, const char *path)
{
    check(sql_run(t, PACKAGE_COUNT, repo_id, path, 0) == OK);
}

bool package_usage_forget(struct txn *t, int64_t repo_id)
{
    return sql_run_repeatedly(t,
                              "DELETE FROM package_usage WHERE repo_id = ?1 "
                              "AND name = (SELECT min(name) FROM package_usage WHERE repo_id = ?1)",
                              repo_id);
}

static void deletion_usage_count(struct txn *t, int64_t id, int64_t change)
{
    check(sql_run(t,
                  "INSERT INTO deletion_usage SELECT store, repo_id, ?2, ?2 * b.size FROM deleted_artifact d "
                  "CROSS JOIN blob b ON b.id = d.blob_id WHERE d.id = ?1 AND deletion_id IS NOT NULL "
                  "ON CONFLICT DO UPDATE SET files = files + excluded.files, bytes = bytes + excluded.bytes",
                  id, change) == OK);
    if (change < 0)
        check(sql_run(
                  t,
                  "DELETE FROM deletion_usage WHERE files <= 0 AND (store, repo_id) = (SELECT store, repo_id "
                  "FROM deleted_artifact d CROSS JOIN blob b ON b.id = d.blob_id WHERE d.id = ?)",
                  id) == OK);
}

static void deletion_store_count(struct txn *t, int64_t id, int64_t change)
{
    int64_t emptied_id = sql_number(
        t,
        "INSERT INTO deletion_store SELECT e.id, store, e.repo_id, ?2 FROM deleted_artifact d "
        "CROSS JOIN deletion e ON e.id = d.deletion_id CROSS JOIN blob b ON b.id = d.blob_id "
        "WHERE d.id = ?1 AND e." DELETION_IS_OPEN " ON CONFLICT DO UPDATE SET files = files + excluded.files "
        "RETURNING iif(files > 0, 0, deletion_id)",
        id, change);

    if (emptied_id)
        check(sql_run(t, "DELETE FROM deletion_store WHERE deletion_id = ? AND files <= 0", emptied_id) ==
              OK);
}

void store_count_deleted(struct txn *t, int64_t id, int64_t change)
{
    deletion_usage_count(t, id, change);
    deletion_store_count(t, id, change);
    check(sql_run(t,
                  "INSERT INTO store_usage_change SELECT repo_id, blob_id, ?2 FROM deleted_artifact "
                  "WHERE id = ?1",
                  id, change) == OK);
}

const char *store_needed_by(struct txn *t, const char *store)
{
    return sql_text(
        t, txn_arena(t),
        "SELECT r.name FROM store_usage u CROSS JOIN repository r ON r.id = u.repo_id "
        "LEFT JOIN deletion_usage d ON d.store = u.store AND d.repo_id = u.repo_id "
        "AND " KEEPS_BY_DEFAULT("r") " WHERE u.store = ?1 AND u.files > ifnull(d.files, 0) AND " IS_HOSTED,
        store);
}
