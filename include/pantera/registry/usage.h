/* SPDX-License-Identifier: Apache-2.0 */
/* Hands this process's counts of each repository to the replicated figures (meta/repositories/usage.h).
 * Threads: any thread counts; only one thread may take. */
#ifndef PANTERA_REGISTRY_USAGE_H
#define PANTERA_REGISTRY_USAGE_H

#include <jansson.h>
#include <stdbool.h>

struct http_request;
struct meta_reader;
struct repo;

/* Counts a download that the policy has refused. */
void usage_blocked(const struct http_request *req, const struct repo *repo);
/* Adds a verdict of src/registry/proxy/remote_health.c to the proxy's history. */
void usage_upstream_note(const struct repo *repo, bool works);
/* Gives what was counted since the last call, as the member `repositories` of dashboard.flush. Also frees
 * the counters of repositories that were deleted or renamed. */
json_t *usage_take(struct meta_reader *r);

#endif
