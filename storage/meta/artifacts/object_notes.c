/* SPDX-License-Identifier: Apache-2.0 */
/* The checksums of objects, the objects that are known to be bad, and the scrub's progress. */
#include "pantera/meta/artifacts/object_notes.h"

#include <string.h>

#include "pantera/base/text.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"

/* --- reading --- */

bool object_checksums_get(struct meta_reader *r, const char *key, int64_t size, struct checksums *ret)
{
    struct sql *q = sql_query(r, "SELECT checksums FROM object_checksums WHERE key = ?", key);
    size_t bytes = 0;
    const void *values = sql_row(q) ? sql_blob(q, 0, &bytes) : NULL;
    bool found = checksums_load(ret, size, values, bytes);

    sql_end(q);
    return found;
}

const char *object_problem(struct meta_reader *r, const char *key)
{
    struct sql *q = sql_query(r, "SELECT problem = 'damaged' FROM bad_object WHERE key = ?", key);
    const char *problem = NULL;

    if (sql_row(q))
        problem = sql_int(q, 0) ? "damaged" : "missing";
    sql_end(q);
    return problem;
}

bool bad_object_next(struct meta_reader *r, struct arena *a, const char *after, struct bad_object_row *ret)
{
    struct sql *q =
        sql_query(r,
                  "SELECT o.key, b.store, o.problem, b.size, o.found_ms, b.sha256 FROM bad_object o "
                  "CROSS JOIN blob b ON b.key = o.key WHERE o.key > ? ORDER BY o.key LIMIT 1",
                  after);
    bool found = sql_row(q);

    if (found) {
        *ret = (struct bad_object_row){ .key = sql_str(q, 0, a),
                                        .store = sql_str(q, 1, a),
                                        .problem = sql_str(q, 2, a),
                                        .size = sql_int(q, 3),
                                        .found_ms = sql_int(q, 4) };
        found = sql_digest(q, 5, ret->sha256, sizeof ret->sha256);
    }
    sql_end(q);
    return found;
}

int64_t bad_object_count(struct meta_reader *r)
{
    return sql_number(r, "SELECT count(*) FROM (SELECT 1 FROM bad_object LIMIT 100000)");
}

bool bad_objects_exist(struct meta_reader *r)
{
    return sql_exists(r, "SELECT 1 FROM bad_object");
}

int64_t bad_object_found_after(struct meta_reader *r, int64_t after_ms)
{
    return sql_number(r, "SELECT min(found_ms) FROM bad_object WHERE found_ms > ?", after_ms);
}

struct scrub_state scrub_state_get(struct meta_reader *r, struct arena *a, const char *store)
{
    struct scrub_state state = { .position = "" };
    struct sql *q = sql_query(
        r, "SELECT listed_ms, verified_ms, round_ms, position, owed_bytes FROM store_scrub WHERE store = ?",
        store);

    if (sql_row(q))
        state = (struct scrub_state){ .listed_ms = sql_int(q, 0),
                                      .verified_ms = sql_int(q, 1),
                                      .round_ms = sql_int(q, 2),
                                      .position = sql_str(q, 3, a),
                                      .owed_bytes = sql_int(q, 4) };
    sql_end(q);
    return state;
}

int64_t store_object_bytes(struct meta_reader *r, const char *store, int64_t bytes_min)
{
    return sql_number(r, "SELECT sum(max(size, ?)) FROM blob WHERE store = ?", bytes_min, store);
}

/* --- writing --- */

void object_notes_delete(struct txn *t, const char *key)
{
    check(sql_run(t, "DELETE FROM object_checksums WHERE key = ?", key) == OK);
    check(sql_run(t, "DELETE FROM bad_object WHERE key = ?", key) == OK);
}

static void checksums_put(struct txn *t, const char *key, const char *base64)
{
    size_t bytes;
    const void *values = base64_decode(txn_arena(t), base64, strlen(base64), &bytes);

    if (values)
        check(sql_run(t,
                      "INSERT INTO object_checksums (key, checksums) VALUES (?1, ?2) "
                      "ON CONFLICT (key) DO UPDATE SET checksums = ?2",
                      key, sql_bytes(values, bytes)) == OK);
}

static void condition_put(struct txn *t, const char *key, const char *condition)
{
    if (strcmp(condition, "intact") == 0)
        check(sql_run(t, "DELETE FROM bad_object WHERE key = ?", key) == OK);
    else
        check(sql_run(t,
                      "INSERT INTO bad_object (key, problem, found_ms) VALUES (?1, ?2, ?3) "
                      "ON CONFLICT (key) DO UPDATE SET problem = ?2",
                      key, condition, txn_now(t)) == OK);
}

/* The checksums of an upload can arrive before its commit. */
static void note_put(struct txn *t, const json_t *note)
{
    const char *key = arg_text(note, "key"), *store = arg_text(note, "store");
    const char *checksums = arg_text(note, "checksums"), *condition = arg_text(note, "condition");
    bool is_blob = sql_exists(t, "SELECT 1 FROM blob WHERE key = ? AND +store = ?", key, store);

    if (checksums && (is_blob || sql_exists(t,
                                            "SELECT 1 FROM upload WHERE key = ?1 UNION ALL "
                                            "SELECT 1 FROM upload_chunk WHERE key = ?1",
                                            key)))
        checksums_put(t, key, checksums);
    if (condition && is_blob)
        condition_put(t, key, condition);
}

enum err op_object_note(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *notes = json_object_get(args, "objects"), *note;
    size_t i;

    if (json_array_size(notes) > OBJECT_NOTES_MAX)
        return fail(why, ERR_BAD_REQUEST, "object.note: too many objects");
    json_array_foreach (notes, i, note)
        note_put(t, note);
    return OK;
}

enum err op_scrub_note(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *store = arg_text(args, "store"), *position = arg_text(args, "position");

    if (!store || !position)
        return fail(why, ERR_BAD_REQUEST, "scrub.note: bad arguments");
    return sql_run(t,
                   "INSERT INTO store_scrub (store, listed_ms, verified_ms, round_ms, position, owed_bytes) "
                   "VALUES (?1, ?2, ?3, ?4, ?5, ?6) ON CONFLICT (store) DO UPDATE "
                   "SET listed_ms = ?2, verified_ms = ?3, round_ms = ?4, position = ?5, owed_bytes = ?6",
                   store, arg_int(args, "listed_ms", 0), arg_int(args, "verified_ms", 0),
                   arg_int(args, "round_ms", 0), position, arg_int(args, "owed_bytes", 0));
}
