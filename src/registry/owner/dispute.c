/* SPDX-License-Identifier: Apache-2.0 */
/* Decides what becomes of a claim when the storage has markers that this cluster has not written.
 *
 *     OWNED ──a rival's marker──→ DISPUTED ──the rival takes over──→ YIELDED
 *       ↑                            │                                  │
 *       └────────────────────────────┴──────we take over────────────────┘
 *
 * A cluster in a dispute keeps writing markers, so that its rival stops deleting too. A cluster that has
 * yielded writes none. A rehearsal is in a dispute from its start, even if it sees no rival (renewal.c).
 *
 * A *rival* is another cluster with markers for the same claim. A cluster is a *copy* once it knows that it
 * came from another one, and an *original* otherwise. A *takeover* is an order to claim all storages, and
 * raises the claim's *epoch*. Markers of a lower epoch do not count.
 *
 * renewal.c passes each listed marker to rivals_note. It then calls takeover_evaluate if a takeover is
 * pending, and dispute_evaluate otherwise. */
#include "src/registry/owner/dispute.h"

#include <stdio.h>
#include <string.h>

#include "pantera/base/clock.h"

static bool is_of_original(const char *name, struct marker *ret)
{
    return marker_read(name, ret) && !ret->is_of_copy;
}

void rivals_note(struct rivals *rivals, struct storage_claim *claim, const char *id, const char *name)
{
    struct marker m, known;

    if (!marker_read(name, &m) || strcmp(m.claim, id) != 0 || strcmp(name, claim->marker) == 0)
        return;
    /* A server that ignores where a listing should begin also names the old markers of this cluster. */
    if (strcmp(name, claim->previous) <= 0)
        return;
    rivals->latest_ms = m.time_ms;
    if (m.epoch < claim->epoch)
        return;
    rivals->found = true;
    rivals->has_original |= !m.is_of_copy;
    if (m.epoch > rivals->epoch)
        rivals->epoch = m.epoch;
    /* A takeover watches claim->rival, so a third claimant that is a copy must not hide the original. */
    if (!m.is_of_copy || !is_of_original(claim->rival, &known))
        snprintf(claim->rival, sizeof claim->rival, "%s", name);
}

enum claim_verdict dispute_evaluate(struct storage_claim *claim, const struct rivals *rivals)
{
    if (!rivals->found)
        return VERDICT_RENEW;
    if (claim->state == CLAIM_OWNED) {
        /* An earlier takeover does not settle this dispute: the operator did not know of this cluster. */
        claim->epoch = rivals->epoch;
        claim->state = CLAIM_DISPUTED;
    } else if (rivals->epoch > claim->epoch) {
        claim->state = CLAIM_YIELDED;
        return VERDICT_BECOME_COPY;
    }
    return rivals->has_original ? VERDICT_BECOME_COPY : VERDICT_RENEW;
}

/* The marker's age shortens the wait. A marker from the future counts as new. */
static uint64_t silence_left_ms(const struct marker *m)
{
    int64_t silence_ms = marker_silence_ms(m->interval_s), age_ms = clock_wall_ms() - m->time_ms;

    if (age_ms >= silence_ms)
        return 0;
    return (uint64_t)(age_ms > 0 ? silence_ms - age_ms : silence_ms);
}

/* A takeover overrules copies at once, but never an original that still runs. */
enum claim_verdict takeover_evaluate(struct storage_claim *claim, const struct rivals *rivals,
                                     int64_t takeover, struct takeover_watch *watch)
{
    struct marker rival;
    bool has_original = is_of_original(claim->rival, &rival);

    if (watch->takeover != takeover) { /* This is the first round of the takeover. */
        watch->takeover = takeover;
        watch->until_ms = has_original ? clock_mono_ms() + silence_left_ms(&rival) : 0;
        memcpy(watch->rival, claim->rival, sizeof watch->rival);
    }
    /* Names begin with the time, so a higher one means that the original has written a marker since then. */
    bool is_alive = has_original && strcmp(claim->rival, watch->rival) > 0;
    if (!is_alive && clock_mono_ms() < watch->until_ms)
        return VERDICT_WAIT;
    claim->takeover = takeover;
    if (is_alive) {
        /* The original is not disturbed by a cluster that has written no marker, or that it has overruled. */
        if (claim->state == CLAIM_OWNED || rival.epoch > claim->epoch)
            claim->state = CLAIM_YIELDED;
        return VERDICT_BECOME_COPY;
    }
    claim->epoch = (rivals->found ? rivals->epoch : claim->epoch) + 1;
    claim->state = CLAIM_OWNED;
    return VERDICT_RENEW;
}
