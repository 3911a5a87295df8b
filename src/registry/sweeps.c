/* SPDX-License-Identifier: Apache-2.0 */
/* Proposes the operations that delete old rows, step by step, for as long as they find some. The settled time
 * (meta/time.h) decides what is old, because a clock that jumps must not delete anything. */
#include "pantera/meta/accounts/token.h"
#include "pantera/meta/addition.h"
#include "pantera/meta/artifacts/blob.h"
#include "pantera/meta/artifacts/deleted.h"
#include "pantera/meta/downloads/record.h"
#include "pantera/meta/artifacts/import.h"
#include "pantera/meta/artifacts/session.h"
#include "pantera/meta/audit/audit.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/repositories/name_source.h"
#include "pantera/meta/time.h"
#include "pantera/registry/upkeep.h"

#define AUDIT_KEEP_MS (2LL * 365 * 24 * 3600 * 1000)

void settled_time_advance(struct periodic_run *run)
{
    const unsigned step_max_ms = TIME_SETTLE_MS;
    json_int_t elapsed_ms = run->elapsed_ms < step_max_ms ? (json_int_t)run->elapsed_ms : step_max_ms;

    periodic_propose(run, "time.settle", json_pack("{s:I}", "elapsed_ms", elapsed_ms), periodic_done);
}

static void sweep(struct periodic_run *run, const char *op, bool is_due)
{
    if (is_due)
        periodic_propose(run, op, json_object(), periodic_again_if_changed);
    else
        periodic_done(run);
}

static void sweep_older(struct periodic_run *run, const char *op, int64_t keep_ms,
                        bool (*is_due)(struct meta_reader *r, int64_t before_ms))
{
    json_int_t before_ms = time_settled(run->worker->reader) - keep_ms;

    if (is_due(run->worker->reader, before_ms))
        periodic_propose(run, op, json_pack("{s:I}", "before_ms", before_ms), periodic_again_if_changed);
    else
        periodic_done(run);
}

void repositories_sweep(struct periodic_run *run)
{
    sweep(run, "repo.sweep", sweep_pending(run->worker->reader));
}

void served_files_adopt(struct periodic_run *run)
{
    struct meta_reader *r = run->worker->reader;

    sweep(run, "owner.adopt", adoption_is_due(r) && meta_op_available(r, "owner.adopt"));
}

void tokens_sweep(struct periodic_run *run)
{
    struct meta_reader *r = run->worker->reader;

    sweep(run, "token.sweep", token_sweep_due(r, time_settled(r)));
}

void imports_sweep(struct periodic_run *run)
{
    sweep_older(run, "import.sweep", IMPORT_KEEP_MS, import_sweep_due);
}

void audit_log_sweep(struct periodic_run *run)
{
    if (deletions_held(run->worker->reader))
        periodic_skip(run);
    else
        sweep_older(run, "audit.sweep", AUDIT_KEEP_MS, audit_sweep_due);
}

void upload_sessions_sweep(struct periodic_run *run)
{
    sweep_older(run, "session.sweep", SESSION_KEEP_MS, session_sweep_due);
}

void deleted_files_sweep(struct periodic_run *run)
{
    struct meta_reader *r = run->worker->reader;

    if (deletions_held(r))
        periodic_skip(run);
    else
        sweep(run, "deleted.sweep", deleted_sweep_due(r, time_settled(r)));
}

void download_records_sweep(struct periodic_run *run)
{
    struct meta_reader *r = run->worker->reader;

    sweep(run, "download.sweep", download_sweep_due(r, time_settled(r)));
}
