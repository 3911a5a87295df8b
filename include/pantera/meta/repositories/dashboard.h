/* SPDX-License-Identifier: Apache-2.0 */
/* Stored totals for the dashboard: artifacts and bytes of each
 * repository, requests by minute.
 * What:    reading needs no scan, because operations that change artifacts also update the table
 *          repository_stats (stats_add in objects.h).
 * Ops:     dashboard.flush {node, start, minutes: [[minute, requests, errors, bytes_in, bytes_out],
 *            ...]}: stores the totals of each minute since that start of the node, so repeating it
 *            is safe. Deletes rows older than 8 days. The optional `cleartext_seconds` is the node's
 *            cleartext_last_seconds (http/cleartext.h).
 * Threads: the reader's. */
#ifndef PANTERA_META_DASHBOARD_H
#define PANTERA_META_DASHBOARD_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"

struct repository_figures {
    int64_t id;
    const char *name, *type, *config; /* config: JSON, secrets sealed */
    int64_t artifact_count, bytes;
    int64_t blocked; /* versions that the cooldown blocks at `now_ms` */
};
/* Lists all repositories by name, from one snapshot. Strings are valid until `each` returns. */
void dashboard_repositories(struct meta_reader *r, int64_t now_ms,
                            void (*each)(const struct repository_figures *f, void *arg), void *arg);

struct request_figures {
    int64_t requests, errors, bytes_in, bytes_out;
};
/* Sums over all nodes in `count` buckets of `width` minutes from `first_minute`, written to ret. */
void dashboard_requests(struct meta_reader *r, int64_t first_minute, int64_t width, unsigned count,
                        struct request_figures *ret);
/* The latest `cleartext_seconds` of all nodes, or 0. */
int64_t dashboard_cleartext_seconds(struct meta_reader *r);
/* Tests check the query plans of these. */
extern const char dashboard_repositories_sql[], dashboard_requests_sql[];

#endif
