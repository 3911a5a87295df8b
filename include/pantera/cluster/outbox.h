/* SPDX-License-Identifier: Apache-2.0 */
/* The applied entries that the continuous backup has not stored yet. Every node keeps them, so a new leader
 * continues where the old one stopped. A full outbox drops its oldest entries: writes never wait.
 * Not:     the storage, and what is done about a gap (src/jobs/backup/continuous).
 * Threads: any. */
#ifndef PANTERA_CLUSTER_OUTBOX_H
#define PANTERA_CLUSTER_OUTBOX_H

#include "pantera/cluster.h"
#include "pantera/meta/replay.h"

/* An outbox keeps entries from the start, until it is told that nobody wants them. */
void outbox_want(struct cluster *c, bool wanted);

/* --- for the leader --- */

/* Gives the last change of this node's replica. */
void outbox_head(struct cluster *c, struct meta_history *ret);
/* Returns true if the outbox has exactly the entries that lead from `from` to this node's replica. */
bool outbox_continues(struct cluster *c, const struct meta_history *from);

struct shipment {
    struct log_entry **entries;
    size_t count, bytes;
    uint64_t urgent_index; /* This is the outbox's last entry that is more than bookkeeping, or 0. */
};
/* Lends the entries after `from` that a majority has applied, until they exceed `most_bytes`. Returns false,
 * and lends nothing, unless outbox_continues. */
bool outbox_lend(struct cluster *c, const struct meta_history *from, size_t most_bytes, struct shipment *ret);
void shipment_release(struct shipment *s);

/* --- how far the leader has come --- */

/* Frames carry these numbers, so new states go to the end. */
enum shipping_state {
    SHIPPING_OFF,
    SHIPPING_STARTING,
    SHIPPING_WORKS,
    SHIPPING_FAILING,
    SHIPPING_FOREIGN_LOG,
    SHIPPING_STATES
};
const char *shipping_state_name(enum shipping_state state);

struct shipping_report {
    enum shipping_state state;
    uint64_t index;          /* All nodes forget the entries up to this one. */
    int64_t unsafe_since_ms; /* Changes from this time on cannot be restored yet; 0 means that all can. */
    int64_t earliest_ms;     /* A restore can go back to this time; 0 means that there is no base. */
    struct why problem;
};
/* The leader passes its report on to all members. */
void outbox_report(struct cluster *c, const struct shipping_report *report);
/* Gives the last report, in which `unsafe_since_ms` also covers the entries that wait on this node. So the
 * lag grows even if the leader says nothing. */
void outbox_status(struct cluster *c, struct shipping_report *ret);
double shipping_lag_seconds(const struct shipping_report *report);

#endif
