/* SPDX-License-Identifier: Apache-2.0 */
/* Members in other regions (remote.c), and the distance between any member and the leader (distance.c).
 * Threads: the cluster's. */
#ifndef CLUSTER_REMOTE_H
#define CLUSTER_REMOTE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "pantera/base/buf.h"

struct cluster;
struct peer;

/* --- remote.c --- */

struct link_record {
    /* What the leader remembers about the link to a remote member. */
    unsigned lapses;          /* recent leases that ran out while a write was waiting */
    uint64_t lapsed_us;       /* when the last of them ended */
    uint64_t timely_pong_us;  /* when the last PONG arrived in time */
    uint64_t steady_since_us; /* since when all of them have */
    bool is_unstable;
    /* What a member without a lease has asked its leader, and has logged (status.c). */
    uint64_t ask_at_us;
    char logged_reason[80];
};

/* Also true while the node joins, and has no role in raft's configuration yet. */
bool member_is_remote(struct cluster *c, int id);
bool peer_is_standby(struct cluster *c, const struct peer *p);
/* Returns false, and warns, if the node's settings contradict the role with which it was added. */
bool remote_role_matches(struct cluster *c, struct peer *p);
/* Call it when the write at `index`, which has waited since `since_us`, is acknowledged. */
void remote_lapses_note(struct cluster *c, uint64_t index, uint64_t since_us);
/* Call it for each PONG. Returns true if the link is too slow or too unstable for a lease. */
bool remote_link_is_unfit(struct cluster *c, struct peer *p, uint64_t round_trip_us);
void remote_describe(struct cluster *c, int id, json_t *member);
void remote_step(struct cluster *c);

/* --- distance.c --- */

void distance_measure(struct peer *p, uint64_t round_trip_us);
bool distance_allows_lease(const struct cluster *c, uint64_t round_trip_us);
/* Returns how much of the time that a member takes for a write is explained by the network. */
uint64_t distance_travel_us(const struct cluster *c, const struct peer *p);
/* The leader sends its measurements with each PING, so that every node can report them. */
void distances_write(const struct cluster *c, struct buf *b);
void distances_read(struct cluster *c, struct cursor *at);

#endif
