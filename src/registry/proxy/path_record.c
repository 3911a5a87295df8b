/* SPDX-License-Identifier: Apache-2.0 */
/* What this process remembers about each upstream path (path_record.h). A *note* in the shared cache says
 * when upstream last confirmed the copy (checked_ms), or answered 404 (absent_ms). path_record_read completes
 * it from the replicated rows, which have what other nodes learned. To *doubt* a path means to ignore such
 * answers up to some time, so that the next request asks upstream again. */
#include "src/registry/proxy/path_record.h"

#include <pthread.h>

#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/base/shared_cache.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/meta/repositories/settings.h"
#include "src/registry/proxy/absences.h"
#include "src/registry/proxy/flight.h"
#include "src/registry/proxy/unstored.h"

enum {
    RECHECK_PAUSE_MS = 5000,
    WATCH_PAUSE_MS = 60'000, /* Without it, a TTL of 0 would cost an upstream request for each download. */
    /* One is not enough: an ETag can change once, and two nodes can fetch the same change together. */
    RESENDS_AS_PROOF = 2,
};

struct note {
    uint64_t stamp;            /* The note is valid while path_notes_stamp has this value. */
    struct path_record record; /* without has_copy and absence, which only rows can tell */
    int64_t doubted_ms;        /* what upstream said until then no longer saves asking it again */
    int64_t rechecked_ms;      /* monotonic; when index_recheck last doubted this index */
    int64_t watched_ms;        /* when a download last had this index refreshed, or a fetch of it failed */
    int64_t unlisted_ms;       /* monotonic; when the index was found to lack this file */
    uint64_t index_stamp;      /* the generation of the index at that time */
    uint64_t delay_ms;         /* of upstream's last response, if that was late */
    unsigned resends;          /* checks in a row that downloaded the unchanged file again */
};

/* Readers need no lock, because the cache copies a note as a whole. */
static pthread_mutex_t editing = PTHREAD_MUTEX_INITIALIZER;

uint64_t path_notes_stamp(int64_t repo_id)
{
    /* Both only grow, so every change gives a new sum. */
    return gen_get(GEN_PURGE, (uint64_t)repo_id) + gen_get(GEN_REPO, 0);
}

static struct note note_get(int64_t repo_id, const char *path)
{
    uint64_t stamp = path_notes_stamp(repo_id);
    struct note note;
    bool found = shared_cache_get(CACHE_UPSTREAM, cache_key_of_text(repo_id, path), &note, sizeof note) > 0;

    return found && note.stamp == stamp ? note : (struct note){ .stamp = stamp };
}

static struct note edit_begin(int64_t repo_id, const char *path)
{
    pthread_mutex_lock(&editing);
    return note_get(repo_id, path);
}

static void edit_end(int64_t repo_id, const char *path, const struct note *note)
{
    shared_cache_put(CACHE_UPSTREAM, cache_key_of_text(repo_id, path), note, sizeof *note);
    pthread_mutex_unlock(&editing);
}

static void checked_note(int64_t repo_id, const char *path, int64_t checked_ms, bool is_stale)
{
    struct note note = edit_begin(repo_id, path);

    note.record.checked_ms = checked_ms;
    note.record.is_stale = is_stale;
    edit_end(repo_id, path, &note);
}

void path_note_checked(int64_t repo_id, const char *path, bool is_stale)
{
    checked_note(repo_id, path, clock_wall_ms(), is_stale);
}

bool path_is_stale(int64_t repo_id, const char *path)
{
    return note_get(repo_id, path).record.is_stale;
}

void path_note_resent(int64_t repo_id, const char *path, bool was_resent)
{
    struct note note = edit_begin(repo_id, path);

    note.resends = was_resent ? note.resends + 1 : 0;
    edit_end(repo_id, path, &note);
}

bool path_is_always_resent(int64_t repo_id, const char *path)
{
    return note_get(repo_id, path).resends >= RESENDS_AS_PROOF;
}

void path_note_absent(int64_t repo_id, const char *path, int64_t absent_ms, uint64_t stamp)
{
    struct note note = edit_begin(repo_id, path);

    if (note.stamp == stamp)
        note.record.absent_ms = absent_ms;
    edit_end(repo_id, path, &note);
}

bool path_is_absent(const struct repo *proxy, const char *path)
{
    const struct path_record record = note_get(proxy->id, path).record;
    const struct path_rules rules = path_rules_of(proxy);

    return proxy_plan(&record, &rules, clock_wall_ms()) == PLAN_NOT_FOUND;
}

void path_note_unlisted(int64_t repo_id, const char *path, uint64_t index_stamp)
{
    struct note note = edit_begin(repo_id, path);

    note.unlisted_ms = (int64_t)clock_mono_ms();
    note.index_stamp = index_stamp;
    edit_end(repo_id, path, &note);
}

bool path_is_unlisted(const struct repo *proxy, const char *path, uint64_t index_stamp)
{
    const struct note note = note_get(proxy->id, path);

    return note.unlisted_ms && note.index_stamp == index_stamp &&
           (int64_t)clock_mono_ms() - note.unlisted_ms < path_rules_of(proxy).ttl_ms;
}

void path_note_delay(int64_t repo_id, const char *path, uint64_t delay_ms)
{
    struct note note = edit_begin(repo_id, path);

    note.delay_ms = delay_ms;
    edit_end(repo_id, path, &note);
}

uint64_t path_delay_ms(int64_t repo_id, const char *path)
{
    return note_get(repo_id, path).delay_ms;
}

/* --- doubts --- */

static void note_doubt(struct note *note, int64_t until_ms)
{
    if (note->doubted_ms >= until_ms)
        return;
    note->doubted_ms = until_ms;
    if (note->record.absent_ms <= until_ms)
        note->record.absent_ms = 0;
    if (note->record.checked_ms <= until_ms)
        note->record.checked_ms = 0;
}

void path_doubt(int64_t repo_id, const char *path, int64_t until_ms)
{
    struct note note = edit_begin(repo_id, path);

    note_doubt(&note, until_ms);
    edit_end(repo_id, path, &note);
}

bool path_doubt_if_listed(struct worker *w, struct arena *a, const struct repo *proxy,
                          const struct document *d, const char *path)
{
    const char *list_path = d->kind->listed_in ? d->kind->listed_in(d, a) : NULL;
    struct warm_entry *list;

    if (!list_path || entry_get(w->registry, proxy->id, list_path, &list) != OK)
        return false;
    path_doubt(proxy->id, path, list->row.modified_ms);
    warm_release(list);
    return true;
}

bool index_recheck(int64_t repo_id, const char *path, int64_t request_ms)
{
    int64_t now_ms = (int64_t)clock_mono_ms();
    struct note note = edit_begin(repo_id, path);
    bool is_due = !note.rechecked_ms || now_ms - note.rechecked_ms >= RECHECK_PAUSE_MS;

    if (is_due) {
        note.rechecked_ms = now_ms;
        note_doubt(&note, request_ms - 1);
    }
    edit_end(repo_id, path, &note);
    /* A lock file may name several new files of one index, so all requests wait for a running check. */
    return is_due || flight_is_running(repo_id, path) ||
           (!note.record.is_stale && note.record.checked_ms > request_ms);
}

/* --- the whole record, and decisions --- */

struct path_rules path_rules_of(const struct repo *proxy)
{
    const struct repo_rules *rules = &repo_entry_of(proxy)->rules;

    return (struct path_rules){ .ttl_ms = proxy->settings->index_ttl_ms,
                                .absence_ttl_ms = rules->missing_ttl_ms,
                                .keeps_vanished = proxy->settings->keep_vanished };
}

/* Another node may have revalidated the copy, or have learned that upstream has removed the path. */
static void copy_rows_read(struct worker *w, const struct repo *proxy, const char *path, struct note *note)
{
    struct absence absence = absence_recall(w, proxy, path);
    struct upstream_row row = { 0 };
    struct arena a;

    arena_init(&a);
    bool is_stored = !unstored_origin(&a, proxy->id, path, &row) &&
                     upstream_row_get(w->reader, &a, proxy->id, path, &row) == OK;
    arena_release(&a);
    if (is_stored && absence.status == ABSENCE_BY_404 && absence.checked_ms > row.checked_ms)
        note->record.absence = ABSENCE_BY_404;
    bool is_newer = row.checked_ms > note->record.checked_ms && row.checked_ms > note->doubted_ms;
    if (!is_newer || row.checked_ms > clock_wall_ms())
        return;
    note->record.checked_ms = row.checked_ms;
    note->record.is_stale = false;
    if (is_stored)
        checked_note(proxy->id, path, row.checked_ms, false);
}

static void absence_row_read(struct worker *w, const struct repo *proxy, const char *path, struct note *note)
{
    struct absence absence = absence_recall(w, proxy, path);

    note->record.absence = absence.status;
    if (absence.status != ABSENCE_BY_404 || absence.is_doubted || absence.checked_ms <= note->doubted_ms ||
        absence.checked_ms <= note->record.absent_ms)
        return;
    note->record.absent_ms = absence.checked_ms;
    path_note_absent(proxy->id, path, absence.checked_ms, note->stamp);
}

struct path_record path_record_read(struct worker *w, const struct repo *proxy, const char *path,
                                    bool has_copy)
{
    struct note note = note_get(proxy->id, path);

    note.record.has_copy = has_copy;
    if (has_copy)
        copy_rows_read(w, proxy, path, &note);
    else
        absence_row_read(w, proxy, path, &note);
    return note.record;
}

enum plan path_plan(struct worker *w, const struct repo *proxy, const char *path, bool has_copy,
                    const struct path_rules *rules)
{
    struct path_record record = note_get(proxy->id, path).record;

    record.has_copy = has_copy;
    enum plan plan = proxy_plan(&record, rules, clock_wall_ms());
    if (plan == PLAN_SERVE || (plan == PLAN_NOT_FOUND && !has_copy))
        return plan;
    record = path_record_read(w, proxy, path, has_copy);
    return proxy_plan(&record, rules, clock_wall_ms());
}

bool path_may_exist(struct worker *w, const struct repo *proxy, const char *path)
{
    const struct path_rules rules = path_rules_of(proxy);

    return path_plan(w, proxy, path, false, &rules) != PLAN_NOT_FOUND;
}

static void watch_note(int64_t repo_id, const char *path)
{
    struct note note = edit_begin(repo_id, path);

    note.watched_ms = clock_wall_ms();
    edit_end(repo_id, path, &note);
}

bool index_watch_take_turn(struct worker *w, const struct repo *proxy, const char *path, bool has_copy)
{
    int64_t ttl_ms = proxy->settings->index_ttl_ms, now_ms = clock_wall_ms();
    int64_t period_ms = ttl_ms > WATCH_PAUSE_MS ? ttl_ms : WATCH_PAUSE_MS;
    const struct note note = note_get(proxy->id, path);

    if (time_is_within(note.record.checked_ms, period_ms, now_ms) ||
        time_is_within(note.record.absent_ms, period_ms, now_ms))
        return false;
    if (time_is_within(note.watched_ms, period_ms, now_ms))
        return flight_is_running(proxy->id, path);
    const struct path_record record = path_record_read(w, proxy, path, has_copy);
    if (time_is_within(has_copy ? record.checked_ms : record.absent_ms, period_ms, now_ms))
        return false;
    watch_note(proxy->id, path);
    return true;
}

enum answer path_settle(const struct repo *proxy, const char *path, const struct path_record *record,
                        const struct path_rules *rules, struct outcome *outcome)
{
    enum answer answer = proxy_settle(record, rules, outcome);

    if (outcome->err != OK && (answer == ANSWER_COPY || answer == ANSWER_STALE_COPY))
        path_note_checked(proxy->id, path, answer == ANSWER_STALE_COPY);
    else if (outcome_kind(outcome) > OUTCOME_ABSENT)
        watch_note(proxy->id, path);
    if (answer != ANSWER_STALE_ABSENCE)
        return answer;
    *outcome = outcome_not_found(path);
    if (absence_is_denial(record->absence)) {
        outcome->denied_with = (int)record->absence;
        outcome->err =
            fail(&outcome->why, ERR_UPSTREAM_REFUSED,
                 "the upstream responded with HTTP %d when it was last reachable", outcome->denied_with);
    }
    return answer;
}
