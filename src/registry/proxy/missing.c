/* SPDX-License-Identifier: Apache-2.0 */
/* Notes about upstream that only this process keeps: paths that upstream
 * does not have, when a document was last known to be current, and documents that are served
 * stale. A forgotten note costs one more question. */
#include "pantera/base/shared_cache.h"
#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/meta/artifacts/upstream.h"
#include "src/registry/proxy/flight.h"
#include "src/registry/proxy/unstored.h"

enum { STALE_PAUSE_MS = 15000 };
enum note_kind { NOTE_MISSING, NOTE_UNLISTED, NOTE_FRESH, NOTE_STALE, NOTE_KINDS };

struct note {
    int64_t ms;
    uint64_t stamp;
};

static struct cache_key note_key(enum note_kind kind, int64_t repo_id, const char *path)
{
    return cache_key_of_text(repo_id * NOTE_KINDS + kind, path);
}

static void note_put(enum note_kind kind, int64_t repo_id, const char *path, int64_t ms, uint64_t stamp)
{
    const struct note note = { ms, stamp };

    shared_cache_put(CACHE_UPSTREAM, note_key(kind, repo_id, path), &note, sizeof note);
}

/* 0: there is no note. */
static int64_t note_get(enum note_kind kind, int64_t repo_id, const char *path, uint64_t stamp)
{
    struct note note;
    bool found = shared_cache_get(CACHE_UPSTREAM, note_key(kind, repo_id, path), &note, sizeof note) > 0;

    return found && note.stamp == stamp ? note.ms : 0;
}

/* Both only grow, so every change gives a new sum. GEN_REPO: a new configuration may have other
 * remotes. */
uint64_t missing_stamp(int64_t repo_id)
{
    return gen_get(GEN_PURGE, (uint64_t)repo_id) + gen_get(GEN_REPO, 0);
}

bool missing_known(int64_t repo_id, const char *path)
{
    int64_t until = note_get(NOTE_MISSING, repo_id, path, missing_stamp(repo_id));

    return until > (int64_t)clock_mono_ms();
}

void missing_note(int64_t repo_id, const char *path, int64_t ttl_ms, uint64_t stamp)
{
    if (ttl_ms > 0)
        note_put(NOTE_MISSING, repo_id, path, (int64_t)clock_mono_ms() + ttl_ms, stamp);
}

bool unlisted_known(int64_t repo_id, const char *path, uint64_t index_stamp)
{
    return note_get(NOTE_UNLISTED, repo_id, path, missing_stamp(repo_id) + index_stamp) >
           (int64_t)clock_mono_ms();
}

void unlisted_note(const struct repo *proxy, const char *path, uint64_t index_stamp)
{
    int64_t until = (int64_t)clock_mono_ms() + repo_entry_of(proxy)->rules.document_ttl_ms;

    note_put(NOTE_UNLISTED, proxy->id, path, until, missing_stamp(proxy->id) + index_stamp);
}

/* Wall clock; 0: not known here. */
static int64_t fresh_ms(int64_t repo_id, const char *path)
{
    return note_get(NOTE_FRESH, repo_id, path, missing_stamp(repo_id));
}

static void fresh_note_at(int64_t repo_id, const char *path, int64_t wall_ms)
{
    note_put(NOTE_FRESH, repo_id, path, wall_ms, missing_stamp(repo_id));
}

void fresh_note(int64_t repo_id, const char *path)
{
    fresh_note_at(repo_id, path, clock_wall_ms());
}

void stale_note(const struct repo *proxy, const char *path)
{
    int64_t now = clock_wall_ms(), ttl = repo_entry_of(proxy)->rules.document_ttl_ms;

    note_put(NOTE_STALE, proxy->id, path, now, missing_stamp(proxy->id));
    fresh_note_at(proxy->id, path, now - (ttl > STALE_PAUSE_MS ? ttl - STALE_PAUSE_MS : 0));
}

bool stale_known(int64_t repo_id, const char *path)
{
    int64_t ms = note_get(NOTE_STALE, repo_id, path, missing_stamp(repo_id));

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
