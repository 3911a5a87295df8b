/* SPDX-License-Identifier: Apache-2.0 */
/* The processors and the memory that this node may use, and how the memory is divided (docs/adr/0022).
 * Not here: the threads (work.h); the limits of a single input (budget.h).
 * Threads:  call resources_set before other threads start; the rest from any. */
#ifndef PANTERA_RESOURCES_H
#define PANTERA_RESOURCES_H

#include <stddef.h>
#include <stdint.h>

#include "pantera/base/err.h"

struct scrape;

struct resources {
    unsigned cores;
    uint64_t memory_bytes;
    bool memory_limited; /* by a cgroup or the configuration; false: memory_bytes is the machine's */
};

/* The least of machine, affinity and cgroups. `root` comes before /proc and /sys: "", except in tests. */
struct resources resources_detect(const char *root);
/* Without this call, as in the command line, there is one core and memory has no bound. */
void resources_set(struct resources resources);
struct resources resources_get(void);

enum memory_share {
    MEMORY_NONE,
    MEMORY_UPLOADS,
    MEMORY_LARGE_UPLOADS,
    MEMORY_INDEXES,
    MEMORY_LARGE_INDEXES,
    MEMORY_PARTS_FILLING, /* a client that pauses keeps this memory, so nothing may wait for it */
    MEMORY_PARTS_SENDING,
    MEMORY_SHARES
};
/* False: the share has no room. An unused share grants any size, so that the largest job also gets a turn. */
MUST_USE bool memory_reserve(enum memory_share share, size_t bytes);
void memory_release(enum memory_share share, size_t bytes);
uint64_t memory_reserved(enum memory_share share);
/* The most that one process of the sandbox may allocate; 0: the node has no limit. */
uint64_t memory_for_helper(void);

void resources_metrics(struct scrape *s);

#endif
