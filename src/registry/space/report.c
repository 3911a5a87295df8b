/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the cluster which stores have had no room on this node. rejection_note remembers a rejected write,
 * and shortages_report, which is periodic work, turns it into shortage.report. A volume that is down to its
 * reserve counts as rejecting writes all the time. */
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/disk.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/meta/addition.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/repositories/shortage.h"
#include "pantera/meta/repositories/store_usage.h"
#include "pantera/registry/upkeep.h"
#include "src/registry/internal.h"
#include "src/registry/space/space.h"

enum { REPEAT_MS = 10000 }; /* for a report that says nothing new */

/* The writes that a store has rejected since the last look. */
struct rejection {
    bool is_noted;
    enum rejection_cause cause;
    int64_t bytes, repo_id;
    int64_t first_deletion_id, last_deletion_id; /* as in struct shortage */
    bool was_before_reset;                       /* Released bytes still took up space. */
};

struct noted_store {
    struct noted_store *next;
    struct rejection rejection;
    char name[];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards the list and its items */
static struct noted_store *noted;

/* The caller has the lock. */
static struct rejection *rejection_of(const char *store)
{
    for (struct noted_store *s = noted; s; s = s->next)
        if (strcmp(s->name, store) == 0)
            return &s->rejection;

    size_t name_size = strlen(store) + 1;
    struct noted_store *s = calloc(1, sizeof *s + name_size);
    check(s != NULL);
    memcpy(s->name, store, name_size);
    s->next = noted;
    noted = s;
    return &s->rejection;
}

void rejection_note(struct worker *w, const char *store, struct rejected_writer writer,
                    enum rejection_cause cause, int64_t bytes)
{
    int64_t deletion_id = deletion_newest_id(w->reader);
    struct shortage known;

    shortage_get(w->reader, store, &known);
    pthread_mutex_lock(&lock);
    struct rejection *r = rejection_of(store);
    if (!r->is_noted)
        *r = (struct rejection){ .is_noted = true,
                                 .first_deletion_id = ONLY_CACHES,
                                 .last_deletion_id = ONLY_CACHES };
    if (r->cause != REJECTED_MARKER) {
        r->cause = cause;
        r->bytes = bytes;
    }
    if (!writer.is_cache && r->first_deletion_id == ONLY_CACHES)
        r->first_deletion_id = deletion_id;
    if (!writer.is_cache) {
        r->last_deletion_id = deletion_id;
        r->repo_id = writer.repo_id;
    }
    r->was_before_reset = known.released_ms > 0;
    pthread_mutex_unlock(&lock);
}

static struct rejection rejection_take(const char *store)
{
    pthread_mutex_lock(&lock);
    struct rejection *noted_rejection = rejection_of(store);
    struct rejection taken = *noted_rejection;
    noted_rejection->is_noted = false;
    pthread_mutex_unlock(&lock);
    return taken;
}

/* The node's own cache is the cheapest to give up. Returns the bytes that are lacking even without it. */
static int64_t read_cache_shrink(struct worker *w, const struct disk *volume, int64_t lacking_bytes)
{
    struct disk *cache_volume = w->registry->scratch_disk;

    if (lacking_bytes == 0 || !disk_is_same(volume, cache_volume))
        return lacking_bytes;
    int64_t cached_bytes = (int64_t)blob_cache_used(w->config->cache_dir);
    if (lacking_bytes > cached_bytes)
        return lacking_bytes - cached_bytes;
    disk_relieve(cache_volume, (uint64_t)lacking_bytes);
    return 0;
}

/* What this node has seen of a store since the last look. `lacking_bytes` is 0 if there was room. */
static struct shortage shortage_observe(struct worker *w, const char *name, const struct disk *volume,
                                        const struct shortage *known)
{
    bool is_low = volume && disk_lack(volume, 0) > 0;

    if (is_low)
        rejection_note(w, name, (struct rejected_writer){ 0 }, REJECTED_BY_MEASURE, 0);
    struct rejection r = rejection_take(name);
    if (!r.is_noted || (r.was_before_reset && known->released_ms == 0))
        return (struct shortage){ 0 };

    struct shortage seen = { .is_full = is_low || r.cause == REJECTED_MARKER,
                             .lacking_bytes = r.bytes > 0 ? r.bytes : 1,
                             .after_deletion_id = r.first_deletion_id,
                             .last_deletion_id = r.last_deletion_id,
                             .repo_id = r.repo_id };
    if (volume && r.cause == REJECTED_BY_MEASURE)
        seen.lacking_bytes = read_cache_shrink(w, volume, disk_lack(volume, r.bytes));
    return seen;
}

static bool is_news(const struct shortage *seen, const struct shortage *known)
{
    if (clock_wall_ms() >= known->reported_ms + REPEAT_MS || known->lacking_bytes == 0)
        return true;
    if (seen->last_deletion_id > known->last_deletion_id)
        return true;
    return !known->is_full && (seen->is_full || seen->lacking_bytes != known->lacking_bytes);
}

/* The arguments of shortage.report, or NULL if there is nothing to report. */
static json_t *report_make(struct periodic_run *run, const char *name)
{
    struct worker *w = run->worker;
    struct shortage known;
    struct store *store;

    if (store_ref(w->registry, name, &store, &(struct why){ "" }) != OK)
        return NULL;
    shortage_get(w->reader, name, &known);
    struct shortage seen = shortage_observe(w, name, blob_volume(store->blobs), &known);
    store_unref(w->registry, store);
    if (seen.lacking_bytes == 0 || !is_news(&seen, &known))
        return NULL;
    /* An upload that would not even fit into the empty store is the uploader's problem. */
    if (!seen.is_full && seen.lacking_bytes > stores_bytes(w->reader, volume_stores(w, &run->arena, name)))
        return NULL;
    return json_pack("{s:s, s:I, s:b, s:I, s:I, s:I}", "store", name, "lacking_bytes",
                     (json_int_t)seen.lacking_bytes, "is_full", seen.is_full, "after_deletion_id",
                     (json_int_t)seen.after_deletion_id, "last_deletion_id",
                     (json_int_t)seen.last_deletion_id, "repo_id", (json_int_t)seen.repo_id);
}

struct report_round {
    const char **stores;
    unsigned count, next;
};

/* A cluster of version 0.8.0 cannot record a shortage, and its upgrade needs room for a backup. So it keeps
 * the rule of that release: all files that only the default period keeps give way, if that helps. */
static bool spare_files_must_go(struct meta_reader *r, const json_t *report)
{
    struct store_usage spare = store_spare_get(r, json_get_text(report, "store"));

    return spare.files > 0 && !deletions_held(r) &&
           json_integer_value(json_object_get(report, "last_deletion_id")) != ONLY_CACHES &&
           (json_flag_at(report, "is_full") ||
            json_integer_value(json_object_get(report, "lacking_bytes")) <= spare.bytes);
}

static void reports_send(struct periodic_run *run)
{
    struct report_round *round = run->state;
    struct meta_reader *reader = run->worker->reader;

    while (round->next < round->count) {
        const char *store = round->stores[round->next++];
        json_t *report = json_in(&run->arena, report_make(run, store));
        if (report && meta_op_available(reader, "shortage.report")) {
            periodic_propose(run, "shortage.report", json_incref(report), reports_send);
            return;
        }
        if (report && spare_files_must_go(reader, report)) {
            log_warn("registry",
                     "storage '%s' is full: purging its deletions early; they can no longer be undone",
                     store);
            periodic_propose(run, "deletion.give_way", json_pack("{s:s}", "store", store), reports_send);
            return;
        }
    }
    periodic_done(run);
}

void shortages_report(struct periodic_run *run)
{
    struct report_round *round = arena_alloc(&run->arena, sizeof *round);

    alias_stores(run->worker->reader, &run->arena, &round->stores, &round->count);
    run->state = round;
    reports_send(run);
}
