/* SPDX-License-Identifier: Apache-2.0 */
/* Only the leader knows which members are slow, have an unstable link, or hold a lease. So a follower asks
 * the leader for the status, and reports its own view only if no leader answers. A member without a lease
 * asks the same question, to log the reason.
 *
 *   for a client   status_command → query_send → on_answered → command_answer
 *   for the log    status_step    → query_send → on_answered → exclusion_log
 *
 * The question is an ordinary forwarded command, so it passes
 * through status_command itself, on this node and then on the leader. */
#include "cluster/status.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"

enum {
    ANSWER_WITHIN_MS = 1000, /* plus the round trip */
    ASK_EVERY_US = 3000000,
};

struct status_query {
    struct proposal proposal;
    struct proposal *command; /* waits for the answer; NULL: the answer is for this node's log */
    int leader;
};

/* Returns NULL if there is no leader to ask. */
static struct peer *leader_to_ask(struct cluster *c)
{
    struct peer *leader = c->leader ? NULL : peer_find(c, node_leader(c));

    if (!leader || !leader->up || !leader->greeted)
        return NULL;
    return leader;
}

/* --- the leader's answer --- */

/* Takes the leader's `status`, which is NULL if none has arrived. Some fields describe this node. */
static void command_answer(struct cluster *c, struct proposal *command, json_t *status)
{
    if (!status)
        status = members_status(c);
    else
        json_object_update_new(status, json_pack("{s:s, s:i, s:I, s:b}", "view", "leader", "node",
                                                 c->options->id, "applied", (json_int_t)c->replica.applied,
                                                 "current", cluster_current(c)));
    proposal_finish(c, command, OK, NULL, status, 0);
}

/* Returns NULL if the leader has granted the member a lease. */
static const char *exclusion_reason(const json_t *member)
{
    if (json_flag_at(member, "lease"))
        return NULL;
    if (json_string_at(member, "problem"))
        return json_get_text(member, "problem");
    if (json_flag_at(member, "slow"))
        return "too slow";
    return json_string_at(member, "lost_storage") ? "storage is unreachable" : "still catching up";
}

static void exclusion_log(struct cluster *c, struct peer *leader, const json_t *status)
{
    struct link_record *link = &leader->link;
    const json_t *member;
    size_t i;

    json_array_foreach (json_object_get(status, "members"), i, member) {
        const char *reason = exclusion_reason(member);
        bool is_self = json_integer_value(json_object_get(member, "id")) == c->options->id;
        if (!is_self || !reason || strcmp(reason, link->logged_reason) == 0)
            continue;
        (void)snprintf(link->logged_reason, sizeof link->logged_reason, "%s", reason);
        log_warn("cluster",
                 "this node is not serving requests, because the leader (node %d) reports: %s. See `pantera "
                 "cluster status`",
                 leader->id, reason);
    }
}

static void on_answered(struct proposal *p)
{
    struct status_query *query = container_of(p, struct status_query, proposal);
    struct cluster *c = p->cluster;
    struct peer *leader = peer_find(c, query->leader);

    if (query->command) {
        command_answer(c, query->command, p->result);
    } else {
        if (leader && !cluster_current(c))
            exclusion_log(c, leader, p->result);
        json_decref(p->result);
    }
    free(query);
}

/* --- asking --- */

static void query_send(struct cluster *c, const struct peer *leader, struct proposal *command)
{
    const struct peer *self = peer_find(c, c->options->id);
    struct status_query *query = malloc(sizeof *query);
    unsigned round_trip_ms = self ? (unsigned)(self->round_trip_us / 1000) : 0;

    check(query != NULL);
    *query = (struct status_query){ .proposal = { .op = "cluster.status",
                                                  .args = json_object(),
                                                  .timeout_ms = ANSWER_WITHIN_MS + round_trip_ms,
                                                  .home = &c->loop,
                                                  .on_done = on_answered },
                                    .command = command,
                                    .leader = leader->id };
    cluster_propose(c, &query->proposal);
}

void status_command(struct cluster *c, struct proposal *command)
{
    const struct peer *leader = leader_to_ask(c);

    if (!c->leader && command->on_done == on_answered)
        batch_enqueue(c, command); /* our own query, which is forwarded like any operation */
    else if (leader && !forward_is_remote(command))
        query_send(c, leader, command);
    else
        proposal_finish(c, command, OK, NULL, members_status(c), 0);
}

void status_step(struct cluster *c)
{
    struct peer *leader = leader_to_ask(c);
    uint64_t now = clock_mono_us();

    if (!leader || c->stopping)
        return;
    struct link_record *link = &leader->link;
    if (cluster_current(c) || !link->ask_at_us) {
        link->ask_at_us = now + ASK_EVERY_US;
        link->logged_reason[0] = '\0';
    } else if (now >= link->ask_at_us) {
        link->ask_at_us = now + ASK_EVERY_US;
        query_send(c, leader, NULL);
    }
}
