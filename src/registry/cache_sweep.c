/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps this node's disk cache free of objects that the metadata no longer names. Only the leader deletes an
 * object, so the other nodes would keep their copies of a purged file until they need the room. Comparing
 * with the present metadata also covers a node that was down, and a restore. */
#include "pantera/base/clock.h"
#include "pantera/base/work.h"
#include "pantera/meta/artifacts/blob.h"
#include "pantera/registry/upkeep.h"
#include "src/registry/internal.h"

struct sweep {
    struct work work;
    struct periodic_run *run;
    struct blob_cache *cache;
    const char *data_dir;
    enum err err;
    struct why why;
};

static bool is_named(const char *key, void *reader)
{
    return object_is_named(reader, key);
}

/* Pool thread. */
static void sweep_run(struct work *work)
{
    struct sweep *s = container_of(work, struct sweep, work);
    struct meta_reader *reader = meta_reader_open(s->data_dir, &s->why);

    s->err = reader ? OK : ERR_IO;
    if (reader)
        blob_cache_sift(s->cache, is_named, reader);
    meta_reader_close(reader);
    blob_cache_close(s->cache);
}

static void on_swept(struct work *work)
{
    struct sweep *s = container_of(work, struct sweep, work);

    if (s->err != OK)
        periodic_fail(s->run, s->err, &s->why);
    else
        periodic_done(s->run);
}

/* An object stays in its storage for a grace period anyway, so one sweep in that time is enough. */
void disk_cache_sweep(struct periodic_run *run)
{
    static uint64_t due_ms;
    struct worker *w = run->worker;
    struct sweep *s = arena_alloc(&run->arena, sizeof *s);

    *s = (struct sweep){ .run = run, .data_dir = cluster_data_dir(w->cluster) };
    if (clock_mono_ms() >= due_ms && cluster_current(w->cluster)) {
        due_ms = clock_mono_ms() + w->config->gc_grace_ms;
        s->cache = blob_cache_hold(w->config->cache_dir, w->config->cache_bytes);
    }
    if (s->cache)
        work_submit_to(WORK_UPKEEP, &s->work, &w->loop, sweep_run, on_swept);
    else
        periodic_done(run);
}
