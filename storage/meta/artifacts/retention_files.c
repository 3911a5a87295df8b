/* SPDX-License-Identifier: Apache-2.0 */
/* The files that retention judges, with their dates
 * (pantera/meta/artifacts/retention.h). */
#include "pantera/meta/artifacts/retention.h"
#include "storage/meta/sql.h"

/* The folder above a version tells packages of the same name apart: "a/tool/1.0/tool-1.0.bin" and
 * "b/tool/1.0/tool-1.0.bin". */
#define FOLDER "iif(a.version = '', a.path, substr(a.path, 1, instr(a.path, '/' || a.version || '/')))"
#define FILES "a.repo_id = ?1 AND a.name = ?2 AND a.doc IS NOT NULL AND instr(a.path, ?3) > 0"

/* The last day on which somebody has downloaded the file `a`. A tag is a second name of a file, which clients
 * then fetch by its own name. */
#define LAST_DAY                                                                                             \
    "max(ifnull((SELECT day FROM download WHERE repo_id = a.repo_id AND path = a.path), 0), "                \
    "ifnull((SELECT max(d.day) FROM artifact b JOIN download d ON d.repo_id = b.repo_id "                    \
    "AND d.path = b.path "                                                                                   \
    "WHERE ?3 <> '' AND b.blob_id = a.blob_id AND b.repo_id = a.repo_id AND b.name = a.name), 0))"

#define SELECT_FILES                                                                                         \
    "SELECT a.path, a.version, " FOLDER " AS folder, a.size, a.created_ms, a.modified_ms, " LAST_DAY         \
    " FROM artifact a WHERE "

static struct retention_file *files_take(struct sql *q, struct arena *a, unsigned *ret_count)
{
    struct retention_file *list = NULL;
    unsigned count = 0;

    while (sql_row(q)) {
        list = arena_grow(a, list, count, sizeof *list);
        list[count++] = (struct retention_file){ .path = sql_str(q, 0, a),
                                                 .version = sql_str(q, 1, a),
                                                 .folder = sql_str(q, 2, a),
                                                 .size = sql_int(q, 3),
                                                 .created_ms = sql_int(q, 4),
                                                 .changed_ms = sql_int(q, 5),
                                                 .downloaded_ms = sql_int(q, 6) * DAY_MS };
    }
    sql_end(q);
    *ret_count = count;
    return list;
}

struct retention_file *retention_files(struct meta_reader *r, struct arena *a, const struct retention *t,
                                       const char *package, unsigned *ret_count)
{
    struct sql *q = sql_read(r, SELECT_FILES FILES " ORDER BY folder, a.version, a.doc");

    sql_bind(q, "iss", t->repo_id, package, t->folder);
    return files_take(q, a, ret_count);
}

struct retention_file *retention_below(struct meta_reader *r, struct arena *a, const struct retention *t,
                                       const char *folder, unsigned *ret_count)
{
    /* '0' is the byte after '/'. The plus signs make SQLite search by path. */
    struct sql *q = sql_read(r, SELECT_FILES "a.repo_id = ?1 AND a.path > ?2 || '/' AND a.path < ?2 || '0' "
                                             "AND +a.doc IS NOT NULL ORDER BY +a.doc");

    sql_bind(q, "iss", t->repo_id, folder, t->folder);
    return files_take(q, a, ret_count);
}

int64_t retention_last_change(struct meta_reader *r, const struct retention *t, const char *package,
                              const struct retention_file *file)
{
    struct sql *q = sql_read(r, "SELECT max(+a.modified_ms) FROM artifact a WHERE " FILES
                                " AND a.version = ?4 AND " FOLDER " = ?5");

    sql_bind(q, "issss", t->repo_id, package, t->folder, file->version, file->folder);
    int64_t changed_ms = sql_row(q) ? sql_int(q, 0) : 0;
    sql_end(q);
    return changed_ms;
}

bool retention_next(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *suffix,
                    struct retention_cursor *at)
{
    struct sql *q = sql_read(r, "SELECT modified_ms, path FROM artifact INDEXED BY artifact_by_change "
                                "WHERE repo_id = ?1 AND doc IS NOT NULL AND (modified_ms, path) > (?2, ?3) "
                                "AND substr(path, -length(?4)) = ?4 ORDER BY modified_ms, path LIMIT 1");

    sql_bind(q, "iiss", repo_id, at->changed_ms, at->path ? at->path : "", suffix);
    bool found = sql_row(q);
    struct retention_cursor next = found ? (struct retention_cursor){ sql_int(q, 0), sql_str(q, 1, a) } : *at;
    sql_end(q);
    *at = next;
    return found;
}
