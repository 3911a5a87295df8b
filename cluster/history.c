/* SPDX-License-Identifier: Apache-2.0 */
/* Does this node's data belong to the cluster's history? A folder that was restored from a backup
 * may hold an older state, or changes that the cluster has never seen. These rules keep such a node
 * from doing harm:
 *
 *   1. The node serves nothing until its replica has matched the leader's. It reports the index of
 *      its last change and a hash chain over all entries up to it, and the leader compares them
 *      (agreement.c). Both are stored in the transaction of the change (storage/meta).
 *   2. The node votes for no candidate whose log ends before an entry that it or another member has
 *      applied. Such an entry is committed, and only voters that have forgotten it could help that
 *      candidate to win.
 *   3. The node gives way if it meets a working leader that has not applied an entry which this node
 *      had when it started. Without this rule the node could win an election with its longer log, and
 *      the others would lose what they have acknowledged since.
 *   4. If the replica does not match, the node keeps it under another name, gives up its vote, and
 *      joins again with an empty folder. Until the leader has removed it from the configuration,
 *      the node still stores the log: otherwise a cluster of three with two such nodes would have no
 *      leader, and could not be repaired.
 *   5. A folder from the time when the node was the only member makes it lead alone. It joins again with an
 *      empty folder as soon as it meets the real leader, and the others do not give way to it.
 *   6. The node does not lead while its log ends before its replica. It gets the log from the beginning
 *      after it has joined, so the first node of a cluster believes for a moment that it is the only one. */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/meta/scrub.h"

enum { VOTE_WARN_EVERY_S = 10 };

/* --- rule 4 --- */

void history_diverged(struct cluster *c, const char *reason)
{
    log_error("cluster", "this node's data has diverged from the cluster's history: %s", reason);
    if (c->alone)
        log_fatal("cluster", "'%s' contains a replica and a log from different points in time. %s",
                  c->options->data_dir, meta_damage_advice());
    folder_must_mark(c->options, META_DIVERGED);
    node_restart("to fetch a copy of the database from another node");
}

/* Starts over as a new node: the leader has removed this one, or does so when it asks to join. */
void history_leave(struct cluster *c)
{
    folder_must_mark(c->options, "rejoin");
    node_restart("with an empty folder");
}

void history_drop_log(const struct cluster *c)
{
    char path[4096], file[4400];
    folder_drop(c->options, SNAPSHOT_INDEX_FILE);
    folder_path(c->options, "raft", path);
    DIR *dir = opendir(path);
    for (struct dirent *e; dir && (e = readdir(dir));) {
        snprintf(file, sizeof file, "%s/%s", path, e->d_name);
        if (e->d_name[0] != '.' && unlink(file))
            log_fatal("cluster", "cannot remove '%s': %s", file, strerror(errno));
    }
    if (dir)
        closedir(dir);
}

bool history_has_left(const struct cluster_options *o)
{
    if (!folder_has(o, LEFT_FILE) || folder_has(o, "node.json"))
        return false;
    return folder_has(o, ASIDE_FILE) || !folder_replica_is_blank(o, META_FILE); /* new_log.c moves it back */
}

/* Runs before the replica is opened. After a crash all steps are repeated, so the
 * marker is removed last. */
void history_begin(struct cluster *c)
{
    if (folder_has(c->options, "rejoin")) {
        folder_rename(c->options, "node.json", LEFT_FILE);
        folder_move_replica(c->options, META_FILE, ASIDE_FILE);
        history_drop_log(c);
        folder_drop(c->options, "resync");
        folder_drop(c->options, META_DIVERGED);
        folder_drop(c->options, "rejoin");
        log_warn("cluster",
                 "the old replica is kept as '%s/" ASIDE_FILE
                 "', because it may contain changes that the cluster lacks; delete it once you are sure that "
                 "nothing is missing",
                 c->options->data_dir);
    }
    /* HELLO tells the name, so that empty nodes found no new cluster beside the old one's last replica. */
    if (history_has_left(c->options))
        identity_peek(c->options, c->cluster_id);
    else if (folder_has(c->options, "node.json"))
        folder_drop(c->options, LEFT_FILE);
    c->diverged = !c->alone && folder_has(c->options, META_DIVERGED);
}

/* --- rule 1 --- */

/* Checks an entry that the replica holds already: raft repeats entries after a start. */
void history_repeated(struct cluster *c, uint64_t index, uint64_t batch_id)
{
    struct meta_history own = c->replica.history;
    char text[160];
    if (!batch_is_ours(c, batch_id) && (index != own.index || batch_id == own.batch_id))
        return;
    snprintf(text, sizeof text,
             "this node's replica ends at entry %llu, and does not match entry %llu of the Raft log",
             (unsigned long long)own.index, (unsigned long long)index);
    history_diverged(c, text);
}

/* --- rules 3 and 5 --- */

/* While we are the only member, another node can lead our term or a later one only with a vote or a
 * configuration that we have forgotten. */
static bool has_outgrown_us(struct cluster *c, const struct hello *h)
{
    return c->leader && c->raft.configuration.n == 1 && h->leads && h->claim.term >= c->raft.current_term &&
           admission_welcome(c, h->id);
}

/* A leader applies an entry before any other member does. So a leader in charge has applied everything
 * that a member of its history can have had when it started, which was before this HELLO was sent. */
void history_greeted(struct cluster *c, const struct hello *h)
{
    char text[160];
    if (c->diverged || strcmp(h->cluster_id, c->cluster_id) != 0 || !hello_names(h, c->options->id))
        return;
    if (h->recoveries < c->recoveries) /* The peer decides (rival.c). */
        return;
    if (has_outgrown_us(c, h)) {
        log_error(
            "cluster",
            "this node's data is outdated: it was written before other nodes joined the cluster. Rejoining "
            "through the leader, node %d",
            h->id);
        history_leave(c);
    }
    if (!h->in_charge || h->claim.applied >= c->applied_at_start)
        return;
    snprintf(
        text, sizeof text,
        "this node has applied log entry %llu, but the leader, node %d, has only applied entries up to %llu",
        (unsigned long long)c->applied_at_start, h->id, (unsigned long long)h->claim.applied);
    history_diverged(c, text);
}

/* --- rule 6 --- */

bool history_log_is_behind(struct cluster *c)
{
    return c->raft.last_stored < c->replica.applied;
}

/* --- rule 2 --- */

/* The log may not have the last entry of a fetched replica yet. The node that sent the replica has also sent
 * the term of that entry. */
uint64_t history_term_of(struct cluster *c, uint64_t index)
{
    uint64_t term = guard_term_of(&c->guard, index);
    return !term && index == c->copied.index ? c->copied.term : term;
}

void history_claim(struct cluster *c, struct claim *ret)
{
    *ret = (struct claim){ 0 };
    if (!c->running || c->diverged)
        return;
    uint64_t replica = c->replica.applied, applied = node_applied(c);
    ret->term = c->raft.current_term;
    ret->applied = replica;
    ret->applied_term = history_term_of(c, replica);
    if (!ret->applied_term) { /* the folder has an early release's copy, which is ahead of the log */
        ret->applied = applied;
        ret->applied_term = guard_term_of(&c->guard, applied);
    }
}

static bool has_all(const struct raft_request_vote *rv, const struct claim *claim)
{
    return rv->last_log_term > claim->applied_term ||
           (rv->last_log_term == claim->applied_term && rv->last_log_index >= claim->applied);
}

/* A member that joins has forgotten its old log, and libraft compares the candidate only with the part of
 * the new log that has arrived. The replica is newer than everything that the member has forgotten. So the
 * candidate must have the replica's last entry, and a member that cannot check this does not vote. */
static bool has_our_replica(struct cluster *c, const struct raft_request_vote *rv)
{
    int role;
    struct claim own = { .applied = c->replica.applied };
    own.applied_term = history_term_of(c, own.applied);
    if (own.applied_term)
        return has_all(rv, &own);
    return !node_is_member(c, c->options->id, &role) || role == RAFT_VOTER;
}

/* Rule 2. Also refuses to vote in a term that another member already knew when it connected: this
 * node may have voted in that term and forgotten it. The candidate asks again in the next term. That is
 * why a pre-vote, which binds nobody, is not refused for its term: it repeats the same term for ever, so
 * members that all need each other would never have a leader again. */
bool history_may_vote(struct cluster *c, const struct raft_request_vote *rv)
{
    if (!has_our_replica(c, rv))
        return false;
    for (unsigned i = 0; i < MOST_MEMBERS; i++) {
        const struct peer *p = &c->peers[i];
        if (!p->id || p->id == (int)rv->candidate_id || !node_is_member(c, p->id, NULL))
            continue;
        if (!rv->pre_vote && rv->term <= p->hello.claim.term)
            return false;
        if (has_all(rv, &p->hello.claim))
            continue;
        if (clock_mono_us() >= c->vote_warned_us)
            log_warn("cluster",
                     "not voting for node %llu: its log ends at entry %llu, but node %d has applied entry "
                     "%llu, so acknowledged writes would be lost",
                     (unsigned long long)rv->candidate_id, (unsigned long long)rv->last_log_index, p->id,
                     (unsigned long long)p->hello.claim.applied);
        c->vote_warned_us = clock_mono_us() + VOTE_WARN_EVERY_S * 1000000u;
        return false;
    }
    return true;
}

bool history_may_lead(struct cluster *c)
{
    return !c->diverged && !history_log_is_behind(c);
}
