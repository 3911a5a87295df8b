/* SPDX-License-Identifier: Apache-2.0 */
/* Decides what gives way in a store that is short of space. The leader answers each report once:
 *
 *     spare_scan → caches_give_way → overwrites_give_way → recent_deletions_give_way
 *
 * A step runs only if the earlier ones have released too little. Released bytes take up space until the
 * garbage collector deletes them, so they count against later reports until then (shortage.reset).
 *
 * That wait would make writes fail. So overwritten content must never take more of a volume than is free,
 * and all steps but the last also run as a *precaution*, before any write is rejected.
 *
 * If the store itself has been deleted, all files that only the default period keeps are purged. */
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/base/work.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/repositories/shortage.h"
#include "pantera/meta/repositories/store_usage.h"
#include "pantera/registry/evict.h"
#include "pantera/registry/upkeep.h"
#include "src/registry/internal.h"
#include "src/registry/space/space.h"

enum {
    MARGIN_BYTES_MAX = 1 << 30,
    PURGE_BATCH = 100,
    MEASURED_AFTER_MS = 1000, /* Freed space shows in a volume's measurement by then. */
};

struct relief {
    const char *store;
    const json_t *volume_stores;
    bool is_precaution;
    struct shortage shortage; /* A precaution has only `lacking_bytes`. */
    int64_t used_bytes;       /* by the volume's stores */
    struct eviction *eviction;

    struct periodic_run *run;
    struct work scan;
    const char *data_dir;
    struct spare_scope scope;
    struct why scan_why;
    bool has_scanned;
    int64_t scan_began_ms;
    struct spare_deletion *spare;
    unsigned spare_count, next, batch_end; /* Those from `next` to before `batch_end` are being purged. */
};

/* Maps the name of a store to the `reported_ms` of the last report that this node has answered. */
static json_t *answered;
/* Maps the name of a store to the monotonic time before which it gets no precaution. */
static json_t *paused;

static void precautions_pause(const struct relief *r, int64_t ms)
{
    for (size_t i = 0; i < json_array_size(r->volume_stores); i++)
        json_object_set_new(paused, json_string_value(json_array_get(r->volume_stores, i)),
                            json_integer((json_int_t)clock_mono_ms() + ms));
}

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

static int64_t spare_bytes(const struct relief *r)
{
    int64_t bytes = 0;

    for (unsigned i = 0; i < r->spare_count; i++)
        bytes += r->spare[i].bytes;
    return bytes;
}

/* Includes a margin. Otherwise a busy proxy could keep a store full by refilling the same few files. */
static int64_t missing_bytes(struct periodic_run *run)
{
    const struct relief *r = run->state;
    int64_t margin = r->is_precaution ? 0 : r->used_bytes / 100;

    if (margin > MARGIN_BYTES_MAX)
        margin = MARGIN_BYTES_MAX;
    return r->shortage.lacking_bytes + margin - released_bytes(run);
}

/* Nothing is given up for an upload that would be rejected anyway. In a full store, every byte helps. */
static bool can_make_room(struct periodic_run *run, int64_t cached_bytes)
{
    const struct relief *r = run->state;

    return r->is_precaution || r->shortage.is_full ||
           r->shortage.lacking_bytes <= released_bytes(run) + cached_bytes + spare_bytes(r);
}

static void relief_end(struct periodic_run *run)
{
    const struct relief *r = run->state;

    if (!r->is_precaution)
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

static const char *state_text(const struct relief *r)
{
    return r->is_precaution ? "is nearly full" : "is full";
}

/* Recent deletions do not count as released bytes, because the operator's next ones must give way too. */
static void batch_purge(struct periodic_run *run, periodic_fn *then)
{
    const struct relief *r = run->state;
    json_t *chosen = json_array();

    for (const struct spare_deletion *d = &r->spare[r->next]; d < &r->spare[r->batch_end]; d++)
        json_array_append_new(chosen, json_pack("{s:I, s:I}", "id", (json_int_t)d->id, "bytes",
                                                (json_int_t)(d->is_recent ? 0 : d->bytes)));
    periodic_propose(run, "deletion.give_way", json_pack("{s:s, s:o}", "store", r->store, "chosen", chosen),
                     then);
}

/* --- deletions that were made during the shortage --- */

static void recent_deletions_give_way(struct periodic_run *run);

static void on_deletions_purged(struct periodic_run *run)
{
    struct relief *r = run->state;

    if (!purge_log(run, state_text(r), "recent deletions"))
        r->next = r->batch_end;
    recent_deletions_give_way(run);
}

/* The operator has made them to get room, and expects all of it. */
static void recent_deletions_give_way(struct periodic_run *run)
{
    struct relief *r = run->state;

    if (r->next == r->spare_count) {
        relief_end(run);
        return;
    }
    r->batch_end = r->spare_count - r->next > PURGE_BATCH ? r->next + PURGE_BATCH : r->spare_count;
    batch_purge(run, on_deletions_purged);
}

/* --- overwritten content --- */

static void overwrites_give_way(struct periodic_run *run);

static void on_overwrites_purged(struct periodic_run *run)
{
    struct relief *r = run->state;

    if (purge_log(run, state_text(r), "overwrites")) {
        batch_purge(run, on_overwrites_purged);
        return;
    }
    /* What is purged no longer needs as much free space beside it. */
    for (; r->next < r->batch_end; r->next++)
        if (r->is_precaution)
            r->shortage.lacking_bytes -= r->spare[r->next].bytes;
    overwrites_give_way(run);
}

static void overwrites_give_way(struct periodic_run *run)
{
    struct relief *r = run->state;
    int64_t bytes = missing_bytes(run);

    if (bytes <= 0) {
        relief_end(run);
        return;
    }
    while (bytes > 0 && r->batch_end < r->spare_count && r->batch_end - r->next < PURGE_BATCH &&
           !r->spare[r->batch_end].is_recent)
        bytes -= r->spare[r->batch_end++].bytes * (r->is_precaution ? 2 : 1);
    if (r->batch_end > r->next)
        batch_purge(run, on_overwrites_purged);
    else
        recent_deletions_give_way(run);
}

/* --- caches --- */

static void on_evicted(struct periodic_run *run)
{
    const struct relief *r = run->state;
    struct eviction_sum sum = eviction_sum(r->eviction);

    if (sum.files > 0)
        log_warn("registry", "storage '%s' %s: evicted %lld cached files (%lld bytes)", r->store,
                 state_text(r), (long long)sum.files, (long long)sum.bytes);
    if (can_make_room(run, 0))
        overwrites_give_way(run);
    else
        relief_end(run);
}

/* Frees a tenth of the store more than it must, because each round takes a grace period. */
static void caches_give_way(struct periodic_run *run)
{
    struct relief *r = run->state;
    json_t *repo_ids = json_in(&run->arena, json_array());
    int64_t cached_bytes = caches_in_stores(run->worker->reader, r->scope.stores, repo_ids);

    if (missing_bytes(run) <= 0 || !can_make_room(run, cached_bytes)) {
        relief_end(run);
        return;
    }
    const struct eviction_order order = {
        .repo_ids = repo_ids,
        .bytes = r->shortage.lacking_bytes + r->used_bytes / 10 - released_bytes(run),
        .short_store = r->store,
        .stores = r->scope.stores,
    };
    r->eviction = eviction_new(run->worker, &run->arena, &order);
    eviction_run(r->eviction, run, on_evicted);
}

/* --- finding the spare deletions --- */

static void scan_run(struct work *work)
{
    struct relief *r = container_of(work, struct relief, scan);
    struct meta_reader *reader = meta_reader_open(r->data_dir, &r->scan_why);

    if (!reader)
        return;
    r->spare = spare_deletions(reader, &r->run->arena, r->scope, &r->spare_count);
    r->has_scanned = true;
    meta_reader_close(reader);
}

static void on_scanned(struct work *work)
{
    enum { PAUSE_MIN_MS = 500, PAUSE_PER_SCAN_MS = 20 }; /* so that scans take little of a core */
    struct relief *r = container_of(work, struct relief, scan);

    precautions_pause(r, PAUSE_MIN_MS + PAUSE_PER_SCAN_MS * ((int64_t)clock_mono_ms() - r->scan_began_ms));
    if (!r->has_scanned) {
        periodic_fail(r->run, ERR_IO, &r->scan_why);
        return;
    }
    if (r->is_precaution && r->spare_count > 0)
        r->shortage.lacking_bytes = volume_lack(r->run->worker, r->store, spare_bytes(r));
    periodic_continue(r->run, caches_give_way);
}

/* No only copy gives way for a file that a cache cannot store. */
static void spare_scan(struct periodic_run *run)
{
    struct relief *r = run->state;

    r->used_bytes = stores_bytes(run->worker->reader, r->volume_stores);
    r->scope.stores = json_text(&run->arena, json_deep_copy(r->volume_stores));
    r->scope.short_store = r->is_precaution ? NULL : r->store;
    /* A roomy volume rejects only huge uploads, so the users of other repositories know of no shortage. */
    if (!r->shortage.is_full && volume_is_roomy(run->worker, r->store))
        r->scope.repo_id = r->shortage.repo_id;
    if (r->shortage.last_deletion_id == ONLY_CACHES) {
        caches_give_way(run);
        return;
    }
    r->data_dir = arena_strdup(&run->arena, cluster_data_dir(run->worker->cluster));
    r->scan_began_ms = (int64_t)clock_mono_ms();
    work_submit_to(WORK_UPKEEP, &r->scan, &run->worker->loop, scan_run, on_scanned);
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

/* Overwritten content is a part of the deleted files, so most volumes need no scan. */
static bool precaution_begin(struct periodic_run *run)
{
    struct relief *r = run->state;
    struct worker *w = run->worker;
    int64_t deleted_bytes = 0;

    if ((json_int_t)clock_mono_ms() < json_integer_value(json_object_get(paused, r->store)) ||
        store_usage_get(w->reader, r->store).deleted_bytes == 0)
        return false;
    r->volume_stores = volume_stores(w, &run->arena, r->store);
    for (size_t i = 0; i < json_array_size(r->volume_stores); i++)
        deleted_bytes +=
            store_usage_get(w->reader, json_string_value(json_array_get(r->volume_stores, i))).deleted_bytes;
    if (volume_lack(w, r->store, deleted_bytes) <= released_bytes(run))
        return false;
    r->is_precaution = true;
    r->shortage = (struct shortage){ 0 };
    spare_scan(run);
    return true;
}

/* False: the store needs nothing, and the run has not taken a step. */
static bool relief_begin(struct periodic_run *run, const char *store)
{
    struct relief *r = run->state;

    *r = (struct relief){ .run = run, .store = store };
    if (is_deleted_with_spare_files(run, store)) {
        periodic_propose(run, "deletion.give_way", json_pack("{s:s}", "store", store),
                         on_deleted_store_purged);
        return true;
    }
    if (!shortage_get(run->worker->reader, store, &r->shortage))
        return precaution_begin(run);
    r->volume_stores = volume_stores(run->worker, &run->arena, store);
    if (needs_reset(run)) {
        precautions_pause(r, MEASURED_AFTER_MS);
        periodic_propose(run, "shortage.reset", json_pack("{s:s}", "store", store),
                         periodic_again_if_changed);
        return true;
    }
    if (!needs_answer(r))
        return precaution_begin(run);
    spare_scan(run);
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
    if (!answered) {
        answered = json_object();
        paused = json_object();
    }
    run->state = arena_alloc(&run->arena, sizeof(struct relief));
    alias_stores(run->worker->reader, &run->arena, &stores, &count);
    for (unsigned i = 0; i < count; i++)
        if (relief_begin(run, stores[i]))
            return;
    periodic_done(run);
}
