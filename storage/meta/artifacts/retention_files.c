/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the files that retention evaluates, with their dates (pantera/meta/artifacts/retention.h).
 *
 * The column `doc` is NULL for a hidden file. For any other it is a *serial*, which rises with each commit,
 * and `replaced_serial` takes its place once the file has been replaced or restored. dates_order uses the
 * serials to correct the dates that a wrong clock has given. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/format.h"
#include "storage/meta/sql.h"

/* The folder above a version tells packages of the same name apart: "a/tool/1.0/tool-1.0.bin" and
 * "b/tool/1.0/tool-1.0.bin". */
#define FOLDER "iif(a.version = '', a.path, substr(a.path, 1, instr(a.path, '/' || a.version || '/')))"
#define BY_NAME "INDEXED BY artifact_by_name "
#define FILES "a.repo_id = ?1 AND a.name = ?2 AND a.doc IS NOT NULL AND instr(a.path, ?3) > 0"
#define SELECT_FILES                                                                                         \
    "SELECT a.path, a.version, " FOLDER " AS folder, a.size, a.created_ms, a.modified_ms, "                  \
    "(SELECT day FROM download WHERE repo_id = a.repo_id AND path = a.path), "                               \
    "(SELECT sha256 FROM blob WHERE id = a.blob_id), "                                                       \
    "a.doc, a.replaced_serial, a.origin, a.origin_ms, a.name FROM artifact a "
#define PACKAGE_FILES SELECT_FILES BY_NAME "WHERE " FILES " ORDER BY folder, a.version, a.doc"
/* '0' is the byte after '/'. The plus signs make SQLite search by path. */
#define FILES_BELOW                                                                                          \
    SELECT_FILES                                                                                             \
    "WHERE a.repo_id = ?1 AND a.path > ?2 || '/' AND a.path < ?2 || '0' "                                    \
    "AND +a.doc IS NOT NULL ORDER BY +a.doc"

static int64_t earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static struct retention_file *files_take(struct sql *q, struct arena *a, unsigned *ret_count)
{
    enum { PATH, VERSION, PACKAGE_FOLDER, SIZE, CREATED, MODIFIED, DOWNLOAD_DAY, DIGEST, DOC };
    enum { REPLACED_SERIAL = DOC + 1, ORIGIN, ORIGIN_DATE, NAME };
    struct retention_file *list = NULL;
    unsigned count = 0;

    while (sql_row(q)) {
        bool has_serial = !sql_null(q, REPLACED_SERIAL);
        list = arena_grow(a, list, count, sizeof *list);
        list[count++] = (struct retention_file){
            .path = sql_str(q, PATH, a),
            .version = sql_str(q, VERSION, a),
            .folder = sql_str(q, PACKAGE_FOLDER, a),
            .size = sql_int(q, SIZE),
            .created_ms = sql_int(q, CREATED),
            .changed_ms = sql_int(q, MODIFIED),
            .order_ms = sql_int(q, MODIFIED),
            .downloaded_ms = sql_int(q, DOWNLOAD_DAY) * DAY_MS,
            .serial = sql_int(q, has_serial ? REPLACED_SERIAL : DOC),
            .is_serial_exact = has_serial || sql_int(q, CREATED) == sql_int(q, MODIFIED),
            .is_undated = !sql_null(q, ORIGIN) && sql_null(q, ORIGIN_DATE),
            .original_ms = sql_int(q, ORIGIN_DATE),
            .package = sql_str(q, NAME, a),
        };
        sql_digest(q, DIGEST, list[count - 1].sha256, sizeof list->sha256);
    }
    sql_end(q);
    *ret_count = count;
    return list;
}

static int last_commit_first(const void *left, const void *right)
{
    int64_t a = (*(struct retention_file *const *)left)->serial;
    int64_t b = (*(struct retention_file *const *)right)->serial;

    return (a < b) - (a > b);
}

/* A file cannot be newer than one that was committed after it, whatever the clock said. */
static void dates_order(struct arena *a, struct retention_file *files, unsigned count)
{
    struct retention_file **sorted = arena_alloc(a, (count + 1) * sizeof(struct retention_file *));
    int64_t next_ms = INT64_MAX;

    for (unsigned i = 0; i < count; i++)
        sorted[i] = &files[i];
    qsort((void *)sorted, count, sizeof(struct retention_file *), last_commit_first);
    for (unsigned i = 0; i < count; i++) {
        struct retention_file *file = sorted[i];
        if (file->is_serial_exact)
            file->order_ms = earlier(file->order_ms, next_ms - 1);
        file->created_ms = earlier(file->created_ms, file->order_ms);
        next_ms = earlier(next_ms, file->order_ms);
    }
}

/* A tag is a second name of a file, which clients then fetch by its own name. So a download counts for all
 * files of the package with the same bytes. */
static void downloads_share(struct meta_reader *r, const struct retention *t, const char *package,
                            struct retention_file *files, unsigned count)
{
    struct sql *q =
        sql_query(r,
                  "SELECT lower(hex(b.sha256)), max(d.day) FROM artifact a " BY_NAME "CROSS JOIN download d "
                  "ON d.repo_id = a.repo_id AND d.path = a.path CROSS JOIN blob b ON b.id = a.blob_id "
                  "WHERE a.repo_id = ? AND a.name = ? AND a.doc IS NOT NULL GROUP BY b.sha256",
                  t->repo_id, package);
    json_t *days = json_object();

    while (sql_row(q))
        json_object_set_new(days, sql_str(q, 0, NULL), json_integer(sql_int(q, 1)));
    sql_end(q);
    for (unsigned i = 0; i < count; i++) {
        char hex[65];
        hex_encode(files[i].sha256, sizeof files[i].sha256, hex);
        files[i].downloaded_ms = json_integer_value(json_object_get(days, hex)) * DAY_MS;
    }
    json_decref(days);
}

struct retention_file *retention_files(struct meta_reader *r, struct arena *a, const struct retention *t,
                                       const char *package, unsigned *ret_count)
{
    struct sql *q = sql_query(r, PACKAGE_FILES, t->repo_id, package, t->folder);

    struct retention_file *files = files_take(q, a, ret_count);
    dates_order(a, files, *ret_count);
    if (*t->folder)
        downloads_share(r, t, package, files, *ret_count);
    return files;
}

struct retention_file *retention_below(struct meta_reader *r, struct arena *a, const struct retention *t,
                                       const char *folder, unsigned *ret_count)
{
    return files_take(sql_query(r, FILES_BELOW, t->repo_id, folder), a, ret_count);
}

const char *retention_next_folder(struct meta_reader *r, struct arena *a, const struct retention *t,
                                  const char *parent, const char *after)
{
    /* No UTF-8 text has the byte 0xff. */
    const char *path = sql_text(r, a,
                                "SELECT path FROM artifact WHERE repo_id = ?1 AND path >= ?2 AND path < ?3 "
                                "AND instr(substr(path, length(?4) + 1), '/') ORDER BY path LIMIT 1",
                                t->repo_id, after ? arena_printf(a, "%s0", after) : parent,
                                arena_printf(a, "%s\xff", parent), parent);
    size_t length = strlen(parent);

    return path ? arena_strndup(a, path, length + strcspn(path + length, "/")) : NULL;
}

/* A Conan revision has the maturity of its recipe's version. */
static enum maturity maturity_of(struct arena *a, const char *type, const struct retention_file *file)
{
    struct written named =
        package_of_file(a, type, file->path, (struct written){ file->package, file->version });

    if (file_identify(a, type, file->path).is_prerelease) /* also the snapshot of a branch */
        return MATURITY_PRERELEASE;
    return version_maturity(package_rules(a, type, named.name), named.versions ? named.versions : "");
}

struct retention_facts retention_file_facts(struct arena *a, const char *type,
                                            const struct retention_file *file)
{
    return (struct retention_facts){ .path = file->path,
                                     .package = file->package,
                                     .versions = &file->version,
                                     .version_count = *file->version != 0,
                                     .maturity = maturity_of(a, type, file),
                                     .sha256 = file->sha256 };
}

/* artifact_get cannot tell, because it returns the original date of an imported file. */
bool retention_file_has_changed(struct meta_reader *r, int64_t repo_id, const struct retention_file *file)
{
    return sql_exists(r, "SELECT 1 FROM artifact WHERE repo_id = ? AND path = ? AND modified_ms != ?",
                      repo_id, file->path, file->changed_ms);
}

int64_t retention_serial(struct meta_reader *r)
{
    return sql_number(r, "SELECT value FROM counter WHERE name = 'artifact_doc'");
}

void retention_arrivals(struct meta_reader *r, const struct retention *t, int64_t after_serial,
                        retention_arrival_fn *each, void *arg)
{
    struct sql *q = sql_query(r,
                              "SELECT a.name, a.version, " FOLDER ", a.doc FROM artifact a "
                              "INDEXED BY artifact_by_doc WHERE a.doc > ? AND a.repo_id = ? ORDER BY a.doc",
                              after_serial, t->repo_id);

    while (sql_row(q)) {
        const struct retention_file file = { .version = sql_str(q, 1, NULL),
                                             .folder = sql_str(q, 2, NULL),
                                             .serial = sql_int(q, 3) };
        each(sql_str(q, 0, NULL), &file, arg);
    }
    sql_end(q);
}

bool retention_next(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *suffix,
                    struct retention_cursor *at)
{
    struct sql *q = sql_query(r,
                              "SELECT modified_ms, path FROM artifact INDEXED BY artifact_by_change "
                              "WHERE repo_id = ?1 AND doc IS NOT NULL AND (modified_ms, path) > (?2, ?3) "
                              "AND substr(path, -length(?4)) = ?4 ORDER BY modified_ms, path LIMIT 1",
                              repo_id, at->changed_ms, at->path ? at->path : "", suffix);

    bool found = sql_row(q);
    struct retention_cursor next = found ? (struct retention_cursor){ sql_int(q, 0), sql_str(q, 1, a) } : *at;
    sql_end(q);
    *at = next;
    return found;
}
