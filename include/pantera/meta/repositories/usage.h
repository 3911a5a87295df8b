/* SPDX-License-Identifier: Apache-2.0 */
/* How repositories are used, by the hour, and how full the nodes' disks are.
 * What:    sums over all nodes for the last 8 days. They are kept for each repository, so that a user can be
 *          shown only the repositories that the user may read.
 * Ops:     dashboard.flush (meta/repositories/dashboard.h) has two optional members. repositories:
 * [{id, requests,
 *            bytes_out, hits, misses, blocked, good_ms, bad_ms}, ...] is added to the present hour, so a node
 *            must not send it twice. disk: {free, size} replaces the node's last report.
 * Threads: the reader's. */
#ifndef PANTERA_META_USAGE_H
#define PANTERA_META_USAGE_H

#include "pantera/meta.h"

struct usage {
    int64_t requests, bytes_out, hits, misses, blocked;
};

/* Adds a repository's use to `sums`: `count` buckets of `width` hours from `first_hour`. */
void usage_add_up(struct meta_reader *r, int64_t repo_id, int64_t first_hour, int64_t width, unsigned count,
                  struct usage *sums);

enum upstream_health { UPSTREAM_NOT_ASKED, UPSTREAM_ANSWERS, UPSTREAM_FAILS };
/* How the last request of any node to an upstream of this proxy ended, and when. */
enum upstream_health usage_upstream(struct meta_reader *r, int64_t repo_id, int64_t *ret_ms);
/* The first reported failure after the last answer; 0: there is none. */
int64_t usage_upstream_fails_since(struct meta_reader *r, int64_t repo_id);

/* Counts a repository's packages up to `most`. Costs one seek for each package. */
int64_t usage_packages(struct meta_reader *r, int64_t repo_id, int64_t most);

/* False: the node has not reported its disk yet. */
bool usage_disk(struct meta_reader *r, int64_t node, int64_t *ret_free_bytes, int64_t *ret_size_bytes);

#endif
