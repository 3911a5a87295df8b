/* SPDX-License-Identifier: Apache-2.0 */
/* What the leader needs to know to put operations into batches (ADR 0027).
 * What:    the flags of ops.def, and the budget of a batch.
 * Not:     the order of the waiting operations (cluster/batch.c).
 * Threads: meta_op_flags is for any thread, meta_batch_is_spent for the owner of `struct meta`. */
#ifndef PANTERA_META_BATCH_H
#define PANTERA_META_BATCH_H

#include "pantera/meta.h"

enum op_flag {
    /* One step of long work. It gets a batch of its own, and yields to other writes. The argument
     * `"background": true` gives this flag to any operation. */
    OP_BACKGROUND = 1 << 0,
    /* It runs even if a member's disk is full, because it deletes, ends access, or is a small write that a
     * deletion needs. */
    OP_FREES_SPACE = 1 << 1,
    OP_MAY_GATHER = 1 << 2, /* It may wait a moment for other uploads (ADR 0018). */
    /* It only divides work among the nodes, so its result need not wait for remote members. */
    OP_AMONG_NODES = 1 << 3,
    /* A leader proposes it while it holds back other membership changes. The next leader would not hold them
     * back, so the operation is never forwarded, and ends with NOT_LEADER instead. */
    OP_LEADER_ONLY = 1 << 4,
};
unsigned meta_op_flags(const char *op, const json_t *args);

/* True if the open batch has used its rows, bytes or time, so further operations belong into the next one. */
bool meta_batch_is_spent(const struct meta *m);

#endif
