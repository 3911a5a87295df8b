/* SPDX-License-Identifier: Apache-2.0 */
/* Reads files in a backup's metadata, and records them as a deletion (pantera/meta/artifacts/retrieval.h). */
#include "pantera/meta/artifacts/retrieval.h"

#include "pantera/base/json.h"
#include "pantera/meta/repositories/format.h"
#include "storage/meta/artifacts/deletion.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"

/* --- in the backup --- */

/* Another cluster can have the same id, but not the same time. */
const char *retrieval_former_name(struct meta_reader *backup, struct arena *a, int64_t id, int64_t created_ms)
{
    return sql_text(backup, a, "SELECT name FROM repository WHERE id = ? AND created_ms = ?", id, created_ms);
}

json_t *retrieval_paths(struct meta_reader *backup, struct arena *a, int64_t repo_id, const char *prefix,
                        unsigned limit)
{
    json_t *paths = json_in(a, json_array());
    struct sql *q = sql_query(backup,
                              "SELECT path FROM artifact WHERE repo_id = ? AND path >= ? "
                              "AND path < ? AND +doc IS NOT NULL ORDER BY path LIMIT ?",
                              repo_id, prefix, arena_printf(a, "%s\xf4\x90", prefix), limit);

    while (sql_row(q))
        json_array_append_new(paths, json_string(sql_str(q, 0, NULL)));
    sql_end(q);
    return paths;
}

const char *retrieval_file_json(struct meta_reader *backup, struct arena *a, int64_t repo_id,
                                const char *path)
{
    return sql_text(
        backup, a,
        "SELECT json_object('path', path, 'size', a.size, 'content_type', content_type, "
        "'created_ms', a.created_ms, 'owner', owner, 'name', name, 'version', version, "
        "'hidden', json(iif(doc IS NULL, 'true', 'false')), 'serial', ifnull(replaced_serial, doc), "
        "'origin', origin, 'origin_ms', origin_ms, 'is_attachment', is_attachment, 'yanked', yanked, "
        "'sha256', lower(hex(sha256)), 'sha1', nullif(lower(hex(sha1)), ''), "
        "'md5', nullif(lower(hex(md5)), ''), 'sha512', nullif(lower(hex(sha512)), ''), "
        "'tail', (SELECT group_concat(entry, '') FROM (SELECT entry FROM document_tail "
        "WHERE repo_id = ?1 AND path = ?2 AND position > 0 ORDER BY position)), "
        "'properties', (SELECT json_group_array(json_array(p.key, p.value)) FROM property p "
        "WHERE p.repo_id = ?1 AND p.path = ?2)) "
        "FROM artifact a CROSS JOIN blob b ON b.id = a.blob_id WHERE a.repo_id = ?1 AND a.path = ?2",
        repo_id, path);
}

/* --- in the cluster --- */

enum err op_retrieval_begin(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    int64_t repo_id = arg_int(args, "repo_id", 0);
    json_t *cause = json_in(txn_arena(t), json_copy((json_t *)args));

    if (!keeping_of(t, repo_id)->type)
        return fail(why, ERR_NOT_FOUND, "the repository no longer exists");
    if (read_only_refuses(t, repo_id, why) != OK)
        return ERR_FORBIDDEN;
    deletion_end(t,
                 sql_number(t,
                            "SELECT id FROM deletion WHERE request_id = ? AND repo_id = ? "
                            "AND reason = '" DELETION_RETRIEVAL "' ORDER BY id DESC LIMIT 1",
                            json_get_text(args, "request_id"), repo_id),
                 DELETION_PURGED);
    json_object_set_new(cause, "reason", json_string(DELETION_RETRIEVAL));
    int64_t id = deletion_begin(t, repo_id, cause);
    check(sql_run(t, "UPDATE deletion SET state = '" DELETION_INCOMPLETE "' WHERE id = ?", id) == OK);
    *ret_result = json_pack("{s:I}", "id", (json_int_t)id);
    return OK;
}

/* Sets only the members that file_add needs. */
static enum err incomplete_get(struct txn *t, const json_t *args, struct deletion *ret, struct why *why)
{
    enum { ID, REPO_ID, TYPE, DELETED_MS };
    struct sql *q =
        sql_query(t,
                  "SELECT d.id, repo_id, d.type, deleted_ms FROM deletion d CROSS JOIN repository r "
                  "ON r.id = repo_id WHERE d.id = ? AND state = '" DELETION_INCOMPLETE "'",
                  arg_int(args, "id", 0));
    bool found = sql_row(q);

    *ret = (struct deletion){ 0 };
    if (found)
        *ret = (struct deletion){ .id = sql_int(q, ID),
                                  .repo_id = sql_int(q, REPO_ID),
                                  .type = sql_str(q, TYPE, txn_arena(t)),
                                  .deleted_ms = sql_int(q, DELETED_MS) };
    sql_end(q);
    return found ? OK : fail(why, ERR_CONFLICT, "the repository was deleted or purged during the restore");
}

/* The properties at a path belong to its file, or else to its newest copy. */
static void properties_add(struct txn *t, int64_t repo_id, const char *path, int64_t blob_id, const char *row)
{
    if (sql_exists(t, "SELECT 1 FROM artifact WHERE repo_id = ? AND path = ?", repo_id, path) ||
        deleted_last_is(t, repo_id, path, blob_id))
        return;
    properties_drop(t, repo_id, path);
    check(sql_run(t,
                  "INSERT OR IGNORE INTO property SELECT ?, ?, value ->> 0, value ->> 1 "
                  "FROM json_each(?, '$.properties')",
                  repo_id, path, row) == OK);
}

#define INSERT_COPY                                                                                          \
    "INSERT INTO deleted_artifact (id, repo_id, blob_id, deletion_id, deleted_ms, until_ms, "                \
    "claimed_until_ms, path, size, content_type, created_ms, owner, name, version, hidden, serial, origin, " \
    "origin_ms, is_attachment, yanked, tail) VALUES (?1, ?2, ?3, ?4, ?5, ?6, 0, ?7 ->> 'path', "             \
    "?7 ->> 'size', ?7 ->> 'content_type', ?7 ->> 'created_ms', ?7 ->> 'owner', ?7 ->> 'name', "             \
    "?7 ->> 'version', ?7 ->> 'hidden', ?7 ->> 'serial', ?7 ->> 'origin', ?7 ->> 'origin_ms', "              \
    "?7 ->> 'is_attachment', ?7 ->> 'yanked', ?7 ->> 'tail')"

/* An index has the time of the backup, because a version that was published since then keeps its tags. */
static enum err file_add(struct txn *t, const struct deletion *d, const json_t *args, json_t *item,
                         struct why *why)
{
    struct deletion_file file = { .path = json_get_text(item, "path"),
                                  .name = arg_text(item, "name"),
                                  .version = arg_text(item, "version"),
                                  .size = arg_int(item, "size", 0),
                                  .role = DELETION_VISIBLE };
    int64_t blob_id;

    if (deletion_keeps_path(t, d->id, d->repo_id, file.path))
        return OK;
    enum err e = blob_take(t, item, json_get_text(args, "store"), &blob_id, why);
    if (e != OK)
        return e;
    if (json_flag_at(item, "hidden"))
        file.role = type_is_its_files(d->type) ? DELETION_PART : DELETION_INDEX;
    const char *row = json_text(txn_arena(t), json_incref(item));
    int64_t deleted_ms = file.role == DELETION_INDEX ? arg_int(args, "backup_ms", 0) : d->deleted_ms;
    properties_add(t, d->repo_id, file.path, blob_id, row);
    file.id = counter_next(t, "deleted");
    deletion_file_add(t, d->id, d->type, &file);
    check(sql_run(t, INSERT_COPY, file.id, d->repo_id, blob_id, d->id, deleted_ms,
                  d->deleted_ms + RETRIEVAL_KEPT_MS, row) == OK);
    store_count_deleted(t, file.id, 1);
    return OK;
}

enum err op_retrieval_add(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *files = json_object_get(args, "files");
    struct deletion d;
    size_t added = 0;
    enum err e = incomplete_get(t, args, &d, why);

    while (e == OK && added < json_array_size(files) && (added == 0 || !txn_spent(t)))
        e = file_add(t, &d, args, json_array_get(files, added++), why);
    if (e == OK)
        *ret_result = json_pack("{s:I}", "added", (json_int_t)added);
    return e;
}

enum err op_retrieval_end(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    struct deletion d;

    if (!json_flag_at(args, "is_complete")) {
        deletion_end(t, arg_int(args, "id", 0), DELETION_PURGED);
        return OK;
    }
    enum err e = incomplete_get(t, args, &d, why);
    return e ? e : sql_run(t, "UPDATE deletion SET state = '" DELETION_KEPT "' WHERE id = ?", d.id);
}
