/* SPDX-License-Identifier: Apache-2.0 */
/* The garbage collector deletes objects that have had no name for a grace period. A *run* (garbage_collect)
 * takes the oldest batch of garbage, and asks for another run if more is left. A backup holds it back.
 *
 *     batch_begin → deletions_start ⇄ on_deleted → the operation garbage.done → batch_end
 *
 * Objects that cannot be deleted stay at the head of the list, so the run steps over them and fails at its
 * end. If a store has too many of them for one run, the next run continues behind them (tried_objects).
 * After a change of leader two nodes may delete the same object, which is harmless because keys are never
 * used again. Each deletion needs the proof that no copy of the cluster uses the store (owner_check). */
#include <stdatomic.h>
#include <string.h>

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

/* What a run has left undeleted in one store. */
struct tally {
    struct tally *next;
    const char *store;
    json_int_t skipped, failures; /* objects that earlier runs have tried, and that this run has tried */
    bool has_outage;              /* Further attempts would be slow, and would hold up the other stores. */
    bool is_unusable;             /* The store cannot be opened, or its ownership is not proven. */
};

struct collector {
    struct periodic_run *run;
    struct tally *tallies;
    enum err err; /* the first failure of this run */
    struct why why;
    bool has_postponed; /* It has left objects for a later run, which is neither a success nor a failure. */
    /* the batch */
    struct arena arena;
    struct garbage_row *rows;
    unsigned count, next; /* the number of rows, and the first one that has not been started */
    unsigned busy;        /* deletions under way */
    json_t *deleted_keys;
    struct deletion deletions[DELETIONS_AT_ONCE];
};

/* Maps the name of a store to the number of its oldest objects that the previous runs have tried in vain. */
static json_t *tried_objects;
/* Backups set these from their own threads. A running backup holds all deletions back, and the log shipper
 * keeps the garbage that a restore to an earlier time would need. */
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

/* We mark the present time. Once a grace period has passed, all garbage from before the mark may be deleted,
 * and we set the next mark. */
static struct {
    uint64_t term;      /* of the leader that set the mark */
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

/* --- objects that cannot be deleted --- */

static struct tally *tally_of(struct collector *c, const char *store)
{
    for (struct tally *t = c->tallies; t; t = t->next)
        if (strcmp(t->store, store) == 0)
            return t;
    struct tally *t = arena_alloc(&c->run->arena, sizeof *t);
    *t = (struct tally){ .next = c->tallies, .store = arena_strdup(&c->run->arena, store) };
    c->tallies = t;
    return t;
}

/* True if this run tries no more objects of the store. */
static bool store_is_given_up(const struct tally *t)
{
    return t->has_outage || t->failures >= STORE_FAILURES_MAX;
}

/* A store whose list has been tried to its end starts over with the next run. */
static void tried_objects_update(const struct collector *c)
{
    json_decref(tried_objects);
    tried_objects = json_object();
    for (const struct tally *t = c->tallies; t; t = t->next)
        if (store_is_given_up(t))
            json_object_set_new(tried_objects, t->store, json_integer(t->skipped + t->failures));
}

/* Returns false if this run leaves the store's next object alone. */
static bool tally_admit(struct collector *c, struct tally *t)
{
    if (t->skipped >= json_integer_value(json_object_get(tried_objects, t->store)))
        return !t->is_unusable && !store_is_given_up(t);
    t->skipped++;
    c->has_postponed = true;
    return false;
}

static void object_failed(struct collector *c, const struct garbage_row *row, enum err e,
                          const struct why *why)
{
    tally_of(c, row->store)->failures++;
    if (e == ERR_AGAIN)
        c->has_postponed = true;
    else if (c->err == OK)
        c->err = fail(&c->why, e, "cannot delete object %s: %s", row->key, why_text(why, e));
}

static void store_failed(struct collector *c, struct tally *t, enum err e, const struct why *why)
{
    t->is_unusable = true;
    if (e == ERR_AGAIN) /* The proof of ownership is under way. */
        c->has_postponed = true;
    else if (c->err == OK)
        c->err = fail(&c->why, e, "cannot delete objects: %s", why_text(why, e));
}

/* --- a batch --- */

static void batch_begin(struct periodic_run *run);

static void batch_end(struct periodic_run *run)
{
    struct collector *c = run->state;
    bool has_more = c->count == BATCH_OBJECTS;
    bool was_interrupted = c->next < c->count; /* by a backup, or because the run had to stop */

    if (json_array_size(c->deleted_keys))
        log_info("registry", "garbage collection deleted %zu objects", json_array_size(c->deleted_keys));
    /* A new run would begin with the objects that remain, so this run goes on behind them. */
    if (has_more && (c->err != OK || c->has_postponed)) {
        batch_begin(run);
        return;
    }
    tried_objects_update(c);
    if (c->err != OK)
        periodic_fail(run, c->err, &c->why);
    else if (c->has_postponed || was_interrupted)
        periodic_skip(run); /* neither a success nor a failure */
    else if (has_more)
        periodic_again(run); /* The whole batch is deleted, and a new run takes the next one at once. */
    else
        periodic_done(run);
}

static void deletions_start(struct collector *c);

static void on_deleted(struct blob_delete *op, enum err e, const struct why *why)
{
    struct deletion *d = container_of(op, struct deletion, op);
    struct collector *c = op->arg;

    if (e == OK)
        json_array_append_new(c->deleted_keys, json_string(d->row->key));
    else
        object_failed(c, d->row, e, why);
    if (e != OK && op->met_outage)
        tally_of(c, d->row->store)->has_outage = true;
    store_unref(c->run->worker->registry, d->store);
    d->store = NULL;
    c->busy--;
    deletions_start(c);
}

static void deletion_start(struct collector *c, struct deletion *d, const struct garbage_row *row)
{
    struct registry *registry = c->run->worker->registry;
    struct tally *tally = tally_of(c, row->store);
    struct why why = { "" };
    struct store *store;

    if (!tally_admit(c, tally))
        return;
    enum err e = owner_check(c->run->worker, row->store, CLAIM_ARTIFACTS, &why);
    if (e == OK)
        e = store_ref(registry, row->store, &store, &why);
    if (e != OK) {
        store_failed(c, tally, e, &why);
        return;
    }
    *d = (struct deletion){ .op.arg = c, .row = row };
    e = blob_delete(store->blobs, &d->op, row->key, on_deleted, &why);
    if (e != OK) {
        store_unref(registry, store);
        object_failed(c, row, e, &why);
        return;
    }
    d->store = store;
    c->busy++;
}

/* Fills the free places with deletions. If none is under way after that, the batch ends. */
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
    struct garbage_row last = { 0 }; /* of the previous batch; the list continues after it */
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
    arena_init(&c->arena);
    arena_on_release(&run->arena, collector_release, c);
    run->state = c;
    grace_advance(run);
    batch_begin(run);
}
