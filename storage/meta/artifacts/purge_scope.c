/* SPDX-License-Identifier: Apache-2.0 */
/* Reads what a purge would remove, and what it would leave (pantera/meta/artifacts/purge_scope.h). */
#include "pantera/meta/artifacts/purge_scope.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/repositories/storage_claim.h"
#include "storage/meta/artifacts/deletion.h"

/* The scope's rows of deleted_artifact. Of a repository, that is all of them. */
#define DELETED_IN_SCOPE                                                                                     \
    "SELECT * FROM (" DELETED_AT_OR_BELOW ") WHERE ?5 = 0 UNION ALL "                                        \
    "SELECT f.* FROM deletion_file e CROSS JOIN deleted_artifact f ON f.id = e.file_id "                     \
    "WHERE e.deletion_id = ?5 AND f.deletion_id = ?5"

/* Binds ?1 to ?5 for DELETED_IN_SCOPE, and ?6. */
static struct sql *scope_bind(struct sql *q, struct arena *a, const struct purge_scope *scope, int64_t more)
{
    const char *path = scope->kind == PURGE_FOLDER ? scope->path : "";
    const struct path_range below = paths_below(a, path);
    int64_t deletion_id = scope->kind == PURGE_DELETION ? scope->deletion_id : 0;

    return sql_with(q, scope->repo_id, path, below.from, below.to, deletion_id, more);
}

#define KEPT_FILES                                                                                           \
    "SELECT path, sha256, f.size, f.created_ms, hidden & 1 "                                                 \
    "FROM (" DELETED_IN_SCOPE ") f CROSS JOIN blob b ON b.id = blob_id UNION ALL "                           \
    "SELECT path, sha256, f.size, f.created_ms, doc IS NULL FROM artifact f "                                \
    "CROSS JOIN blob b ON b.id = blob_id WHERE ?6 AND repo_id = ?1"
#define PURGED_FILES                                                                                         \
    "SELECT path, sha256, -1, 0, is_part FROM purged_file WHERE repo_id = ?1 "                               \
    "AND path >= ?2 AND path < ?4 AND (path = ?2 OR path >= ?3) "                                            \
    "AND (?5 = 0 OR ?6 OR path IN (SELECT path FROM deletion_file WHERE deletion_id = ?5))"

/* Ends `q`. False: it has no rows. */
static bool files_each(struct sql *q, bool (*each)(const struct scoped_file *file, void *arg), void *arg)
{
    enum { PATH, SHA256, SIZE, CREATED_MS, IS_HIDDEN };
    bool has_rows = false;

    for (bool goes_on = true; goes_on && sql_row(q); has_rows = true) {
        struct scoped_file file = { .path = sql_str(q, PATH, NULL),
                                    .size = sql_int(q, SIZE),
                                    .created_ms = sql_int(q, CREATED_MS),
                                    .is_hidden = sql_int(q, IS_HIDDEN) != 0 };
        check(sql_digest(q, SHA256, file.sha256, sizeof file.sha256));
        goes_on = each(&file, arg);
    }
    sql_end(q);
    return has_rows;
}

void purge_scope_each(struct meta_reader *r, struct arena *a, const struct purge_scope *scope,
                      bool (*each)(const struct scoped_file *file, void *arg), void *arg)
{
    bool is_whole = scope->kind == PURGE_REPOSITORY;

    if (!files_each(scope_bind(sql_read(r, KEPT_FILES), a, scope, is_whole), each, arg))
        files_each(scope_bind(sql_read(r, PURGED_FILES), a, scope, is_whole), each, arg);
}

unsigned purge_scope_manifests(struct meta_reader *r, struct arena *a, const struct purge_scope *scope,
                               unsigned limit, int64_t *ret)
{
    struct sql *q = sql_read(r, "SELECT id FROM (" DELETED_IN_SCOPE ") WHERE instr(path, '/_manifests/') "
                                "LIMIT ?6");
    unsigned count = 0;

    scope_bind(q, a, scope, limit);
    while (sql_row(q))
        ret[count++] = sql_int(q, 0);
    sql_end(q);
    return count;
}

static bool is_at_or_below(const char *path, const char *folder)
{
    size_t length = strlen(folder);

    return length == 0 || (strncmp(path, folder, length) == 0 && (!path[length] || path[length] == '/'));
}

bool purge_scope_has(const struct purge_scope *scope, const struct content_copy *copy)
{
    if (copy->repo_id != scope->repo_id || copy->state != CONTENT_DELETED)
        return false;
    if (scope->kind == PURGE_FOLDER)
        return is_at_or_below(copy->path, scope->path);
    return scope->kind == PURGE_REPOSITORY || copy->deletion_id == scope->deletion_id;
}

/* Ends `q`. */
static json_t *texts_read(struct sql *q, struct arena *a)
{
    json_t *texts = json_in(a, json_array());

    while (sql_row(q))
        json_array_append_new(texts, json_string(sql_str(q, 0, NULL)));
    sql_end(q);
    return texts;
}

/* A manifest keeps its mark until the collection ends. Marks are few, so the search starts with them. */
json_t *purge_scope_uncollected(struct meta_reader *r, struct arena *a, const struct purge_scope *scope)
{
    enum { MANIFESTS_MAX = 1000 };
    struct sql *q =
        sql_read(r, "SELECT DISTINCT f.path FROM artifact m CROSS JOIN deleted_artifact f "
                    "ON f.repo_id = ?1 AND f.path = substr(m.path, length('" RETENTION_MARKS "') + 1) "
                    "WHERE m.repo_id = ?1 AND m.path > '" RETENTION_MARKS "' "
                    "AND m.path < '" RETENTION_MARKS "' || char(0x10ffff) "
                    "AND (f.path = ?2 OR (f.path >= ?3 AND f.path < ?4)) "
                    "AND ?5 IN (0, f.deletion_id) LIMIT ?6");

    return texts_read(scope_bind(q, a, scope, MANIFESTS_MAX), a);
}

/* The index that has listed a file is among those that its own deletion keeps. A copy of that index lists the
 * file too if it was made after the file's upload, and before the last of its own deletion's copies. */
json_t *purge_scope_indexes(struct meta_reader *r, struct arena *a, const struct purge_scope *scope)
{
    struct sql *q = sql_read(
        r, "WITH own (id, since_ms, files) AS (SELECT deletion_id, min(created_ms), count(*) "
           "FROM (" DELETED_IN_SCOPE ") WHERE NOT hidden GROUP BY deletion_id), "
           "listing (path, last_id, since_ms) AS (SELECT path, max(file_id), min(since_ms) FROM own "
           "CROSS JOIN deletion_file ON deletion_id = own.id WHERE role = ?6 GROUP BY path) "
           "SELECT DISTINCT d.id FROM listing CROSS JOIN deleted_artifact c ON c.repo_id = ?1 "
           "AND c.path = listing.path AND c.id <= last_id AND c.deleted_ms >= listing.since_ms "
           "CROSS JOIN deletion d ON d.id = c.deletion_id WHERE d.state = '" DELETION_KEPT "' "
           "AND d.kept_files > ifnull((SELECT files FROM own WHERE own.id = d.id), 0) ORDER BY d.id");
    json_t *ids = json_in(a, json_array());

    scope_bind(q, a, scope, DELETION_INDEX);
    while (sql_row(q))
        json_array_append_new(ids, json_integer(sql_int(q, 0)));
    sql_end(q);
    return ids;
}

/* A location's claim outlasts the list of jobs. Backups that the list has forgotten may be recent.
 * A restored cluster also has those of its predecessor. */
json_t *backup_locations_since(struct meta_reader *r, struct arena *a, int64_t since_ms)
{
    struct sql *q =
        sql_query(r,
                  "SELECT store FROM storage_claim WHERE subject = ?1 AND ifnull((SELECT "
                  "max(updated_ms) FROM job WHERE kind = 'backup' AND args ->> 'storage' = store), "
                  "?2) >= ?2 UNION SELECT j.value FROM setting s, json_each(s.value, '$.stores') j "
                  "WHERE name = '" RESTORED_FROM_SETTING "' AND updated_ms >= ?2 ORDER BY store",
                  (int64_t)CLAIM_BACKUPS, since_ms);

    return texts_read(q, a);
}
