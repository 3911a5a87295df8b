/* SPDX-License-Identifier: Apache-2.0 */
/* Loads the small files and the indexes that other nodes have just fetched from the bucket into this node's
 * cache. A build reads most of them one after the other, so each would cost it a round trip.
 *
 * The work is bounded, and what does not fit is left to the first download. Uploads and imports cause none.
 * Neither does a restart, because files from before it do not count. */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/meta/artifacts/recent_fetches.h"
#include "src/registry/internal.h"

enum {
    LOADS_AT_ONCE = 4,
    PATHS_PER_SECOND = 100,
    /* A build is a burst. A steady flood of new files would only take the CPU away from clients. */
    BURST_PATHS = 1000,
    STEADY_PATHS_PER_SECOND = 15,
    /* A fast build is short and needs the processor, so loading waits for its end, but not for longer. */
    FAST_BUILD_PATHS_PER_SECOND = 10,
    FAST_BUILD_SECONDS = 4,
    BYTES_PER_SECOND = 16 << 20,
    FILE_BYTES_MAX = 1 << 20, /* Beyond that, the transfer takes about as long as the round trip. */
    INDEX_BYTES_MAX = 16 << 20,
    CACHE_SHARE = 64, /* No object takes more than this fraction of the cache. */
};

struct preload_slot {
    struct preloader *preloader;
    struct store *store; /* It is NULL while the slot is free. */
    struct blob_get get;
    unsigned char sha256[32];
};

struct preloader {
    struct registry *registry;
    int64_t started_ms;
    uint64_t fetches_seen;
    unsigned busy_seconds; /* in a row, with the pace of a fast build */
    int burst_left;
    int paths_left;     /* in this second */
    int64_t bytes_left; /* A large index overdraws it, and the next second pays for that. */
    struct preload_slot slots[LOADS_AT_ONCE];
};

static void slot_refill(struct preload_slot *slot);

static void slot_clear(struct preload_slot *slot)
{
    if (!slot->store)
        return;
    blob_get_close(&slot->get);
    store_unref(slot->preloader->registry, slot->store);
    slot->store = NULL;
}

/* The store fills the cache as it reads, so the bytes themselves are not needed. */
static void on_data(struct blob_get *get, const void *data, size_t size, void *slot)
{
    blob_get_more(get);
}

/* A download will find a lost or damaged object again, and knows what to do about it. */
static void on_end(struct blob_get *get, enum err e, const struct why *why, void *slot)
{
    slot_clear(slot);
    slot_refill(slot);
}

static void on_cached(struct blob_get *get, int fd, void *slot)
{
    on_end(get, OK, NULL, slot);
}

static bool is_worth_loading(const struct preloader *p, const struct artifact_row *row)
{
    int64_t size_max = row->hidden ? INDEX_BYTES_MAX : FILE_BYTES_MAX;

    return row->modified_ms >= p->started_ms && row->size > 0 && row->size <= size_max &&
           (uint64_t)row->size <= p->registry->worker->config->cache_bytes / CACHE_SHARE;
}

static void load_begin(struct preload_slot *slot, const struct artifact_row *row)
{
    static const struct blob_sink sink = { on_cached, on_data, on_end };
    struct preloader *p = slot->preloader;
    struct store *store;
    struct why why;

    if (store_ref(p->registry, row->store, &store, &why) != OK)
        return;
    memcpy(slot->sha256, row->digests.sha256, sizeof slot->sha256);
    if (!blob_is_bucket(store->blobs) || blob_is_down(store->blobs, BLOB_READ) ||
        blob_get_by_digest(store->blobs, &slot->get, row->key, slot->sha256, row->size, 0, row->size, &sink,
                           slot, &why) != OK) {
        store_unref(p->registry, store);
        return;
    }
    slot->store = store;
    p->bytes_left -= row->size;
}

static void slot_refill(struct preload_slot *slot)
{
    struct preloader *p = slot->preloader;
    struct artifact_row row;
    const char *path;
    int64_t repo_id;
    struct arena a;

    arena_init(&a);
    while (!slot->store && p->paths_left > 0 && p->bytes_left > 0 &&
           (path = recent_fetch_take(&a, &repo_id))) {
        p->paths_left--;
        p->burst_left--;
        if (artifact_get(p->registry->worker->reader, &a, repo_id, path, &row) == OK &&
            is_worth_loading(p, &row))
            load_begin(slot, &row);
    }
    arena_release(&a);
}

struct preloader *preloader_new(struct registry *r)
{
    struct preloader *p = malloc(sizeof *p);

    check(p != NULL);
    *p = (struct preloader){ .registry = r, .started_ms = clock_wall_ms(), .burst_left = BURST_PATHS };
    for (unsigned i = 0; i < LOADS_AT_ONCE; i++)
        p->slots[i].preloader = p;
    recent_fetches_watch(true);
    return p;
}

static bool is_during_fast_build(struct preloader *p)
{
    uint64_t fetches = recent_fetches_total();
    bool is_busy = fetches - p->fetches_seen >= FAST_BUILD_PATHS_PER_SECOND;

    p->fetches_seen = fetches;
    p->busy_seconds = is_busy ? p->busy_seconds + 1 : 0;
    return is_busy && p->busy_seconds <= FAST_BUILD_SECONDS;
}

void preloader_step(struct preloader *p)
{
    struct cluster *cluster = p->registry->worker->cluster;

    recent_fetches_watch(!cluster_alone(cluster) && cluster_disk(cluster) == DISK_OK);
    p->burst_left = MIN(p->burst_left + STEADY_PATHS_PER_SECOND, BURST_PATHS);
    p->paths_left = is_during_fast_build(p) ? 0 : MIN(p->burst_left, PATHS_PER_SECOND);
    p->bytes_left = BYTES_PER_SECOND + (p->bytes_left < 0 ? p->bytes_left : 0);
    for (unsigned i = 0; i < LOADS_AT_ONCE; i++)
        slot_refill(&p->slots[i]);
}

void preloader_free(struct preloader *p)
{
    if (!p)
        return;
    recent_fetches_watch(false);
    for (unsigned i = 0; i < LOADS_AT_ONCE; i++)
        slot_clear(&p->slots[i]);
    free(p);
}
