/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the records of deletions (deletion.h). A *record* lists the files that one request or one retention
 * run has deleted in a repository, so that they can be restored together. A *cause* is a JSON object that
 * says who has deleted them: {request_id, actor, reason}. It defaults to the request's *envelope*, which
 * carries the same fields for the audit log.
 *
 *     deletion_for → deletion_file_add, for each file → deletion_file_settle → deletion_end
 *
 * A file is *settled* when it is restored or purged. The record ends with its last file, or earlier. */
#include "storage/meta/artifacts/deletion.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/time.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/internal.h"
#include "storage/meta/ops.h"

/* Some clients send the same request ID every time. A retention run has an ID of its own, and no limit. */
enum { SHARED_FOR_MS = 3600 * 1000 };

/* The envelope of the request that has asked for the running operation, or NULL. */
static const json_t *request_envelope(const struct txn *t)
{
    const struct audit_trace *trace = t->trace;

    while (trace && !trace->envelope)
        trace = trace->outer;
    return trace ? trace->envelope : NULL;
}

/* Only a client's request has a reason. Of the server's own work, only retention has an ID. */
static bool is_retention(const json_t *cause)
{
    return !arg_text(cause, "reason") && *json_get_text(cause, "request_id");
}

static const char *actor_of(const json_t *cause)
{
    const char *actor = arg_text(cause, "actor");

    if (actor)
        return actor;
    return arg_text(cause, "reason") ? "anonymous" : "system";
}

static const char *reason_of(const json_t *cause)
{
    const char *reason = arg_text(cause, "reason");

    if (reason)
        return reason;
    return is_retention(cause) ? "retention" : "cleanup";
}

static bool is_overwrite(const json_t *cause)
{
    return strcmp(reason_of(cause), DELETION_OVERWRITE) == 0;
}

json_t *deletion_cause_of_overwrite(struct txn *t)
{
    const json_t *envelope = request_envelope(t);

    return json_in(txn_arena(t),
                   json_pack("{s:s, s:s, s:s}", "request_id", json_get_text(envelope, "request_id"), "actor",
                             actor_of(envelope), "reason", DELETION_OVERWRITE));
}

int64_t deletion_begin(struct txn *t, int64_t repo_id, const json_t *cause)
{
    int64_t id = counter_next(t, "deletion");

    if (!cause)
        cause = request_envelope(t);
    check(
        sql_run(t,
                "INSERT INTO deletion (id, repo_id, repository, type, request_id, actor, reason, deleted_ms) "
                "SELECT ?, id, name, type, ?, ?, ?, ? FROM repository WHERE id = ?",
                id, json_get_text(cause, "request_id"), actor_of(cause), reason_of(cause), txn_date(t),
                repo_id) == OK);
    return id;
}

/* The record that an earlier operation of the same request has begun, or 0. */
static int64_t deletion_of_request(struct txn *t, int64_t repo_id, const json_t *cause)
{
    int64_t since_ms = is_retention(cause) ? 0 : txn_date(t) - SHARED_FOR_MS;

    return sql_number(t,
                      "SELECT id FROM (SELECT * FROM deletion WHERE request_id = ? AND repo_id = ? "
                      "AND (reason = '" DELETION_OVERWRITE "') = ? "
                      "ORDER BY id DESC LIMIT 1) WHERE actor = ? AND state = '" DELETION_KEPT "' "
                      "AND NOT is_of_repository AND deleted_ms > ?",
                      json_get_text(cause, "request_id"), repo_id, is_overwrite(cause), actor_of(cause),
                      since_ms);
}

int64_t deletion_of_path(struct txn *t, int64_t repo_id, const char *path)
{
    return sql_number(t,
                      "SELECT id FROM deletion WHERE state = '" DELETION_KEPT "' AND id = "
                      "(SELECT deletion_id FROM deleted_artifact WHERE repo_id = ? AND path = ? "
                      "ORDER BY id DESC LIMIT 1)",
                      repo_id, path);
}

bool deletion_keeps_path(struct txn *t, int64_t id, int64_t repo_id, const char *path)
{
    return sql_exists(t, "SELECT 1 FROM deleted_artifact WHERE repo_id = ? AND path = ? AND deletion_id = ?",
                      repo_id, path, id);
}

int64_t deletion_for(struct txn *t, struct keeping *keeping, const char *path, const json_t *cause)
{
    const char *whole = arg_text(cause, "with");
    int64_t id = whole ? deletion_of_path(t, keeping->repo_id, whole) : 0;

    if (id)
        return id;
    if (!arg_text(cause, "request_id"))
        cause = request_envelope(t);
    int64_t *own_id = is_overwrite(cause) ? &keeping->overwrite_id : &keeping->deletion_id;
    if (!*own_id)
        *own_id = deletion_of_request(t, keeping->repo_id, cause);
    /* A record has each path once, or an undo could not tell which copy is meant. */
    if (!*own_id || (path && deletion_keeps_path(t, *own_id, keeping->repo_id, path)))
        *own_id = deletion_begin(t, keeping->repo_id, cause);
    return *own_id;
}

/* The files of a version come back together. Where no index lists the versions, two folders can have the same
 * name and version. An image is held together by its manifests instead. */
const char *deletion_unit(struct arena *a, const char *type, const struct deletion_file *file)
{
    if (file->role == DELETION_INDEX || type_has_parts(type) || !file->version || !*file->version)
        return file->path;
    if (type_is_its_files(type))
        return arena_strndup(a, file->path, (size_t)(path_file_name(file->path) - file->path));
    return arena_printf(a, "%s\n%s", file->name, file->version);
}

void deletion_file_add(struct txn *t, int64_t id, const char *type, const struct deletion_file *file)
{
    check(sql_run(t,
                  "INSERT INTO deletion_file (deletion_id, file_id, unit, path, name, version, size, role) "
                  "VALUES (?, ?, ?, ?, ?, ?, ?, ?)",
                  id, file->id, deletion_unit(txn_arena(t), type, file), file->path, file->name,
                  file->version, file->size, file->role) == OK);
    if (file->role == DELETION_INDEX)
        return;
    check(sql_run(t,
                  "UPDATE deletion SET files = files + 1, kept_files = kept_files + 1, bytes = bytes + ?, "
                  "subject_id = ifnull(subject_id, nullif(?, 0)) WHERE id = ?",
                  file->size, file->role == DELETION_VISIBLE ? file->id : 0, id) == OK);
}

void deletion_file_settle(struct txn *t, int64_t id, int64_t file_id, enum deletion_file_state state)
{
    int64_t role = sql_number(t,
                              "UPDATE deletion_file SET state = ? WHERE deletion_id = ? AND file_id = ? "
                              "RETURNING role",
                              (int64_t)state, id, file_id);
    int64_t kept_files =
        sql_number(t, "UPDATE deletion SET kept_files = kept_files - ? WHERE id = ? RETURNING kept_files",
                   role != DELETION_INDEX, id);

    if (kept_files == 0)
        deletion_end(t, id, state == DELETION_FILE_RESTORED ? DELETION_UNDONE : DELETION_PURGED);
}

void deletion_end(struct txn *t, int64_t id, const char *state)
{
    check(sql_run(t, "UPDATE deletion SET state = ?, sweep_ms = 0 WHERE id = ? AND " DELETION_IS_OPEN, state,
                  id) == OK);
    if (sql_changes(t) == 0)
        return;
    check(sql_run(t, "DELETE FROM deletion_store WHERE deletion_id = ?", id) == OK);
    if (t->keeping && t->keeping->deletion_id == id)
        t->keeping->deletion_id = 0;
    if (t->keeping && t->keeping->overwrite_id == id)
        t->keeping->overwrite_id = 0;
    deleted_repository_release(t, id);
}
