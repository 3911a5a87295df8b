/* SPDX-License-Identifier: Apache-2.0 */
/* Decides what gives way in a store that has a shortage. The leader answers each report once:
 *
 *     caches_give_way → overwrites_give_way → recent_deletions_give_way
 *
 * A step runs only if the earlier ones have released too little. Released bytes take up space until the
 * garbage collector deletes them, so they count against later reports until then (shortage.reset).
 *
 * Only *spare* files are purged: those that are kept because of the default period for undoing a deletion.
 * All of them are purged if the store itself has been deleted. */
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/repositories/shortage.h"
#include "pantera/meta/repositories/store_usage.h"
#include "pantera/registry/evict.h"
#include "pantera/registry/upkeep.h"
#include "src/registry/space/space.h"

enum { MARGIN_BYTES_MAX = 1 << 30 };

struct relief {
    const char *store;
    const json_t *volume_stores;
    struct shortage shortage;
    int64_t used_bytes; /* by the volume's stores */
    struct eviction *eviction;
};

/* Maps the name of a store to the `reported_ms` of the last report that this node has answered. */
static json_t *answered;

/* Bytes that any store on the volume has released make room for all of them. */
static int64_t released_bytes(struct periodic_run *run)
{
    const struct relief *r = run->state;
    struct shortage shortage;
    int64_t bytes = 0;

    for (size_t i = 0; i < json_array_size(r->volume_stores); i++)
        if (shortage_get(run->worker->reader, json_string_value(json_array_get(r->volume_stores, i)),
                         &shortage))
            bytes += shortage.released_bytes;
    return bytes;
}

/* Includes a margin. Otherwise a busy proxy could keep a store full by refilling the same few files. */
static int64_t missing_bytes(struct periodic_run *run)
{
    const struct relief *r = run->state;
    int64_t margin = r->used_bytes / 100;

    if (margin > MARGIN_BYTES_MAX)
        margin = MARGIN_BYTES_MAX;
    return r->shortage.lacking_bytes + margin - released_bytes(run);
}

/* Nothing is given up for an upload that would be rejected anyway. In a full store, every byte helps. */
static bool can_make_room(struct periodic_run *run, int64_t cached_bytes)
{
    const struct relief *r = run->state;
    int64_t bytes = r->shortage.lacking_bytes - released_bytes(run) - cached_bytes;

    if (r->shortage.is_full)
        return true;
    if (r->shortage.last_deletion_id == ONLY_CACHES)
        return bytes <= 0;
    bytes -= spare_overwritten_bytes(run->worker->reader, r->store, bytes);
    return spare_shortage_bytes(run->worker->reader, r->store, bytes) >= bytes;
}

static void relief_end(struct periodic_run *run)
{
    const struct relief *r = run->state;

    json_object_set_new(answered, r->store, json_integer(r->shortage.reported_ms));
    periodic_again(run);
}

/* Returns true if the operation has more to purge. */
static bool purge_log(struct periodic_run *run, const char *state, const char *what)
{
    const struct relief *r = run->state;
    json_int_t count = json_integer_value(json_object_get(run->proposal.result, "deletions"));

    if (count > 0)
        log_warn("registry", "storage '%s' %s: purging %lld %s early; they can no longer be undone", r->store,
                 state, (long long)count, what);
    return json_flag_at(run->proposal.result, "more");
}

/* --- deletions that were made during the shortage --- */

static void recent_deletions_give_way(struct periodic_run *run);

static void on_deletions_purged(struct periodic_run *run)
{
    if (purge_log(run, "is full", "recent deletions"))
        recent_deletions_give_way(run);
    else
        relief_end(run);
}

/* The operator has made them to get room, and expects all of it. */
static void recent_deletions_give_way(struct periodic_run *run)
{
    const struct relief *r = run->state;

    if (missing_bytes(run) <= 0 || spare_shortage_bytes(run->worker->reader, r->store, 1) == 0) {
        relief_end(run);
        return;
    }
    periodic_propose(run, "deletion.give_way",
                     json_pack("{s:s, s:b}", "store", r->store, "made_in_shortage", true),
                     on_deletions_purged);
}

/* --- overwritten content --- */

static void overwrites_give_way(struct periodic_run *run);

static void on_overwrites_purged(struct periodic_run *run)
{
    if (purge_log(run, "is full", "overwrites"))
        overwrites_give_way(run);
    else
        recent_deletions_give_way(run);
}

static void overwrites_give_way(struct periodic_run *run)
{
    const struct relief *r = run->state;
    int64_t bytes = missing_bytes(run);

    if (bytes <= 0 || spare_overwritten_bytes(run->worker->reader, r->store, 1) == 0) {
        recent_deletions_give_way(run);
        return;
    }
    periodic_propose(run, "deletion.give_way",
                     json_pack("{s:s, s:I}", "store", r->store, "overwritten_bytes", (json_int_t)bytes),
                     on_overwrites_purged);
}

/* --- caches --- */

static void on_evicted(struct periodic_run *run)
{
    const struct relief *r = run->state;
    struct eviction_sum sum = eviction_sum(r->eviction);

    if (sum.files > 0)
        log_warn("registry", "storage '%s' is full: evicted %lld cached files (%lld bytes)", r->store,
                 (long long)sum.files, (long long)sum.bytes);
    if (r->shortage.last_deletion_id != ONLY_CACHES && can_make_room(run, 0))
        overwrites_give_way(run);
    else
        relief_end(run);
}

/* Frees a tenth of the store more than it must, because each round takes a grace period. */
static void caches_give_way(struct periodic_run *run)
{
    struct relief *r = run->state;
    const char *stores = json_text(&run->arena, json_deep_copy(r->volume_stores));
    json_t *repo_ids = json_in(&run->arena, json_array());
    int64_t cached_bytes = caches_in_stores(run->worker->reader, stores, repo_ids);

    if (missing_bytes(run) <= 0 || !can_make_room(run, cached_bytes)) {
        relief_end(run);
        return;
    }
    const struct eviction_order order = {
        .repo_ids = repo_ids,
        .bytes = r->shortage.lacking_bytes + r->used_bytes / 10 - released_bytes(run),
        .short_store = r->store,
        .stores = stores,
    };
    r->eviction = eviction_new(run->worker, &run->arena, &order);
    eviction_run(r->eviction, run, on_evicted);
}

/* --- the stores --- */

static void on_deleted_store_purged(struct periodic_run *run)
{
    purge_log(run, "is deleted", "deletions");
    periodic_again_if_changed(run);
}

static bool is_deleted_with_spare_files(struct periodic_run *run, const char *store)
{
    struct alias_row alias;

    return alias_of_store(run->worker->reader, &run->arena, store, &alias) == OK && alias.is_deleted &&
           store_spare_get(run->worker->reader, store).files > 0;
}

static bool needs_reset(struct periodic_run *run)
{
    const struct relief *r = run->state;

    if (r->shortage.released_ms == 0)
        return r->shortage.until_ms <= clock_wall_ms();
    return !garbage_waits(run->worker->reader, json_text(&run->arena, json_deep_copy(r->volume_stores)),
                          r->shortage.released_ms);
}

static bool needs_answer(const struct relief *r)
{
    return r->shortage.lacking_bytes > 0 && r->shortage.until_ms > clock_wall_ms() &&
           r->shortage.reported_ms != json_integer_value(json_object_get(answered, r->store));
}

/* False: the store needs nothing, and the run has not taken a step. */
static bool relief_begin(struct periodic_run *run, const char *store)
{
    struct relief *r = run->state;

    r->store = store;
    if (is_deleted_with_spare_files(run, store)) {
        periodic_propose(run, "deletion.give_way", json_pack("{s:s}", "store", store),
                         on_deleted_store_purged);
        return true;
    }
    if (!shortage_get(run->worker->reader, store, &r->shortage))
        return false;
    r->volume_stores = volume_stores(run->worker, &run->arena, store);
    if (needs_reset(run)) {
        periodic_propose(run, "shortage.reset", json_pack("{s:s}", "store", store),
                         periodic_again_if_changed);
        return true;
    }
    if (!needs_answer(r))
        return false;
    r->used_bytes = stores_bytes(run->worker->reader, r->volume_stores);
    caches_give_way(run);
    return true;
}

void shortages_relieve(struct periodic_run *run)
{
    const char **stores;
    unsigned count;

    if (deletions_held(run->worker->reader)) {
        periodic_skip(run);
        return;
    }
    if (!answered)
        answered = json_object();
    run->state = arena_alloc(&run->arena, sizeof(struct relief));
    alias_stores(run->worker->reader, &run->arena, &stores, &count);
    for (unsigned i = 0; i < count; i++)
        if (relief_begin(run, stores[i]))
            return;
    periodic_done(run);
}
