/* SPDX-License-Identifier: Apache-2.0 */
/* Renews the cluster's markers, and answers owner_check from the results. A *marker* is an empty object by
 * which a cluster announces that it uses a storage, and a *claim* is the metadata's row about those markers.
 * Each claim has its own *rounds*, so a storage that hangs delays no other. markers_renew begins them:
 *
 *   1. list the markers                      round_begin → on_listed → listing_evaluate (dispute.c)
 *   2. record the name of the next one       claim_record → on_recorded
 *   3. write that marker                     on_written
 *   4. delete the previous one               previous_marker_delete → on_deleted → round_end
 *
 * The metadata has each name before the storage does. So a marker that the metadata lacks comes from a
 * cluster that has gone another way. The *proof* is a listing without such a marker, begun after we wrote
 * ours: of two clusters that write and then list, at least one sees the other. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/cluster/survivors.h"
#include "pantera/registry/shipping.h"
#include "pantera/registry/upkeep.h"
#include "src/registry/internal.h"
#include "src/registry/owner/bucket_watch.h"
#include "src/registry/owner/dispute.h"
#include "src/registry/owner/standing.h"
#include "src/registry/space/space.h"

enum {
    PROOF_VALID_MS = 3 * MARKER_INTERVAL_MAX_S * 1000,
    LOOK_AGAIN_MS = 1000,
    RENEWAL_SLACK_MS = 2000,
    DELETION_FAILURES_MAX = 3,
    DELETION_PAUSE_MS = 3600 * 1000,
    UNDECIDED_MAX_MS = 30000, /* A storage that hangs must not hold webhooks back for longer. */
};

struct renewal {
    struct renewal *next;
    char *store_name;
    char id[CLAIM_ID_SIZE];
    enum claim_subject subject;
    _Atomic uint64_t asked_ms; /* by owner_check; monotonic */
    /* `lock` guards these four. */
    int64_t alias_updated_ms; /* The proof applies only to this version of the storage. */
    uint64_t proven_until_ms; /* monotonic */
    struct why problem;       /* of the last round */
    bool is_tolerated;        /* The problem does not prevent a proof. */

    uint64_t due_ms;                /* monotonic */
    bool is_decided;                /* a round has come to a verdict since the start or the takeover */
    bool has_seen_marker;           /* the last listing included claim.marker */
    char written[MARKER_NAME_SIZE]; /* the last marker that this process has written, or may do without */
    struct takeover_watch watch;
    unsigned deletion_failures;   /* in a row */
    uint64_t deletions_resume_ms; /* monotonic */

    /* the round */
    struct store *store; /* NULL between rounds */
    uint64_t begun_ms;
    struct storage_claim claim;
    struct rivals rivals;
    struct blob_list page;
    struct proposal proposal;
    struct blob_put put;
    struct blob_delete deletion;
};

/* Any thread adds renewals at the head of the list. Only the loop of `worker` removes them. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
    struct renewal *renewals;
    struct worker *worker;
    struct periodic_run *run;
    uint64_t started_ms, undecided_until_ms; /* monotonic */
    int64_t first_takeover;                  /* the id at the start */
    _Atomic int64_t takeover;                /* the id to which is_decided refers */
    atomic_bool is_decided;                  /* All renewals are, or UNDECIDED_MAX_MS have passed. */
    atomic_uint rounds;                      /* under way */
} all;

/* Finds or adds the claim's renewal. Call it with the lock. */
static struct renewal *renewal_of(const struct worker *w, const struct storage_claim *claim)
{
    char id[CLAIM_ID_SIZE];

    claim_id(claim, cluster_name(w->cluster), id);
    for (struct renewal *r = all.renewals; r; r = r->next)
        if (strcmp(r->id, id) == 0)
            return r;
    struct renewal *r = calloc(1, sizeof *r);
    check(r != NULL);
    memcpy(r->id, id, sizeof id);
    r->store_name = strdup(claim->store);
    check(r->store_name != NULL);
    r->subject = claim->subject;
    r->is_decided = !*claim->marker;
    r->next = all.renewals;
    all.renewals = r;
    return r;
}

/* --- answers --- */

static enum err conflict_check(const struct storage_claim *claim, struct takeover takeover, struct why *why)
{
    if (storage_claim_is_dormant(claim, takeover))
        return fail(why, ERR_CONFLICT,
                    "this cluster is a copy of another cluster, and will not modify storage '%.60s' until "
                    "you run `pantera backup take-over`",
                    claim->store);
    if (claim->state != CLAIM_OWNED && claim->takeover == takeover.id)
        return fail(why, ERR_CONFLICT,
                    "another copy of this cluster claims storage '%.60s', so deletions and backups there are "
                    "paused. Run `pantera backup take-over` on the cluster that should own the storage",
                    claim->store);
    return OK;
}

enum err owner_check(const struct worker *w, const char *store, enum claim_subject subject, struct why *why)
{
    struct storage_claim claim;

    if (!storage_claim_get(w->reader, store, subject, &claim))
        return fail(why, ERR_NOT_FOUND, "storage '%.100s' does not exist", store);
    enum err e = conflict_check(&claim, takeover_get(w->reader), why);
    if (e != OK)
        return e;
    pthread_mutex_lock(&lock);
    struct renewal *r = renewal_of(w, &claim);
    r->asked_ms = clock_mono_ms();
    bool is_proven = claim.state == CLAIM_OWNED && claim.alias_updated_ms == r->alias_updated_ms &&
                     clock_mono_ms() < r->proven_until_ms;
    if (!is_proven && *r->problem.text && !r->is_tolerated)
        e = fail(why, ERR_STORE_DOWN, "%s", r->problem.text);
    else if (!is_proven)
        e = fail(why, ERR_AGAIN, "ownership of storage '%.100s' has not been verified yet", store);
    pthread_mutex_unlock(&lock);
    return e;
}

bool owner_is_undecided(const struct worker *w)
{
    return takeover_get(w->reader).id != all.takeover || !all.is_decided;
}

bool owner_idle(void)
{
    return all.rounds == 0 && standing_idle() && bucket_watch_idle();
}

/* --- a round --- */

/* A quick collector gets quick markers. */
static unsigned interval_s(void)
{
    uint64_t seconds = (all.worker->config->gc_interval_ms + 999) / 1000;

    return seconds < MARKER_INTERVAL_MAX_S ? (unsigned)seconds : MARKER_INTERVAL_MAX_S;
}

static bool may_work(void)
{
    return periodic_may_work(all.run) && cluster_is_leader(all.worker->cluster);
}

static void round_finish(struct renewal *r, enum err e, const struct why *why, bool is_tolerated)
{
    pthread_mutex_lock(&lock);
    if (e != OK)
        fail(&r->problem, e, "the markers in '" MARKER_FOLDER "/' of storage '%.60s' cannot be renewed: %s",
             r->store_name, why_text(why, e));
    else
        r->problem = (struct why){ "" };
    r->is_tolerated = is_tolerated;
    pthread_mutex_unlock(&lock);
    if (e != OK) {
        r->is_decided = true;
        r->due_ms = clock_mono_ms() + interval_s() * 1000ULL;
    }
    if (r->store)
        store_unref(all.worker->registry, r->store);
    r->store = NULL;
    all.rounds--;
}

static void round_end(struct renewal *r, enum err e, const struct why *why)
{
    round_finish(r, e, why, false);
}

/* A storage that refuses deletions keeps the old markers. Listings begin after them. */
static void on_deleted(struct blob_delete *deletion, enum err e, const struct why *why)
{
    struct renewal *r = container_of(deletion, struct renewal, deletion);

    r->deletion_failures = e == OK ? 0 : r->deletion_failures + 1;
    if (r->deletion_failures == DELETION_FAILURES_MAX)
        log_warn("registry", "cannot delete old ownership markers from storage '%s' (folder '%s/'): %s",
                 r->store_name, MARKER_FOLDER, why_text(why, e));
    if (r->deletion_failures >= DELETION_FAILURES_MAX)
        r->deletions_resume_ms = clock_mono_ms() + DELETION_PAUSE_MS;
    round_end(r, OK, NULL);
}

static void previous_marker_delete(struct renewal *r)
{
    bool is_due = *r->claim.previous && clock_mono_ms() >= r->deletions_resume_ms;
    char key[96];

    snprintf(key, sizeof key, MARKER_FOLDER "/%s", r->claim.previous);
    r->deletion.optional = true;
    if (!is_due || blob_delete(r->store->blobs, &r->deletion, key, on_deleted, NULL) != OK)
        round_end(r, OK, NULL);
}

/* A full storage takes no marker of a rival either, and only deletions can make room. So the next listing
 * is a proof without our marker. After any other error, only an operator can know that the same is true. */
static void marker_rejected(struct renewal *r, enum err e, const struct why *why)
{
    struct why advice;

    if (e == ERR_NO_SPACE || marker_is_waived(all.worker->reader, r->store_name, clock_wall_ms())) {
        rejection_note(all.worker, r->store_name, (struct rejected_writer){ 0 }, REJECTED_MARKER, 0);
        memcpy(r->written, r->claim.marker, sizeof r->written);
        round_finish(r, e, why, true);
        return;
    }
    fail(&advice, e, "%.90s. If out of space, run `pantera storage allow-deletions %s`", why_text(why, e),
         r->store_name);
    round_end(r, e, &advice);
}

static void on_written(struct blob_put *put, enum err e, const struct why *why, void *arg)
{
    struct renewal *r = arg;

    if (e != OK) {
        marker_rejected(r, e, why);
        return;
    }
    memcpy(r->written, r->claim.marker, sizeof r->written);
    previous_marker_delete(r);
}

static void marker_write(struct renewal *r)
{
    struct why why = { "" };
    char key[96];

    snprintf(key, sizeof key, MARKER_FOLDER "/%s", r->claim.marker);
    enum err e = blob_put_begin(r->store->blobs, &r->put, key, 0, 0, &why);
    if (e == OK)
        blob_put_finish(&r->put, on_written, r);
    else
        on_written(&r->put, e, &why, r);
}

static void on_recorded(struct proposal *p)
{
    struct renewal *r = container_of(p, struct renewal, proposal);

    json_decref(p->result);
    if (p->err == ERR_CONFLICT) { /* The last leader's record came first, so start again from its marker. */
        r->due_ms = 0;
        round_end(r, OK, NULL);
        return;
    }
    r->is_decided |= p->err == OK;
    if (p->err != OK || r->claim.state == CLAIM_YIELDED) {
        round_end(r, may_work() ? p->err : OK, &p->why);
        return;
    }
    marker_write(r);
}

/* The name sorts after all known ones even if clocks differ, because listings begin at a known name. */
static void marker_advance(struct renewal *r, bool is_copy)
{
    struct storage_claim *claim = &r->claim;
    struct marker last, next = {
        .time_ms = clock_wall_ms(), .epoch = claim->epoch, .is_of_copy = is_copy, .interval_s = interval_s()
    };

    bool has_last = marker_read(claim->marker, &last);
    if (has_last && next.time_ms <= last.time_ms)
        next.time_ms = last.time_ms + 1;
    if (next.time_ms <= r->rivals.latest_ms)
        next.time_ms = r->rivals.latest_ms + 1;
    next.ships_no_log = !shipping_reaches(all.worker, r->store_name, !has_last || !last.ships_no_log);
    memcpy(next.claim, r->id, sizeof next.claim);
    snprintf(next.cluster, sizeof next.cluster, "%.8s", cluster_name(all.worker->cluster));
    memcpy(claim->previous, claim->marker, sizeof claim->previous);
    marker_name_new(&next, claim->marker);
}

static void claim_record(struct renewal *r, bool is_copy, bool becomes_copy, bool is_superseded)
{
    if (becomes_copy && !is_superseded && !all.worker->config->is_rehearsal)
        log_error("registry",
                  "storage '%s' has a newer ownership marker from another copy of this cluster. This cluster "
                  "will not send webhooks or email until you run `pantera backup take-over`",
                  r->store_name);
    marker_advance(r, is_copy || becomes_copy);
    json_t *args = storage_claim_json(&r->claim);
    json_object_set_new(args, "becomes_copy", json_boolean(becomes_copy));
    json_object_set_new(args, "is_superseded", json_boolean(is_superseded));
    r->proposal = (struct proposal){
        .op = "storage.claim", .args = args, .home = &all.worker->loop, .on_done = on_recorded
    };
    cluster_propose(all.worker->cluster, &r->proposal);
}

/* This process may run on a snapshot that is so fresh that it has the original's last marker. The original
 * then gets the time to write its next one, so that the clone is the cluster that turns out to be a copy. */
static bool original_may_follow(const struct renewal *r)
{
    struct marker inherited;

    if (*r->written || !marker_read(r->claim.marker, &inherited))
        return false;
    unsigned wait_ms = inherited.interval_s * 1000 + RENEWAL_SLACK_MS;
    return r->begun_ms < all.started_ms + wait_ms && clock_wall_ms() < inherited.time_ms + wait_ms;
}

/* True if an original that turns up now had moved on before this node started, and no operator knows. */
static bool original_would_supersede(const struct renewal *r, struct takeover takeover)
{
    if (all.worker->config->is_rehearsal || cluster_is_just_recovered() ||
        claim_is_decided(&r->claim, takeover))
        return false;
    return standing_is_open(r->id) || original_may_follow(r);
}

/* A claim's second marker at an address tells all nodes to expect a marker there (identity.c). So if the
 * first one was not written, it is tried again. */
static bool lacks_first_marker(const struct renewal *r)
{
    const struct storage_claim *c = &r->claim;
    bool is_first = *c->previous ? marker_follows_save(c, c->marker) && !marker_follows_save(c, c->previous)
                                 : *c->marker != 0;

    return is_first && !r->has_seen_marker && !r->rivals.found;
}

/* A takeover ends a rehearsal, unless it fails. */
static bool is_rehearsing(struct takeover takeover)
{
    return all.worker->config->is_rehearsal && (takeover.is_copy || takeover.id == all.first_takeover);
}

static void listing_evaluate(struct renewal *r)
{
    struct takeover takeover = takeover_get(all.worker->reader);
    bool follows_our_marker = *r->written && strcmp(r->written, r->claim.marker) == 0;
    bool is_proof = follows_our_marker && r->claim.state == CLAIM_OWNED && !r->rivals.found;
    bool is_taking_over = r->claim.takeover != takeover.id;
    /* A rehearsal never writes an original's marker, which would supersede production at its next start. */
    bool begins_rehearsal = is_rehearsing(takeover) && !takeover.is_copy;
    bool is_superseded = r->rivals.has_original && original_would_supersede(r, takeover);
    enum claim_verdict verdict = VERDICT_WAIT;

    if (is_taking_over)
        verdict = takeover_evaluate(&r->claim, &r->rivals, takeover.id, &r->watch);
    else if (r->rivals.has_original || !original_may_follow(r))
        verdict = dispute_evaluate(&r->claim, &r->rivals);
    pthread_mutex_lock(&lock);
    r->proven_until_ms = is_proof ? r->begun_ms + PROOF_VALID_MS : 0;
    pthread_mutex_unlock(&lock);
    if (verdict == VERDICT_WAIT) {
        r->due_ms = r->begun_ms + LOOK_AGAIN_MS;
        round_end(r, OK, NULL);
        return;
    }
    /* Production may only be stopped, and any storage may lead to its objects. So a rehearsal owns none. */
    if (is_rehearsing(takeover) && r->claim.state == CLAIM_OWNED)
        r->claim.state = CLAIM_DISPUTED;
    bool needs_proof = r->claim.state == CLAIM_OWNED && !is_proof; /* The next round follows at once. */
    r->due_ms = needs_proof ? 0 : r->begun_ms + interval_s() * 1000ULL;
    bool becomes_copy = begins_rehearsal || (verdict == VERDICT_BECOME_COPY && !takeover.is_copy);
    if (!is_taking_over && !becomes_copy && lacks_first_marker(r))
        marker_write(r);
    else
        claim_record(r, takeover.is_copy, becomes_copy, is_superseded);
}

/* A predecessor may share nothing with us but the storage of its backups. If it is gone, it gets a marker
 * there, which supersedes it when it returns. If it still runs, neither cluster is disturbed. */
static void predecessor_evaluate(struct renewal *r)
{
    struct takeover takeover = takeover_get(all.worker->reader);

    r->due_ms = r->begun_ms + LOOK_AGAIN_MS;
    if (is_rehearsing(takeover) || !predecessor_claim_is_due(all.worker->reader, &r->claim) ||
        takeover_evaluate(&r->claim, &r->rivals, takeover.id, &r->watch) == VERDICT_WAIT) {
        round_end(r, OK, NULL);
        return;
    }
    if (r->claim.state == CLAIM_YIELDED)
        log_warn("registry",
                 "the cluster that this one was restored from still uses storage '%s'. To keep it from "
                 "serving again, stop it and run `pantera backup take-over`",
                 r->store_name);
    claim_record(r, false, false, false);
}

/* Returns true if the renewal has no more to do. Its only marker is not written again. */
static bool predecessor_is_done(const struct renewal *r)
{
    if (r->subject != CLAIM_PREDECESSOR || predecessor_claim_is_due(all.worker->reader, &r->claim))
        return false;
    if (*r->problem.text)
        log_warn("registry", "the cluster that this one was restored from may serve again: %s",
                 r->problem.text);
    return true;
}

static void on_listed(struct blob_list *page, enum err e, const struct why *why)
{
    struct renewal *r = container_of(page, struct renewal, page);
    bool has_more = page->more && page->count;
    char last[MARKER_NAME_SIZE] = "";

    for (size_t i = 0; e == OK && i < page->count; i++) {
        memcpy(last, page->entries[i].name, sizeof last);
        rivals_note(&r->rivals, &r->claim, r->id, last);
        r->has_seen_marker |= strcmp(last, r->claim.marker) == 0;
    }
    blob_list_free(page);
    if (e != OK || !may_work())
        round_end(r, e, why);
    else if (has_more)
        blob_list(r->store->blobs, page, MARKER_FOLDER, last, on_listed, NULL);
    else if (r->subject == CLAIM_PREDECESSOR)
        predecessor_evaluate(r);
    else
        listing_evaluate(r);
}

/* A changed storage may have a new address, at which our markers and listings prove nothing yet. */
static void proof_reset(struct renewal *r)
{
    pthread_mutex_lock(&lock);
    r->alias_updated_ms = r->claim.alias_updated_ms;
    r->proven_until_ms = 0;
    pthread_mutex_unlock(&lock);
    r->written[0] = '\0';
}

/* Returns false if the storage is gone, or the claim needs no more rounds. */
static bool round_begin(struct renewal *r, struct takeover takeover)
{
    struct why why = { "" };
    char id[CLAIM_ID_SIZE];

    (void)storage_claim_get(all.worker->reader, r->store_name, r->subject, &r->claim);
    claim_id(&r->claim, cluster_name(all.worker->cluster), id);
    if (strcmp(id, r->id) != 0 || (r->claim.is_deleted && clock_mono_ms() > r->asked_ms + PROOF_VALID_MS))
        return false;
    if (predecessor_is_done(r))
        return false;
    if (r->alias_updated_ms != r->claim.alias_updated_ms)
        proof_reset(r);
    bool has_yielded = r->claim.state == CLAIM_YIELDED && r->claim.takeover == takeover.id;
    if (has_yielded || storage_claim_is_dormant(&r->claim, takeover)) {
        r->is_decided = true;
        return true;
    }
    all.rounds++;
    r->begun_ms = clock_mono_ms();
    r->rivals = (struct rivals){ .found = false };
    r->has_seen_marker = false;
    enum err e = store_ref(all.worker->registry, r->store_name, &r->store, &why);
    if (e == OK)
        blob_list(r->store->blobs, &r->page, MARKER_FOLDER, r->claim.previous, on_listed, NULL);
    else
        round_end(r, e, &why);
    return true;
}

/* --- the periodic work --- */

static void renewal_remove(struct renewal *r)
{
    pthread_mutex_lock(&lock);
    struct renewal **at = &all.renewals;
    while (*at != r)
        at = &(*at)->next;
    *at = r->next;
    pthread_mutex_unlock(&lock);
    free(r->store_name);
    free(r);
}

/* Gives each claim of the metadata its renewal, and returns the first of all renewals. */
static struct renewal *renewals_complete(struct periodic_run *run)
{
    struct storage_claim *claims;
    unsigned count = storage_claim_list(run->worker->reader, &run->arena, &claims);

    pthread_mutex_lock(&lock);
    for (unsigned i = 0; i < count; i++)
        (void)renewal_of(run->worker, &claims[i]);
    struct renewal *first = all.renewals;
    pthread_mutex_unlock(&lock);
    return first;
}

/* Begins the rounds that are due, and returns a problem of the last ones. */
static enum err rounds_begin(struct periodic_run *run, struct why *why)
{
    struct takeover takeover = takeover_get(run->worker->reader);
    bool is_new_takeover = takeover.id != all.takeover, is_decided = true;
    uint64_t now_ms = clock_mono_ms();
    enum err e = OK;

    if (is_new_takeover || !all.undecided_until_ms)
        all.undecided_until_ms = now_ms + UNDECIDED_MAX_MS;
    for (struct renewal *r = renewals_complete(run), *next; r; r = next) {
        next = r->next;
        if (is_new_takeover) {
            r->is_decided = false;
            r->due_ms = 0;
        }
        if (!r->store && now_ms >= r->due_ms && !round_begin(r, takeover)) {
            renewal_remove(r);
            continue;
        }
        is_decided &= r->is_decided;
        if (e == OK && r->claim.state != CLAIM_OWNED && r->subject != CLAIM_PREDECESSOR)
            e = conflict_check(&r->claim, takeover, why);
        if (e == OK && *r->problem.text)
            e = fail(why, ERR_STORE_DOWN, "%s", r->problem.text);
    }
    all.is_decided = is_decided || now_ms > all.undecided_until_ms;
    all.takeover = takeover.id;
    return e;
}

/* Followers run this too, so that a new leader knows for how long it has been a member. */
void markers_renew(struct periodic_run *run)
{
    struct why why = { "" };

    all.worker = run->worker;
    all.run = run;
    if (!all.started_ms) {
        all.started_ms = clock_mono_ms();
        all.first_takeover = takeover_get(run->worker->reader).id;
    }
    owner_standing_step(run->worker);
    if (!may_work()) {
        periodic_skip(run);
        return;
    }
    enum err e = rounds_begin(run, &why);
    if (e == OK)
        periodic_done(run);
    else
        periodic_fail(run, e, &why);
}
