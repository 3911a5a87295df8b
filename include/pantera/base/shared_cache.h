/* SPDX-License-Identifier: Apache-2.0 */
/* One cache of plain values for all threads, so that more workers do not need more memory. Values are copied
 * in and out. Each kind of caches.def can have one; it opens at its first use.
 * Threads: any. */
#ifndef PANTERA_SHARED_CACHE_H
#define PANTERA_SHARED_CACHE_H

#include "pantera/base/cache.h"

/* Returns the size of the value, or 0 if the key is missing or the value does not fit. */
size_t shared_cache_get(enum cache_kind kind, struct cache_key key, void *ret, size_t room);
void shared_cache_put(enum cache_kind kind, struct cache_key key, const void *value, size_t size);
void shared_caches_trim(void); /* cache_trim for each of them */

#endif
