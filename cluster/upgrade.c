/* SPDX-License-Identifier: Apache-2.0 */
/* The version of the cluster: when it rises, and what is refused until then (ADR 0020).
 *
 * The version is the schema of the replica. Each node says in its HELLO which schema its program knows. The
 * leader migrates as far as no obstacle forbids:
 *
 *   older      a node's program does not know the schema
 *   away       a node is not connected, and may come back with an older program
 *   node hold  a node was started with a hold, and the operator has not finalized this schema
 *   hold       the operator has stored a hold in the replica
 *
 * Every node gets all HELLOs and has the replica, so every node can name the obstacles. Once there are
 * none, the leader waits for a backup (upgrade_backup.c). */
#include <stdio.h>
#include <string.h>

#include "cluster/internal.h"
#include "pantera/base/json.h"
#include "pantera/meta/addition.h"
#include "pantera/meta/upgrade.h"

enum obstacle_kind { OBSTACLE_OLDER, OBSTACLE_AWAY, OBSTACLE_NODE_HOLD, OBSTACLE_HOLD };

struct obstacle {
    enum obstacle_kind kind;
    int node;   /* 0: none */
    int allows; /* the newest schema that is possible in spite of it */
};

struct obstacles {
    int target, newest_node; /* the newest schema that a node knows, and that node */
    unsigned count;
    struct obstacle all[MOST_MEMBERS + 2];
};

enum { REASON_BYTES = 128 };

/* True if an upgrade must wait for the node `id`. That includes every node that can join without the
 * operator's command, because a member that returns with an empty folder briefly leaves raft's
 * configuration. */
bool upgrade_counts_node(struct cluster *c, int id)
{
    if (node_is_member(c, id, NULL))
        return true;
    return !c->alone && admission_welcome(c, id);
}

const char *upgrade_node_version(struct cluster *c, int id)
{
    const struct peer *p = peer_find(c, id);

    if (id == c->options->id)
        return PANTERA_VERSION;
    return p && *p->hello.version ? p->hello.version : NULL;
}

/* --- obstacles --- */

static void obstacle_add(struct obstacles *found, enum obstacle_kind kind, int node, int allows)
{
    found->all[found->count++] = (struct obstacle){ .kind = kind, .node = node, .allows = allows };
}

static bool peer_counts(struct cluster *c, const struct peer *p)
{
    return p->id && p->id != c->options->id && upgrade_counts_node(c, p->id);
}

static void target_find(struct cluster *c, struct obstacles *found)
{
    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++)
        if (p->hello.schema_known > found->target && peer_counts(c, p)) {
            found->target = p->hello.schema_known;
            found->newest_node = p->id;
        }
}

/* Below the floor, the cluster could not serve the command that removes a lost node, so it does not wait for
 * one. It does wait for a node that is up but was rejected for its age, whose operator may want to go back.
 * A new cluster waits for all its nodes, because it may then migrate further. */
static int away_allows(const struct peer *p, int schema)
{
    return !p->up && schema > 0 && schema < SCHEMA_FLOOR ? SCHEMA_FLOOR : schema;
}

/* Nodes come before holds, because the operator must see to them first. */
static void obstacles_find(struct cluster *c, struct obstacles *ret)
{
    struct upgrade_decision decision = meta_upgrade_decision(c->reader);
    int schema = c->replica.schema, holding_node = c->options->upgrade_hold ? c->options->id : 0;

    *ret = (struct obstacles){ .target = meta_schema_known(), .newest_node = c->options->id };
    if (!c->running)
        return;
    members_note_peers(c);
    target_find(c, ret);
    if (meta_schema_known() < ret->target)
        obstacle_add(ret, OBSTACLE_OLDER, c->options->id, meta_schema_known());
    for (const struct peer *p = c->peers; p < c->peers + MOST_MEMBERS; p++) {
        if (!peer_counts(c, p))
            continue;
        if (!p->greeted || !p->up)
            obstacle_add(ret, OBSTACLE_AWAY, p->id, away_allows(p, schema));
        else if (p->hello.schema_known < ret->target)
            obstacle_add(ret, OBSTACLE_OLDER, p->id, p->hello.schema_known);
        if (p->hello.upgrade_hold && !holding_node)
            holding_node = p->id;
    }
    if (decision.hold)
        obstacle_add(ret, OBSTACLE_HOLD, 0, schema);
    else if (holding_node && decision.in_use)
        obstacle_add(ret, OBSTACLE_NODE_HOLD, holding_node, decision.finalized);
}

static const char *obstacle_text(struct cluster *c, const struct obstacle *o, char ret[REASON_BYTES])
{
    const char *version = upgrade_node_version(c, o->node);

    switch (o->kind) {
    case OBSTACLE_OLDER:
        snprintf(ret, REASON_BYTES, "node %d still runs %s (schema %d): upgrade it", o->node,
                 version ? version : "an older program", o->allows);
        break;
    case OBSTACLE_AWAY:
        if (node_leader(c))
            snprintf(ret, REASON_BYTES,
                     "node %d is unreachable: start it, or run `pantera cluster remove %d`", o->node,
                     o->node);
        else /* a removal needs a majority */
            snprintf(ret, REASON_BYTES, "node %d is unreachable: start it", o->node);
        break;
    case OBSTACLE_NODE_HOLD:
        snprintf(ret, REASON_BYTES,
                 "node %d has put the upgrade on hold (PANTERA_NODE_UPGRADE_HOLD): run `pantera cluster "
                 "upgrade finalize`",
                 o->node);
        break;
    case OBSTACLE_HOLD:
        snprintf(ret, REASON_BYTES,
                 "an operator has set a hold on the upgrade: run `pantera cluster upgrade finalize` to "
                 "finish upgrading");
        break;
    }
    return ret;
}

/* --- migrating --- */

static int schema_allowed(struct cluster *c)
{
    struct obstacles found;
    int allowed = meta_schema_known();

    obstacles_find(c, &found);
    for (unsigned i = 0; i < found.count; i++)
        if (found.all[i].allows < allowed)
            allowed = found.all[i].allows;
    if (allowed > c->replica.schema)
        return upgrade_backup_allows(c, allowed);
    upgrade_backup_forget(c);
    return allowed;
}

/* The first migration closes the way back, so the leader goes on to its target even if a node leaves. */
bool upgrade_is_due(struct cluster *c)
{
    int schema = c->replica.schema;

    if (schema >= meta_schema_known())
        upgrade_backup_forget(c);
    if (schema >= meta_schema_known() || !guard_own_applied(&c->guard))
        return false;
    if (schema == SCHEMA_FLOOR && c->replica.is_below_floor) /* floor.c finishes the rewrites first */
        return false;
    if (schema >= c->migrating_to && writer_is_free(c)) /* a write under way may change the decision */
        c->migrating_to = schema_allowed(c);
    return schema < c->migrating_to;
}

/* --- refusing --- */

enum err upgrade_refuses(struct cluster *c, const char *op, const json_t *args, struct why *why)
{
    struct obstacles found;
    char feature[ADDITION_TEXT_BYTES], reason[REASON_BYTES];

    if (c->replica.schema >= meta_schema_known())
        return OK;
    const struct addition *addition = addition_find(op, args);
    if (!addition)
        return OK;
    obstacles_find(c, &found);
    for (unsigned i = 0; i < found.count; i++)
        if (found.all[i].allows < meta_schema_known())
            return fail(why, ERR_UNAVAILABLE, "%s needs cluster version " PANTERA_VERSION ", but %s",
                        addition_text(addition, feature), obstacle_text(c, &found.all[i], reason));
    if (c->upgrade_backup.state != UPGRADE_BACKUP_IDLE)
        return fail(why, ERR_UNAVAILABLE,
                    "%s needs cluster version " PANTERA_VERSION
                    ", but the upgrade is waiting for its backup: see `pantera cluster status`",
                    addition_text(addition, feature));
    return OK; /* the leader migrates before it runs the next operation */
}

/* --- the status --- */

json_t *upgrade_status(struct cluster *c)
{
    static const char *const kinds[] = { [OBSTACLE_OLDER] = "older",
                                         [OBSTACLE_AWAY] = "away",
                                         [OBSTACLE_NODE_HOLD] = "hold",
                                         [OBSTACLE_HOLD] = "hold" };
    struct obstacles found;
    char reason[REASON_BYTES], problem[UPGRADE_REASON_BYTES];
    json_t *waits_for = json_array();
    int schema = c->replica.schema;
    bool hold = false, waits_for_node = false;

    obstacles_find(c, &found);
    for (const struct obstacle *o = found.all; o < found.all + found.count; o++) {
        bool is_hold = o->kind == OBSTACLE_HOLD || o->kind == OBSTACLE_NODE_HOLD;
        hold = hold || is_hold;
        if (schema >= found.target || o->allows >= found.target)
            continue;
        waits_for_node = waits_for_node || !is_hold;
        json_t *item =
            json_pack("{s:s, s:s}", "kind", kinds[o->kind], "message", obstacle_text(c, o, reason));
        if (o->node)
            json_object_set_new(item, "node", json_integer(o->node));
        json_array_append_new(waits_for, item);
    }
    bool backup_fails = upgrade_backup_problem(c, problem);
    if (backup_fails)
        json_array_append_new(waits_for, json_pack("{s:s, s:o}", "kind", "backup", "message",
                                                   json_text_foreign(problem, strlen(problem))));

    const char *state = "migrating";
    if (schema >= found.target)
        state = "done";
    else if (waits_for_node || backup_fails)
        state = "waiting";
    else if (json_array_size(waits_for))
        state = "held";
    return json_pack("{s:s, s:b, s:s*, s:i, s:o}", "state", state, "hold", hold, "target_version",
                     upgrade_node_version(c, found.newest_node), "target_schema", found.target, "waits_for",
                     waits_for);
}
