/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers the paths that upstreams lack, so that a proxy can still answer "not found" while its upstream
 * is down. Builds need those answers too, for example to go on to the next member of a group. The notes
 * wait in memory and are stored in batches, so no request waits for a write. A lost note is made again
 * when upstream is next asked. */
#include "src/registry/proxy/absences.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/upkeep.h"

enum { WAITING_BYTES_MAX = MIB(4), BATCH_ROWS = 250, REWRITE_AFTER_MS = 24 * 3600 * 1000 };

struct waiting_note {
    struct waiting_note *next;
    size_t bytes;
    int64_t repo_id, remotes, checked_ms, purge_serial;
    uint64_t purge_stamp;
    enum absence_status status;
    char path[];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
    struct waiting_note *first, **end;
    size_t bytes;
} waiting = { .end = &waiting.first };

struct absence absence_recall(const struct worker *w, const struct repo *proxy, const char *path)
{
    const struct repo_rules *rules = &repo_entry_of(proxy)->rules;
    const struct absence none = { .status = ABSENCE_NONE };

    if (!proxy->settings->negative_cache)
        return none;
    struct absence absence = absence_get(w->reader, proxy->id, rules->remotes_hash, path);
    /* An offline proxy cannot renew its rows, and the operator wants it to stay as it is. */
    if (!proxy->settings->offline && clock_wall_ms() - absence.checked_ms > ABSENCE_AGE_MAX_MS)
        return none;
    return absence;
}

void absence_remember(const struct worker *w, const struct repo *proxy, const char *path,
                      enum absence_status status, int64_t checked_ms)
{
    const struct repo_rules *rules = &repo_entry_of(proxy)->rules;
    struct absence stored = absence_recall(w, proxy, path);
    size_t length = strlen(path);

    if (!proxy->settings->negative_cache || !utf8_valid(path, length))
        return;
    if (stored.status == status && llabs(checked_ms - stored.checked_ms) < REWRITE_AFTER_MS)
        return;
    struct waiting_note *note = malloc(sizeof *note + length + 1);
    check(note != NULL);
    *note = (struct waiting_note){ .bytes = sizeof *note + length + 1,
                                   .repo_id = proxy->id,
                                   .remotes = rules->remotes_hash,
                                   .checked_ms = checked_ms,
                                   .purge_serial = absence_purge_serial(w->reader, proxy->id),
                                   .purge_stamp = gen_get(GEN_PURGE, (uint64_t)proxy->id),
                                   .status = status };
    memcpy(note->path, path, length + 1);
    pthread_mutex_lock(&lock);
    if (waiting.bytes < WAITING_BYTES_MAX) {
        waiting.bytes += note->bytes;
        *waiting.end = note;
        waiting.end = &note->next;
    } else {
        free(note);
    }
    pthread_mutex_unlock(&lock);
}

/* --- the periodic work --- */

/* A note from before a purge has no path, so the operation passes over it. */
static json_t *note_json(const struct waiting_note *note)
{
    if (note->purge_stamp != gen_get(GEN_PURGE, (uint64_t)note->repo_id))
        return json_object();
    return json_pack("{s:I, s:s, s:I, s:i, s:I, s:I}", "repo_id", (json_int_t)note->repo_id, "path",
                     note->path, "remotes", (json_int_t)note->remotes, "status", (int)note->status,
                     "checked_ms", (json_int_t)note->checked_ms, "purge_serial",
                     (json_int_t)note->purge_serial);
}

/* Only a whole batch follows at once, so that a steady trickle does not cost a write for each note. */
static void on_stored(struct periodic_run *run)
{
    json_int_t done = json_integer_value(json_object_get(run->proposal.result, "done"));
    unsigned left = 0;

    pthread_mutex_lock(&lock);
    for (; done > 0 && waiting.first; done--) {
        struct waiting_note *note = waiting.first;
        waiting.first = note->next;
        waiting.bytes -= note->bytes;
        free(note);
    }
    if (!waiting.first)
        waiting.end = &waiting.first;
    for (const struct waiting_note *note = waiting.first; note && left < BATCH_ROWS; note = note->next)
        left++;
    pthread_mutex_unlock(&lock);
    if (left == BATCH_ROWS)
        periodic_again(run);
    else
        periodic_done(run);
}

void absences_store(struct periodic_run *run)
{
    json_t *rows = json_array();

    pthread_mutex_lock(&lock);
    for (const struct waiting_note *note = waiting.first; note && json_array_size(rows) < BATCH_ROWS;
         note = note->next)
        json_array_append_new(rows, note_json(note));
    pthread_mutex_unlock(&lock);
    if (json_array_size(rows)) {
        periodic_propose(run, "absence.note", json_pack("{s:o}", "rows", rows), on_stored);
    } else {
        json_decref(rows);
        periodic_done(run);
    }
}
