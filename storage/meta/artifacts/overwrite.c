/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the content that a commit replaces, as a deletion with the reason DELETION_OVERWRITE (deletion.h).
 * Its undo is a *swap*: the earlier content replaces the present one, which is then kept in the same way.
 *
 * A file that is replaced all the time would fill its storage with copies. So they are *thinned out*: a new
 * copy takes the place of the one before it, unless that is the oldest, or someone may still want it. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/time.h"
#include "storage/meta/artifacts/deletion.h"
#include "storage/meta/ops.h"

enum { HOUR_MS = 3600 * 1000 };
enum { LASTING_MS = 12 * HOUR_MS }; /* Content that a path has had for so long is never thinned out. */

/* False for tags, for indexes that clients regenerate, and for a file that clients cannot see yet. */
static bool is_worth_keeping(struct txn *t, const struct keeping *keeping, const char *path)
{
    if (!keeping->period_ms || type_has_parts(keeping->type))
        return false;
    struct file_identity file = file_identify(txn_arena(t), keeping->type, path);
    if (file.kind == FILE_CHANGING && !file.version)
        return false;
    return !file.completed_by || sql_exists(t, "SELECT 1 FROM artifact WHERE repo_id = ? AND path = ?",
                                            keeping->repo_id, file.completed_by);
}

/* --- thinning out --- */

/* Returns the newest copy of a path if the next one can take its place, and otherwise 0. The copies on both
 * sides of a swap stay, because a user has chosen between them. */
static int64_t spare_copy_find(struct txn *t, int64_t repo_id, const char *path)
{
    enum { ID, LIFETIME_MS, IS_BY_UNDO };
    struct sql *q = sql_query(t,
                              "SELECT d.id, d.deleted_ms - o.written_ms, o.is_by_undo "
                              "FROM deleted_artifact d CROSS JOIN overwritten_file o ON o.file_id = d.id "
                              "CROSS JOIN deletion e ON e.id = d.deletion_id "
                              "WHERE d.repo_id = ? AND d.path = ? AND e.state = '" DELETION_KEPT "' "
                              "ORDER BY d.id DESC LIMIT 2",
                              repo_id, path);

    bool was_brief = sql_row(q) && sql_int(q, LIFETIME_MS) < LASTING_MS && !sql_int(q, IS_BY_UNDO);
    int64_t id = was_brief ? sql_int(q, ID) : 0;
    bool is_spare = was_brief && sql_row(q) && !sql_int(q, IS_BY_UNDO);
    sql_end(q);
    return is_spare ? id : 0;
}

/* A record without files is not listed, so frequent overwrites do not crowd out the other deletions. */
static void copies_thin_out(struct txn *t, int64_t repo_id, const char *path)
{
    int64_t id = spare_copy_find(t, repo_id, path);

    if (!id)
        return;
    int64_t deletion_id = deleted_deletion_id(txn_reader(t), id);
    deleted_drop(t, id, DELETION_FILE_PURGED);
    check(sql_run(t, "UPDATE deletion SET files = 0 WHERE id = ? AND kept_files = 0", deletion_id) == OK);
}

/* --- keeping --- */

/* A checksum or signature joins the record of its file, if the same user has just overwritten that. One undo
 * then brings back a pair that matches. */
static void side_file_join(struct txn *t, const struct keeping *keeping, const char *path, json_t *cause)
{
    const char *whole = file_identify(txn_arena(t), keeping->type, path).belongs_to;
    int64_t id = whole ? deletion_of_path(t, keeping->repo_id, whole) : 0;

    if (id && !deletion_keeps_path(t, id, keeping->repo_id, path) &&
        sql_exists(t,
                   "SELECT 1 FROM deletion WHERE id = ? AND reason = '" DELETION_OVERWRITE "' "
                   "AND actor = ? AND deleted_ms > ?",
                   id, json_get_text(cause, "actor"), txn_date(t) - HOUR_MS))
        json_object_set_new(cause, "with", json_string(whole));
}

bool overwrite_keep(struct txn *t, int64_t repo_id, const char *path, bool is_by_undo)
{
    const struct keeping *keeping = keeping_of(t, repo_id);

    if (!is_worth_keeping(t, keeping, path))
        return false;
    /* An identical upload renews the file's date, but its content came when the newest copy was made. */
    int64_t replaced_ms = sql_number(t,
                                     "SELECT deleted_ms FROM deleted_artifact WHERE repo_id = ? AND path = ? "
                                     "ORDER BY id DESC LIMIT 1",
                                     repo_id, path);
    if (!is_by_undo)
        copies_thin_out(t, repo_id, path);
    json_t *cause = deletion_cause_of_overwrite(t);
    if (!is_by_undo)
        side_file_join(t, keeping, path, cause);
    int64_t id = deleted_keep(t, &(struct file_removal){ .repo_id = repo_id, .path = path, .cause = cause });
    check(sql_run(t,
                  "INSERT INTO overwritten_file SELECT ?3, iif(?5, min(?5, modified_ms), modified_ms), ?4, "
                  "(SELECT json_group_array(json_array(key, value)) FROM property "
                  "WHERE repo_id = ?1 AND path = ?2) FROM artifact WHERE repo_id = ?1 AND path = ?2",
                  repo_id, path, id, is_by_undo, replaced_ms) == OK);
    return id != 0;
}

void overwrite_properties_restore(struct txn *t, int64_t id)
{
    check(sql_run(t,
                  "INSERT OR IGNORE INTO property SELECT d.repo_id, d.path, p.value ->> 0, p.value ->> 1 "
                  "FROM overwritten_file o CROSS JOIN deleted_artifact d ON d.id = o.file_id "
                  "CROSS JOIN json_each(o.properties) p WHERE o.file_id = ?",
                  id) == OK);
}

/* --- foreseeing an overwrite, to keep the index that describes the earlier content --- */

/* The digest that an item gives to a visible file, in hex; or NULL. */
static const char *new_digest_of(struct txn *t, const json_t *commit, const json_t *item)
{
    const struct deleted_choice choice = { .deletion_id = arg_int(commit, "deletion_id", 0) };
    const char *action = json_get_text(item, "do");
    struct deleted_row copy;

    if (strcmp(action, "put") == 0 || strcmp(action, "link") == 0)
        return json_flag_at(item, "hidden") || json_flag_at(item, "if_absent") ? NULL
                                                                               : arg_text(item, "sha256");
    if (strcmp(action, "restore") != 0 || !deletion_is_overwrite(txn_reader(t), choice.deletion_id) ||
        deleted_chosen(txn_reader(t), txn_arena(t), arg_int(commit, "repo_id", 0),
                       json_get_text(item, "path"), choice, &copy) != OK)
        return NULL;
    char *hex = arena_alloc(txn_arena(t), 2 * sizeof copy.digests.sha256 + 1);
    hex_encode(copy.digests.sha256, sizeof copy.digests.sha256, hex);
    return hex;
}

static bool item_overwrites(struct txn *t, const json_t *commit, const json_t *item)
{
    const char *digest = new_digest_of(t, commit, item), *path = json_get_text(item, "path");
    int64_t repo_id = arg_int(commit, "repo_id", 0);

    if (!digest || !sql_exists(t,
                               "SELECT 1 FROM artifact a JOIN blob b ON b.id = a.blob_id WHERE a.repo_id = ? "
                               "AND a.path = ? AND a.doc IS NOT NULL AND lower(hex(b.sha256)) <> ?",
                               repo_id, path, digest))
        return false;
    const struct keeping *keeping = keeping_of(t, repo_id);
    return is_worth_keeping(t, keeping, path) && !type_is_its_files(keeping->type);
}

const json_t *overwriting_item(struct txn *t, const json_t *commit)
{
    const json_t *item;
    size_t i;

    json_array_foreach (json_object_get(commit, "items"), i, item)
        if (item_overwrites(t, commit, item))
            return item;
    return NULL;
}
