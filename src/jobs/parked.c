/* SPDX-License-Identifier: Apache-2.0 */
/* An index is *parked* when its bucket is full: its bytes wait in the replica, as rows called pieces
 * (pantera/meta/artifacts/parked.h). This periodic work moves each parked object to its bucket once that
 * has room:
 *
 *     object_next -> object_move -> on_moved -> pieces_delete -> on_pieces_deleted -> object_next
 *
 * If the garbage collector has deleted the object meanwhile, only its pieces are deleted. */
#include "pantera/meta/artifacts/parked.h"

#include <stdio.h>

#include "pantera/base/json.h"
#include "pantera/jobs.h"
#include "pantera/registry.h"
#include "src/jobs/job.h"

struct unparking {
    struct periodic_run *run;
    struct parked_object object;
    struct transfer transfer;
    json_t *failed_stores; /* This run does not try them again. */
    enum err err;
    struct why why;
};

static void object_next(struct periodic_run *run);
static void pieces_delete(struct periodic_run *run);

static void on_pieces_deleted(struct periodic_run *run)
{
    if (json_flag_at(run->proposal.result, "more"))
        pieces_delete(run);
    else
        object_next(run);
}

static void pieces_delete(struct periodic_run *run)
{
    const struct unparking *u = run->state;

    periodic_propose(run, "object.unpark", json_pack("{s:s}", "key", u->object.key), on_pieces_deleted);
}

static void on_moved(struct transfer *t, enum err e, const struct why *why)
{
    struct unparking *u = container_of(t, struct unparking, transfer);

    blob_store_close(t->to);
    if (e == OK) {
        pieces_delete(u->run);
        return;
    }
    if (e == ERR_CONFLICT) { /* An interrupted move may have left a partial file, so the pieces must stay. */
        periodic_continue(u->run, object_next);
        return;
    }
    if (e != ERR_NO_SPACE) /* The store's health already reports a full bucket. */
        u->err = fail(&u->why, e, "storage '%.60s': %s", u->object.store, why_text(why, e));
    json_object_set_new(u->failed_stores, u->object.store, json_true());
    periodic_continue(u->run, object_next);
}

/* The store reads the parked bytes, and writes them to its bucket under the same key. */
static void object_move(struct unparking *u)
{
    struct worker *w = u->run->worker;
    struct transfer *t = &u->transfer;
    struct why why = { "" };

    *t = (struct transfer)TRANSFER_INIT;
    enum err e = registry_store_open(w, u->object.store, &t->to, &why);
    if (e != OK) {
        on_moved(t, e, &why);
        return;
    }
    t->from = t->to;
    t->size = u->object.size;
    t->expected = u->object.sha256;
    t->on_done = on_moved;
    snprintf(t->from_key, sizeof t->from_key, "%s", u->object.key);
    snprintf(t->to_key, sizeof t->to_key, "%s", u->object.key);
    transfer_start(t, &w->loop);
}

static void object_next(struct periodic_run *run)
{
    struct unparking *u = run->state;

    if (!parked_next(run->worker->reader, &run->arena, u->object.key, &u->object)) {
        if (u->err)
            periodic_fail(run, u->err, &u->why);
        else
            periodic_done(run);
    } else if (u->object.is_deleted) {
        pieces_delete(run);
    } else if (u->object.store && !json_object_get(u->failed_stores, u->object.store)) {
        object_move(u);
    } else {
        periodic_continue(run, object_next);
    }
}

void parked_objects_move(struct periodic_run *run)
{
    struct unparking *u = arena_alloc(&run->arena, sizeof *u);

    *u = (struct unparking){ .run = run,
                             .object.key = "",
                             .failed_stores = json_in(&run->arena, json_object()) };
    run->state = u;
    object_next(run);
}
