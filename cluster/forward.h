/* SPDX-License-Identifier: Apache-2.0 */
/* This node's attempts to have the leader run an operation (ADR 0037).
 * What:    forward.c sends them and waits for the answers. receipt.c finds out what happened without one.
 * Threads: the cluster thread, except where a function says otherwise. */
#ifndef CLUSTER_FORWARD_H
#define CLUSTER_FORWARD_H

#include <raft.h>

#include "pantera/base/buf.h"
#include "pantera/cluster.h"

/*   SENT ──the leader answers──→ ANSWERED ──this replica has applied `index`──→ finished
 *     └──the answer is lost──→ IN_DOUBT ──a barrier passes──→ SETTLED ──the same──→ finished or repeated */
enum forward_state { FORWARD_SENT, FORWARD_ANSWERED, FORWARD_IN_DOUBT, FORWARD_SETTLED };

enum receipt_state {
    RECEIPT_NONE, /* No entry that this node has applied contains the attempt. */
    RECEIPT_FOUND,
    RECEIPT_UNRELIABLE, /* The leader issues none, or the result was too large. */
};

struct forward {
    struct forward *next;
    struct proposal *proposal; /* its attempt_id identifies this attempt */
    int to;
    raft_term term; /* in which `to` led when we sent it */
    enum forward_state state;
    enum err err;
    struct why why;
    json_t *result;
    uint64_t index;
    enum receipt_state receipt;
    char *receipt_result; /* as JSON; NULL: the operation had no result */
};

/* forward.c */
struct forward *forward_find(struct cluster *c, uint64_t attempt_id);
/* This node has run its own operation as the leader, and could not see it through. `is_committed`: raft has
 * committed its entry, with this result. Borrows the result. */
void forward_own_in_doubt(struct cluster *c, struct proposal *p, bool is_committed, const json_t *result);
void forward_settle(struct cluster *c, struct forward *f, const struct proposal *barrier); /* it has ended */
void forward_stop(struct cluster *c); /* raft is closed: ends the attempts that wait for this replica */

/* receipt.c */
/* Any thread. Returns false if the entry has no room for further receipts. */
bool receipt_append(struct buf *receipts, uint64_t attempt_id, const json_t *result);
/* Call it for each committed entry, when this replica has applied it. */
void receipts_collect(struct cluster *c, const void *receipts, size_t size);
/* Moves `f` to IN_DOUBT, and calls forward_settle later. False: its outcome cannot be determined. */
bool receipt_await(struct cluster *c, struct forward *f);
/* On the leader, before `p` runs: if it is a barrier, the attempt that it asks about must not run later. */
void receipt_barrier_admit(struct cluster *c, const struct proposal *p);

#endif
