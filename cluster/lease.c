/* SPDX-License-Identifier: Apache-2.0 */
/* Read leases: until when a node may answer reads from its own replica. Every lease_renew_ms the
 * leader exchanges three messages with each member:
 *
 *   leader → member  PING   L, the leader's time
 *   member → leader  PONG   L again; M, the member's time; the last entry it has applied.
 *                           With it the member promises to vote for no other candidate until
 *                           M + election_ms.
 *   leader → member  GRANT  M again: the member may answer reads until M + lease_ms
 *
 * The leader itself may answer reads until L + election_ms if so many voters have promised that a
 * new leader would need the vote of one of them. It assumes that a member's lease lasts until
 * lease_ms after the GRANT was sent. Each side thus counts from a time of its own clock that lies
 * before the other side's act. Clocks of different nodes are never compared; only their rates must
 * agree within 1 %.
 * The leader grants a lease only while it may answer reads itself, and only to a member that has
 * applied all acknowledged writes. A new leader assumes that every lease of its predecessor is
 * valid until the member has answered in the new term (a PING of a new term ends older leases) or a
 * lease's time has passed.
 *
 * Settings differ between nodes, so each duration travels with the messages. PONG has the member's
 * election_ms, and GRANT the leader's lease_ms. PING has the length of the longest lease that may be
 * running, and a member stores it before it promises (durations.c). It repeats that length in PONG and
 * APPLIED. A new leader acknowledges nothing before a majority has sent one of these (agreement.c), and
 * every majority includes a node on whose promise an earlier leader has relied.
 *
 * A member has no lease if its history differs (agreement.c, history.c), if it stands aside (health.c), or
 * if it would delay every write (pace.c, remote.c). */
#include <stdlib.h>
#include <string.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"

enum { NEARLY_THERE = 256 };    /* a member fewer entries behind: acknowledgements already wait for it */
enum { ENTRY_EVERY_US = 1000 }; /* under full load, so a distant member seems to be further behind */

static unsigned duration_read(struct cursor *at)
{
    unsigned ms = cursor_u32(at);
    return ms < DURATION_MAX_MS ? ms : DURATION_MAX_MS;
}

/* --- leader --- */

static int newest_first(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return x < y ? 1 : x > y ? -1 : 0;
}

/* Until when no other leader can be elected: the promises of as many voters as
 * form a quorum with us. */
static uint64_t right_until(struct cluster *c)
{
    const struct raft_configuration *conf = &c->raft.configuration;
    uint64_t promises[MOST_MEMBERS];
    unsigned voters = 0, count = 0;
    for (unsigned i = 0; i < conf->n && count < MOST_MEMBERS; i++) {
        if (conf->servers[i].role != RAFT_VOTER)
            continue;
        voters++;
        struct peer *p = peer_find(c, (int)conf->servers[i].id);
        if (conf->servers[i].id != c->raft.id)
            promises[count++] = p ? p->promise_until_us : 0;
    }
    unsigned needed = voters / 2; /* besides us */
    if (needed == 0)              /* the only voter: any new leader needs our vote. Renewed every step */
        return clock_mono_us() + 3600u * 1000000u;
    qsort(promises, count, sizeof promises[0], newest_first);
    return promises[needed - 1];
}

bool lease_leader_valid(struct cluster *c)
{
    return c->leader && !c->transferring && clock_mono_us() < right_until(c);
}

/* Also called in every turn, so that a client can read its write here as soon as
 * it is acknowledged. */
void lease_refresh(struct cluster *c)
{
    bool good = c->leader && !c->transferring && !c->stop_posted && agreement_confirms_leader(c) &&
                !c->health.outvoted && !c->replica.is_below_floor;
    atomic_store(&c->current_until_us, good ? right_until(c) : 0);
}

static void ping(struct cluster *c, struct peer *p)
{
    struct buf b;
    buf_init(&b, 256);
    buf_u64(&b, c->raft.current_term);
    buf_u64(&b, clock_mono_us());
    distances_write(c, &b);
    buf_u32(&b, c->durations.longest.lease_ms);
    peer_send(c, p->id, FRAME_PING, &b);
    buf_free(&b);
}

void lease_elected(struct cluster *c)
{
    uint64_t now = clock_mono_us();
    c->elected_us = c->durations.term_began_us = now;
    durations_note_lease(c, c->options->lease_ms);
    c->acked_index = raft_last_index(&c->raft);
    c->ping_at_us = 0;
    atomic_store(&c->current_until_us, 0);
    for (unsigned i = 0; i < MOST_MEMBERS; i++) {
        struct peer *p = &c->peers[i];
        p->round_trip_us = 0;
        if (p->id == 0 || p->id == c->options->id)
            continue;
        p->confirmed = false;
        p->lease_until_us = now + at_most_us(c->durations.longest.lease_ms);
        p->promise_until_us = 0;
        p->applied = 0;
        p->told_commit = 0;
        p->pace = (struct pace){ 0 };
        p->progress = (struct progress_report){ 0 };
        p->link = (struct link_record){ 0 };
    }
    lease_step(c);
}

/* A member knows that an earlier leader may have granted leases of this length. */
static void leases_inherit(struct cluster *c, unsigned lease_ms)
{
    uint64_t until_us = c->elected_us + at_most_us(lease_ms);

    if (!c->leader || lease_ms <= c->durations.longest.lease_ms || until_us <= clock_mono_us())
        return;
    durations_note_lease(c, lease_ms);
    for (struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++)
        if (p->id && p->id != c->options->id && !p->confirmed)
            p->lease_until_us = until_us;
}

void lease_lost(struct cluster *c)
{
    atomic_store(&c->current_until_us, 0);
    c->transferring = false;
    atomic_store(&c->f_slow, 0);
}

/* Call it before handing leadership over: this node answers no more reads, grants no more leases,
 * and the members' promises end. */
void lease_release(struct cluster *c)
{
    struct buf b;
    c->transferring = true;
    c->released_us = clock_mono_us();
    for (struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++)
        p->promise_until_us = 0; /* They may be longer than a handover that fails. */
    atomic_store(&c->current_until_us, 0);
    buf_init(&b, 64);
    buf_u64(&b, c->raft.current_term);
    for (unsigned i = 0; i < MOST_MEMBERS; i++)
        if (c->peers[i].id && c->peers[i].id != c->options->id)
            peer_send(c, c->peers[i].id, FRAME_RELEASE, &b);
    buf_free(&b);
}

void lease_step(struct cluster *c)
{
    uint64_t now = clock_mono_us();
    if (!c->leader)
        return;
    if (lease_leader_valid(c)) {
        election_succeeded(c);
        c->rivalry.majority_us = now;
    }
    pace_step(c, now);
    durations_note_lease(c, c->options->lease_ms);
    bool all = now >= c->ping_at_us;
    if (all) {
        c->ping_at_us = now + (uint64_t)c->options->lease_renew_ms * 1000;
        lease_worst_disk(c, NULL);
    }
    bool yields = c->transferring || progress_is_superseded(c); /* a promise would block the election */
    for (unsigned i = 0; i < MOST_MEMBERS && !yields; i++) {
        struct peer *p = &c->peers[i];
        if (p->id && p->id != c->options->id && p->up && node_is_member(c, p->id, NULL) &&
            (all || !p->confirmed))
            ping(c, p);
    }
    lease_refresh(c);
}

/* The leader sends the result to the members with their leases. */
enum disk_state lease_worst_disk(struct cluster *c, int *ret_node)
{
    uint64_t now = clock_mono_us();
    enum disk_state worst = disk_state(c->disk);
    int node = c->options->id;
    for (unsigned i = 0; i < MOST_MEMBERS; i++) {
        const struct peer *p = &c->peers[i];
        if (p->promise_until_us > now && p->hello.health.disk > worst && !member_stands_aside(c, p->id)) {
            worst = p->hello.health.disk >= DISK_FULL ? DISK_FULL : DISK_LOW;
            node = p->id;
        }
    }
    atomic_store(&c->worst_disk, (int)worst);
    if (ret_node)
        *ret_node = node;
    return worst;
}

static void grant(struct cluster *c, struct peer *p, uint64_t member_time)
{
    struct buf b;
    buf_init(&b, 64);
    buf_u64(&b, c->raft.current_term);
    buf_u64(&b, member_time);
    buf_u32(&b, c->options->lease_ms);
    buf_u64(&b, 0); /* two unused fields, which 0.8.0 reads */
    buf_u64(&b, 0);
    buf_u8(&b, (uint8_t)lease_worst_disk(c, NULL));
    p->lease_until_us = clock_mono_us() + at_most_us(c->options->lease_ms);
    peer_send(c, p->id, FRAME_GRANT, &b);
    buf_free(&b);
}

/* A member's promise can be shorter than this leader's lease_renew_ms, so it may have to be renewed early. */
static void promise_received(struct cluster *c, struct peer *p, uint64_t ping_us, unsigned promise_ms)
{
    uint64_t renew_at_us = ping_us + at_least_us(promise_ms) / 2;

    if (!promise_ms || ping_us <= c->released_us)
        return;
    p->promise_until_us = ping_us + at_least_us(promise_ms);
    if (renew_at_us < c->ping_at_us && renew_at_us > clock_mono_us())
        c->ping_at_us = renew_at_us;
}

bool lease_pong(struct cluster *c, int from, const void *data, size_t size)
{
    struct cursor at = cursor_of(data, size);
    uint64_t term = cursor_u64(&at), our_time = cursor_u64(&at), member_time = cursor_u64(&at),
             applied = cursor_u64(&at);
    uint8_t disk = cursor_u8(&at);
    struct peer *p = peer_find(c, from);
    if (at.bad)
        return false;
    if (!c->running || !c->leader || term != c->raft.current_term || !p || c->stop_posted)
        return true;
    if (!p->confirmed) {
        p->confirmed = true;
        p->lease_until_us = 0; /* the PING has ended the lease of our predecessor */
    }
    p->leaving = false;
    p->hello.health.disk = disk;
    agreement_report_read(c, p, &at);
    p->progress = progress_report_read(&at);
    promise_received(c, p, our_time, duration_read(&at));
    leases_inherit(c, duration_read(&at));
    if (applied > p->applied && !p->chain.forked_at)
        p->applied = applied;
    uint64_t round_trip_us = clock_mono_us() - our_time;
    distance_measure(p, round_trip_us);
    pace_applied(c, p, clock_mono_us());
    lease_refresh(c);
    if (remote_link_is_unfit(c, p, round_trip_us) || !lease_leader_valid(c) ||
        !agreement_confirms_leader(c) || !node_is_member(c, from, NULL) || c->replica.is_below_floor ||
        pace_withholds_lease(c, p) || p->chain.forked_at || member_stands_aside(c, from) ||
        !durations_are_stored(c, c->options->lease_ms))
        return true;
    uint64_t reached = p->chain.matched;
    if (reached >= c->acked_index)
        grant(c, p, member_time);
    else if (reached && c->acked_index - reached < NEARLY_THERE + distance_travel_us(c, p) / ENTRY_EVERY_US)
        /* Under steady load this member would always be a little behind. Let the next
         * acknowledgements wait for it, as if it had a lease: then it will have caught
         * up by its next PONG. */
        p->lease_until_us = clock_mono_us() + at_most_us(c->options->lease_ms);
    return true;
}

bool lease_applied(struct cluster *c, int from, const void *data, size_t size)
{
    struct cursor at = cursor_of(data, size);
    uint64_t term = cursor_u64(&at), index = cursor_u64(&at);
    struct peer *p = peer_find(c, from);
    if (at.bad)
        return false;
    if (!c->running || !p || term != c->raft.current_term)
        return true;
    agreement_report_read(c, p, &at);
    leases_inherit(c, duration_read(&at));
    if (index > p->applied && !p->chain.forked_at) {
        p->applied = index;
        pace_applied(c, p, clock_mono_us());
    }
    return true;
}

static bool holds_lease_behind(const struct cluster *c, const struct peer *p, uint64_t index, uint64_t now_us)
{
    return p->id && p->id != c->options->id && p->applied < index && p->lease_until_us > now_us;
}

/* Finds a member that may still have a lease and has not applied `index`. NULL: there is none, so
 * the write may be acknowledged. */
const struct peer *lease_holder_behind(struct cluster *c, uint64_t index)
{
    uint64_t now = clock_mono_us();
    for (unsigned i = 0; i < MOST_MEMBERS; i++) {
        const struct peer *p = &c->peers[i];
        if (holds_lease_behind(c, p, index, now))
            return p;
    }
    return NULL;
}

/* The same test, without the remote members. */
bool lease_voters_have_applied(struct cluster *c, uint64_t index)
{
    uint64_t now = clock_mono_us();
    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++)
        if (holds_lease_behind(c, p, index, now) && !peer_is_standby(c, p))
            return false;
    return true;
}

/* --- member --- */

bool lease_ping(struct cluster *c, int from, const void *data, size_t size)
{
    struct cursor at = cursor_of(data, size);
    uint64_t term = cursor_u64(&at), leader_time = cursor_u64(&at);
    if (at.bad)
        return false;
    if (!node_follows(c, from, term))
        return true;
    distances_read(c, &at);
    unsigned lease_ms = duration_read(&at);
    uint64_t now = clock_mono_us(), until_us = now + (uint64_t)c->options->election_ms * 1000;
    if (c->lease_term != term) { /* a new term ends older leases */
        atomic_store(&c->current_until_us, 0);
        c->lease_term = term;
        c->durations.term_began_us = now;
    }
    durations_note_lease(c, lease_ms);
    if (until_us > c->promise_until_us) /* A promise from before a restart may be longer. */
        c->promise_until_us = until_us;
    c->promised_to = from;
    c->is_released = false;
    c->rivalry.majority_us = now;
    election_succeeded(c);
    struct buf b;
    buf_init(&b, 256);
    buf_u64(&b, term);
    buf_u64(&b, leader_time);
    buf_u64(&b, now);
    buf_u64(&b, node_applied(c));
    buf_u8(&b, (uint8_t)disk_state(c->disk));
    agreement_report_write(c, &b);
    progress_report_write(c, &b);
    buf_u32(&b, durations_are_stored(c, lease_ms) ? c->options->election_ms : 0);
    buf_u32(&b, c->durations.longest.lease_ms);
    peer_send(c, from, FRAME_PONG, &b);
    buf_free(&b);
    return true;
}

/* A member takes no lease before it has its role. Operators and Kubernetes stop the next node as soon as this
 * one is ready, and the cluster would then have no majority. */
bool lease_grant(struct cluster *c, int from, const void *data, size_t size)
{
    struct cursor at = cursor_of(data, size);
    uint64_t term = cursor_u64(&at), our_time = cursor_u64(&at);
    uint32_t lease_ms = cursor_u32(&at);
    cursor_u64(&at); /* two unused fields */
    cursor_u64(&at);
    uint8_t worst_disk = cursor_u8(&at);
    if (at.bad || lease_ms > DURATION_MAX_MS)
        return false;
    if (!c->running || c->leader || c->stopping || term != c->raft.current_term || term != c->lease_term ||
        node_leader(c) != from || c->replica.is_below_floor || c->diverged || c->health.outvoted ||
        !member_has_joined(c, c->options->id))
        return true;
    atomic_store(&c->worst_disk, worst_disk);
    uint64_t until = our_time + at_least_us(lease_ms);
    if (until > atomic_load(&c->current_until_us))
        atomic_store(&c->current_until_us, until);
    return true;
}

void lease_tell_applied(struct cluster *c)
{
    uint64_t applied = node_applied(c);
    int leader = node_leader(c);
    if (c->leader || leader == 0 || applied == c->applied_told)
        return;
    struct buf b;
    buf_init(&b, 64);
    buf_u64(&b, c->raft.current_term);
    buf_u64(&b, applied);
    agreement_report_write(c, &b);
    buf_u32(&b, c->durations.longest.lease_ms);
    if (peer_send(c, leader, FRAME_APPLIED, &b))
        c->applied_told = applied;
    buf_free(&b);
}

/* Ends the promise only if it was made in the same term: a late message of an earlier leader must
 * not end a newer promise. */
bool lease_released(struct cluster *c, int from, const void *data, size_t size)
{
    struct cursor at = cursor_of(data, size);
    uint64_t term = cursor_u64(&at);
    if (at.bad)
        return false;
    if (c->promised_to == from && c->lease_term == term) {
        c->promise_until_us = clock_mono_us();
        c->is_released = true;
    }
    return true;
}

/* If the handover fails, the leader's next PING ends this state. */
bool lease_leader_is_handing_over(const struct cluster *c, int leader)
{
    return c->is_released && c->promised_to == leader;
}

/* Only the length of promises is on disk. This node may have made one just before it stopped, so it
 * acts as if it had. */
void lease_started(struct cluster *c)
{
    c->promised_to = 0;
    c->promise_until_us = clock_mono_us() + (uint64_t)c->durations.longest.promise_ms * 1000;
}

/* Keeps the promise: no vote for another candidate, and no candidacy of our own. libraft's
 * disrupt_leader flag does not end the promise, because a candidate repeats it for ever, even when
 * a new leader has been elected since. A leader that hands over ends the promises itself
 * (lease_release). */
bool lease_may_vote(void *arg, const struct raft_request_vote *rv)
{
    struct cluster *c = arg;
    bool free = (c->promised_to != 0 && (int)rv->candidate_id == c->promised_to) ||
                clock_mono_us() >= c->promise_until_us;
    return free && !c->diverged && !rival_suspends_voting(c) && history_may_vote(c, rv);
}

bool lease_may_campaign(void *arg)
{
    struct cluster *c = arg;
    if (c->stopping || progress_log_is_blocked(c) || election_is_paused(c) || rival_suspends_voting(c) ||
        !history_may_lead(c))
        return false;
    return clock_mono_us() >= c->promise_until_us + progress_campaign_delay_us(c);
}
