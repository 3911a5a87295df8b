/* SPDX-License-Identifier: Apache-2.0 */
/* The garbage collector deletes objects that have had no name for a grace period. For each batch:
 *
 *     list the oldest garbage → delete its objects, several at a time → garbage.done
 *
 * Objects that cannot be deleted stay at the head of the list, so the run steps over them and fails at its
 * end. After a change of leader two nodes may delete the same object, which is harmless because keys are
 * never used again. Each deletion needs the proof that no copy of the cluster uses the store. */
#include <stdatomic.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/meta/artifacts/blob.h"
#include "pantera/meta/backup.h"
#include "pantera/registry/owner.h"
#include "pantera/registry/upkeep.h"
#include "src/registry/internal.h"

enum {
    BATCH_OBJECTS = 500,
    DELETIONS_AT_ONCE = 8,
    STORE_FAILURES_MAX = 500 /* After so many, the run leaves the store alone and serves the other stores. */
};

struct deletion {
    struct blob_delete op;
    struct store *store; /* NULL: this place is free */
    const struct garbage_row *row;
};

struct collector {
    struct periodic_run *run;
    json_t *store_failures; /* maps the name of a store to a count */
    enum err err;           /* the first one */
    struct why why;
    /* the batch */
    struct arena arena;
    struct garbage_row *rows;
    unsigned count, next, busy;
    json_t *deleted_keys;
    struct deletion deletions[DELETIONS_AT_ONCE];
};

static atomic_uint holds;
static _Atomic int64_t keep_since_ms = GC_KEEP_NOTHING;

void registry_gc_keep_since(int64_t wall_ms)
{
    keep_since_ms = wall_ms;
}

void registry_gc_hold(bool hold)
{
    if (hold)
        holds++;
    else
        holds--;
}

/* --- the grace period --- */

static struct {
    uint64_t term;
    int64_t past_ms;    /* older garbage is past its grace (wall clock); 0: none is yet */
    int64_t mark_ms;    /* the next past_ms */
    uint64_t marked_ms; /* when mark_ms was set (monotonic) */
    int64_t seen_ms;    /* the wall clock at the last look */
} grace;

/* The monotonic clock measures the period. It starts again under a new leader, whose clock may differ, and if
 * the wall clock went back, because new garbage would then look old. */
static void grace_advance(const struct periodic_run *run)
{
    uint64_t now_ms = clock_mono_ms();
    int64_t wall_ms = clock_wall_ms();

    if (run->term != grace.term || wall_ms < grace.seen_ms)
        grace.mark_ms = 0;
    grace.term = run->term;
    grace.seen_ms = wall_ms;
    if (grace.mark_ms && now_ms - grace.marked_ms < run->worker->config->gc_grace_ms)
        return;
    grace.past_ms = grace.mark_ms;
    grace.mark_ms = wall_ms;
    grace.marked_ms = now_ms;
}

void garbage_grace_measure(struct periodic_run *run)
{
    grace_advance(run);
    periodic_done(run);
}

/* Garbage from before this time may be deleted now. 0: none may. */
static int64_t deletable_before_ms(const struct periodic_run *run)
{
    int64_t kept_ms = keep_since_ms;

    if (holds || deletions_held(run->worker->reader))
        return 0;
    return grace.past_ms < kept_ms ? grace.past_ms : kept_ms;
}

/* --- a batch --- */

static void batch_begin(struct periodic_run *run);

static void batch_end(struct periodic_run *run)
{
    struct collector *c = run->state;
    bool has_more = c->count == BATCH_OBJECTS;

    if (json_array_size(c->deleted_keys))
        log_info("registry", "garbage collection deleted %zu objects", json_array_size(c->deleted_keys));
    if (c->err && has_more)
        batch_begin(run);
    else if (c->err && c->err != ERR_AGAIN)
        periodic_fail(run, c->err, &c->why);
    else if (c->err || c->next < c->count) /* The collector waits for a proof, or for a backup. */
        periodic_skip(run);
    else if (has_more)
        periodic_again(run);
    else
        periodic_done(run);
}

static json_int_t store_failures(const struct collector *c, const char *store)
{
    return json_integer_value(json_object_get(c->store_failures, store));
}

static void failure_note(struct collector *c, const struct garbage_row *row, enum err e,
                         const struct why *why)
{
    bool concerns_store = e == ERR_STORE_DOWN || e == ERR_CONFLICT || e == ERR_AGAIN;
    json_int_t failures = concerns_store ? STORE_FAILURES_MAX : store_failures(c, row->store) + 1;

    json_object_set_new(c->store_failures, row->store, json_integer(failures));
    if (c->err != OK && c->err != ERR_AGAIN)
        return;
    if (concerns_store) /* The key would only crowd out the advice at the end of the reason. */
        c->err = fail(&c->why, e, "cannot delete objects: %s", why_text(why, e));
    else
        c->err = fail(&c->why, e, "cannot delete object %s: %s", row->key, why_text(why, e));
}

static void deletions_start(struct collector *c);

static void on_deleted(struct blob_delete *op, enum err e, const struct why *why)
{
    struct deletion *d = container_of(op, struct deletion, op);
    struct collector *c = op->arg;

    if (e == OK)
        json_array_append_new(c->deleted_keys, json_string(d->row->key));
    else
        failure_note(c, d->row, e, why);
    store_unref(c->run->worker->registry, d->store);
    d->store = NULL;
    c->busy--;
    deletions_start(c);
}

static void deletion_start(struct collector *c, struct deletion *d, const struct garbage_row *row)
{
    struct registry *registry = c->run->worker->registry;
    struct why why = { "" };
    struct store *store;

    if (store_failures(c, row->store) >= STORE_FAILURES_MAX)
        return;
    enum err e = owner_check(c->run->worker, row->store, CLAIM_ARTIFACTS, &why);
    if (e == OK)
        e = store_ref(registry, row->store, &store, &why);
    if (e != OK) {
        failure_note(c, row, e, &why);
        return;
    }
    *d = (struct deletion){ .op.arg = c, .row = row };
    e = blob_delete(store->blobs, &d->op, row->key, on_deleted, &why);
    if (e != OK) {
        store_unref(registry, store);
        failure_note(c, row, e, &why);
        return;
    }
    d->store = store;
    c->busy++;
}

static void deletions_start(struct collector *c)
{
    bool may_delete = !holds && periodic_may_work(c->run);

    for (unsigned i = 0; may_delete && i < DELETIONS_AT_ONCE; i++)
        while (!c->deletions[i].store && c->next < c->count)
            deletion_start(c, &c->deletions[i], &c->rows[c->next++]);
    if (c->busy)
        return;
    if (json_array_size(c->deleted_keys))
        periodic_propose(c->run, "garbage.done",
                         json_pack("{s:O, s:b}", "keys", c->deleted_keys, "background", true), batch_end);
    else
        periodic_continue(c->run, batch_end);
}

static void batch_begin(struct periodic_run *run)
{
    struct collector *c = run->state;
    int64_t before_ms = deletable_before_ms(run);

    /* While garbage must wait, deleting nothing does not prove that the stores work again. */
    if (!before_ms && run->failures && garbage_count(run->worker->reader)) {
        periodic_skip(run);
        return;
    }
    struct garbage_row last = { 0 };
    if (c->count) {
        last = c->rows[c->count - 1];
        last.key = arena_strdup(&run->arena, last.key);
    }
    arena_reset(&c->arena);
    garbage_list(run->worker->reader, &c->arena, before_ms, last.key ? &last : NULL, BATCH_OBJECTS, &c->rows,
                 &c->count);
    c->next = 0;
    c->deleted_keys = json_in(&c->arena, json_array());
    deletions_start(c);
}

static void collector_release(void *arg)
{
    arena_release(&((struct collector *)arg)->arena);
}

void garbage_collect(struct periodic_run *run)
{
    struct collector *c = arena_alloc(&run->arena, sizeof *c);

    c->run = run;
    c->store_failures = json_in(&run->arena, json_object());
    arena_init(&c->arena);
    arena_on_release(&run->arena, collector_release, c);
    run->state = c;
    grace_advance(run);
    batch_begin(run);
}
