/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps deleted files for a while (pantera/meta/artifacts/deleted.h). */
#include "pantera/meta/artifacts/deleted.h"

#include "pantera/base/typed.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/meta/time.h"
#include "storage/meta/artifacts/deletion.h"
#include "storage/meta/artifacts/objects.h"

int64_t keeping_period_ms(const char *keep_deleted)
{
    int64_t ms = 0;

    if (typed_duration(keep_deleted ? keep_deleted : KEEP_DELETED_DEFAULT, &ms) == TYPED_BAD)
        return 0;
    return ms <= KEEP_DELETED_MAX_MS ? ms : 0;
}

/* --- reading --- */

static void row_read(struct sql *q, struct arena *a, struct deleted_row *ret)
{
    struct digest_values *d = &ret->digests;

    *ret = (struct deleted_row){ .id = sql_int(q, 0),
                                 .path = sql_str(q, 1, a),
                                 .size = sql_int(q, 2),
                                 .content_type = sql_str(q, 3, a),
                                 .created_ms = sql_int(q, 4),
                                 .owner = sql_str(q, 5, a),
                                 .version = sql_str(q, 6, a),
                                 .hidden = (sql_int(q, 7) & DELETED_WAS_HIDDEN) != 0,
                                 .deleted_ms = sql_int(q, 8),
                                 .until_ms = sql_int(q, 9),
                                 .store = sql_str(q, 10, a),
                                 .key = sql_str(q, 11, a),
                                 .blob_id = sql_int(q, 16),
                                 .name = sql_str(q, 17, a) };
    d->kinds = (sql_digest(q, 12, d->sha256, sizeof d->sha256) ? DIGEST_SHA256 : 0u) |
               (sql_digest(q, 13, d->sha1, sizeof d->sha1) ? DIGEST_SHA1 : 0u) |
               (sql_digest(q, 14, d->md5, sizeof d->md5) ? DIGEST_MD5 : 0u) |
               (sql_digest(q, 15, d->sha512, sizeof d->sha512) ? DIGEST_SHA512 : 0u);
}

/* Ends `q`. */
static unsigned rows_read(struct sql *q, struct arena *a, unsigned limit, struct deleted_row *ret)
{
    unsigned count = 0;

    while (count < limit && sql_row(q))
        row_read(q, a, &ret[count++]);
    sql_end(q);
    return count;
}

#define COLUMNS                                                                                              \
    "SELECT d.id, d.path, d.size, d.content_type, d.created_ms, d.owner, d.version, d.hidden, "              \
    "d.deleted_ms, d.until_ms, b.store, b.key, b.sha256, b.sha1, b.md5, b.sha512, d.blob_id, d.name "

enum err deleted_before(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path, int64_t id,
                        struct deleted_row *ret)
{
    struct sql *q = sql_read(r, COLUMNS "FROM deleted_artifact d JOIN blob b ON b.id = d.blob_id "
                                        "WHERE d.repo_id = ? AND d.path = ? AND d.id < ? "
                                        "ORDER BY d.id DESC LIMIT 1");
    bool found;

    sql_bind(q, "isi", repo_id, path, id);
    if ((found = sql_row(q)))
        row_read(q, a, ret);
    sql_end(q);
    return found ? OK : ERR_NOT_FOUND;
}

enum err deleted_find(struct meta_reader *r, struct arena *a, int64_t repo_id, int64_t id,
                      struct deleted_row *ret)
{
    struct sql *q = sql_read(r, COLUMNS "FROM deleted_artifact d JOIN blob b ON b.id = d.blob_id "
                                        "WHERE d.id = ? AND d.repo_id = ? AND NOT d.hidden");

    sql_bind(q, "ii", id, repo_id);
    return rows_read(q, a, 1, ret) == 1 ? OK : ERR_NOT_FOUND;
}

enum err deleted_get_row(struct meta_reader *r, struct arena *a, int64_t id, struct deleted_row *ret)
{
    struct sql *q =
        sql_query(r, COLUMNS "FROM deleted_artifact d JOIN blob b ON b.id = d.blob_id WHERE d.id = ?", id);

    return rows_read(q, a, 1, ret) == 1 ? OK : ERR_NOT_FOUND;
}

int64_t deleted_last_of_commit(struct meta_reader *r, const struct deleted_row *row)
{
    struct sql *q = sql_read(r, "SELECT id, deleted_ms FROM deleted_artifact WHERE id > ? ORDER BY id");
    int64_t last_id = row->id;

    sql_bind(q, "i", row->id);
    while (sql_row(q) && sql_int(q, 1) == row->deleted_ms)
        last_id = sql_int(q, 0);
    sql_end(q);
    return last_id;
}

int64_t deleted_deletion_id(struct meta_reader *r, int64_t id)
{
    return sql_number(r, "SELECT deletion_id FROM deleted_artifact WHERE id = ?", id);
}

/* The files of a deletion that has ended are about to go. Only a push that has claimed one still gets it. */
enum err deleted_chosen(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                        struct deleted_choice choice, struct deleted_row *ret)
{
    int64_t last_id = choice.deleted_id ? choice.deleted_id : INT64_MAX;

    struct sql *q = sql_query(r,
                              COLUMNS "FROM deleted_artifact d CROSS JOIN blob b ON b.id = d.blob_id "
                                      "LEFT JOIN deletion e ON e.id = d.deletion_id "
                                      "WHERE d.repo_id = ?1 AND d.path = ?2 AND d.id <= ?3 "
                                      "AND (ifnull(e.state, '" DELETION_KEPT "') IN ('" DELETION_KEPT
                                      "', '" DELETION_UNDONE "') OR claimed_until_ms > 0) "
                                      "ORDER BY d.deletion_id IS ?4 DESC, d.id DESC LIMIT 1",
                              repo_id, path, last_id, choice.deletion_id);
    return rows_read(q, a, 1, ret) == 1 ? OK : ERR_NOT_FOUND;
}

bool deleted_serves_pushes(struct meta_reader *r, int64_t repo_id, const char *path)
{
    return sql_exists(r,
                      "SELECT 1 FROM deleted_artifact d CROSS JOIN repository r ON r.id = d.repo_id "
                      "WHERE repo_id = ? AND path = ? AND (claimed_until_ms IS NULL OR claimed_until_ms > ? "
                      "OR NOT " KEEPS_BY_DEFAULT("r") ")",
                      repo_id, path, time_settled(r));
}

struct path_range paths_below(struct arena *a, const char *folder)
{
    if (!*folder)
        return (struct path_range){ "", "\xf4\x90" };
    return (struct path_range){ arena_printf(a, "%s/", folder),
                                arena_printf(a, "%s0", folder) }; /* '0' is the byte after '/' */
}

unsigned deleted_copies(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                        const struct deleted_row *after, unsigned limit, struct deleted_row *ret)
{
    struct path_range below = paths_below(a, path);
    struct sql *q = sql_read(
        r, COLUMNS "FROM deleted_artifact d INDEXED BY deleted_artifact_by_path "
                   "CROSS JOIN blob b ON b.id = d.blob_id WHERE d.repo_id = ?1 AND NOT d.hidden "
                   "AND d.path >= max(?2, ?4) AND d.path < ?6 AND (d.path > ?2 OR d.id < ?3) "
                   "AND (d.path = ?4 OR d.path >= ?5) "
                   "AND NOT EXISTS (SELECT 1 FROM artifact a WHERE a.repo_id = ?1 AND a.path = d.path "
                   "AND a.blob_id = d.blob_id) "
                   "AND NOT EXISTS (SELECT 1 FROM deleted_artifact n INDEXED BY deleted_artifact_by_path "
                   "WHERE n.repo_id = ?1 AND n.path = d.path AND n.id > d.id AND n.blob_id = d.blob_id) "
                   "ORDER BY d.path, d.id DESC LIMIT ?7");

    sql_bind(q, "isisssi", repo_id, after->path, after->id, path, below.from, below.to, (int64_t)limit);
    return rows_read(q, a, limit, ret);
}

unsigned deleted_list(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                      int64_t last_id, unsigned limit, struct deleted_row *ret)
{
    struct path_range below = paths_below(a, path);
    struct sql *q;

    q = sql_read(r, COLUMNS
                 "FROM (SELECT max(id) AS last FROM (" DELETED_AT_OR_BELOW ") "
                 "WHERE id <= ?5 AND " KEPT_FOR_USERS " GROUP BY path) "
                 "CROSS JOIN deleted_artifact d ON d.id = last JOIN blob b ON b.id = d.blob_id "
                 "WHERE NOT EXISTS (SELECT 1 FROM artifact a WHERE a.repo_id = ?1 AND a.path = d.path) "
                 "ORDER BY d.path LIMIT ?6");
    sql_bind(q, "isssii", repo_id, path, below.from, below.to, last_id ? last_id : INT64_MAX, (int64_t)limit);
    return rows_read(q, a, limit, ret);
}

struct deleted_sum deleted_add_up(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                                  int64_t before_ms)
{
    enum { COUNTED_MAX = 50000 };
    struct path_range below = paths_below(a, path);
    struct deleted_sum sum = { 0 };

    const char *type = sql_text(r, a, "SELECT type FROM repository WHERE id = ?", repo_id);
    struct sql *q = sql_query(
        r,
        "SELECT sum(deleted_ms < ?5 AND (NOT hidden OR ?7)), sum(size * (deleted_ms < ?5)), "
        "count(*) FROM (" DELETED_AT_OR_BELOW " LIMIT ?6)",
        repo_id, path, below.from, below.to, before_ms, COUNTED_MAX, type && type_is_its_files(type));
    if (sql_row(q))
        sum = (struct deleted_sum){ sql_int(q, 0), sql_int(q, 1), sql_int(q, 2) == COUNTED_MAX };
    sql_end(q);
    return sum;
}

/* --- for operations --- */

bool deleted_holds(struct txn *t, const char *key, const char *store)
{
    return sql_exists(t,
                      "SELECT 1 FROM blob b JOIN deleted_artifact d ON d.blob_id = b.id "
                      "WHERE b.key = ? AND b.store = ? LIMIT 1",
                      key, store);
}

bool deleted_last_is(struct txn *t, int64_t repo_id, const char *path, int64_t blob_id)
{
    struct sql *q = sql_txn(t, "SELECT blob_id FROM deleted_artifact WHERE repo_id = ? AND path = ? "
                               "ORDER BY id DESC LIMIT 1");

    sql_bind(q, "is", repo_id, path);
    bool is_last = sql_row(q) && sql_int(q, 0) == blob_id;
    sql_end(q);
    return is_last;
}
