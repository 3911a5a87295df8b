/* SPDX-License-Identifier: Apache-2.0 */
/* Moves files into the table of kept files, deleted_artifact, and out of it again (deletion.h). A file is
 * *kept* for one of two reasons: users can undo its deletion for the repository's period, or an unfinished
 * push has *claimed* it (part_claim.h). A *record* describes one deletion, and lists its files.
 *
 *   in    deleted_keep copies the row of one file. deleted_documents does that for the indexes that list it.
 *   out   deleted_drop removes the copy, after a restore or a purge. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/build_cache.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/time.h"
#include "storage/meta/artifacts/arrival.h"
#include "storage/meta/artifacts/deletion.h"
#include "storage/meta/artifacts/import_label.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/artifacts/part_claim.h"
#include "storage/meta/internal.h"
#include "storage/meta/ops.h"

struct keeping *keeping_of(struct txn *t, int64_t repo_id)
{
    if (t->keeping && t->keeping->repo_id == repo_id)
        return t->keeping;
    struct keeping *keeping = t->keeping = arena_alloc(txn_arena(t), sizeof *keeping);
    struct sql *q = sql_query(t,
                              "SELECT type, config ->> '$.repo.keep_deleted' FROM repository r "
                              "WHERE id = ? AND type NOT LIKE '%-proxy' AND type NOT LIKE '%-group' "
                              "AND NOT " IS_BUILD_CACHE("r"),
                              repo_id);
    *keeping = (struct keeping){ .repo_id = repo_id };
    if (sql_row(q)) {
        keeping->type = sql_str(q, 0, txn_arena(t));
        keeping->period_ms = keeping_period_ms(sql_str(q, 1, NULL));
    }
    sql_end(q);
    return keeping;
}

/* --- in --- */

/* False: the repository has no such file. */
static bool file_read(struct txn *t, const struct keeping *keeping, const char *path,
                      struct deletion_file *ret)
{
    enum { NAME, VERSION, SIZE, IS_HIDDEN };
    struct sql *q =
        sql_query(t, "SELECT name, version, size, doc IS NULL FROM artifact WHERE repo_id = ? AND path = ?",
                  keeping->repo_id, path);
    bool found = sql_row(q);

    if (found) {
        *ret = (struct deletion_file){ .path = path,
                                       .name = sql_str(q, NAME, txn_arena(t)),
                                       .version = sql_str(q, VERSION, txn_arena(t)),
                                       .size = sql_int(q, SIZE),
                                       .role = DELETION_VISIBLE };
        if (sql_int(q, IS_HIDDEN))
            ret->role = type_is_its_files(keeping->type) ? DELETION_PART : DELETION_INDEX;
    }
    sql_end(q);
    return found;
}

#define INSERT_COPY                                                                                          \
    "INSERT INTO deleted_artifact (id, repo_id, path, blob_id, size, content_type, created_ms, owner, "      \
    "name, version, hidden, deleted_ms, until_ms, deletion_id, claimed_until_ms, serial, origin, "           \
    "origin_ms, is_attachment, yanked) SELECT ?3, repo_id, path, blob_id, size, content_type, "              \
    "created_ms, owner, name, version, (doc IS NULL) | ?4, ?5, ?6, nullif(?7, 0), ?8, "                      \
    "ifnull(replaced_serial, doc), origin, origin_ms, is_attachment, yanked "                                \
    "FROM artifact WHERE repo_id = ?1 AND path = ?2"

/* A file that only a push needs belongs to no deletion. */
static void copy_insert(struct txn *t, struct keeping *keeping, const struct file_removal *removal,
                        const struct deletion_file *file, bool is_claimed)
{
    int64_t date_ms = txn_date(t), claimed_until_ms = is_claimed ? date_ms + PART_CLAIM_MS : 0;
    int64_t until_ms = keeping->period_ms ? date_ms + keeping->period_ms : claimed_until_ms;
    int64_t flags = keeping->period_ms ? 0 : DELETED_FOR_PUSH, deletion_id = 0;

    if (keeping->period_ms) {
        deletion_id =
            deletion_for(t, keeping, file->role == DELETION_VISIBLE ? file->path : NULL, removal->cause);
        deletion_file_add(t, deletion_id, keeping->type, file);
    }
    check(sql_run(t, INSERT_COPY, keeping->repo_id, file->path, file->id, flags, date_ms, until_ms,
                  deletion_id, claimed_until_ms) == OK);
}

/* Before there were records, only a mark told when the deletion of an image began (deleted_tags.c). */
static bool is_spent_mark(struct txn *t, const char *path)
{
    return strncmp(path, RETENTION_MARKS, strlen(RETENTION_MARKS)) == 0;
}

int64_t deleted_keep(struct txn *t, const struct file_removal *removal)
{
    struct keeping *keeping = keeping_of(t, removal->repo_id);
    struct deletion_file file;

    if (!keeping->type || (type_has_parts(keeping->type) && is_spent_mark(t, removal->path)))
        return 0;
    bool is_claimed = removal->is_collected && type_has_parts(keeping->type) &&
                      part_is_claimed(t, removal->repo_id, removal->path);
    if ((!keeping->period_ms && !is_claimed) || !file_read(t, keeping, removal->path, &file))
        return 0;
    if (file.role == DELETION_INDEX && !removal->keeps_hidden)
        return 0;
    file.id = counter_next(t, "deleted");
    copy_insert(t, keeping, removal, &file, is_claimed);
    if (file.role == DELETION_INDEX)
        document_tail_keep(t, removal->repo_id, removal->path, file.id);
    store_count_deleted(t, file.id, 1);
    return file.id;
}

/* True if the item does this to an existing file with that role. */
static bool item_is(struct txn *t, const struct keeping *keeping, const json_t *item, const char *action,
                    enum deletion_role role)
{
    const char *path = arg_text(item, "path");
    struct deletion_file file;

    return path && strcmp(json_get_text(item, "do"), action) == 0 && file_read(t, keeping, path, &file) &&
           file.role == role;
}

/* Returns the first item that deletes a visible file, or NULL. */
static const json_t *deleting_item(struct txn *t, int64_t repo_id, const json_t *items)
{
    const json_t *item;
    size_t i;

    json_array_foreach ((json_t *)items, i, item) {
        if (strcmp(json_get_text(item, "do"), "delete") != 0) /* An upload need not read the settings. */
            continue;
        const struct keeping *keeping = keeping_of(t, repo_id);
        if (!keeping->period_ms || type_is_its_files(keeping->type))
            return NULL;
        if (item_is(t, keeping, item, "delete", DELETION_VISIBLE))
            return item;
    }
    return NULL;
}

/* The documents join the record that the file `path` is about to join. */
static void documents_keep(struct txn *t, int64_t repo_id, const json_t *items, const char *path,
                           const json_t *cause)
{
    struct file_removal removal = { .repo_id = repo_id, .keeps_hidden = true, .cause = cause };
    struct keeping *keeping = keeping_of(t, repo_id);
    const json_t *item;
    size_t i;

    deletion_for(t, keeping, path, cause);
    json_array_foreach ((json_t *)items, i, item) {
        if (!item_is(t, keeping, item, "put", DELETION_INDEX) &&
            !item_is(t, keeping, item, "append", DELETION_INDEX) &&
            !item_is(t, keeping, item, "delete", DELETION_INDEX))
            continue;
        removal.path = arg_text(item, "path");
        if (deleted_keep(t, &removal))
            check(sql_run(t,
                          "UPDATE blob SET refs = refs + 1 WHERE id = (SELECT blob_id FROM artifact "
                          "WHERE repo_id = ? AND path = ?)",
                          repo_id, removal.path) == OK);
    }
}

void deleted_documents(struct txn *t, const json_t *commit)
{
    const json_t *items = json_object_get(commit, "items");
    int64_t repo_id = arg_int(commit, "repo_id", 0);
    const json_t *deleting = deleting_item(t, repo_id, items), *overwriting = overwriting_item(t, commit);

    if (deleting)
        documents_keep(t, repo_id, items, arg_text(deleting, "path"), json_object_get(deleting, "cause"));
    if (overwriting)
        documents_keep(t, repo_id, items, arg_text(overwriting, "path"), deletion_cause_of_overwrite(t));
}

/* --- out --- */

static void record_settle(struct txn *t, int64_t id, enum deletion_file_state state)
{
    int64_t deletion_id = deleted_deletion_id(txn_reader(t), id);

    if (deletion_id)
        deletion_file_settle(t, deletion_id, id, state);
}

int64_t deleted_drop(struct txn *t, int64_t id, enum deletion_file_state state)
{
    enum { REPO_ID, PATH, BLOB_ID };

    record_settle(t, id, state);
    properties_forget(t, id);
    store_count_deleted(t, id, -1);
    check(sql_run(t, "DELETE FROM overwritten_file WHERE file_id = ?", id) == OK);
    struct sql *q =
        sql_query(t, "DELETE FROM deleted_artifact WHERE id = ? RETURNING repo_id, path, blob_id", id);
    check(sql_row(q));
    int64_t repo_id = sql_int(q, REPO_ID), blob_id = sql_int(q, BLOB_ID);
    const char *path = sql_str(q, PATH, txn_arena(t));
    sql_end(q);
    import_label_file_gone(t, repo_id, path);
    incomplete_release_prune(t, repo_id, path);
    int64_t freed_bytes = sql_number(t, "SELECT size FROM blob WHERE id = ? AND refs = 1", blob_id);
    blob_unref(t, blob_id);
    return freed_bytes;
}

void deleted_restored(struct txn *t, const struct deleted_row *copy)
{
    check(
        sql_run(t,
                "UPDATE artifact SET replaced_serial = d.serial, origin = d.origin, origin_ms = d.origin_ms, "
                "is_attachment = d.is_attachment, yanked = d.yanked FROM deleted_artifact d "
                "WHERE d.id = ? AND artifact.repo_id = d.repo_id AND artifact.path = d.path",
                copy->id) == OK);
    overwrite_properties_restore(t, copy->id);
    deleted_drop(t, copy->id, DELETION_FILE_RESTORED);
}

void deleted_leave_to_push(struct txn *t, int64_t id)
{
    record_settle(t, id, DELETION_FILE_PURGED);
    store_count_deleted(t, id, -1);
    check(sql_run(t,
                  "UPDATE deleted_artifact SET deletion_id = NULL, until_ms = claimed_until_ms, "
                  "hidden = hidden | ? WHERE id = ?",
                  DELETED_FOR_PUSH, id) == OK);
    store_count_deleted(t, id, 1);
}
