/* SPDX-License-Identifier: Apache-2.0 */
/* Membership. A node without a replica founds a cluster if it has the lowest id and all configured
 * peers say that they have no replica either. Otherwise it asks to join. The leader first removes
 * the node's id from the configuration, if it is there: a node with an empty log must not vote,
 * because it has forgotten entries. Then the leader adds the node as a spare and sends it the
 * cluster's key. The node fetches a copy of the replica, starts its raft, and becomes a voter or, if it
 * is remote, a standby. */
#include <stdlib.h>
#include <string.h>

#include "cluster/internal.h"
#include "cluster/status.h"
#include "pantera/base/clock.h"
#include "pantera/base/endpoint.h"
#include "pantera/base/log.h"

enum { JOIN_EVERY_MS = 300, PROMOTION_PAUSE_MS = 1000 };

/* --- changes, one at a time --- */

static void on_changed(struct raft_change *req, int status)
{
    struct cluster *c = req->data;
    struct proposal *p = c->change_for;
    c->change_busy = false;
    c->change_for = NULL;
    if (status)
        log_warn("cluster", "membership change: %s", raft_strerror(status));
    if (!p)
        return;
    struct why why = { "" };
    if (status)
        fail(&why, ERR_CONFLICT, "membership change failed: %s", raft_strerror(status));
    proposal_finish(c, p, status ? ERR_CONFLICT : OK, &why, status ? NULL : members_status(c), 0);
}

static bool started(struct cluster *c, int status, struct proposal *p, const char *what, int id)
{
    if (status == 0) {
        log_info("cluster", "%s member %d", what, id);
        c->change_busy = true;
        c->change_for = p;
        return true;
    }
    log_info("cluster", "%s member %d: %s", what, id, raft_strerror(status));
    if (p) {
        struct why why = { "" };
        bool unknown = status == RAFT_NOTFOUND || status == RAFT_BADID;
        enum err e = unknown ? ERR_NOT_FOUND : ERR_CONFLICT;
        fail(&why, e, "%s member %d: %s", what, id, raft_strerror(status));
        proposal_finish(c, p, e, &why, NULL, 0);
    }
    return false;
}

static void change_add(struct cluster *c, int id, const char *address, struct proposal *p)
{
    c->change.data = c;
    peer_add(c, id, ADDRESS_AGREED, address);
    started(c, guard_add(&c->guard, &c->change, (raft_id)id, address, on_changed), p, "adding", id);
}

static void change_remove(struct cluster *c, int id, struct proposal *p)
{
    c->change.data = c;
    started(c, guard_remove(&c->guard, &c->change, (raft_id)id, on_changed), p, "removing", id);
}

/* The voters that would have to carry the cluster without the member `id`. */
struct remaining {
    unsigned all, writing, keeping_up;
};

static struct remaining remaining_without(struct cluster *c, int id)
{
    struct remaining r = { .all = voters_count(c) - 1 };

    for (unsigned i = 0; i < c->raft.configuration.n; i++) {
        int voter = (int)c->raft.configuration.servers[i].id;
        if (voter == id || !voter_answers(c, voter))
            continue;
        r.writing += !voter_is_stalled(c, voter);
        r.keeping_up += voter_keeps_up(c, voter);
    }
    return r;
}

enum err members_refuse_removal(struct cluster *c, int id, struct why *why)
{
    const struct peer *p = peer_find(c, id);
    if (!p || !peer_is_voter(c, p))
        return OK;
    struct remaining r = remaining_without(c, id);
    if (2 * r.writing > r.all)
        return OK;
    return fail(
        why, ERR_CONFLICT,
        "without node %d, only %u of %u members would be available, and the cluster would lose quorum. First "
        "start or remove the members that `pantera cluster status` shows as unreachable or stalled",
        id, r.writing, r.all);
}

bool members_keep_up_without(struct cluster *c, int id)
{
    const struct peer *p = peer_find(c, id);

    if (!p || !peer_is_voter(c, p))
        return true;
    struct remaining r = remaining_without(c, id);
    return 2 * r.keeping_up > r.all;
}

/* Returns NULL if the node is not a member. */
static const char *member_address(const struct cluster *c, int id)
{
    for (unsigned i = 0; i < c->raft.configuration.n; i++)
        if (c->raft.configuration.servers[i].id == (raft_id)id)
            return c->raft.configuration.servers[i].address;
    return NULL;
}

bool member_has_joined(struct cluster *c, int id)
{
    int role;
    return node_is_member(c, id, &role) && role != RAFT_SPARE;
}

/* Answers a command that adds a member again, as operators do after an unknown outcome. */
static void addition_repeat(struct cluster *c, int id, const char *address, struct proposal *command)
{
    struct why why;

    if (strcmp(member_address(c, id), address) == 0) {
        proposal_finish(c, command, OK, NULL, members_status(c), 0);
        return;
    }
    fail(&why, ERR_CONFLICT, "node %d is already a member, at %s. To change its address, remove it first", id,
         member_address(c, id));
    proposal_finish(c, command, ERR_CONFLICT, &why, NULL, 0);
}

/* True if nothing is left to do for adding this node, although its promotion may still be under way. */
static bool addition_is_complete(struct cluster *c, int id)
{
    return member_address(c, id) && !c->raft.configuration_uncommitted_index && !admission_excludes(c, id) &&
           lease_leader_valid(c);
}

void members_change(struct cluster *c, bool add, int id, const char *address, struct proposal *command)
{
    if (!add)
        change_remove(c, id, command);
    else if (member_address(c, id))
        addition_repeat(c, id, address, command);
    else
        change_add(c, id, address, command);
}

bool members_may_change(struct cluster *c)
{
    return c->leader && !c->stopping && guard_own_applied(&c->guard) && !c->change_busy &&
           !handover_is_under_way(c);
}

/* A promotion needs seconds to fail. Without a pause, a member that cannot catch up would keep the leader
 * from making any other change. */
static void promotion_pause(struct peer *p)
{
    p->promote_at_us = clock_mono_us() + PROMOTION_PAUSE_MS * 1000;
}

static bool promotion_is_paused(const struct peer *p)
{
    return clock_mono_us() < p->promote_at_us;
}

static void on_promoted(struct raft_change *req, int status)
{
    struct cluster *c = req->data;
    struct peer *p = peer_find(c, c->promoted_id);

    if (status && p)
        promotion_pause(p);
    on_changed(req, status);
}

static void change_promote(struct cluster *c, struct peer *p)
{
    int role = member_is_remote(c, p->id) ? RAFT_STANDBY : RAFT_VOTER;

    c->change.data = c;
    c->promoted_id = p->id;
    int status = guard_assign(&c->guard, &c->change, (raft_id)p->id, role, on_promoted);
    if (!started(c, status, NULL, "promoting", p->id))
        promotion_pause(p);
}

/* --- joining, at the leader --- */

enum { REQUEST_DELAY_MAX_US = 5000000 };

static void join_ready(struct cluster *c, int id)
{
    struct buf b;
    buf_init(&b, 512);
    buf_blob(&b, c->cluster_id, strlen(c->cluster_id));
    const struct seal_key *key = cluster_seal_key(c);
    buf_blob(&b, key->id, strlen(key->id));
    buf_blob(&b, key->key, sizeof key->key);
    buf_u32(&b, c->recoveries);
    peer_send(c, id, FRAME_JOIN_READY, &b);
    buf_free(&b);
}

/* Is another node joining? They join one after the other, because a voter is missing until
 * each has caught up. */
static bool others_join(struct cluster *c, int id)
{
    const struct raft_configuration *conf = &c->raft.configuration;
    for (unsigned i = 0; i < conf->n; i++) {
        struct peer *p = peer_find(c, (int)conf->servers[i].id);
        if (conf->servers[i].role == RAFT_SPARE && p && p->id != id && p->up && !member_is_remote(c, p->id))
            return true;
    }
    return false;
}

bool members_join(struct cluster *c, int from, const void *data, size_t size)
{
    struct cursor at = cursor_of(data, size);
    size_t n;
    char address[128] = "";
    bool fresh = cursor_u8(&at);
    const char *said = cursor_blob(&at, &n);
    if (at.bad || n >= sizeof address)
        return false;
    memcpy(address, said, n);
    int role;
    struct peer *p = peer_find(c, from);
    bool member = c->running && node_is_member(c, from, &role);
    /* All members get this request, so the next leader also knows why the node has left the configuration.
     * The leader's removal can arrive a moment before the request. */
    bool was_member = p->was_member_us && clock_mono_us() - p->was_member_us < REQUEST_DELAY_MAX_US;
    if (fresh && (member || was_member))
        p->is_rejoining = true;
    if (!c->running || !members_may_change(c))
        return true; /* it asks again */
    if (!member && !admission_may_join(c, p, address))
        return true;
    if (!remote_role_matches(c, p))
        return true;
    if (fresh && member && role != RAFT_SPARE) {
        if (others_join(c, from) || !members_keep_up_without(c, from))
            return true;
        change_remove(c, from, NULL);
    } else if (fresh && !member) {
        change_add(c, from, address, NULL);
    } else if (fresh) {
        join_ready(c, from);
    } else if (member && role == RAFT_SPARE && !promotion_is_paused(p)) {
        change_promote(c, p);
    }
    return true;
}

/* --- joining, at the newcomer --- */

static void ask_to_join(struct cluster *c, bool fresh)
{
    uint64_t now = clock_mono_us();
    if (now < c->join_at_us)
        return;
    c->join_at_us = now + JOIN_EVERY_MS * 1000;
    struct buf b;
    buf_init(&b, 512);
    buf_u8(&b, fresh);
    buf_blob(&b, c->address, strlen(c->address));
    for (unsigned i = 0; i < MOST_MEMBERS; i++)
        if (c->peers[i].id && c->peers[i].up && c->peers[i].greeted && c->peers[i].hello.member)
            peer_send(c, c->peers[i].id, FRAME_JOIN, &b);
    buf_free(&b);
}

bool members_join_ready(struct cluster *c, int from, const void *data, size_t size)
{
    struct cursor at = cursor_of(data, size);
    size_t id_size, key_id_size, key_size;
    const char *id = cursor_blob(&at, &id_size), *key_id = cursor_blob(&at, &key_id_size),
               *key = cursor_blob(&at, &key_size);
    unsigned recoveries = cursor_u32(&at);
    struct key_list keys = { .count = 1 };
    if (at.bad || id_size >= sizeof c->cluster_id || key_id_size >= sizeof keys.keys->id ||
        key_size != sizeof keys.keys->key)
        return false;
    if (c->diverged || (c->log_is_damaged && strncmp(c->cluster_id, id, id_size) == 0))
        history_leave(c);
    if (c->running || c->resync || c->log_is_damaged)
        return true;
    memset(c->cluster_id, 0, sizeof c->cluster_id);
    c->recoveries = recoveries;
    memcpy(c->cluster_id, id, id_size);
    memcpy(keys.keys->id, key_id, key_id_size);
    memcpy(keys.keys->key, key, key_size);
    keys_use(c, &keys);
    log_info("cluster", "joining cluster %s through node %d", c->cluster_id, from);
    resync_ask(c);
    return true;
}

int members_peer_with_data(const struct cluster *c)
{
    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++)
        if (p->greeted && *p->hello.cluster_id)
            return p->id;
    return 0;
}

bool members_peer_leads(const struct cluster *c)
{
    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++)
        if (p->greeted && p->hello.leads)
            return true;
    return false;
}

static bool all_peers_are_new(struct cluster *c)
{
    for (unsigned i = 0; i < c->options->peer_count; i++) {
        struct peer *p = peer_find(c, c->options->peers[i].id);
        if (p->id == c->options->id)
            continue;
        if (p->id < c->options->id || !p->up || !p->greeted)
            return false;
    }
    return !members_peer_with_data(c);
}

void members_seek(struct cluster *c)
{
    if (c->resync || c->stopping || !c->seeking)
        return;
    bool member = false;
    for (unsigned i = 0; i < MOST_MEMBERS; i++)
        member =
            member || (c->peers[i].id && c->peers[i].up && c->peers[i].greeted && c->peers[i].hello.member);
    if (member && resync_marked(c)) {
        resync_ask(c);
    } else if (member) {
        ask_to_join(c, true);
    } else if (!resync_marked(c) && !c->log_is_damaged && !c->options->is_remote && all_peers_are_new(c) &&
               !history_has_left(c->options)) {
        identity_new(c);
        c->seeking = false;
        c->joined = true;
        log_info("cluster", "creating cluster %s", c->cluster_id);
        node_start_raft(c);
    }
}

/* --- every step --- */

/* Gives a running spare its role. Such a member has just received its replica, or it
 * was removed and added again with its old data folder, and does not know that it has to ask. */
static void promote_next(struct cluster *c)
{
    const struct raft_configuration *conf = &c->raft.configuration;
    if (!members_may_change(c))
        return;
    for (unsigned i = 0; i < conf->n; i++) {
        struct peer *p = peer_find(c, (int)conf->servers[i].id);
        if (conf->servers[i].role != RAFT_SPARE || !p || !p->up || !p->greeted || !p->hello.member ||
            p->hello.diverged || promotion_is_paused(p) || !remote_role_matches(c, p))
            continue;
        change_promote(c, p);
        return;
    }
}

void members_note_peers(struct cluster *c)
{
    const struct raft_configuration *conf = &c->raft.configuration;
    for (unsigned i = 0; i < conf->n; i++)
        peer_add(c, (int)conf->servers[i].id, ADDRESS_AGREED, conf->servers[i].address);
}

void members_step(struct cluster *c)
{
    members_note_peers(c);
    roster_step(c);
    remote_step(c);
    status_step(c);
    admission_step(c);
    removal_step(c);
    keys_step(c);
    promote_next(c);
    if (c->diverged) {
        ask_to_join(c, true);
    } else if (!c->joined) {
        if (member_has_joined(c, c->options->id))
            c->joined = true;
        else
            ask_to_join(c, false);
    }
}

/* --- the operator's commands --- */

static const char *role_name(int role)
{
    return role == RAFT_VOTER ? "voter" : role == RAFT_STANDBY ? "remote" : "spare";
}

json_t *members_status(struct cluster *c)
{
    const struct raft_configuration *conf = &c->raft.configuration;
    uint64_t now = clock_mono_us();
    json_t *members = json_array();
    for (unsigned i = 0; c->running && i < conf->n; i++) {
        int id = (int)conf->servers[i].id;
        bool self = id == c->options->id;
        struct peer *p = peer_find(c, id);
        json_t *m =
            json_pack("{s:i, s:s, s:s, s:b, s:b, s:s*}", "id", id, "address", conf->servers[i].address,
                      "role", role_name(conf->servers[i].role), "leader", id == node_leader(c), "reachable",
                      self || (p && p->up), "version", upgrade_node_version(c, id));
        if (c->leader) {
            json_object_set_new(m, "applied",
                                json_integer((json_int_t)(self ? node_applied(c)
                                                          : p  ? p->applied
                                                               : 0)));
            json_object_set_new(m, "slow", json_boolean(p && p->pace.slow));
            json_object_set_new(
                m, "lease",
                json_boolean(self ? lease_leader_valid(c) : p && p->confirmed && p->lease_until_us > now));
        }
        health_describe(c, id, m);
        remote_describe(c, id, m);
        dependencies_describe(c, id, m);
        size_t lower = 0; /* sorts by id, because raft lists members in the order in which they joined */
        for (unsigned j = 0; j < i; j++)
            lower += conf->servers[j].id < conf->servers[i].id;
        json_array_insert_new(members, lower, m);
    }
    return json_pack(
        "{s:s, s:i, s:i, s:I, s:I, s:i, s:b, s:o, s:s*, s:o, s:s*, s:s}", "cluster_id", c->cluster_id, "node",
        c->options->id, "leader", node_leader(c), "term", (json_int_t)(c->running ? c->raft.current_term : 0),
        "applied", (json_int_t)c->replica.applied, "schema", c->replica.schema, "current", cluster_current(c),
        "members", members, "version", release_for_schema(c->replica.schema), "upgrade", upgrade_status(c),
        "dispute", health_dispute(c) ? health_dispute(c) : refusal_between_members(c), "view",
        c->leader ? "leader" : "local");
}

void members_command(struct cluster *c, struct proposal *p)
{
    struct why why = { "" };
    struct endpoint endpoint;
    const char *command = p->op + sizeof "cluster." - 1;
    int id = (int)json_integer_value(json_object_get(p->args, "id"));
    const char *address = json_string_value(json_object_get(p->args, "address"));
    bool is_transfer = strcmp(command, "transfer") == 0;
    if (strcmp(command, "status") == 0) {
        status_command(c, p);
    } else if (strcmp(command, "recover") == 0) {
        recover_running(c, p);
    } else if (strcmp(command, "compare") == 0) {
        compare_command(c, p);
    } else if (!c->leader) {
        batch_enqueue(c, p); /* forwarded like any operation */
    } else if (is_transfer && lag_is_behind(progress_lag_us(c)) && !handover_is_under_way(c)) {
        handover_command(c, id, p); /* no other change could end */
    } else if (!guard_own_applied(&c->guard)) {
        batch_enqueue(c, p); /* until this new leader is ready */
    } else if (strcmp(command, "add") == 0 && member_address(c, id) &&
               member_is_remote(c, id) != json_is_true(json_object_get(p->args, "is_remote"))) {
        fail(&why, ERR_CONFLICT, "node %d is already a member, with another role. Remove it first", id);
        proposal_finish(c, p, ERR_CONFLICT, &why, NULL, 0);
    } else if (strcmp(command, "add") == 0 && address && addition_is_complete(c, id)) {
        addition_repeat(c, id, address, p);
    } else if (!members_may_change(c) || c->removal.command) {
        fail(&why, ERR_CONFLICT, "another membership change is in progress");
        proposal_finish(c, p, ERR_CONFLICT, &why, NULL, 0);
    } else if (strcmp(command, "add") == 0 && id > 0 && address && endpoint_parse(address, &endpoint) &&
               strlen(address) < sizeof c->address) {
        admission_record(c, true, id, address, p);
    } else if (strcmp(command, "remove") == 0 && id > 0) {
        if (id == c->options->id) {
            fail(&why, ERR_CONFLICT, "node %d is the leader; transfer leadership first", id);
            proposal_finish(c, p, ERR_CONFLICT, &why, NULL, 0);
        } else if (!upgrade_counts_node(c, id)) {
            proposal_finish(c, p, fail(&why, ERR_NOT_FOUND, "node %d is not a member", id), &why, NULL, 0);
        } else if (members_refuse_removal(c, id, &why)) {
            proposal_finish(c, p, ERR_CONFLICT, &why, NULL, 0);
        } else {
            admission_record(c, false, id, NULL, p);
        }
    } else if (strcmp(command, "rotate_key") == 0) {
        keys_rotate(c, p);
    } else if (is_transfer) {
        handover_command(c, id, p);
    } else {
        fail(&why, ERR_BAD_REQUEST, "%s: unknown command or invalid arguments", command);
        proposal_finish(c, p, ERR_BAD_REQUEST, &why, NULL, 0);
    }
}
