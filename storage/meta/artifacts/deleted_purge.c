/* SPDX-License-Identifier: Apache-2.0 */
/* Removes kept files for good: when their time is over, when their storage is full, when their object is
 * lost, or because a user asks for it. A deletion ends as a whole before its first file goes, so an undo
 * never finds half of one, and the sweep finishes a purge that was interrupted.
 *
 * A deletion's record goes through these states, and `sweep_ms` tells the last two apart:
 *
 *   1. kept      It can be undone, until deletion_end is called.
 *   2. ended     sweep_ms is 0. deletion_empty purges its files, and continues after `swept_id`.
 *   3. empty     sweep_ms is the time at which record_remove deletes the record.
 *
 * A purge on request first hands layers over to other deletions whose images need them (part_hand_over). */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/repositories/shortage.h"
#include "pantera/meta/time.h"
#include "storage/meta/artifacts/deletion.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/artifacts/purge_record.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/erasure.h"
#include "storage/meta/ops.h"

#define ENDED_RECORD_MS DAY_MS /* for so long, users can see what became of a deletion */

struct purged {
    bool is_requested; /* by a user, so the files get records (purge_record.h) */
    int64_t files, freed_bytes;
};

bool deleted_is_index(struct txn *t, int64_t file_id)
{
    return sql_exists(t,
                      "SELECT 1 FROM deleted_artifact f CROSS JOIN deletion_file e "
                      "ON e.deletion_id = f.deletion_id AND e.file_id = f.id WHERE f.id = ? AND role = ?",
                      file_id, (int64_t)DELETION_INDEX);
}

static void file_purge(struct txn *t, int64_t file_id, struct purged *sum)
{
    if (sum->is_requested)
        purge_record_deleted(t, file_id);
    sum->files += !deleted_is_index(t, file_id);
    sum->freed_bytes += deleted_drop(t, file_id, DELETION_FILE_PURGED);
}

/* Purges the files whose ids `q` selects, and ends `q`. True: more may be left. */
static bool files_purge(struct txn *t, struct sql *q, struct purged *sum)
{
    bool is_spent = false;

    while (!is_spent && sql_row(q)) {
        file_purge(t, sql_int(q, 0), sum);
        is_spent = txn_spent(t);
    }
    sql_end(q);
    return is_spent;
}

static json_t *purged_json(struct purged sum, bool more)
{
    return json_pack("{s:I, s:I, s:b}", "files", (json_int_t)sum.files, "freed_bytes",
                     (json_int_t)sum.freed_bytes, "more", more);
}

/* --- deletions that have ended --- */

/* A purge is meant to leave nothing behind. Otherwise an unfinished push keeps what it has claimed. */
static bool is_left_to_push(struct txn *t, int64_t file_id)
{
    return sql_exists(t,
                      "SELECT 1 FROM deleted_artifact f CROSS JOIN deletion d ON d.id = f.deletion_id "
                      "WHERE f.id = ? AND claimed_until_ms > ? AND state <> '" DELETION_PURGED "'",
                      file_id, txn_settled(t));
}

/* True: more may be left. */
static bool deletion_empty(struct txn *t, int64_t id, struct purged *sum)
{
    enum { FILES_MAX = 1000 }; /* Files that are gone already cost the budget no rows. */
    enum { FILE_ID, STATE };
    int64_t swept_id = sql_number(t, "SELECT swept_id FROM deletion WHERE id = ?", id);
    struct sql *q = sql_query(
        t, "SELECT file_id, state FROM deletion_file WHERE deletion_id = ? AND file_id > ? ORDER BY file_id",
        id, swept_id);
    bool more = false;

    /* An attempt to restore from a backup purges its own leftovers. */
    sum->is_requested = sql_exists(t,
                                   "SELECT 1 FROM deletion WHERE id = ? AND state = '" DELETION_PURGED "' "
                                   "AND reason <> '" DELETION_RETRIEVAL "'",
                                   id);
    for (unsigned count = 1; !more && sql_row(q); count++) {
        bool is_kept = sql_int(q, STATE) == DELETION_FILE_KEPT;
        swept_id = sql_int(q, FILE_ID);
        if (is_kept && is_left_to_push(t, swept_id))
            deleted_leave_to_push(t, swept_id);
        else if (is_kept)
            file_purge(t, swept_id, sum);
        more = count == FILES_MAX || txn_spent(t);
    }
    sql_end(q);
    check(sql_run(t, "UPDATE deletion SET swept_id = ?, sweep_ms = ? WHERE id = ? AND sweep_ms = 0", swept_id,
                  more ? 0 : txn_date(t) + ENDED_RECORD_MS, id) == OK);
    return more;
}

static void record_remove(struct txn *t, int64_t id)
{
    if (!sql_run_repeatedly(t,
                            "DELETE FROM deletion_file WHERE deletion_id = ?1 AND file_id = "
                            "(SELECT min(file_id) FROM deletion_file WHERE deletion_id = ?1)",
                            id))
        check(sql_run(t, "DELETE FROM deletion WHERE id = ?", id) == OK);
}

/* --- deleted.sweep --- */

#define ENDED_DELETION "SELECT id, sweep_ms FROM deletion WHERE sweep_ms <= ? ORDER BY sweep_ms LIMIT 1"
#define EXPIRED_REPOSITORY "SELECT deletion_id FROM deleted_repository WHERE until_ms < ? LIMIT 1"
#define EXPIRED_FILE "SELECT id FROM deleted_artifact WHERE until_ms < ? ORDER BY until_ms LIMIT 1"

bool deleted_sweep_due(struct meta_reader *r, int64_t now_ms)
{
    if (sql_exists(r, EXPIRED_FILE, now_ms) || properties_sweep_due(r))
        return true;
    return sql_exists(r, ENDED_DELETION, now_ms) || sql_exists(r, EXPIRED_REPOSITORY, now_ms) ||
           sql_exists(r, "SELECT 1 FROM deleted_review");
}

/* Each of these does one piece of work. False: it has found none. */

static bool ended_deletion_sweep(struct txn *t)
{
    struct sql *q = sql_query(t, ENDED_DELETION, txn_settled(t));
    int64_t id = sql_row(q) ? sql_int(q, 0) : 0;
    bool is_empty = id && sql_int(q, 1) > 0;

    sql_end(q);
    if (is_empty)
        record_remove(t, id);
    else if (id)
        deletion_empty(t, id, &(struct purged){ 0 });
    return id != 0;
}

static bool expired_repository_end(struct txn *t)
{
    int64_t id = sql_number(t, EXPIRED_REPOSITORY, txn_settled(t));

    if (id)
        deletion_end(t, id, DELETION_EXPIRED);
    return id != 0;
}

static bool expired_file_end(struct txn *t)
{
    int64_t file_id = sql_number(t, EXPIRED_FILE, txn_settled(t)), deletion_id = 0;

    if (file_id)
        deletion_id = sql_number(t, "SELECT deletion_id FROM deleted_artifact WHERE id = ?", file_id);
    if (deletion_id)
        deletion_end(t, deletion_id, DELETION_EXPIRED);
    else if (file_id)
        deleted_drop(t, file_id, DELETION_FILE_PURGED);
    return file_id != 0;
}

static bool sweep_one(struct txn *t)
{
    if (ended_deletion_sweep(t) || expired_repository_end(t))
        return true;
    return expired_file_end(t);
}

enum err op_deleted_sweep(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    bool more = deleted_reviews_run(t);

    while (!more && sweep_one(t))
        more = txn_spent(t);
    *ret_result = json_pack("{s:b}", "more", more || properties_sweep(t));
    return OK;
}

/* --- on request --- */

/* Moves a part from the deletion `id` to that of a deleted manifest, unless either has changed meanwhile.
 * True: it has moved a platform's manifest, which needs parts of its own. */
static bool part_hand_over(struct txn *t, int64_t id, int64_t manifest_id, const char *path)
{
    struct deletion_file part;
    struct deletion heir;

    if (deletion_get(txn_reader(t), txn_arena(t), deleted_deletion_id(txn_reader(t), manifest_id), &heir) !=
            OK ||
        strcmp(heir.state, DELETION_KEPT) != 0 ||
        deletion_kept_part(txn_reader(t), txn_arena(t), heir.id, path, &part) ||
        !deletion_kept_part(txn_reader(t), txn_arena(t), id, path, &part))
        return false;
    store_count_deleted(t, part.id, -1);
    deletion_file_settle(t, id, part.id, DELETION_FILE_PURGED);
    check(sql_run(t, "DELETE FROM deletion_file WHERE deletion_id = ? AND file_id = ?", id, part.id) == OK);
    check(sql_run(t,
                  "UPDATE deleted_artifact SET (deletion_id, deleted_ms, until_ms) = (SELECT deletion_id, "
                  "deleted_ms, "
                  "until_ms FROM deleted_artifact WHERE id = ?) WHERE id = ?",
                  manifest_id, part.id) == OK);
    deletion_file_add(t, heir.id, heir.type, &part);
    store_count_deleted(t, part.id, 1);
    return part.role == DELETION_VISIBLE;
}

/* True: more manifests must be read before the purge can begin. */
static bool needed_parts_spare(struct txn *t, int64_t id, const json_t *args)
{
    int64_t checked_id = arg_int(args, "checked_id", 0);
    const json_t *need;
    size_t i;

    json_array_foreach (json_object_get(args, "needs"), i, need)
        if (part_hand_over(t, id, arg_int(need, "manifest_id", 0), json_get_text(need, "path")))
            checked_id = INT64_MAX; /* The reading starts again, and now includes that manifest. */
    if (checked_id)
        check(sql_run(t, "UPDATE deletion SET checked_id = ? WHERE id = ?", checked_id, id) == OK);
    return checked_id != 0;
}

enum err op_deletion_purge(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    struct deletion deletion;
    struct purged sum = { 0 };

    if (deletion_get(txn_reader(t), txn_arena(t), arg_int(args, "id", 0), &deletion) != OK)
        return fail(why, ERR_NOT_FOUND, "deletion %lld not found", (long long)arg_int(args, "id", 0));
    if (read_only_refuses(t, deletion.repo_id, why) != OK)
        return ERR_FORBIDDEN;
    if (needed_parts_spare(t, deletion.id, args)) {
        *ret_result = purged_json(sum, true);
        return OK;
    }
    if (deletion.is_of_repository)
        sum.files = deletion.kept_files;
    purge_record_repository(t, deletion.id);
    deletion_end(t, deletion.id, DELETION_PURGED);
    bool more = deletion_empty(t, deletion.id, &sum);
    *ret_result = purged_json(sum, more);
    return OK;
}

enum err op_deleted_purge(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    int64_t repo_id = arg_int(args, "repo_id", 0);
    const char *path = arg_text(args, "path");
    struct purged sum = { .is_requested = true };

    if (!path)
        return fail(why, ERR_BAD_REQUEST, "deleted.purge: no path");
    erasure_want(t); /* also for what has expired, or was never kept */
    struct path_range below = paths_below(txn_arena(t), path);
    struct sql *q =
        sql_query(t, "SELECT id FROM (" DELETED_AT_OR_BELOW ")", repo_id, path, below.from, below.to);
    bool more = files_purge(t, q, &sum);
    *ret_result = purged_json(sum, more);
    return OK;
}

enum err op_deleted_lose(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *store = arg_text(args, "store"), *key = arg_text(args, "key");

    if (!store || !key)
        return fail(why, ERR_BAD_REQUEST, "deleted.lose: expected store and key");
    struct sql *q = sql_query(t,
                              "SELECT id FROM deleted_artifact WHERE blob_id = "
                              "(SELECT id FROM blob INDEXED BY blob_by_key WHERE key = ? AND store = ?)",
                              key, store);
    *ret_result = json_pack("{s:b}", "more", files_purge(t, q, &(struct purged){ 0 }));
    return OK;
}

bool deleted_forget(struct txn *t, int64_t repo_id)
{
    return files_purge(t, sql_query(t, "SELECT id FROM deleted_artifact WHERE repo_id = ?", repo_id),
                       &(struct purged){ .is_requested = repository_was_purged(t, repo_id) });
}

/* --- when a storage is full --- */

#define SPARE_REPOSITORIES                                                                                   \
    "SELECT k.deletion_id FROM store_usage CROSS JOIN deleted_repository k USING (repo_id) "                 \
    "WHERE store = ?1 AND " KEEPS_BY_DEFAULT("k")
#define SPARE_FILES                                                                                          \
    "SELECT s.deletion_id FROM deletion_usage u CROSS JOIN repository r ON r.id = u.repo_id "                \
    "CROSS JOIN deletion_store s ON s.store = u.store AND s.repo_id = r.id "                                 \
    "WHERE u.store = ?1 AND " KEEPS_BY_DEFAULT("r")

/* An explicit `keep_deleted` is a promise about deletions, and not about overwrites. */
#define CANDIDATES                                                                                           \
    "SELECT id, true FROM deletion WHERE id IN (" SPARE_REPOSITORIES " UNION ALL " SPARE_FILES ") "          \
    "AND id > (SELECT after_deletion_id FROM store_shortage WHERE store = ?1) "                              \
    "AND (?4 = 0 OR (repo_id = ?4 AND NOT is_of_repository)) "                                               \
    "AND id <= (SELECT last_deletion_id FROM store_shortage WHERE store = ?1) "                              \
    "AND reason <> '" DELETION_OVERWRITE "' UNION "                                                          \
    "SELECT d.id, false FROM deletion_store s CROSS JOIN repository r ON r.id = s.repo_id "                  \
    "CROSS JOIN deletion d ON d.id = s.deletion_id "                                                         \
    "WHERE s.store IN (SELECT value FROM json_each(?2)) AND reason = '" DELETION_OVERWRITE "'"
/* One row for each reference to an object. The copy of an index is no reason to end a deletion. */
#define REFERENCES                                                                                           \
    "SELECT c.*, f.blob_id FROM candidate c CROSS JOIN deletion_file e ON e.deletion_id = c.id "             \
    "CROSS JOIN deleted_artifact f ON f.id = e.file_id AND f.deletion_id = c.id WHERE role <> ?3 UNION ALL " \
    "SELECT c.*, f.blob_id FROM candidate c CROSS JOIN deleted_repository k ON k.deletion_id = c.id "        \
    "CROSS JOIN artifact f ON f.repo_id = k.repo_id UNION ALL "                                              \
    "SELECT c.*, f.blob_id FROM candidate c CROSS JOIN deleted_repository k ON k.deletion_id = c.id "        \
    "CROSS JOIN deleted_artifact f ON f.repo_id = k.repo_id"
/* The objects that have no other references. Each one is freed by the last deletion that has it. */
#define FREED_OBJECTS                                                                                        \
    "SELECT blob_id, b.size, max(h.id) AS last_id, max(h.is_recent) AS is_recent FROM reference h "          \
    "CROSS JOIN blob b ON b.id = h.blob_id WHERE b.store IN (SELECT value FROM json_each(?2)) "              \
    "GROUP BY blob_id HAVING count(*) = b.refs"

struct spare_deletion *spare_deletions(struct meta_reader *r, struct arena *a, struct spare_scope scope,
                                       unsigned *ret_count)
{
    struct spare_deletion *deletions = NULL;
    unsigned count = 0;
    struct sql *q = sql_query(r,
                              "WITH candidate (id, is_recent) AS (" CANDIDATES "), "
                              "reference AS (" REFERENCES "), freed AS (" FREED_OBJECTS ") "
                              "SELECT id, sum(size * (id = last_id)), is_recent "
                              "FROM (SELECT DISTINCT id, blob_id FROM reference) JOIN freed USING (blob_id) "
                              "GROUP BY is_recent, id ORDER BY is_recent, min(last_id), id",
                              scope.short_store, scope.stores, (int64_t)DELETION_INDEX, scope.repo_id);

    while (sql_row(q)) {
        deletions = arena_grow(a, deletions, count, sizeof *deletions);
        deletions[count++] = (struct spare_deletion){ sql_int(q, 0), sql_int(q, 1), sql_int(q, 2) != 0 };
    }
    sql_end(q);
    *ret_count = count;
    return deletions;
}

/* Someone may have undone the deletion or set `keep_deleted` since it was chosen. */
static bool can_give_way(struct txn *t, int64_t id)
{
    return sql_exists(t,
                      "SELECT 1 FROM deletion d LEFT JOIN repository r ON r.id = d.repo_id "
                      "WHERE d.id = ? AND state = '" DELETION_KEPT "' "
                      "AND (reason = '" DELETION_OVERWRITE "' OR " KEEPS_BY_DEFAULT("r") ")",
                      id);
}

/* True: more may be left. */
static bool chosen_deletions_end(struct txn *t, const char *store, const json_t *chosen, int64_t *ret_count)
{
    const json_t *deletion;
    size_t i;

    json_array_foreach (chosen, i, deletion) {
        int64_t id = arg_int(deletion, "id", 0);
        if (!can_give_way(t, id))
            continue;
        deletion_end(t, id, DELETION_EXPIRED);
        deletion_empty(t, id, &(struct purged){ 0 });
        shortage_release(t, store, arg_int(deletion, "bytes", 0));
        ++*ret_count;
        if (txn_spent(t))
            return true;
    }
    return false;
}

bool deletions_give_way(struct txn *t, const char *store, int64_t *ret_count)
{
    for (int64_t id; (id = sql_number(t, SPARE_REPOSITORIES " UNION ALL " SPARE_FILES " LIMIT 1", store));) {
        deletion_end(t, id, DELETION_EXPIRED);
        ++*ret_count;
        if (txn_spent(t))
            return true;
    }
    return false;
}

enum err op_deletion_give_way(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *store = arg_text(args, "store");
    const json_t *chosen = json_object_get(args, "chosen");
    int64_t count = 0;

    if (!store)
        return fail(why, ERR_BAD_REQUEST, "deletion.give_way: no store");
    bool more =
        chosen ? chosen_deletions_end(t, store, chosen, &count) : deletions_give_way(t, store, &count);
    *ret_result = json_pack("{s:I, s:b}", "deletions", (json_int_t)count, "more", more);
    return OK;
}

/* --- the audit log --- */

static const char *deletion_name(struct txn *t, const json_t *args)
{
    struct deletion deletion;

    if (deletion_get(txn_reader(t), txn_arena(t), arg_int(args, "id", 0), &deletion) != OK)
        return "";
    return deletion.repository;
}

static json_t *deletion_state(struct txn *t, const json_t *args, bool after)
{
    struct deletion d;

    if (deletion_get(txn_reader(t), txn_arena(t), arg_int(args, "id", 0), &d) != OK)
        return NULL;
    return json_pack("{s:I, s:s, s:I, s:I}", "deletion", (json_int_t)d.id, "state", d.state, "files",
                     (json_int_t)d.files, "bytes", (json_int_t)d.bytes);
}
const struct audit_family audit_family_deletion = { deletion_name, deletion_state };

static const char *purge_name(struct txn *t, const json_t *args)
{
    const char *store = arg_text(args, "store");

    return store ? arena_strdup(txn_arena(t), store) : audit_family_artifact.name(t, args);
}

static json_t *no_state(struct txn *t, const json_t *args, bool after)
{
    return NULL;
}
const struct audit_family audit_family_purge = { purge_name, no_state };
