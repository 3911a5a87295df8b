/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and changes the properties of files (pantera/meta/search/property.h). */
#include "pantera/meta/search/property.h"

#include <string.h>

#include "pantera/meta/repositories/format.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/ops.h"

#define OF_FILE                                                                                              \
    "SELECT key, value FROM property JOIN artifact USING (repo_id, path) WHERE repo_id = ? AND path = ? "    \
    "ORDER BY key, value"

enum { ROW_BYTES = 32 }; /* what a row costs in the log besides its texts */

static json_t *properties_read(struct sql *q, int64_t repo_id, const char *path)
{
    json_t *all = json_object();

    sql_with(q, repo_id, path);
    while (sql_row(q)) {
        const char *key = sql_str(q, 0, NULL);
        if (!json_object_get(all, key))
            json_object_set_new(all, key, json_array());
        json_array_append_new(json_object_get(all, key), json_string(sql_str(q, 1, NULL)));
    }
    sql_end(q);
    return all;
}

json_t *properties_get(struct meta_reader *r, int64_t repo_id, const char *path)
{
    return properties_read(sql_read(r, OF_FILE), repo_id, path);
}

/* --- properties follow their file --- */

void properties_drop(struct txn *t, int64_t repo_id, const char *path)
{
    check(!sql_run(t, "DELETE FROM property WHERE repo_id = ? AND path = ?", repo_id, path));
}

void properties_drop_or_defer(struct txn *t, int64_t repo_id, const char *path)
{
    if (!txn_spent(t)) {
        properties_drop(t, repo_id, path);
        return;
    }
    check(sql_run(t,
                  "INSERT OR IGNORE INTO property_orphan (repo_id, path) "
                  "SELECT repo_id, path FROM property WHERE repo_id = ? AND path = ? LIMIT 1",
                  repo_id, path) == OK);
}

bool properties_sweep(struct txn *t)
{
    do {
        struct sql *q =
            sql_query(t, "SELECT repo_id, path, EXISTS (SELECT 1 FROM artifact a "
                         "WHERE a.repo_id = o.repo_id AND a.path = o.path) OR EXISTS (SELECT 1 "
                         "FROM deleted_artifact d WHERE d.repo_id = o.repo_id AND d.path = o.path) "
                         "FROM property_orphan o LIMIT 1");
        if (!sql_row(q)) {
            sql_end(q);
            return false;
        }
        int64_t repo_id = sql_int(q, 0);
        const char *path = sql_str(q, 1, txn_arena(t));
        bool has_new_file = sql_int(q, 2) != 0; /* its upload has dropped the old properties */
        sql_end(q);
        if (!has_new_file)
            properties_drop(t, repo_id, path);
        check(sql_run(t, "DELETE FROM property_orphan WHERE repo_id = ? AND path = ?", repo_id, path) == OK);
    } while (!txn_spent(t));
    return true;
}

bool properties_sweep_due(struct meta_reader *r)
{
    return sql_exists(r, "SELECT 1 FROM property_orphan LIMIT 1");
}

void properties_copy(struct txn *t, int64_t from_repo, const char *from, int64_t to_repo, const char *to)
{
    check(!sql_run(t,
                   "DELETE FROM property WHERE repo_id = ?3 AND path = ?4 "
                   "AND key IN (SELECT key FROM property WHERE repo_id = ?1 AND path = ?2)",
                   from_repo, from, to_repo, to));
    check(!sql_run(
        t, "INSERT INTO property SELECT ?3, ?4, key, value FROM property WHERE repo_id = ?1 AND path = ?2",
        from_repo, from, to_repo, to));
}

void properties_forget(struct txn *t, int64_t deleted_id)
{
    check(!sql_run(t,
                   "DELETE FROM property WHERE (repo_id, path) = (SELECT repo_id, path "
                   "FROM deleted_artifact d WHERE id = ? AND NOT EXISTS (SELECT 1 FROM artifact a "
                   "WHERE a.repo_id = d.repo_id AND a.path = d.path) AND NOT EXISTS (SELECT 1 "
                   "FROM deleted_artifact n WHERE n.repo_id = d.repo_id AND n.path = d.path "
                   "AND n.id > d.id))",
                   deleted_id));
}

/* --- property.change --- */

static bool has_control_bytes(const char *text)
{
    for (; *text; text++)
        if ((unsigned char)*text < ' ' || *text == 0x7f)
            return true;
    return false;
}

static enum err key_check(const char *key, struct why *why)
{
    if (key && *key && strlen(key) <= PROPERTY_KEY_BYTES && !has_control_bytes(key) && !strpbrk(key, "=\" "))
        return OK;
    return fail(why, ERR_BAD_REQUEST,
                "a property key must be 1 to %d bytes long, without spaces, quotes or '='",
                PROPERTY_KEY_BYTES);
}

static enum err values_check(const char *key, json_t *values, struct why *why)
{
    bool good = json_array_size(values) > 0 && json_array_size(values) <= PROPERTY_VALUES;
    json_t *value;
    size_t i;

    json_array_foreach (values, i, value)
        good = good && json_is_string(value) && json_string_length(value) <= PROPERTY_VALUE_BYTES &&
               !has_control_bytes(json_string_value(value));
    return good ? OK
                : fail_input(
                      why, key,
                      "property '%.100s' must have 1 to %d values, each a single line of at most %d bytes",
                      key, PROPERTY_VALUES, PROPERTY_VALUE_BYTES);
}

static enum err change_check(json_t *set, json_t *remove, struct why *why)
{
    const char *key;
    json_t *value;
    enum err e;
    size_t i;

    if ((set && !json_is_object(set)) || (remove && !json_is_array(remove)) ||
        json_object_size(set) + json_array_size(remove) == 0)
        return fail_input(why, "set",
                          "expected 'set' like {\"key\": [\"value\"]}, or 'remove' like [\"key\"]");
    json_object_foreach (set, key, value)
        if ((e = key_check(key, why)) || (e = values_check(key, value, why)))
            return e;
    json_array_foreach (remove, i, value) {
        if ((e = key_check(json_string_value(value), why)))
            return e;
        if (json_object_get(set, json_string_value(value)))
            return fail_input(why, json_string_value(value), "property '%.100s' is both set and removed",
                              json_string_value(value));
    }
    return OK;
}

struct change {
    struct txn *txn;
    int64_t repo_id;
    json_t *set, *remove;
    size_t bytes; /* that the operation has put into the log so far */
};

static void key_remove(struct change *c, const char *path, const char *key)
{
    struct sql *q = sql_query(c->txn,
                              "DELETE FROM property WHERE repo_id = ? AND path = ? AND key = ? "
                              "RETURNING length(path) + length(key) + length(value)",
                              c->repo_id, path, key);

    while (sql_row(q))
        c->bytes += (size_t)sql_int(q, 0);
    sql_end(q);
    c->bytes += ROW_BYTES;
}

static enum err file_change(struct change *c, const char *path, struct why *why)
{
    json_t *values, *value;
    const char *key;
    size_t i;

    json_array_foreach (c->remove, i, value)
        key_remove(c, path, json_string_value(value));
    json_object_foreach (c->set, key, values) {
        key_remove(c, path, key);
        json_array_foreach (values, i, value) {
            check(!sql_run(c->txn, "INSERT OR IGNORE INTO property VALUES (?, ?, ?, ?)", c->repo_id, path,
                           key, json_string_value(value)));
            c->bytes += ROW_BYTES + strlen(path) + strlen(key) + json_string_length(value);
        }
    }
    struct sql *q =
        sql_query(c->txn, "SELECT count(*) FROM property WHERE repo_id = ? AND path = ?", c->repo_id, path);
    bool too_many = sql_row(q) && sql_int(q, 0) > PROPERTY_VALUES;
    sql_end(q);
    if (too_many)
        return fail_input(why, path, "'%.150s' would have more than %d values", path, PROPERTY_VALUES);
    if (c->bytes > PROPERTY_CHANGE_BYTES)
        return fail(why, ERR_BAD_REQUEST,
                    "cannot change the properties of this many files at once; choose smaller folders");
    return OK;
}

/* The file `path`, and with `recursive` the files below it. '0' is the byte after '/'. */
static struct sql *files_open(struct txn *t, int64_t repo_id, const char *path, bool recursive)
{
    struct arena *a = txn_arena(t);
    const char *from = *path ? arena_printf(a, "%s/", path) : "";
    const char *to = *path ? arena_printf(a, "%s0", path) : "\xf4\x90";
    struct sql *q =
        sql_query(t,
                  "SELECT path FROM artifact WHERE repo_id = ?1 AND path = ?2 AND doc IS NOT NULL "
                  "UNION ALL SELECT path FROM artifact WHERE repo_id = ?1 AND path > ?3 "
                  "AND path < ?4 AND doc IS NOT NULL",
                  repo_id, path, from, recursive ? to : from);

    return q;
}

enum err op_property_change(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    struct change c = { t, arg_int(args, "repo_id", 0), json_object_get(args, "set"),
                        json_object_get(args, "remove"), 0 };
    bool recursive = json_is_true(json_object_get(args, "recursive"));
    const char *path = arg_text(args, "path");
    json_int_t files = 0;
    enum err e;

    if ((e = change_check(c.set, c.remove, why)))
        return e;
    if (!path || !retired_type(t, c.repo_id))
        return fail(why, ERR_BAD_REQUEST, "only files in hosted repositories have properties");
    struct sql *q = files_open(t, c.repo_id, path, recursive);
    for (; !e && sql_row(q); files++)
        e = file_change(&c, sql_str(q, 0, NULL), why);
    sql_end(q);
    if (!e && !files)
        e = fail(why, ERR_NOT_FOUND, "file '%.150s' not found%s", path,
                 recursive ? "" : "; for a folder, set 'recursive'");
    if (!e)
        *ret_result = json_pack("{s:I}", "files", files);
    return e;
}

/* --- the audit log --- */

static const char *audited_name(struct txn *t, const json_t *args)
{
    return audit_family_artifact.name(t, args);
}

/* A folder has no state of its own, so the log shows the change itself. */
static json_t *audited_state(struct txn *t, const json_t *args, bool after)
{
    const char *path = arg_text(args, "path");

    if (!path)
        return NULL;
    if (!json_is_true(json_object_get(args, "recursive")))
        return json_pack("{s:o}", "properties",
                         properties_read(sql_txn(t, OF_FILE), arg_int(args, "repo_id", 0), path));
    return after ? json_pack("{s:O*, s:O*}", "set", json_object_get(args, "set"), "remove",
                             json_object_get(args, "remove"))
                 : json_object();
}

const struct audit_family audit_family_property = { audited_name, audited_state };
