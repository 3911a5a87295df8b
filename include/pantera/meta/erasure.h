/* SPDX-License-Identifier: Apache-2.0 */
/* Erases the traces of purged rows, such as a package's description, from each node's disk (ADR 0045).
 * What:  a deleted row stays in the Raft log, in the write-ahead log and in the full-text index until other
 *        writes displace it. So a purge wants an *erasure*, and the leader orders one for all purges of a
 *        grace period. Each node then shortens its Raft log (cluster/compaction.c), and erases the rest.
 * Op:    erasure.order {}: raises the generation that every node must reach. */
#ifndef PANTERA_META_ERASURE_H
#define PANTERA_META_ERASURE_H

#include "pantera/meta.h"

/* The time of the first purge that no order covers yet, or 0. */
int64_t erasure_wanted_ms(struct meta_reader *r);

/* --- on the writer's thread, between batches --- */

/* The generation that this replica has yet to reach, or 0. */
int64_t meta_erasure_pending(struct meta *m);
/* Does a bounded part of the replica's erasure. After the last part, the replica has this generation. */
void meta_erasure_step(struct meta *m, int64_t generation);

#endif
