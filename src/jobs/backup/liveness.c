/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out before a restore whether the cluster that made the backup still runs. It watches the storage for
 * new ownership markers, and so compares no clocks. Release 0.4.0 writes no markers; there, a growing shipped
 * log is the only sign. The markers also tell for how long a lost cluster ran. */
#include <stdio.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "src/jobs/backup/continuous/log.h"
#include "src/jobs/backup/storage_map.h"

enum { LOOK_EVERY_MS = 500 };

struct watched {
    struct storage_place *place;
    const json_t *claims; /* the claim ids that the cluster's markers can have (owners.h) */
    const char *after;
    char marker[MARKER_NAME_SIZE], piece[MARKER_NAME_SIZE]; /* the newest ones so far */
    uint64_t until_ms;                                      /* monotonic; 0: the watch is over */
};

struct watch {
    const struct storage_map *map;
    const char *after; /* Listings begin here, because a bucket that refuses deletions has all markers. */
    struct watched *places;
    unsigned count;
};

static const char *oldest_recorded_marker(const struct storage_map *m)
{
    struct storage_claim *claims;
    unsigned count = storage_claim_list(m->metadata, &m->job->arena, &claims);
    const char *oldest = "";

    for (unsigned i = 0; i < count; i++)
        if (i == 0 || strcmp(claims[i].previous, oldest) < 0)
            oldest = claims[i].previous;
    return oldest;
}

static void watch_add(struct watch *w, struct storage_place *place, const json_t *claims)
{
    for (unsigned i = 0; i < w->count; i++)
        if (w->places[i].place == place && w->places[i].claims == claims)
            return;
    w->places = arena_grow(&w->map->job->arena, w->places, w->count, sizeof *w->places);
    w->places[w->count++] = (struct watched){ .place = place, .claims = claims, .after = w->after };
}

static enum err piece_newest(const struct storage_map *m, struct watched *p, struct why *why)
{
    struct blob_list pieces = { .count = 0 };
    struct line line;
    enum err e = line_newest(m->job, p->place->store, &line, why);

    if (e == OK && strcmp(line.cluster, m->backup->cluster) == 0)
        e = pieces_list(m->job, p->place->store, &line,
                        *p->piece ? name_number(p->piece, 0) : m->backup->history.index, &pieces, why);
    if (e == OK && pieces.count)
        memcpy(p->piece, pieces.entries[pieces.count - 1].name, sizeof p->piece);
    blob_list_free(&pieces);
    return e;
}

/* Updates p->marker, and p->piece for a cluster without markers. */
static enum err look(const struct storage_map *m, struct watched *p, struct why *why)
{
    enum err e = storage_place_open(m, p->place, why);

    if (e != OK)
        return e;
    e = marker_newest(m->job, p->place->store, p->claims, *p->marker ? p->marker : p->after, p->marker, why);
    if (e == OK && !*p->marker && !storage_claims_exist(m->metadata))
        e = piece_newest(m, p, why);
    return storage_place_fail(p->place, e, why);
}

/* Starts the watch if the place has any sign of the cluster. */
static enum err look_first(const struct storage_map *m, struct watched *p, struct why *why)
{
    struct marker newest = { .interval_s = MARKER_INTERVAL_MAX_S };
    enum err e = look(m, p, why);

    if (e == OK && (marker_read(p->marker, &newest) || *p->piece))
        p->until_ms = clock_mono_ms() + marker_silence_ms(newest.interval_s);
    return e;
}

/* Fails with CONFLICT if there is a newer sign than at the last look. */
static enum err look_again(const struct storage_map *m, struct watched *p, struct why *why)
{
    struct watched before = *p;
    bool is_last = clock_mono_ms() >= p->until_ms;
    enum err e = look(m, p, why);
    bool has_changed = strcmp(before.marker, p->marker) != 0 || strcmp(before.piece, p->piece) != 0;

    if (is_last)
        p->until_ms = 0;
    if (e == OK && has_changed)
        return fail(why, ERR_CONFLICT,
                    "the original cluster or a clone still writes to storage '%.40s'. Nothing was changed. "
                    "Stop that cluster and any replication first. To rehearse a restore, give this cluster "
                    "its own storage and omit --keep-storages",
                    p->place->name);
    return e;
}

enum err first_cluster_watch(const struct storage_map *m, struct why *why)
{
    const json_t *artifacts = claim_ids(m->job, m->metadata, m->backup->cluster, CLAIM_ARTIFACTS);
    struct watch w = { .map = m, .after = oldest_recorded_marker(m) };
    bool goes_on = false;
    enum err e = OK;

    for (const struct mapped_storage *s = m->storages; s < m->storages + m->count; s++)
        if (s->is_used && !s->destination->is_sealed)
            watch_add(&w, s->destination, artifacts);
    /* Such a restore also takes over the log, and equal addresses can mean other places on this machine. */
    if (m->is_in_place) {
        watch_add(&w, m->of_backup, artifacts);
        watch_add(&w, m->of_backup, claim_ids(m->job, m->metadata, m->backup->cluster, CLAIM_BACKUPS));
    }
    if (m->is_in_place && !storage_claims_exist(m->metadata))
        job_warn(m->job,
                 "cannot tell whether the original cluster is still running, because it has written "
                 "no ownership markers. Shut it down permanently before you allow deletions; otherwise, "
                 "this cluster may delete files that the original still needs");
    for (unsigned i = 0; e == OK && i < w.count; i++) {
        e = look_first(m, &w.places[i], why);
        goes_on |= w.places[i].until_ms != 0;
    }
    while (e == OK && goes_on) {
        job_pause(m->job, LOOK_EVERY_MS);
        e = job_step(m->job, why);
        goes_on = false;
        for (unsigned i = 0; e == OK && i < w.count; i++) {
            if (w.places[i].until_ms)
                e = look_again(m, &w.places[i], why);
            goes_on |= w.places[i].until_ms != 0;
        }
    }
    return e;
}

/* The log's storage comes last, so that a cluster which still runs has its newest marker there. */
enum err log_outage_report(const struct storage_map *m, struct blob_store *log, const char *cluster,
                           int64_t end_ms, struct why *why)
{
    int64_t ran_until_ms = 0, marker_ms = 0;
    char end[32], seen[32];
    enum err e = OK;

    for (const struct mapped_storage *s = m->storages; e == OK && s < m->storages + m->count; s++) {
        const struct storage_place *place = m->keeps_storages ? s->destination : s->source;
        if (place && place->store)
            e = last_marker_time(m->job, place->store, cluster, end_ms, &marker_ms, why);
        if (marker_ms > ran_until_ms)
            ran_until_ms = marker_ms;
    }
    if (e == OK)
        e = last_marker_time(m->job, log, cluster, end_ms, &marker_ms, why);
    if (e != OK || !marker_ms) /* The log was copied without its markers. */
        return e;
    json_object_set_new(m->job->progress, "last_seen", json_string(clock_rfc3339(marker_ms, seen)));
    if (ran_until_ms > marker_ms + marker_silence_ms(MARKER_INTERVAL_MAX_S))
        job_lose(m->job,
                 "all changes and revocations after %s, when the continuous backup failed; the cluster ran "
                 "until %s",
                 clock_rfc3339_ms(end_ms, end), clock_rfc3339(ran_until_ms, seen));
    return OK;
}
