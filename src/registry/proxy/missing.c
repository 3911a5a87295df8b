/* SPDX-License-Identifier: Apache-2.0 */
/* Notes about upstream that only this process keeps: paths that upstream
 * does not have, when a document was last known to be current, and documents that are served
 * stale. A forgotten note costs one more question. */
#include "pantera/base/shared_cache.h"
#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/upstream.h"
#include "src/registry/proxy/flight.h"
#include "src/registry/proxy/unstored.h"

enum { STALE_PAUSE_MS = 15000, RECHECK_PAUSE_MS = 5000, SILENCE_KEPT_MS = 60000, STREAK_LONG = 32 };
enum note_kind {
    NOTE_MISSING,
    NOTE_UNLISTED,
    NOTE_FRESH,
    NOTE_STALE,
    NOTE_DOUBTED,
    NOTE_RECHECKED,
    NOTE_SILENT,
    NOTE_DELAY,
    NOTE_LIMITED,
    NOTE_STREAK,
    NOTE_REFUSED,
    NOTE_KINDS
};

struct note {
    int64_t ms;
    uint64_t stamp;
    int64_t asked_ms; /* of NOTE_MISSING; wall clock */
};

static struct cache_key note_key(enum note_kind kind, int64_t repo_id, const char *path)
{
    return cache_key_of_text(repo_id * NOTE_KINDS + kind, path);
}

static void note_put(enum note_kind kind, int64_t repo_id, const char *path, int64_t ms, uint64_t stamp)
{
    const struct note note = { .ms = ms, .stamp = stamp };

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

void missing_note(int64_t repo_id, const char *path, int64_t asked_ms, int64_t ttl_ms, uint64_t stamp)
{
    int64_t left_ms = asked_ms + ttl_ms - clock_wall_ms();
    const struct note note = { (int64_t)clock_mono_ms() + left_ms, stamp, asked_ms };

    if (left_ms > 0)
        shared_cache_put(CACHE_UPSTREAM, note_key(NOTE_MISSING, repo_id, path), &note, sizeof note);
}

/* 0: there is no note. */
static int64_t missing_asked_ms(int64_t repo_id, const char *path)
{
    struct note note;

    if (shared_cache_get(CACHE_UPSTREAM, note_key(NOTE_MISSING, repo_id, path), &note, sizeof note) > 0)
        return note.asked_ms;
    return 0;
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
    if (row.checked_ms > now || now - row.checked_ms >= ttl_ms ||
        answer_is_doubted(repo_id, path, row.checked_ms))
        return false;
    if (stored)
        fresh_note_at(repo_id, path, row.checked_ms); /* saves reading the row again */
    return true;
}

/* --- doubts --- */

static void answer_doubt(int64_t repo_id, const char *path, int64_t before_ms)
{
    if (note_get(NOTE_DOUBTED, repo_id, path, 0) >= before_ms)
        return;
    int64_t missing_ms = missing_asked_ms(repo_id, path), checked_ms = fresh_ms(repo_id, path);
    note_put(NOTE_DOUBTED, repo_id, path, before_ms, 0);
    if (missing_ms && missing_ms <= before_ms)
        note_put(NOTE_MISSING, repo_id, path, 0, 0);
    if (checked_ms && checked_ms <= before_ms)
        fresh_note_at(repo_id, path, 0);
}

void absence_doubt_if_listed(struct worker *w, struct arena *a, const struct repo *proxy,
                             const struct document *d, const char *path)
{
    const char *list_path = d->kind->listed_in ? d->kind->listed_in(d, a) : NULL;
    struct warm_entry *list;

    if (!list_path || entry_get(w->registry, proxy->id, list_path, &list) != OK)
        return;
    answer_doubt(proxy->id, path, list->row.modified_ms);
    warm_release(list);
}

bool answer_is_doubted(int64_t repo_id, const char *path, int64_t asked_ms)
{
    return asked_ms <= note_get(NOTE_DOUBTED, repo_id, path, 0);
}

bool index_recheck(int64_t repo_id, const char *path, int64_t request_ms)
{
    int64_t now_ms = (int64_t)clock_mono_ms();

    /* A lock file may name several new files of one index, so all requests wait for a running check. */
    if (now_ms < note_get(NOTE_RECHECKED, repo_id, path, 0))
        return flight_is_running(repo_id, path) || fresh_ms(repo_id, path) > request_ms;
    note_put(NOTE_RECHECKED, repo_id, path, now_ms + RECHECK_PAUSE_MS, 0);
    answer_doubt(repo_id, path, request_ms - 1);
    return true;
}

/* --- how an upstream behaves at present --- */

void remote_silence_note(int64_t repo_id, const char *url, bool is_silent)
{
    if (is_silent)
        note_put(NOTE_SILENT, repo_id, url, (int64_t)clock_mono_ms() + SILENCE_KEPT_MS, 0);
    else if (remote_is_silent(repo_id, url))
        note_put(NOTE_SILENT, repo_id, url, 0, 0);
}

bool remote_is_silent(int64_t repo_id, const char *url)
{
    return note_get(NOTE_SILENT, repo_id, url, 0) > (int64_t)clock_mono_ms();
}

void path_delay_note(int64_t repo_id, const char *path, uint64_t delay_ms)
{
    if (delay_ms != path_delay_ms(repo_id, path))
        note_put(NOTE_DELAY, repo_id, path, (int64_t)delay_ms, 0);
}

uint64_t path_delay_ms(int64_t repo_id, const char *path)
{
    return (uint64_t)note_get(NOTE_DELAY, repo_id, path, 0);
}

void rate_limit_note(int64_t repo_id, int64_t until_ms)
{
    note_put(NOTE_LIMITED, repo_id, "", until_ms, 0);
}

int64_t rate_limit_until_ms(int64_t repo_id)
{
    return note_get(NOTE_LIMITED, repo_id, "", 0);
}

/* The note is a set of paths, with one bit for each. Paths that share a bit only delay the result. */
bool refusal_streak_add(int64_t repo_id, const char *url, const char *path)
{
    enum { PATH_BITS = 63, PATHS_MIN = 3 };
    int64_t paths = note_get(NOTE_REFUSED, repo_id, url, 0) | (INT64_C(1) << (hash_text(path) % PATH_BITS));

    note_put(NOTE_REFUSED, repo_id, url, paths, 0);
    return __builtin_popcountll((uint64_t)paths) >= PATHS_MIN;
}

void refusal_streak_end(int64_t repo_id, const char *url)
{
    if (note_get(NOTE_REFUSED, repo_id, url, 0))
        note_put(NOTE_REFUSED, repo_id, url, 0, 0);
}

/* Workers may lose each other's counts, which does no harm. */
void absence_streak_note(int64_t repo_id, bool is_absent)
{
    int64_t streak = note_get(NOTE_STREAK, repo_id, "", 0);

    if (is_absent && streak < STREAK_LONG)
        note_put(NOTE_STREAK, repo_id, "", streak + 1, 0);
    else if (!is_absent && streak > 0)
        note_put(NOTE_STREAK, repo_id, "", 0, 0);
}

bool absence_streak_is_long(int64_t repo_id)
{
    return note_get(NOTE_STREAK, repo_id, "", 0) >= STREAK_LONG;
}
