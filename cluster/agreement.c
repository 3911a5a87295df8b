/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whether the leader's chain is that of the majority. A replica that an entry does not fit takes
 * another chain, and skips all later entries of this leader (meta_apply_chained). Members report their chain
 * with each applied entry, and the leader compares it with its own at that entry:
 *
 *   a majority has the leader's chain  → the write is acknowledged; members with another chain join again
 *   a majority has one other chain     → the leader joins again; its write was never acknowledged
 *   neither                            → writes wait, and nothing is discarded
 *
 * A node joins again only if that majority consists of independent witnesses (witness.c).
 *
 * A chain is a running hash of the changes that a replica has applied (ADR 0008). To join again means to
 * give up the replica and fetch a copy. */
#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/log.h"

enum { JUDGE_EVERY_MS = 1000 };

/* --- the leader's own chain --- */

void agreement_applied(struct cluster *c)
{
    struct agreement *a = &c->agreement;
    struct meta_history own = c->replica.history;

    a->trail[a->trail_count++ % TRAIL_ENTRIES] =
        (struct trail_entry){ .index = own.index, .chain = own.chain };
}

void agreement_elected(struct cluster *c)
{
    for (struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++)
        p->chain = (struct peer_chain){ 0 };
    agreement_applied(c);
}

/* Returns the last change at or before the entry `index`, or NULL if the ring buffer no longer has it. */
static const struct trail_entry *trail_at(const struct agreement *a, uint64_t index)
{
    for (uint64_t back = 1; back <= a->trail_count && back <= TRAIL_ENTRIES; back++) {
        const struct trail_entry *entry = &a->trail[(a->trail_count - back) % TRAIL_ENTRIES];
        if (entry->index <= index)
            return entry;
    }
    return NULL;
}

/* --- reports --- */

void agreement_report_write(struct cluster *c, struct buf *b)
{
    struct meta_history own = c->replica.history;

    buf_u64(b, c->diverged ? 0 : c->replica.applied);
    buf_u64(b, own.chain);
}

void agreement_report_read(struct cluster *c, struct peer *p, struct cursor *at)
{
    uint64_t index = cursor_u64(at), chain = cursor_u64(at), own_index = node_applied(c);

    if (at->bad || !c->leader || !guard_own_applied(&c->guard))
        return;
    const struct trail_entry *own = index ? trail_at(&c->agreement, index) : NULL;
    if (!own) {
        p->chain = (struct peer_chain){ 0 };
    } else if (index <= own_index && chain == own->chain) { /* a leader applies each entry first */
        p->chain = (struct peer_chain){ .matched = index };
    } else if (!p->chain.forked_at || p->chain.chain != chain) {
        p->chain = (struct peer_chain){ .forked_at = index < own_index ? index : own_index, .chain = chain };
        log_warn("cluster", "the replica of node %d differs from the leader's replica at log entry %llu",
                 p->id, (unsigned long long)index);
    }
}

/* --- counting --- */

bool agreement_reaches(struct cluster *c, uint64_t index)
{
    unsigned count = 1;

    if (index <= c->agreement.confirmed)
        return true;
    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++)
        count += p->chain.matched >= index && peer_is_voter(c, p);
    if (2 * count <= voters_count(c))
        return false;
    c->agreement.confirmed = index;
    return true;
}

/* True once a majority has confirmed the leader's chain in this term. Winning the election proves only
 * that the leader's log is complete: a damaged replica may have skipped acknowledged entries. */
bool agreement_confirms_leader(struct cluster *c)
{
    return guard_own_applied(&c->guard) && agreement_reaches(c, guard_own_index(&c->guard));
}

int agreement_opponent(struct cluster *c)
{
    for (const struct peer *p = c->peers; c->leader && p < c->peers + MOST_MEMBERS; p++)
        if (p->chain.forked_at && peer_is_voter(c, p) && !agreement_reaches(c, p->chain.forked_at))
            return p->id;
    return 0;
}

static struct witnesses chain_witnesses(struct cluster *c, uint64_t chain)
{
    struct witnesses witnesses = { 0 };

    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++)
        if (p->chain.forked_at && p->chain.chain == chain && peer_is_voter(c, p))
            witnesses_add(&witnesses, c, p);
    return witnesses;
}

int agreement_better_leader(struct cluster *c)
{
    if (agreement_confirms_leader(c))
        return 0;
    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++)
        if (p->chain.forked_at && voter_answers(c, p->id) &&
            2 * chain_witnesses(c, p->chain.chain).members > voters_count(c))
            return p->id;
    return 0;
}

static bool fork_is_outvoted(struct cluster *c, const struct peer *forked)
{
    struct witnesses witnesses = { 0 };

    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++)
        if (p->id == c->options->id || (p->chain.matched >= forked->chain.forked_at && peer_is_voter(c, p)))
            witnesses_add(&witnesses, c, p);
    if (!peer_is_voter(c, forked)) /* only voters count as witnesses */
        return agreement_reaches(c, forked->chain.forked_at);
    return witnesses_outvote(&witnesses, c, forked->id);
}

int agreement_dissenter(struct cluster *c)
{
    for (const struct peer *p = c->peers; c->leader && p < c->peers + MOST_MEMBERS; p++)
        if (p->chain.forked_at && voter_answers(c, p->id) && !fork_is_outvoted(c, p))
            return p->id;
    return 0;
}

void agreement_step(struct cluster *c)
{
    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++) {
        if (!p->chain.forked_at || !lease_leader_valid(c))
            continue;
        struct witnesses opponents = chain_witnesses(c, p->chain.chain);
        if (witnesses_outvote(&opponents, c, c->options->id))
            history_diverged(c, "this node is the leader, but its data differs from that of most members");
        if (p->up && fork_is_outvoted(c, p) && clock_mono_us() >= c->agreement.judge_at_us &&
            2 * voters_answering_but(c, p->id) > voters_count(c)) {
            c->agreement.judge_at_us = clock_mono_us() + (uint64_t)JUDGE_EVERY_MS * 1000;
            verdict_give(c, p->id, VERDICT_REJOIN);
        }
    }
}
