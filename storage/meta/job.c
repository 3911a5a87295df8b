/* SPDX-License-Identifier: Apache-2.0 */
/* storage/meta/job.c: the rows of long jobs. A job that an attempt no longer owns can't be changed by
 * it, so a node that has lost the leadership does no harm. */
#include "pantera/meta/job.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/secret.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

#define ACTIVE "state IN ('waiting', 'running')"
#define COLUMNS "id, kind, state, message, created_by, args, progress, created_ms, updated_ms"
/* Backups of the metadata count on their own, so that their success does not hide failing full backups.
 * So do the runs for one repository, which must not postpone the daily run either. */
#define SERIES                                                                                               \
    "iif(json_extract(args, '$.metadata_only'), 'metadata_' || kind, "                                       \
    "iif(json_extract(args, '$.only_repository') IS NULL, kind, 'repository_' || kind))"

enum { CLOCK_SKEW_MAX_MS = 5 * 60 * 1000 };

/* --- reading --- */

bool time_is_ahead(int64_t wall_ms)
{
    return wall_ms > clock_wall_ms() + CLOCK_SKEW_MAX_MS;
}

static void row_read(struct sql *q, struct arena *a, struct job_row *ret)
{
    *ret = (struct job_row){ .id = sql_int(q, 0),
                             .kind = sql_str(q, 1, a),
                             .state = sql_str(q, 2, a),
                             .message = sql_str(q, 3, a),
                             .by = sql_str(q, 4, a),
                             .args = sql_str(q, 5, a),
                             .progress = sql_str(q, 6, a),
                             .created_ms = sql_int(q, 7),
                             .updated_ms = sql_int(q, 8) };
}

void job_list(struct meta_reader *r, struct arena *a, struct job_row **ret, unsigned *ret_count)
{
    struct sql *q;

    *ret = NULL;
    *ret_count = 0;
    q = sql_read(r, "SELECT " COLUMNS " FROM job ORDER BY id DESC");
    while (sql_row(q)) {
        *ret = arena_grow(a, *ret, *ret_count, sizeof **ret);
        row_read(q, a, &(*ret)[(*ret_count)++]);
    }
    sql_end(q);
}

static enum err one(struct sql *q, struct arena *a, struct job_row *ret)
{
    bool found = sql_row(q);

    if (found)
        row_read(q, a, ret);
    sql_end(q);
    return found ? OK : ERR_NOT_FOUND;
}

enum err job_get(struct meta_reader *r, struct arena *a, int64_t id, struct job_row *ret)
{
    struct sql *q = sql_read(r, "SELECT " COLUMNS " FROM job WHERE id = ?");

    sql_bind(q, "i", id);
    return one(q, a, ret);
}

int64_t job_latest(struct meta_reader *r, const char *kind)
{
    struct sql *q = sql_read(r, "SELECT created_ms FROM job WHERE " SERIES " = ? ORDER BY id DESC LIMIT 1");
    int64_t ms;

    sql_bind(q, "s", kind);
    ms = sql_row(q) ? sql_int(q, 0) : 0;
    sql_end(q);
    return time_is_ahead(ms) ? 0 : ms;
}

void job_outcome(struct meta_reader *r, const char *series, struct job_outcome *ret)
{
    *ret = (struct job_outcome){ .ended_ms = 0 };
    struct sql *q =
        sql_read(r, "SELECT state = 'done', updated_ms, id, json_array_length(progress, '$.warnings') "
                    "FROM job WHERE state IN ('done', 'failed') AND " SERIES " = ? ORDER BY id DESC");
    sql_bind(q, "s", series);
    while (!ret->succeeded_ms && sql_row(q)) {
        if (!ret->ended_ms) {
            ret->ended_ms = sql_int(q, 1);
            ret->failed = !sql_int(q, 0);
            ret->id = sql_int(q, 2);
            ret->warnings = (unsigned)sql_int(q, 3);
        }
        if (sql_int(q, 0) && !time_is_ahead(sql_int(q, 1)))
            ret->succeeded_ms = sql_int(q, 1);
    }
    sql_end(q);
}

enum err job_active(struct meta_reader *r, struct arena *a, const char *kind, struct job_row *ret)
{
    struct sql *q = sql_read(r, "SELECT " COLUMNS " FROM job WHERE " ACTIVE " AND kind = ?");

    sql_bind(q, "s", kind);
    return one(q, a, ret);
}

/* --- operations --- */

static const char *text_of(struct txn *t, const json_t *value)
{
    char *text = json_dumps(value, JSON_COMPACT);
    const char *kept = arena_strdup(txn_arena(t), text ? text : "{}");

    free(text);
    return kept;
}

static enum err hold_refuses(struct txn *t, const char *kind, struct why *why)
{
    json_t *value = setting_of(t, HOLD_SETTING);
    bool held = json_is_true(value);

    json_decref(value);
    if (!held || strcmp(kind, "retention") != 0)
        return OK;
    return fail(why, ERR_CONFLICT,
                "deletions are on hold because this cluster was restored; check its retention rules, then "
                "run `pantera backup allow-deletions`");
}

/* The newest row of each series and state stays, because job_outcome needs it. */
static void forget_old_jobs(struct txn *t, int64_t newest_id)
{
    check(!sql_do(t,
                  "DELETE FROM job WHERE id <= ? AND NOT " ACTIVE
                  " AND id NOT IN (SELECT max(id) FROM job GROUP BY " SERIES ", state)",
                  "i", newest_id - JOB_KEEP));
}

enum err op_job_start(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *kind = arg_text(args, "kind"), *text;
    json_t *sealed;
    struct sql *q;
    int64_t id;
    enum err e = OK;

    if (!kind || !json_is_object(json_object_get(args, "args")))
        return fail(why, ERR_BAD_REQUEST, "job.start: bad arguments");
    if ((e = hold_refuses(t, kind, why)))
        return e;
    q = sql_txn(t, "SELECT id FROM job WHERE " ACTIVE " AND kind = ?");
    sql_bind(q, "s", kind);
    id = sql_row(q) ? sql_int(q, 0) : 0;
    sql_end(q);
    if (id)
        return fail(why, ERR_CONFLICT, "another %s job has not finished yet: job %lld", kind, (long long)id);
    sealed = json_deep_copy(json_object_get(args, "args"));
    check(sealed != NULL);
    e = secrets_seal(txn_arena(t), txn_seal_key(t), JOB_AAD, sealed, NULL, why);
    text = text_of(t, sealed);
    json_decref(sealed);
    if (e)
        return e;
    id = counter_next(t, "job");
    check(!sql_do(t,
                  "INSERT INTO job (id, kind, args, state, progress, created_by, created_ms, updated_ms) "
                  "VALUES (?1, ?2, ?3, 'waiting', '{}', ?4, ?5, ?5)",
                  "isssi", id, kind, text, arg_text(args, "by"), txn_now(t)));
    forget_old_jobs(t, id);
    *ret_result = json_pack("{s:I}", "id", (json_int_t)id);
    return OK;
}

enum err op_job_run(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *run = arg_text(args, "run");
    int64_t id = arg_int(args, "id", 0);

    if (!run)
        return fail(why, ERR_BAD_REQUEST, "job.run: bad arguments");
    check(!sql_do(t,
                  "UPDATE job SET state = 'running', run = ?, updated_ms = ? "
                  "WHERE id = ? AND " ACTIVE,
                  "sii", run, txn_now(t), id));
    return sql_changes(t) ? OK : fail(why, ERR_CONFLICT, "job %lld has already ended", (long long)id);
}

/* Changes a job on behalf of its current attempt. */
static enum err report(struct txn *t, const json_t *args, const char *state, struct why *why)
{
    const char *run = arg_text(args, "run");
    const json_t *progress = json_object_get(args, "progress");
    int64_t id = arg_int(args, "id", 0);

    if (!run || !json_is_object(progress))
        return fail(why, ERR_BAD_REQUEST, "a job report requires 'run' and 'progress'");
    check(!sql_do(t,
                  "UPDATE job SET state = ?, progress = ?, message = ?, updated_ms = ? "
                  "WHERE id = ? AND run = ? AND state = 'running'",
                  "sssiis", state, text_of(t, progress), arg_text(args, "message"), txn_now(t), id, run));
    if (sql_changes(t))
        return OK;
    return fail(why, ERR_CONFLICT, "job %lld was canceled, or another node has taken it over", (long long)id);
}

enum err op_job_step(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    return report(t, args, "running", why);
}

enum err op_job_end(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *state = arg_text(args, "state");

    if (!state || (strcmp(state, "done") != 0 && strcmp(state, "failed") != 0))
        return fail(why, ERR_BAD_REQUEST, "job.end: bad state");
    return report(t, args, state, why);
}

enum err op_job_cancel(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    int64_t id = arg_int(args, "id", 0);
    bool found, active;
    struct sql *q;

    q = sql_txn(t, "SELECT " ACTIVE " FROM job WHERE id = ?");
    sql_bind(q, "i", id);
    found = sql_row(q);
    active = found && sql_int(q, 0);
    sql_end(q);
    if (!found)
        return fail(why, ERR_NOT_FOUND, "job %lld not found", (long long)id);
    if (!active)
        return fail(why, ERR_CONFLICT, "job %lld has already ended", (long long)id);
    return sql_do(t, "UPDATE job SET state = 'canceled', updated_ms = ? WHERE id = ?", "ii", txn_now(t), id);
}
