/* SPDX-License-Identifier: Apache-2.0 */
/* The notes about objects that wait for the operation object.note (pantera/registry/ledger.h). */
#include "pantera/registry/ledger.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/object_notes.h"
#include "pantera/registry/upkeep.h"
#include "src/registry/internal.h"

/* What does not fit is found again by a later read. Checksums take up to 22 KB, and are less urgent. */
enum { WAITING_CHECKSUMS_MAX = 4096, WAITING_CONDITIONS_MAX = 65536, BATCH_BYTES = 256 << 10 };

static const char *const condition_names[] = {
    [BLOB_INTACT] = "intact", [BLOB_MISSING] = "missing", [BLOB_DAMAGED] = "damaged"
};

/* Notes of one kind, by key, as the operation takes them. */
struct queue {
    const char *member;
    size_t limit;
    json_t *notes;
    atomic_size_t count; /* can be read without the lock */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards both queues */
static struct queue conditions = { .member = "condition", .limit = WAITING_CONDITIONS_MAX };
static struct queue checksums = { .member = "checksums", .limit = WAITING_CHECKSUMS_MAX };

/* --- the queues --- */

static void queue_put(struct queue *q, const char *store, const char *key, const char *value)
{
    pthread_mutex_lock(&lock);
    if (!q->notes)
        q->notes = json_object();
    if (q->count < q->limit || json_object_get(q->notes, key))
        json_object_set_new(q->notes, key,
                            json_pack("{s:s, s:s, s:s}", "key", key, "store", store, q->member, value));
    q->count = json_object_size(q->notes);
    pthread_mutex_unlock(&lock);
}

/* Returns the waiting value in the arena, or NULL. */
static const char *queue_get(struct queue *q, struct arena *a, const char *key)
{
    if (q->count == 0)
        return NULL;
    pthread_mutex_lock(&lock);
    const char *value = arena_strdup_or_null(a, json_string_at(json_object_get(q->notes, key), q->member));
    pthread_mutex_unlock(&lock);
    return value;
}

/* The caller has the lock. */
static void queue_copy(const struct queue *q, json_t *batch)
{
    size_t bytes = 0;
    const char *key;
    json_t *note;

    json_object_foreach (q->notes, key, note) {
        if (json_array_size(batch) == OBJECT_NOTES_MAX || bytes >= BATCH_BYTES)
            return;
        bytes += json_string_length(json_object_get(note, q->member));
        json_array_append_new(batch, json_deep_copy(note));
    }
}

/* Returns the next notes to store, as a new array. They stay in their queues until batch_stored. */
static json_t *batch_new(void)
{
    json_t *batch = json_array();

    pthread_mutex_lock(&lock);
    queue_copy(&conditions, batch);
    queue_copy(&checksums, batch);
    pthread_mutex_unlock(&lock);
    return batch;
}

/* A note that has changed meanwhile keeps waiting. */
static void batch_stored(const json_t *batch)
{
    const json_t *note;
    size_t i;

    pthread_mutex_lock(&lock);
    json_array_foreach (batch, i, note) {
        struct queue *q = json_object_get(note, conditions.member) ? &conditions : &checksums;
        const char *key = json_get_text(note, "key");
        if (json_equal(json_object_get(q->notes, key), note))
            json_object_del(q->notes, key);
        q->count = json_object_size(q->notes);
    }
    pthread_mutex_unlock(&lock);
}

/* --- storing --- */

struct flush {
    struct proposal proposal;
    struct worker *worker;
    json_t *batch;
    void (*done)(void *arg);
    void *arg;
};

static void flush_propose(struct flush *f);

static void on_flushed(struct proposal *p)
{
    struct flush *f = container_of(p, struct flush, proposal);
    bool continues = p->err == OK && json_array_size(f->batch) == OBJECT_NOTES_MAX;

    if (p->err == OK)
        batch_stored(f->batch);
    json_decref(p->result);
    json_decref(f->batch);
    if (continues) {
        flush_propose(f);
        return;
    }
    if (f->done)
        f->done(f->arg);
    free(f);
}

static json_t *batch_args(const json_t *batch)
{
    return json_pack("{s:o}", "objects", json_deep_copy(batch));
}

static void flush_propose(struct flush *f)
{
    f->batch = batch_new();
    f->proposal = (struct proposal){
        .op = "object.note", .args = batch_args(f->batch), .home = &f->worker->loop, .on_done = on_flushed
    };
    cluster_propose(f->worker->cluster, &f->proposal);
}

void ledger_flush(struct worker *w, void (*done)(void *arg), void *arg)
{
    struct flush *f = malloc(sizeof *f);

    check(f != NULL);
    *f = (struct flush){ .worker = w, .done = done, .arg = arg };
    flush_propose(f);
}

static void on_stored(struct periodic_run *run)
{
    batch_stored(run->state);
    if (conditions.count + checksums.count >= OBJECT_NOTES_MAX)
        periodic_again(run);
    else
        periodic_done(run);
}

void ledger_store(struct periodic_run *run)
{
    static json_t *batch; /* A run can end without on_stored, so the next one frees this. */

    json_decref(batch);
    run->state = batch = batch_new();
    if (json_array_size(batch))
        periodic_propose(run, "object.note", batch_args(batch), on_stored);
    else
        periodic_done(run);
}

/* --- what the stores ask and report --- */

/* Returns one of condition_names. Nearly always no object is bad, and then this needs no query. */
static const char *condition_of(struct worker *w, struct arena *a, const char *key)
{
    const char *condition = queue_get(&conditions, a, key);
    uint64_t stamp = gen_get(GEN_BLOB, 0) + 1;

    if (!condition && !(w->registry && w->registry->all_intact == stamp)) {
        condition = object_problem(w->reader, key);
        if (w->registry && !condition && !bad_objects_exist(w->reader))
            w->registry->all_intact = stamp;
    }
    return condition ? condition : condition_names[BLOB_INTACT];
}

static bool has_condition(struct worker *w, const char *key, enum blob_condition condition)
{
    struct arena a;

    arena_init(&a);
    bool has = strcmp(condition_of(w, &a, key), condition_names[condition]) == 0;
    arena_release(&a);
    return has;
}

bool object_is_bad(struct worker *w, const char *key)
{
    return !has_condition(w, key, BLOB_INTACT);
}

static bool on_is_damaged(const char *key, void *worker)
{
    return has_condition(worker, key, BLOB_DAMAGED);
}

/* A store also holds backups and markers, which have no rows. */
static bool is_artifact(const char *key)
{
    return strncmp(key, "blobs/", strlen("blobs/")) == 0;
}

static void on_condition(const char *store, const char *key, enum blob_condition condition, void *worker)
{
    if (!is_artifact(key) || has_condition(worker, key, condition))
        return;
    if (condition == BLOB_DAMAGED)
        log_error("registry", "object %s in storage '%s' is damaged: its content does not match its digest",
                  key, store);
    queue_put(&conditions, store, key, condition_names[condition]);
}

static bool on_checksums_get(const char *key, int64_t size, struct checksums *ret, void *worker)
{
    const struct worker *w = worker;
    struct arena a;
    size_t bytes = 0;

    arena_init(&a);
    const char *waiting = queue_get(&checksums, &a, key);
    const void *values = waiting ? base64_decode(&a, waiting, strlen(waiting), &bytes) : NULL;
    bool found = checksums_load(ret, size, values, bytes) || object_checksums_get(w->reader, key, size, ret);
    arena_release(&a);
    return found;
}

static bool are_stored(const struct worker *w, const char *key, const struct checksums *c)
{
    struct checksums stored = { 0 };
    bool are_same = object_checksums_get(w->reader, key, c->size, &stored) &&
                    memcmp(stored.values, c->values, checksums_bytes(c)) == 0;

    checksums_release(&stored);
    return are_same;
}

static void on_written(const char *store, const char *key, const struct checksums *c, void *worker)
{
    struct worker *w = worker;
    struct arena a;

    if (!is_artifact(key))
        return;
    arena_init(&a);
    queue_put(&checksums, store, key, base64_encode(&a, c->values, checksums_bytes(c)));
    arena_release(&a);
    /* Other nodes cannot verify the ranges of such an upload without them, so they go ahead of its commit. */
    if (c->size > CHECKSUMS_NEEDED_BYTES && w->registry)
        ledger_flush(w, NULL, NULL);
}

static void on_checksums(const char *store, const char *key, const struct checksums *c, void *worker)
{
    if (is_artifact(key) && !are_stored(worker, key, c))
        on_written(store, key, c, worker);
}

const struct blob_ledger registry_ledger = {
    .checksums_get = on_checksums_get,
    .is_damaged = on_is_damaged,
    .note_written = on_written,
    .note_checksums = on_checksums,
    .note_condition = on_condition,
};
