/* SPDX-License-Identifier: Apache-2.0 */
/* Notes about upstream that only this process keeps: paths that upstream
 * does not have, when a document was last known to be current, and documents that are served
 * stale. The tables have a fixed size, so a note may replace that of another path. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/cache_size.h"
#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/meta/artifacts/upstream.h"
#include "src/registry/proxy/flight.h"
#include "src/registry/proxy/unstored.h"

enum { PLACES = 16384, STALE_PAUSE_MS = 15000 };

struct note {
    int64_t repo_id, ms;
    uint64_t stamp;
    char *path;
};
struct notes {
    struct note places[PLACES];
};
static uv_once_t once = UV_ONCE_INIT;
static uv_mutex_t lock;
static struct notes missing, unlisted, fresh, stale;

static void init(void)
{
    check(uv_mutex_init(&lock) == 0);
}

static void note_put(struct notes *notes, int64_t repo_id, const char *path, int64_t ms, uint64_t stamp)
{
    struct note *n = &notes->places[gen_artifact_hash(repo_id, path) % cache_limit(PLACES)];
    char *copy = strdup(path), *old;

    check(copy != NULL);
    uv_once(&once, init);
    uv_mutex_lock(&lock);
    old = n->path;
    *n = (struct note){ repo_id, ms, stamp, copy };
    uv_mutex_unlock(&lock);
    free(old);
}

/* 0: there is no note. */
static int64_t note_get(struct notes *notes, int64_t repo_id, const char *path, uint64_t stamp)
{
    struct note *n = &notes->places[gen_artifact_hash(repo_id, path) % cache_limit(PLACES)];
    int64_t ms = 0;

    uv_once(&once, init);
    uv_mutex_lock(&lock);
    if (n->path && n->repo_id == repo_id && n->stamp == stamp && strcmp(n->path, path) == 0)
        ms = n->ms;
    uv_mutex_unlock(&lock);
    return ms;
}

/* Both only grow, so every change gives a new sum. GEN_REPO: a new configuration may have other
 * remotes. */
uint64_t missing_stamp(int64_t repo_id)
{
    return gen_get(GEN_PURGE, (uint64_t)repo_id) + gen_get(GEN_REPO, 0);
}

bool missing_known(int64_t repo_id, const char *path)
{
    int64_t until = note_get(&missing, repo_id, path, missing_stamp(repo_id));

    return until > (int64_t)clock_mono_ms();
}

void missing_note(int64_t repo_id, const char *path, int64_t ttl_ms, uint64_t stamp)
{
    if (ttl_ms > 0)
        note_put(&missing, repo_id, path, (int64_t)clock_mono_ms() + ttl_ms, stamp);
}

bool unlisted_known(int64_t repo_id, const char *path, uint64_t index_stamp)
{
    return note_get(&unlisted, repo_id, path, missing_stamp(repo_id) + index_stamp) >
           (int64_t)clock_mono_ms();
}

void unlisted_note(const struct repo *proxy, const char *path, uint64_t index_stamp)
{
    int64_t until = (int64_t)clock_mono_ms() + repo_entry_of(proxy)->rules.document_ttl_ms;

    note_put(&unlisted, proxy->id, path, until, missing_stamp(proxy->id) + index_stamp);
}

/* Wall clock; 0: not known here. */
static int64_t fresh_ms(int64_t repo_id, const char *path)
{
    return note_get(&fresh, repo_id, path, missing_stamp(repo_id));
}

static void fresh_note_at(int64_t repo_id, const char *path, int64_t wall_ms)
{
    note_put(&fresh, repo_id, path, wall_ms, missing_stamp(repo_id));
}

void fresh_note(int64_t repo_id, const char *path)
{
    fresh_note_at(repo_id, path, clock_wall_ms());
}

void stale_note(const struct repo *proxy, const char *path)
{
    int64_t now = clock_wall_ms(), ttl = repo_entry_of(proxy)->rules.document_ttl_ms;

    note_put(&stale, proxy->id, path, now, missing_stamp(proxy->id));
    fresh_note_at(proxy->id, path, now - (ttl > STALE_PAUSE_MS ? ttl - STALE_PAUSE_MS : 0));
}

bool stale_known(int64_t repo_id, const char *path)
{
    int64_t ms = note_get(&stale, repo_id, path, missing_stamp(repo_id));

    return ms && ms >= fresh_ms(repo_id, path);
}

bool copy_is_younger(struct worker *w, int64_t repo_id, const char *path, int64_t ttl_ms)
{
    int64_t now = clock_wall_ms(), checked = fresh_ms(repo_id, path);
    struct upstream_row row = { 0 };
    struct arena a;

    if (checked <= now && now - checked < ttl_ms)
        return true;
    arena_init(&a);
    bool stored = !unstored_origin(&a, repo_id, path, &row) &&
                  upstream_row_get(w->reader, &a, repo_id, path, &row) == OK;
    arena_release(&a);
    if (row.checked_ms > now || now - row.checked_ms >= ttl_ms)
        return false;
    if (stored)
        fresh_note_at(repo_id, path, row.checked_ms); /* saves reading the row again */
    return true;
}
