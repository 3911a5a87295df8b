/* SPDX-License-Identifier: Apache-2.0 */
/* Which members answer, and which stand aside. A member stands aside if its replica is wrong, or if its disk
 * is low while a majority has room. It then gets no lease, so load balancers avoid it and no write waits for
 * it. A leader in that condition hands over, and so does one that makes too little progress or has lost a
 * storage (dependencies.c).
 *
 * The file's other words about a member:
 *
 *   answers    it has joined, is connected, has been heard recently, and gets the log
 *   sound      a voter that answers, does not stand aside, is not stalled, and has no sign of a bad replica
 *   keeps up   it is less than a second behind (progress.c)
 *
 * health_step runs the checks of replicas (damage.c, agreement.c, compare.c), and then hand_over_if_unfit. */
#include <stdio.h>
#include <string.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"

enum { HAND_OVER_EVERY_MS = 2000, ELECTIONS_UNTIL_SILENT = 2, ELECTIONS_UNTIL_GONE = 6 };

/* --- in HELLO --- */

void health_write(const struct health *h, struct buf *b)
{
    buf_u8(b, h->disk);
    buf_u8(b, h->inspection);
    buf_u8(b, h->outvoted);
    buf_blob(b, h->dispute, strlen(h->dispute));
}

void health_read(struct cursor *at, struct health *ret)
{
    size_t size;

    ret->disk = cursor_u8(at);
    ret->inspection = cursor_u8(at);
    ret->outvoted = cursor_u8(at);
    const char *dispute = cursor_blob(at, &size);
    if (!at->bad && size < sizeof ret->dispute && utf8_valid(dispute, size))
        memcpy(ret->dispute, dispute, size);
}

struct health *health_of(struct cluster *c, int id)
{
    return id == c->options->id ? &c->health : &peer_find(c, id)->hello.health;
}

void health_tell(struct cluster *c)
{
    if (memcmp(&c->health, &c->health_told, sizeof c->health) == 0)
        return;
    c->health_told = c->health;
    link_greet_all(c);
}

/* --- voters --- */

unsigned voters_count(const struct cluster *c)
{
    unsigned voters = 0;

    for (unsigned i = 0; i < c->raft.configuration.n; i++)
        voters += c->raft.configuration.servers[i].role == RAFT_VOTER;
    return voters;
}

bool peer_is_voter(struct cluster *c, const struct peer *p)
{
    int role;

    return p->id && p->id != c->options->id && node_is_member(c, p->id, &role) && role == RAFT_VOTER;
}

static int member_id(const struct cluster *c, unsigned i)
{
    return (int)c->raft.configuration.servers[i].id;
}

static bool member_was_heard(struct cluster *c, int id, uint64_t within_ms)
{
    const struct peer *p = peer_find(c, id);

    if (!member_has_joined(c, id))
        return false;
    if (id == c->options->id)
        return true;
    return p && p->up && p->greeted && p->hello.member && !p->leaving &&
           clock_mono_ms() - p->heard_ms < within_ms;
}

bool member_answers(struct cluster *c, int id)
{
    return member_was_heard(c, id, (uint64_t)ELECTIONS_UNTIL_SILENT * c->options->election_ms) &&
           !member_takes_no_log(c, id);
}

bool voter_answers(struct cluster *c, int id)
{
    return member_answers(c, id) && !member_is_remote(c, id);
}

unsigned voters_answering_but(struct cluster *c, int id)
{
    unsigned count = 0;

    for (unsigned i = 0; i < c->raft.configuration.n; i++)
        count += member_id(c, i) != id && voter_answers(c, member_id(c, i));
    return count;
}

static bool voter_is_sound(struct cluster *c, int id)
{
    const struct peer *p = peer_find(c, id);

    if (!voter_answers(c, id) || member_stands_aside(c, id) ||
        health_of(c, id)->inspection == INSPECTION_FLAWED)
        return false;
    if (id == c->options->id)
        return true;
    return !p->hello.diverged && !p->chain.forked_at && !lag_is_stalled(p->progress.lag_us);
}

int sound_voter_but(struct cluster *c, int id)
{
    for (unsigned i = 0; i < c->raft.configuration.n; i++)
        if (member_id(c, i) != id && voter_is_sound(c, member_id(c, i)))
            return member_id(c, i);
    return 0;
}

/* A member's lag is not known until it has answered this leader. */
static bool peer_keeps_up(const struct peer *p)
{
    return p->confirmed && !lag_is_behind(p->progress.lag_us);
}

bool voter_is_stalled(struct cluster *c, int id)
{
    const struct peer *p = peer_find(c, id);

    if (id == c->options->id)
        return progress_is_stalled(c);
    /* A member that cannot store the new term never answers this leader. */
    return lag_is_stalled(p->confirmed ? p->progress.lag_us : clock_mono_us() - c->elected_us);
}

bool voter_keeps_up(struct cluster *c, int id)
{
    return id == c->options->id ? !lag_is_behind(progress_lag_us(c)) : peer_keeps_up(peer_find(c, id));
}

static bool would_lead_sooner(const struct peer *p, const struct peer *other)
{
    if (peer_keeps_up(p) != peer_keeps_up(other))
        return peer_keeps_up(p);
    if (p->pace.slow != other->pace.slow)
        return !p->pace.slow;
    if (p->applied != other->applied)
        return p->applied > other->applied;
    return p->progress.slowest_entry_us < other->progress.slowest_entry_us;
}

/* Returns the voter that should lead next, or 0. libraft would choose by the log alone, but a member's log
 * can be current while its replica is far behind. */
int successor_choose(struct cluster *c)
{
    const struct peer *best = NULL;

    for (unsigned i = 0; i < c->raft.configuration.n; i++) {
        int id = member_id(c, i);
        if (id == c->options->id || !voter_is_sound(c, id) || removal_is_pending(c, id) ||
            member_has_lost_storage(c, id))
            continue;
        if (!best || would_lead_sooner(peer_find(c, id), best))
            best = peer_find(c, id);
    }
    return best ? best->id : 0;
}

/* --- standing aside --- */

/* True if most voters have enough disk space. A silent voter still counts for several election timeouts,
 * because otherwise a full member would get the log again, which can end its process. Right after an
 * election the timeout does not apply: followers do not talk to each other, so the new leader has no
 * recent message from them. */
static bool majority_has_room(struct cluster *c)
{
    uint64_t patience_ms = (uint64_t)ELECTIONS_UNTIL_GONE * c->options->election_ms;
    unsigned count = 0;

    if (clock_mono_us() - c->elected_us < patience_ms * 1000)
        patience_ms = UINT64_MAX;
    for (unsigned i = 0; i < c->raft.configuration.n; i++)
        count += member_was_heard(c, member_id(c, i), patience_ms) && !member_is_remote(c, member_id(c, i)) &&
                 health_of(c, member_id(c, i))->disk == DISK_OK;
    return 2 * count > voters_count(c);
}

static bool stands_aside_for_disk(struct cluster *c, int id, enum disk_state least)
{
    return health_of(c, id)->disk >= least && (member_is_remote(c, id) || majority_has_room(c));
}

bool member_stands_aside(struct cluster *c, int id)
{
    return health_of(c, id)->outvoted || stands_aside_for_disk(c, id, DISK_LOW);
}

bool member_takes_no_log(struct cluster *c, int id)
{
    return c->leader && id != c->options->id && stands_aside_for_disk(c, id, DISK_FULL);
}

/* --- an unfit leader --- */

static bool majority_outpaces_leader(struct cluster *c)
{
    unsigned count = 0;

    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++)
        count += peer_is_voter(c, p) && voter_answers(c, p->id) && peer_keeps_up(p) &&
                 progress_is_outpaced(c, &p->progress);
    return 2 * count > voters_count(c);
}

/* Returns why `successor` would lead better than this node, or NULL. No node serves during a handover, so one
 * that cannot succeed is worse than an unfit leader. Only a corrupt leader has nothing to lose. */
static const char *unfitness_reason(struct cluster *c, const struct peer *successor)
{
    if (c->health.outvoted)
        return "this node's replica is corrupt";
    if (!election_has_majority(c))
        return NULL;
    if (member_stands_aside(c, c->options->id))
        return "this node's disk is nearly full";
    if (!peer_keeps_up(successor))
        return NULL;
    if (progress_leader_is_stuck(c, &successor->progress))
        return "writes on this node are stalled";
    if (member_has_lost_storage(c, c->options->id))
        return "this node cannot reach a storage backend";
    if (progress_is_outpaced(c, &successor->progress) && majority_outpaces_leader(c))
        return "this node's disk is much slower than the new leader's disk";
    return NULL;
}

static void hand_over_if_unfit(struct cluster *c)
{
    const char *reason = "most members have applied different changes than this node";

    if (handover_is_under_way(c) || clock_mono_us() < c->hand_over_at_us)
        return;
    int successor = agreement_better_leader(c);
    if (!successor) {
        successor = successor_choose(c);
        reason = successor ? unfitness_reason(c, peer_find(c, successor)) : NULL;
    }
    if (!reason)
        return;
    log_warn("cluster", "transferring leadership to node %d, because %s", successor, reason);
    c->hand_over_at_us = clock_mono_us() + (uint64_t)HAND_OVER_EVERY_MS * 1000;
    handover_begin(c, successor);
}

/* --- for the operator --- */

static void dispute_note(struct cluster *c)
{
    char text[DISPUTE_BYTES] = "";
    int opponent = agreement_opponent(c), dissenter = agreement_dissenter(c);

    if (opponent)
        snprintf(text, sizeof text,
                 "the replicas of nodes %d and %d have applied different changes; writes are paused until a "
                 "majority agrees",
                 c->options->id, opponent);
    else if (dissenter)
        snprintf(text, sizeof text,
                 "nodes %d and %d have applied different changes; a third node could break the tie, but its "
                 "replica is a copy that is not verified yet",
                 c->options->id, dissenter);
    else if (c->leader)
        snprintf(text, sizeof text, "%s", compare_dispute(c));
    if (*text && strcmp(text, c->health.dispute) != 0)
        log_error("cluster", "%s. No data has been discarded; see docs/operate/recovery.md", text);
    memcpy(c->health.dispute, text, sizeof text);
}

const char *health_dispute(struct cluster *c)
{
    int leader = node_leader(c);

    if (!peer_find(c, leader) || !*health_of(c, leader)->dispute)
        return NULL;
    return health_of(c, leader)->dispute;
}

void health_describe(struct cluster *c, int id, json_t *member)
{
    const struct peer *p = peer_find(c, id);
    bool self = id == c->options->id;
    const char *problem = NULL;

    if (!self && (!p || !p->greeted))
        return;
    const struct health *h = health_of(c, id);
    if (!self && !p->hello.member)
        problem = "needs a copy";
    else if (h->inspection == INSPECTION_FLAWED)
        problem = "replica is damaged";
    else if (h->outvoted || (self ? c->diverged : p->hello.diverged))
        problem = "replica differs";
    else if (h->disk != DISK_OK)
        problem = "disk is full";
    else if (h->is_stalled)
        problem = "writes are stalled";
    else if (removal_is_pending(c, id))
        problem = "leaving";
    if (problem)
        json_object_set_new(member, "problem", json_string(problem));
}

void health_step(struct cluster *c)
{
    c->health.disk = (uint8_t)disk_state(c->disk);
    damage_step(c);
    if (c->leader && !c->stopping) {
        agreement_step(c);
        compare_step(c);
        hand_over_if_unfit(c);
    }
    dispute_note(c);
    health_tell(c);
    atomic_store(&c->f_disputed, health_dispute(c) != NULL);
    atomic_store(&c->f_damaged,
                 c->diverged || c->health.outvoted || c->health.inspection == INSPECTION_FLAWED);
}
