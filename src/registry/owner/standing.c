/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out at a node's start whether its cluster has been *superseded*: whether a storage has a marker of an
 * original that the metadata lacks. Then the registry has lived on elsewhere, and this metadata may accept
 * tokens that were revoked long ago. A restart or a crash cannot cause such a marker, because the metadata
 * has each name before the storage does.
 *
 * Each node lists the markers of each claim once, and holds its requests back meanwhile. A storage that fails
 * or hangs proves nothing, so the node serves, and tries again until it gets a listing.
 *
 * A finding stops only this node. The leader makes it last, for all nodes, if its own check has not passed
 * either (renewal.c). So a cluster that was already running keeps serving. So does a copy that knew of its
 * original before this start. */
#include "src/registry/owner/standing.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/cluster/survivors.h"
#include "src/registry/internal.h"
#include "src/registry/owner/dispute.h"

enum { PATIENCE_MS = 3000, LOOK_AGAIN_MS = 2000 };

enum outcome { OUTCOME_NONE, OUTCOME_UNREADABLE, OUTCOME_RIVAL, OUTCOME_PASSED };

struct look {
    char id[CLAIM_ID_SIZE];
    const char *store_name;
    enum claim_subject subject;
    enum outcome outcome;
    uint64_t due_ms;     /* monotonic */
    struct store *store; /* NULL between listings */
    struct blob_list page;
};

static struct {
    struct worker *worker; /* NULL before the first step */
    struct arena arena;    /* lasts as long as the process */
    struct look *looks;
    unsigned count;
    uint64_t patient_until_ms; /* monotonic */
    _Atomic enum standing own; /* by this node's looks alone */
    atomic_uint listings;      /* under way */
} all;

void owner_start_check(void)
{
    all.own = STANDING_UNKNOWN;
}

enum standing owner_standing(const struct worker *w)
{
    if (!w->config->is_rehearsal && cluster_is_superseded(w->reader))
        return STANDING_SUPERSEDED;
    return all.own;
}

bool standing_is_open(const char *claim_id)
{
    for (unsigned i = 0; i < all.count; i++)
        if (strcmp(all.looks[i].id, claim_id) == 0)
            return all.looks[i].outcome != OUTCOME_PASSED;
    return false;
}

bool standing_idle(void)
{
    return all.listings == 0;
}

static void standing_update(void)
{
    enum standing own = STANDING_SERVES;

    for (unsigned i = 0; i < all.count && own != STANDING_SUPERSEDED; i++) {
        if (all.looks[i].outcome == OUTCOME_RIVAL)
            own = STANDING_SUPERSEDED;
        else if (all.looks[i].outcome == OUTCOME_NONE && clock_mono_ms() < all.patient_until_ms)
            own = STANDING_UNKNOWN;
    }
    all.own = own;
}

bool claim_is_decided(const struct storage_claim *claim, struct takeover takeover)
{
    return claim->takeover != takeover.id || (takeover.is_copy && claim->state != CLAIM_OWNED);
}

/* Returns false if there is nothing left to find out. */
static bool claim_read(const struct look *l, struct storage_claim *ret)
{
    struct meta_reader *reader = all.worker->reader;

    return storage_claim_get(reader, l->store_name, l->subject, ret) && !ret->is_deleted &&
           !claim_is_decided(ret, takeover_get(reader));
}

static void look_end(struct look *l, enum outcome outcome)
{
    if (outcome != OUTCOME_UNREADABLE || l->outcome == OUTCOME_NONE)
        l->outcome = outcome;
    l->due_ms = outcome == OUTCOME_NONE ? 0 : clock_mono_ms() + LOOK_AGAIN_MS;
    if (l->store)
        store_unref(all.worker->registry, l->store);
    l->store = NULL;
    all.listings--;
    standing_update();
}

/* The claim is read after the listing, because our own leader may have written markers meanwhile. */
static void on_listed(struct blob_list *page, enum err e, const struct why *why)
{
    struct look *l = container_of(page, struct look, page);
    struct rivals rivals = { .found = false };
    bool has_more = page->more && page->count;
    char last[MARKER_NAME_SIZE] = "";
    struct storage_claim claim;

    bool is_open = claim_read(l, &claim);
    for (size_t i = 0; e == OK && i < page->count; i++) {
        memcpy(last, page->entries[i].name, sizeof last);
        rivals_note(&rivals, &claim, l->id, last);
    }
    blob_list_free(page);
    if (e != OK)
        look_end(l, OUTCOME_UNREADABLE);
    else if (!cluster_current(all.worker->cluster))
        look_end(l, l->outcome);
    else if (is_open && rivals.has_original)
        look_end(l, OUTCOME_RIVAL);
    else if (is_open && has_more)
        blob_list(l->store->blobs, page, MARKER_FOLDER, last, on_listed, NULL);
    else
        look_end(l, OUTCOME_PASSED);
}

static void look_step(struct look *l)
{
    struct storage_claim claim;
    struct why why;

    if (l->outcome == OUTCOME_PASSED || l->store)
        return;
    if (!claim_read(l, &claim)) {
        l->outcome = OUTCOME_PASSED;
        return;
    }
    if (clock_mono_ms() < l->due_ms)
        return;
    all.listings++;
    if (store_ref(all.worker->registry, l->store_name, &l->store, &why) == OK)
        blob_list(l->store->blobs, &l->page, MARKER_FOLDER, claim.previous, on_listed, NULL);
    else
        look_end(l, OUTCOME_UNREADABLE);
}

/* With a rehearsal or a recovery, the operator has already chosen this data. */
static void looks_make(struct worker *w)
{
    struct storage_claim *claims;

    all.worker = w;
    all.patient_until_ms = clock_mono_ms() + PATIENCE_MS;
    if (w->config->is_rehearsal || cluster_is_just_recovered())
        return;
    arena_init(&all.arena);
    all.count = storage_claim_list(w->reader, &all.arena, &claims);
    all.looks = arena_alloc(&all.arena, (all.count + 1) * sizeof *all.looks);
    for (unsigned i = 0; i < all.count; i++) {
        all.looks[i] = (struct look){ .store_name = claims[i].store, .subject = claims[i].subject };
        claim_id(&claims[i], cluster_name(w->cluster), all.looks[i].id);
    }
}

static void change_log(const struct worker *w)
{
    static bool was_superseded;
    bool is_superseded = owner_standing(w) == STANDING_SUPERSEDED;

    if (is_superseded && !was_superseded)
        log_error("registry", "%s", SUPERSEDED_TEXT);
    else if (was_superseded && !is_superseded)
        log_warn("registry", "this node is no longer superseded, and is serving again");
    was_superseded = is_superseded;
}

void owner_standing_step(struct worker *w)
{
    if (!all.worker)
        looks_make(w);
    for (unsigned i = 0; i < all.count; i++)
        look_step(&all.looks[i]);
    standing_update();
    change_log(w);
}
