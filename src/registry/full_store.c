/* SPDX-License-Identifier: Apache-2.0 */
/* Purges deleted files early when their store is full, or has been deleted itself. This applies to *spare*
 * files: deleted ones that are kept only because of the default period for undoing a deletion.
 *
 *   1. full_store_note remembers a *shortage*: a store had no room for an object.
 *   2. full_stores_relieve, which is periodic work, checks each store that has spare files (is_full), and
 *      proposes deletion.give_way.
 *
 * All spare files are purged at once, because nobody knows how much a bucket lacks, and each attempt would
 * cost the garbage collector's grace period. Every node looks at its own shortages. */
#include "src/registry/full_store.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/repositories/store_usage.h"
#include "pantera/registry/upkeep.h"
#include "src/registry/internal.h"

/* An operator who reacts to the failure deletes files, and expects that to free space. */
enum { FULL_FOR_MS = 10 * 60 * 1000 };

/* Records the last time that a store ran out of space. All fields are zero if it has not. */
struct shortage {
    uint64_t until_ms; /* monotonic; then it is forgotten */
    int64_t size;      /* of the object that did not fit */
    enum shortage_source source;
};

struct noted_store {
    struct noted_store *next;
    struct shortage shortage;
    char name[];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards the list and its items */
static struct noted_store *noted;

/* The caller has the lock. */
static struct noted_store *noted_find(const char *store)
{
    struct noted_store *s = noted;

    while (s && strcmp(s->name, store) != 0)
        s = s->next;
    return s;
}

void full_store_note(const char *store, int64_t size, enum shortage_source source)
{
    pthread_mutex_lock(&lock);
    struct noted_store *s = noted_find(store);
    if (!s) {
        size_t name_size = strlen(store) + 1;
        s = calloc(1, sizeof *s + name_size);
        check(s != NULL);
        memcpy(s->name, store, name_size);
        s->next = noted;
        noted = s;
    }
    s->shortage = (struct shortage){ clock_mono_ms() + FULL_FOR_MS, size, source };
    pthread_mutex_unlock(&lock);
}

static struct shortage shortage_of(const char *store)
{
    pthread_mutex_lock(&lock);
    const struct noted_store *s = noted_find(store);
    struct shortage shortage =
        s && clock_mono_ms() < s->shortage.until_ms ? s->shortage : (struct shortage){ 0 };
    pthread_mutex_unlock(&lock);
    return shortage;
}

static bool has_room(struct blob_store *blobs, int64_t size)
{
    return blob_room(blobs, size, &(struct why){ "" }) == OK;
}

/* An upload that would not fit even without the deleted files is no reason to give them up. If a write has
 * failed although there seems to be room, the store has a limit that cannot be measured, as a bucket does. */
static bool is_full(struct worker *w, const char *name, int64_t spare_bytes)
{
    const struct shortage last = shortage_of(name);
    struct store *store;

    if (store_ref(w->registry, name, &store, &(struct why){ "" }) != OK)
        return false;
    bool would_help = has_room(store->blobs, last.size) ? last.source == SHORTAGE_REPORTED
                                                        : has_room(store->blobs, last.size - spare_bytes);
    bool is_low = !has_room(store->blobs, 0);
    store_unref(w->registry, store);
    return is_low || would_help;
}

/* The state of the store, for the log: "deleted" or "full". NULL: the deleted files can stay. */
static const char *reason_to_give_way(struct periodic_run *run, const char *store)
{
    struct meta_reader *reader = run->worker->reader;
    struct store_usage spare = store_spare_get(reader, store);
    struct alias_row alias;

    if (spare.files == 0)
        return NULL;
    if (alias_of_store(reader, &run->arena, store, &alias) == OK && alias.is_deleted)
        return "deleted";
    return is_full(run->worker, store, spare.bytes) ? "full" : NULL;
}

static void on_given_way(struct periodic_run *run)
{
    json_int_t count = json_integer_value(json_object_get(run->proposal.result, "deletions"));

    if (count > 0)
        log_warn("registry", "%s: purging %lld deletions early; they can no longer be undone",
                 (const char *)run->state, (long long)count);
    periodic_again_if_changed(run);
}

void full_stores_relieve(struct periodic_run *run)
{
    struct meta_reader *reader = run->worker->reader;
    const char **stores;
    unsigned count;

    if (deletions_held(reader)) {
        periodic_skip(run);
        return;
    }
    alias_stores(reader, &run->arena, &stores, &count);
    for (unsigned i = 0; i < count; i++) {
        const char *reason = reason_to_give_way(run, stores[i]);
        if (!reason)
            continue;
        run->state = arena_printf(&run->arena, "storage '%s' is %s", stores[i], reason);
        periodic_propose(run, "deletion.give_way", json_pack("{s:s}", "store", stores[i]), on_given_way);
        return;
    }
    periodic_done(run);
}
