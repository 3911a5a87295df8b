/* SPDX-License-Identifier: Apache-2.0 */
/* src/registry/housekeeping.c: deletes old rows: imports after 30 days, the audit log after two
 * years, abandoned uploads after a day, deleted files when their time is over. The leader does so in
 * small steps, from the timer of gc.c. The settled time (meta/time.h) decides what is old, because a
 * clock that jumps must not delete anything. */
#include <stdatomic.h>
#include <stdlib.h>

#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/meta/artifacts/deleted.h"
#include "pantera/meta/artifacts/download_record.h"
#include "pantera/meta/artifacts/import.h"
#include "pantera/meta/artifacts/session.h"
#include "pantera/meta/audit/audit.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/time.h"
#include "src/registry/internal.h"

#define AUDIT_KEEP_MS (2ll * 365 * 24 * 3600 * 1000)
enum { SWEEP_ROWS = 500, LOOK_EVERY_MS = 10000, LED_GAP_MS = 60000 };

struct sweep {
    struct proposal proposal;
};

static atomic_bool sweeping;
static uint64_t due_ms; /* only for the thread of gc.c */

static void on_swept(struct proposal *p)
{
    if (p->err)
        log_warn("registry", "%s: %s", p->op, why_text(&p->why, p->err));
    json_decref(p->result);
    free(container_of(p, struct sweep, proposal));
    atomic_store(&sweeping, false);
}

static void propose(struct worker *w, const char *op, json_t *args)
{
    struct sweep *s = calloc(1, sizeof *s);
    check(s && args);
    atomic_store(&sweeping, true);
    s->proposal = (struct proposal){
        .op = op,
        .home = &w->loop,
        .on_done = on_swept,
        .args = args,
    };
    cluster_propose(w->cluster, &s->proposal);
}

static void sweep(struct worker *w, const char *op, int64_t before_ms)
{
    propose(w, op, json_pack("{s:I, s:i}", "before_ms", (json_int_t)before_ms, "limit", SWEEP_ROWS));
}

/* Moves the settled time on by the time that this node has led since the last step. False: it is
 * too early. */
static bool settle(struct worker *w)
{
    static uint64_t settled_ms, seen_ms; /* monotonic; only for the thread of gc.c */
    uint64_t now = clock_mono_ms(), elapsed = now - settled_ms;
    bool fresh = now - seen_ms > LED_GAP_MS || !time_settled(w->reader); /* others may have led since */

    seen_ms = now;
    if ((!fresh && elapsed < TIME_SETTLE_MS) || !meta_op_available(w->reader, "time.settle"))
        return false;
    settled_ms = now;
    propose(w, "time.settle", json_pack("{s:I}", "elapsed_ms", (json_int_t)(fresh ? 0 : TIME_SETTLE_MS)));
    return true;
}

void housekeeping(struct worker *w)
{
    int64_t now;
    if (atomic_load(&sweeping) || clock_mono_ms() < due_ms || settle(w))
        return;
    now = time_settled(w->reader);
    if (import_sweep_due(w->reader, now - IMPORT_KEEP_MS))
        sweep(w, "import.sweep", now - IMPORT_KEEP_MS);
    else if (audit_sweep_due(w->reader, now - AUDIT_KEEP_MS) && !deletions_held(w->reader))
        sweep(w, "audit.sweep", now - AUDIT_KEEP_MS);
    else if (session_sweep_due(w->reader, now - SESSION_KEEP_MS))
        sweep(w, "session.sweep", now - SESSION_KEEP_MS);
    else if (deleted_sweep_due(w->reader, now) && !deletions_held(w->reader))
        propose(w, "deleted.sweep", json_object());
    else if (download_sweep_due(w->reader, now))
        propose(w, "download.sweep", json_object());
    else
        due_ms = clock_mono_ms() + LOOK_EVERY_MS;
}
