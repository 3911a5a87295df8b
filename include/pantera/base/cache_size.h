/* SPDX-License-Identifier: Apache-2.0 */
/* Sizes the caches in memory by one setting, meta.cache.memory_percent. Every cache passes its limits through
 * these functions, so that the tests can run with the smallest caches (tests/support/conditions.py).
 * Threads: call cache_size_configure before other threads start; the rest from any. */
#ifndef PANTERA_CACHE_SIZE_H
#define PANTERA_CACHE_SIZE_H

#include <stdint.h>

void cache_size_configure(unsigned percent); /* 0 to 100; without this call 100 */

/* The configured share of `full` entries, sets or bytes; at least 1. */
uint64_t cache_limit(uint64_t full);

/* How many ways of each set to fill in a table that uses cache_limit(sets) of its sets. */
unsigned cache_ways(unsigned ways);

#endif
