/* SPDX-License-Identifier: Apache-2.0 */
/* Decides how long a proxy's copy of a file is served without asking upstream again. Most files never change.
 * Download sites, however, have names such as "latest", and only their caching headers tell those apart.
 * Threads: any worker. */
#ifndef REGISTRY_LIFETIME_H
#define REGISTRY_LIFETIME_H

#include "src/registry/proxy/path_record.h"

struct flight;

/* What to store about the response that the flight is receiving: a lifetime, or LIFETIME_UNKNOWN. */
int64_t lifetime_of_response(struct flight *f, const struct repo *proxy);
/* The rules for the stored copy of `want`. Their ttl_ms is TTL_FOREVER if it never expires. */
struct path_rules copy_rules(struct worker *w, struct arena *a, const struct repo *proxy,
                             const struct file_want *want);
/* A file, its checksums and its signatures expire together. This shortens the lifetime in the copy's `rules`
 * to the shortest of the others, and doubts the copy if one of them has changed or expired since its last
 * check. Returns when the next of them expires; 0: none is known to. */
int64_t copy_follow_companions(struct worker *w, struct arena *a, const struct repo *proxy,
                               const struct file_want *want, struct path_rules *rules);

#endif
