/* SPDX-License-Identifier: Apache-2.0 */
/* cluster/durations.h: how long promises and leases last that were not made under this node's present
 * settings. Part of cluster/internal.h. */
#ifndef CLUSTER_DURATIONS_H
#define CLUSTER_DURATIONS_H

#include <stdint.h>

#include "pantera/base/loop.h"

struct cluster;

enum { DURATION_MAX_MS = 60000 }; /* the limit of election_ms and lease_ms */

struct durations {
    unsigned promise_ms, lease_ms;
};

struct known_durations {
    struct durations longest; /* of this node's promises, and of any leader's leases, that may still run */
    uint64_t term_began_us;   /* The leaders of earlier terms have granted nothing since then. */
    struct durations stored;  /* The file has at least these. */
    bool is_file_missing, is_writing;
    uint64_t retry_at_ms;
    /* These belong to the work while is_writing is set. */
    struct work work;
    struct durations writing;
    int error;
};

/* The rates of two clocks may differ by 1 %. */
static inline uint64_t at_least_us(unsigned ms)
{
    return (uint64_t)ms * 990;
}
static inline uint64_t at_most_us(unsigned ms)
{
    return (uint64_t)ms * 1010;
}

void durations_load(struct cluster *c); /* blocks */
void durations_step(struct cluster *c);
/* Notes the length of the present leader's leases. A longer one stays until those leases have ended. */
void durations_note_lease(struct cluster *c, unsigned lease_ms);
/* Would this node still know of its promises, and of leases of this length, after a restart? */
bool durations_are_stored(const struct cluster *c, unsigned lease_ms);

#endif
