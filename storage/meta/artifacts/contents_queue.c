/* SPDX-License-Identifier: Apache-2.0 */
/* Queues files and stores their contents: pantera/meta/artifacts/contents_queue.h. */
#include "pantera/meta/artifacts/contents_queue.h"

#include "pantera/base/json.h"
#include "pantera/meta/artifacts/attachment.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

enum { RETRY_SOON_MS = 10000, RETRY_LATER_MS = 3600000 };

int64_t contents_cursor(struct meta_reader *r)
{
    struct sql *q = sql_read(r, "SELECT value FROM counter WHERE name = 'contents_cursor'");
    int64_t cursor = sql_row(q) ? sql_int(q, 0) : 0;

    sql_end(q);
    return cursor;
}

static unsigned content_files_read(struct sql *q, struct arena *a, struct content_file *ret)
{
    unsigned count = 0;

    while (sql_row(q))
        ret[count++] = (struct content_file){ sql_int(q, 0), sql_int(q, 1), sql_str(q, 2, a),
                                              sql_str(q, 3, a), sql_str(q, 4, a) };
    sql_end(q);
    return count;
}

unsigned contents_after(struct meta_reader *r, struct arena *a, int64_t cursor, unsigned limit,
                        struct content_file *ret)
{
    struct sql *q = sql_read(r, "SELECT a.doc, a.repo_id, coalesce(r.name, ''), coalesce(r.type, ''), a.path "
                                "FROM artifact a LEFT JOIN repository r ON r.id = a.repo_id "
                                "WHERE a.doc > ? ORDER BY a.doc LIMIT ?");

    sql_bind(q, "ii", cursor, (int64_t)limit);
    return content_files_read(q, a, ret);
}

/* The newest files come first, so that an upload does not wait for the files from before an upgrade. */
unsigned contents_due(struct meta_reader *r, struct arena *a, int64_t now_ms, unsigned limit,
                      struct content_file *ret)
{
    struct sql *q = sql_read(r, "SELECT f.id, r.id, r.name, r.type, f.path FROM content_file f "
                                "CROSS JOIN repository r ON r.id = f.repo_id "
                                "WHERE f.due_ms <= ? ORDER BY f.due_ms LIMIT ?");

    sql_bind(q, "ii", now_ms, (int64_t)limit);
    return content_files_read(q, a, ret);
}

bool contents_sweep_due(struct meta_reader *r)
{
    struct sql *q = sql_read(r, "SELECT 1 FROM content_file WHERE path IS NULL LIMIT 1");
    bool found = sql_row(q);

    sql_end(q);
    return found;
}

/* --- operations --- */

static bool path_has_row(struct txn *t, const char *query, int64_t repo_id, const char *path)
{
    struct sql *q = sql_txn(t, query);

    sql_bind(q, "is", repo_id, path);
    bool found = sql_row(q);
    sql_end(q);
    return found;
}

/* The negative id as `due_ms` sorts new files before older ones, and all before the retries. */
static void file_queue(struct txn *t, int64_t repo_id, const char *path)
{
    if (path_has_row(t, "SELECT 1 FROM content_file WHERE repo_id = ? AND path = ?", repo_id, path) ||
        !path_has_row(t, "SELECT 1 FROM artifact WHERE repo_id = ? AND path = ?", repo_id, path))
        return;
    check(sql_do(t, "INSERT INTO content_file (id, repo_id, path, due_ms) VALUES (?1, ?2, ?3, -?1)", "iis",
                 counter_next(t, "content_file"), repo_id, path) == OK);
}

void contents_changed(struct txn *t, int64_t repo_id, const char *path)
{
    if (!txn_has(t, "content_file") ||
        !path_has_row(t,
                      "SELECT 1 FROM content_file WHERE repo_id = ?1 AND path = ?2 UNION ALL "
                      "SELECT 1 FROM content_link WHERE repo_id = ?1 AND part = ?2",
                      repo_id, path))
        return;
    check(sql_do(t,
                 "DELETE FROM content_link WHERE file_id IN "
                 "(SELECT id FROM content_file WHERE repo_id = ? AND path = ?)",
                 "is", repo_id, path) == OK);
    check(sql_do(t, "UPDATE content_file SET path = NULL, due_ms = NULL WHERE repo_id = ? AND path = ?", "is",
                 repo_id, path) == OK);
    file_queue(t, repo_id, path);
}

enum err op_contents_queue(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *file;
    size_t i;

    json_array_foreach (json_object_get(args, "files"), i, file)
        file_queue(t, arg_int(file, "repo_id", 0), json_get_text(file, "path"));
    return sql_do(t,
                  "INSERT INTO counter (name, value) VALUES ('contents_cursor', ?1) "
                  "ON CONFLICT DO UPDATE SET value = max(value, ?1)",
                  "i", arg_int(args, "cursor", 0));
}

static const char *tuple_text(const json_t *tuple, size_t position)
{
    const char *text = json_string_value(json_array_get(tuple, position));

    return text ? text : "";
}

static void item_add(struct txn *t, int64_t file_id, const json_t *item)
{
    const char *family = tuple_text(item, 0), *key = tuple_text(item, 1), *versions = tuple_text(item, 2);
    int64_t exact = json_is_true(json_array_get(item, 3));
    struct sql *q = sql_txn(
        t, "SELECT id FROM content_package WHERE family = ? AND key = ? AND versions = ? AND exact = ?");

    sql_bind(q, "sssi", family, key, versions, exact);
    int64_t id = sql_row(q) ? sql_int(q, 0) : 0;
    sql_end(q);
    if (!id) {
        id = counter_next(t, "content_package");
        check(sql_do(t,
                     "INSERT INTO content_package (id, family, key, versions, exact) VALUES (?, ?, ?, ?, ?)",
                     "isssi", id, family, key, versions, exact) == OK);
    }
    check(sql_do(t, "INSERT OR IGNORE INTO content_item (file_id, package_id) VALUES (?, ?)", "ii", file_id,
                 id) == OK);
}

static void file_put(struct txn *t, const json_t *file)
{
    int64_t id = arg_int(file, "id", 0);
    struct sql *q =
        sql_txn(t, "SELECT repo_id, problem, path FROM content_file WHERE id = ? AND due_ms IS NOT NULL");
    const json_t *tuple;
    size_t i;

    sql_bind(q, "i", id);
    int64_t repo_id = sql_row(q) ? sql_int(q, 0) : 0;
    int64_t pause_ms = repo_id && sql_null(q, 1) ? RETRY_SOON_MS : RETRY_LATER_MS;
    const char *path = repo_id ? sql_str(q, 2, txn_arena(t)) : NULL;
    sql_end(q);
    if (!repo_id)
        return;
    json_array_foreach (json_object_get(file, "items"), i, tuple)
        item_add(t, id, tuple);
    json_array_foreach (json_object_get(file, "links"), i, tuple) {
        check(sql_do(
                  t,
                  "INSERT OR IGNORE INTO content_link (file_id, position, repo_id, whole, part, is_platform) "
                  "VALUES (?, ?, ?, ?, ?, ?)",
                  "iiissi", id, (int64_t)i, repo_id, tuple_text(tuple, 0), tuple_text(tuple, 1),
                  (int64_t)json_is_true(json_array_get(tuple, 2))) == OK);
        file_queue(t, repo_id, tuple_text(tuple, 1));
    }
    if (!arg_text(file, "kind"))
        return;
    if (json_flag_at(file, "attachment"))
        attachment_mark(t, repo_id, path, true);
    int64_t due_ms = json_is_true(json_object_get(file, "retry")) ? txn_now(t) + pause_ms : 0;
    check(sql_do(t, "UPDATE content_file SET kind = ?, problem = ?, due_ms = nullif(?, 0) WHERE id = ?",
                 "ssii", arg_text(file, "kind"), arg_text(file, "problem"), due_ms, id) == OK);
}

enum err op_contents_put(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *file;
    size_t i;

    json_array_foreach (json_object_get(args, "files"), i, file)
        file_put(t, file);
    return OK;
}

/* Deletes one item of a file that is gone, or the file's row after its last item. False: nothing is left. */
static bool sweep_one(struct txn *t)
{
    struct sql *q = sql_txn(t, "SELECT f.id, i.package_id FROM content_file f "
                               "LEFT JOIN content_item i ON i.file_id = f.id WHERE f.path IS NULL LIMIT 1");
    int64_t file_id = sql_row(q) ? sql_int(q, 0) : 0;
    int64_t package_id = file_id ? sql_int(q, 1) : 0;

    sql_end(q);
    if (!file_id)
        return false;
    if (!package_id)
        return sql_do(t, "DELETE FROM content_file WHERE id = ?", "i", file_id) == OK;
    check(sql_do(t, "DELETE FROM content_item WHERE file_id = ? AND package_id = ?", "ii", file_id,
                 package_id) == OK);
    return sql_do(t,
                  "DELETE FROM content_package WHERE id = ?1 AND "
                  "NOT EXISTS (SELECT 1 FROM content_item WHERE package_id = ?1)",
                  "i", package_id) == OK;
}

enum err op_contents_sweep(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    bool is_spent = false;

    while (!is_spent && sweep_one(t))
        is_spent = txn_spent(t);
    *ret_result = json_pack("{s:b}", "more", is_spent);
    return OK;
}
