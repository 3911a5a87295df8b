/* SPDX-License-Identifier: Apache-2.0 */
/* The processors and the memory that this node may use (docs/adr/0022).
 * Not here: the threads (work.h); the memory that is in use (memory.h).
 * Threads:  call resources_set before other threads start; the rest from any. */
#ifndef PANTERA_RESOURCES_H
#define PANTERA_RESOURCES_H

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

void resources_metrics(struct scrape *s);

#endif
