/* SPDX-License-Identifier: Apache-2.0 */
/* How many requests the busiest callers (auth_caller_name) have made in the last hour, on all nodes.
 * Ops:     dashboard.flush {callers?: [[name, requests, rejected, bytes], ...]} adds to the present minute.
 * Threads: the reader's. */
#ifndef PANTERA_META_CALLER_LOAD_H
#define PANTERA_META_CALLER_LOAD_H

#include "pantera/meta.h"

enum {
    CALLER_LOAD_MINUTES = 60,
    CALLER_LOAD_REPORTED = 50, /* callers in one flush */
};

struct caller_load {
    const char *name;
    int64_t requests, rejected, bytes; /* rejected: with 429 */
};

/* Calls `each` for the `limit` callers with the most requests since that minute, the busiest first. */
void caller_loads_each(struct meta_reader *r, int64_t first_minute, int64_t limit,
                       void (*each)(const struct caller_load *load, void *arg), void *arg);
/* For the operation. */
void caller_loads_store(struct txn *t, const json_t *callers);

#endif
