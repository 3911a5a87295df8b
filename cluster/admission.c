/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which nodes this node listens to. A certificate of the cluster's CA only proves a
 * node's id; raft's configuration of members says what the node may do. A node that an
 * operator removed stays out until it is added again: its id is stored in the replica, so
 * every later leader knows it. */
#include <stdlib.h>
#include <string.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/log.h"

/* Named in this node's own settings. */
static bool configured(const struct cluster *c, int id)
{
    for (unsigned i = 0; i < c->options->peer_count; i++)
        if (c->options->peers[i].id == id)
            return true;
    return false;
}

static bool others_configured(const struct cluster *c)
{
    for (unsigned i = 0; i < c->options->peer_count; i++)
        if (c->options->peers[i].id != c->options->id)
            return true;
    return false;
}

/* The settings do not name remote members, and one of them may be the leader now, after a recovery. */
void admission_begin(struct cluster *c)
{
    const struct cluster_peer *members = NULL;
    unsigned count = 0;
    struct why why;
    struct arena a;

    arena_init(&a);
    if (roster_read(&a, c->options, &members, &count, &why) == OK)
        for (unsigned i = 0; i < count && i < MOST_MEMBERS; i++)
            c->former_members[i] = members[i].id;
    arena_release(&a);
}

static bool was_member(const struct cluster *c, int id)
{
    for (unsigned i = 0; i < MOST_MEMBERS; i++)
        if (c->former_members[i] == id)
            return true;
    return false;
}

/* Index of the log entry with the configuration that this node uses. */
uint64_t admission_index(const struct cluster *c)
{
    const struct raft *r = &c->raft;
    if (!c->running)
        return 0;
    if (r->configuration_uncommitted_index)
        return r->configuration_uncommitted_index;
#ifndef RAFT_VERSION_MINOR
    return r->configuration_index;
#else /* libraft 0.17 and later */
    return r->configuration_committed_index;
#endif
}

/* Is `id` a member by our own configuration or, before there is one, by our settings? If the
 * settings name no other node, every node with a valid certificate is accepted. The settings also
 * count while the log is behind the replica: its configuration is then one of long ago. */
static bool known_here(struct cluster *c, int id)
{
    if (c->running && node_is_member(c, id, NULL))
        return true;
    if (c->running && c->raft.configuration.n > 0 && !history_log_is_behind(c))
        return false;
    return configured(c, id) || was_member(c, id) || !others_configured(c);
}

bool admission_excludes(struct cluster *c, int id)
{
    return meta_excluded(c->reader, id);
}

bool admission_welcome(struct cluster *c, int id)
{
    const struct peer *p = peer_find(c, id);
    return (configured(c, id) || (p && p->is_rejoining) || member_is_remote(c, id)) &&
           !admission_excludes(c, id);
}

/* Is `id` a member by the newest configuration that we know? It may come from another member's
 * HELLO: a node that was down while members changed does not know its new leader otherwise. */
bool admission_member(struct cluster *c, int id)
{
    uint64_t newest = admission_index(c);
    bool member = known_here(c, id);
    for (unsigned i = 0; i < MOST_MEMBERS; i++) {
        const struct peer *p = &c->peers[i];
        if (p->id && p->greeted && p->hello.member && p->hello.configuration_index > newest &&
            known_here(c, p->id)) {
            newest = p->hello.configuration_index;
            member = hello_names(&p->hello, id);
        }
    }
    return member;
}

/* Its log is of no use here, whatever its term. The oldest releases, which send no version, do not count. */
static bool has_missed_recovery(const struct cluster *c, const struct peer *p)
{
    return p && p->hello.member && *p->hello.version && p->hello.recoveries < c->recoveries;
}

/* Any node may ask to join. All other frames must come from members. */
bool admission_allows(struct cluster *c, int from, enum frame_type type)
{
    return type == FRAME_JOIN || (admission_member(c, from) && !has_missed_recovery(c, peer_find(c, from)));
}

/* Closes the connections of removed nodes, and stops dialling them. */
static void shut_out(struct cluster *c)
{
    for (unsigned i = 0; i < MOST_MEMBERS; i++) {
        struct peer *p = &c->peers[i];
        if (!p->id || p->id == c->options->id)
            continue;
        bool excluded = !admission_member(c, p->id) && admission_excludes(c, p->id);
        if (excluded && !p->excluded)
            log_info("cluster", "node %d was removed from the cluster; closing its connections", p->id);
        p->excluded = excluded;
        if (excluded)
            link_close_peer(c, p);
    }
}

static void forget_rejoined(struct cluster *c)
{
    for (struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++) {
        if (peer_is_voter(c, p))
            p->was_member_us = clock_mono_us();
        if (p->excluded || (peer_is_voter(c, p) && p->hello.member && !p->hello.diverged))
            p->is_rejoining = false;
    }
}

void admission_step(struct cluster *c)
{
    shut_out(c);
    forget_rejoined(c);
    if (c->greeted_index != admission_index(c) || c->greeted_leading != c->leader) {
        c->greeted_index = admission_index(c);
        c->greeted_leading = c->leader;
        link_greet_all(c);
    }
}

bool admission_refuse(struct cluster *c, struct peer *p, const char *address, bool is_remote)
{
    return refuse_peer(c, p, LOG_WARN,
                       "node %d (%s) wants to join%s; to admit it, run 'pantera cluster add %d %s%s'", p->id,
                       address, admission_excludes(c, p->id) ? ", but was removed" : "", p->id, address,
                       is_remote ? " --remote" : "");
}

/* May this node join without an operator's command? Yes, if our settings name it or it is
 * a member that has lost its data, and nobody removed it. */
bool admission_may_join(struct cluster *c, struct peer *p, const char *address)
{
    if (admission_welcome(c, p->id))
        return true;
    admission_refuse(c, p, address, p->hello.is_remote);
    refusal_send(c, p);
    return false;
}

/* --- the operator's decision is stored in the replica before the configuration changes --- */

struct errand {
    struct proposal proposal;
    struct cluster *cluster;
    struct proposal *command;
    bool add;
    int id;
    char address[128];
};

static void on_recorded(struct proposal *done)
{
    struct errand *e = container_of(done, struct errand, proposal);
    struct cluster *c = e->cluster;
    json_decref(done->result);
    c->change_busy = false;
    if (done->err && done->err != ERR_NOT_LEADER)
        proposal_finish(c, e->command, done->err, &done->why, NULL, 0);
    else if (done->err || !c->leader || c->stopping || handover_is_under_way(c))
        forward_to_next_leader(c, e->command);
    else if (e->add)
        members_change(c, true, e->id, e->address, e->command);
    else
        removal_await(c, e->id, e->command);
    free(e);
}

void admission_record(struct cluster *c, bool add, int id, const char *address, struct proposal *command)
{
    struct errand *e = calloc(1, sizeof *e);
    check(e != NULL);
    *e = (struct errand){ .cluster = c, .command = command, .add = add, .id = id };
    snprintf(e->address, sizeof e->address, "%s", address ? address : "");
    e->proposal = (struct proposal){ .op = add ? "member.admit" : "member.exclude",
                                     .args = json_incref(command->args),
                                     .home = &c->loop,
                                     .on_done = on_recorded };
    c->change_busy = true;
    cluster_propose(c, &e->proposal);
}
