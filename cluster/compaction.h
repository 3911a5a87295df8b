/* SPDX-License-Identifier: Apache-2.0 */
/* The state of this node's erasure (compaction.c). */
#ifndef CLUSTER_COMPACTION_H
#define CLUSTER_COMPACTION_H

#include <stdint.h>

struct cluster;

enum compaction_state {
    COMPACTION_IDLE,
    COMPACTION_CLOSING,  /* waits for a snapshot that closes the segments with the old entries */
    COMPACTION_WAITING,  /* until the backup and the other members have those entries */
    COMPACTION_DROPPING, /* waits for a snapshot that deletes those segments */
    COMPACTION_ERASING,  /* the writer erases the replica */
};

struct compaction {
    enum compaction_state state;
    int64_t generation;        /* of the erasure that is under way */
    uint64_t snapshots_before; /* so many snapshots had begun before this state */
    uint64_t closed_index;     /* the closed segments end here, or earlier */
    int64_t closed_ms;         /* wall clock */
    unsigned trailing;         /* the entries that the second snapshot keeps */
    uint64_t next_entry_ms;    /* a leader appends its next empty entry at this time, ... */
    uint64_t entries_until_ms; /* ... and its last one at this time */
};

void compaction_step(struct cluster *c); /* at each tick, after the usual bounds of the log are set */
void compaction_snapshot_stored(struct cluster *c);
/* The generation for meta_erasure_step, or 0 while the writer has nothing to erase. */
int64_t compaction_erasable(const struct cluster *c);

#endif
