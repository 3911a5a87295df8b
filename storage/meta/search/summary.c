/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and stores the summaries of packages: pantera/meta/search/summary.h.
 *
 * The leader finds its work in two ways: a cursor passes every new file once (summaries_after), and `due_ms`
 * marks the summaries to read again, because their file has changed or could not be read (summaries_due). */
#include "pantera/meta/search/summary.h"

#include "pantera/base/json.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

enum { RETRY_MS = 5 * 60 * 1000 };

struct package_summary summary_get(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *name)
{
    struct package_summary summary = { 0 };

    struct sql *q = sql_query(r,
                              "SELECT nullif(description, ''), iif(due_ms IS NULL, path, NULL) "
                              "FROM package_summary WHERE repo_id = ? AND name = ?",
                              repo_id, name);
    if (sql_row(q))
        summary = (struct package_summary){ sql_str(q, 0, a), sql_str(q, 1, a) };
    sql_end(q);
    return summary;
}

bool file_is_yanked(struct meta_reader *r, int64_t repo_id, const char *path)
{
    return sql_exists(r, "SELECT 1 FROM artifact WHERE repo_id = ? AND path = ? AND yanked", repo_id, path);
}

/* --- for the leader's reader --- */

int64_t summaries_cursor(struct meta_reader *r)
{
    return sql_number(r, "SELECT value FROM counter WHERE name = 'summaries_cursor'");
}

static unsigned subjects_read(struct sql *q, struct arena *a, struct summary_subject *ret)
{
    unsigned count = 0;

    while (sql_row(q))
        ret[count++] =
            (struct summary_subject){ sql_int(q, 0), sql_int(q, 1), sql_str(q, 2, a), sql_str(q, 3, a) };
    sql_end(q);
    return count;
}

unsigned summaries_after(struct meta_reader *r, struct arena *a, int64_t cursor, unsigned limit,
                         struct summary_subject *ret)
{
    struct sql *q = sql_query(r,
                              "SELECT a.doc, a.repo_id, ifnull(r.name, ''), ifnull(a.name, '') "
                              "FROM artifact a LEFT JOIN repository r ON r.id = a.repo_id "
                              "WHERE a.doc > ? ORDER BY a.doc LIMIT ?",
                              cursor, (int64_t)limit);

    return subjects_read(q, a, ret);
}

unsigned summaries_due(struct meta_reader *r, struct arena *a, int64_t now_ms, unsigned limit,
                       struct summary_subject *ret)
{
    struct sql *q = sql_query(r,
                              "SELECT 0, r.id, r.name, s.name FROM package_summary s "
                              "CROSS JOIN repository r ON r.id = s.repo_id "
                              "WHERE s.due_ms <= ? ORDER BY s.due_ms LIMIT ?",
                              now_ms, (int64_t)limit);

    return subjects_read(q, a, ret);
}

bool summary_has_later_file(struct meta_reader *r, const struct summary_subject *subject)
{
    return sql_exists(r,
                      "SELECT 1 FROM artifact INDEXED BY artifact_by_folded_name "
                      "WHERE name = ?1 COLLATE NOCASE AND doc > ?2 AND +name = ?1 AND repo_id = ?3",
                      subject->name, subject->doc, subject->repo_id);
}

/* --- operations --- */

void summary_file_changed(struct txn *t, int64_t repo_id, const char *path)
{
    check(sql_run(t, "UPDATE package_summary SET due_ms = 0 WHERE repo_id = ? AND path = ?", repo_id, path) ==
          OK);
}

void summary_withdraw(struct txn *t, int64_t repo_id, const char *name)
{
    check(sql_run(t,
                  "UPDATE package_summary SET description = '', keywords = '', due_ms = 0 "
                  "WHERE repo_id = ? AND name = ? AND (description <> '' OR keywords <> '')",
                  repo_id, name) == OK);
}

void files_set_yanked(struct txn *t, int64_t repo_id, const json_t *yanks)
{
    const char *path;
    const json_t *is_yanked;

    if (!yanks)
        return;
    json_object_foreach ((json_t *)yanks, path, is_yanked)
        check(sql_run(t, "UPDATE artifact SET yanked = ? WHERE repo_id = ? AND path = ?",
                      json_is_true(is_yanked), repo_id, path) == OK);
}

bool summaries_forget(struct txn *t, int64_t repo_id)
{
    return sql_run_repeatedly(t,
                              "DELETE FROM package_summary WHERE doc = "
                              "(SELECT doc FROM package_summary WHERE repo_id = ?)",
                              repo_id);
}

void summaries_rewind(struct txn *t, int64_t cursor)
{
    check(sql_run(t, "UPDATE counter SET value = min(value, ?) WHERE name = 'summaries_cursor'", cursor) ==
          OK);
}

static void summary_write(struct txn *t, int64_t repo_id, const json_t *package)
{
    const char *name = json_get_text(package, "name");
    int64_t due_ms = json_flag_at(package, "retry") ? txn_now(t) + RETRY_MS : 0;

    check(sql_run(t, "DELETE FROM package_summary WHERE repo_id = ? AND name = ?", repo_id, name) == OK);
    check(sql_run(t,
                  "INSERT OR IGNORE INTO package_summary "
                  "SELECT doc, repo_id, name, ifnull(version, ''), path, ?, ?, nullif(?, 0) FROM artifact "
                  "WHERE repo_id = ? AND path = ? AND name = ? AND doc IS NOT NULL",
                  json_get_text(package, "description"), json_get_text(package, "keywords"), due_ms, repo_id,
                  json_get_text(package, "path"), name) == OK);
}

enum err op_summary_put(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *package, *path;
    size_t i, k;

    json_array_foreach (json_object_get(args, "packages"), i, package) {
        int64_t repo_id = arg_int(package, "repo_id", 0);
        if (arg_text(package, "path"))
            summary_write(t, repo_id, package);
        json_array_foreach (json_object_get(package, "yanked"), k, path) {
            check(sql_run(t,
                          "UPDATE artifact SET yanked = 1 WHERE repo_id = ? AND path = ? AND yanked IS NULL",
                          repo_id, json_string_value(path)) == OK);
            if (sql_changes(t) > 0) /* The summary may have come from this file. */
                summary_file_changed(t, repo_id, json_string_value(path));
        }
    }
    return sql_run(t,
                   "INSERT INTO counter (name, value) VALUES ('summaries_cursor', ?1) "
                   "ON CONFLICT DO UPDATE SET value = max(value, ?1)",
                   arg_int(args, "cursor", 0));
}
