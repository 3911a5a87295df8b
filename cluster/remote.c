/* SPDX-License-Identifier: Apache-2.0 */
/* Remote members serve another region. They have raft's standby role, so they get the log but never vote, and
 * they hold ordinary leases, so every write waits for them (ADR 0035).
 *
 * When a link breaks, writes wait until the member's lease has run out. A link that keeps breaking would do
 * that again and again:
 *
 *   three lapses, each within two minutes of the last  → unstable: the member gets no lease
 *   every PONG is in time for 30 seconds                → it gets leases again */
#include <stdlib.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/log.h"

enum {
    LAPSES_UNTIL_UNSTABLE = 3,
    LAPSE_MEMORY_US = 120000000,
    STEADY_US = 30000000,
    CUT_OFF_AFTER_US = 3000000,
};

/* --- the role --- */

/* The stored role outlasts raft's, which a member loses together with its volume. */
static bool was_added_as_remote(struct cluster *c, int id)
{
    return meta_is_remote(c->reader, id);
}

bool member_is_remote(struct cluster *c, int id)
{
    int role;

    if (node_is_member(c, id, &role) && role != RAFT_SPARE)
        return role == RAFT_STANDBY;
    return was_added_as_remote(c, id);
}

bool peer_is_standby(struct cluster *c, const struct peer *p)
{
    int role;

    return node_is_member(c, p->id, &role) && role == RAFT_STANDBY;
}

static const char *role_mismatch(struct cluster *c, const struct peer *p)
{
    if (!p->greeted || p->hello.is_remote == was_added_as_remote(c, p->id))
        return NULL;
    return p->hello.is_remote ? "has meta.cluster.remote set, but was not added with --remote"
                              : "was added with --remote, but does not have meta.cluster.remote set";
}

bool remote_role_matches(struct cluster *c, struct peer *p)
{
    const char *mismatch = role_mismatch(c, p);

    if (!mismatch)
        return true;
    refuse_peer(c, p, LOG_WARN,
                "node %d cannot join: it %s. Correct the setting, or remove the node and add it again", p->id,
                mismatch);
    refusal_send(c, p);
    return false;
}

/* After a recovery from a remote member, that member is a voter, and must stay one if it loses its volume. */
static void own_role_correct(struct cluster *c)
{
    if (!members_may_change(c) || c->role_checked_term == c->raft.current_term)
        return;
    c->role_checked_term = c->raft.current_term;
    if (!was_added_as_remote(c, c->options->id))
        return;
    struct proposal *p = malloc(sizeof *p);
    check(p != NULL);
    *p = (struct proposal){ .op = "member.admit",
                            .args = json_pack("{s:i}", "id", c->options->id),
                            .home = &c->loop,
                            .on_done = proposal_discard };
    cluster_propose(c, p);
}

/* --- unstable links --- */

static void lapse_note(struct peer *p)
{
    struct link_record *link = &p->link;

    link->lapses = p->lease_until_us - link->lapsed_us < LAPSE_MEMORY_US ? link->lapses + 1 : 1;
    link->lapsed_us = link->steady_since_us = p->lease_until_us;
    if (link->lapses < LAPSES_UNTIL_UNSTABLE)
        return;
    link->is_unstable = true;
    log_warn("cluster",
             "the link to node %d keeps delaying writes. The node will not serve requests until the link has "
             "been stable for %d seconds",
             p->id, STEADY_US / 1000000);
}

void remote_lapses_note(struct cluster *c, uint64_t index, uint64_t since_us)
{
    for (struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++) {
        bool has_delayed_write = p->confirmed && p->applied < index && p->lease_until_us > since_us;
        if (has_delayed_write && p->lease_until_us != p->link.lapsed_us && peer_is_standby(c, p))
            lapse_note(p);
    }
}

bool remote_link_is_unfit(struct cluster *c, struct peer *p, uint64_t round_trip_us)
{
    struct link_record *link = &p->link;
    uint64_t now = clock_mono_us();

    if (!peer_is_standby(c, p))
        return false;
    if (!distance_allows_lease(c, round_trip_us))
        return true;
    if (now - link->timely_pong_us > (uint64_t)c->options->lease_ms * 1000)
        link->steady_since_us = now;
    link->timely_pong_us = now;
    if (link->is_unstable && now - link->steady_since_us >= STEADY_US) {
        log_info("cluster", "the link to node %d is stable again", p->id);
        link->is_unstable = false;
    }
    return link->is_unstable;
}

/* --- for the operator --- */

static const char *remote_problem(struct cluster *c, const struct peer *p)
{
    if (!peer_is_standby(c, p))
        return peer_is_voter(c, p) ? NULL : role_mismatch(c, p);
    if (!distance_allows_lease(c, p->round_trip_us))
        return "round trip is too long";
    return c->leader && p->link.is_unstable ? "link is unstable" : NULL;
}

void remote_describe(struct cluster *c, int id, json_t *member)
{
    const struct peer *p = peer_find(c, id);
    const char *problem = p ? remote_problem(c, p) : NULL;

    if (member_is_remote(c, id))
        json_object_set_new(member, "remote", json_true());
    if (p && p->round_trip_us)
        json_object_set_new(member, "round_trip_ms",
                            json_integer((json_int_t)(p->round_trip_us + 500) / 1000));
    if (problem)
        json_object_set_new(member, "problem", json_string(problem));
}

/* An operator who recovers the cluster from this node must know up to when its data is complete. */
static void lease_end_log(struct cluster *c)
{
    uint64_t now = clock_mono_us(), until_us = atomic_load(&c->current_until_us);

    if (!c->options->is_remote)
        return;
    if (until_us > now) {
        c->last_lease_us = until_us;
    } else if (c->last_lease_us && now > c->last_lease_us + CUT_OFF_AFTER_US) {
        log_warn("cluster",
                 "this node's lease ended %llu s ago. It has every write that was acknowledged before then",
                 (unsigned long long)(now - c->last_lease_us) / 1000000);
        c->last_lease_us = 0;
    }
}

void remote_step(struct cluster *c)
{
    own_role_correct(c);
    lease_end_log(c);
}
