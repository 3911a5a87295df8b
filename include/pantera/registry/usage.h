/* SPDX-License-Identifier: Apache-2.0 */
/* Hands this process's counts of each repository to the replicated figures (meta/repositories/usage.h).
 * Threads: any thread counts; only one thread may take. */
#ifndef PANTERA_REGISTRY_USAGE_H
#define PANTERA_REGISTRY_USAGE_H

#include <jansson.h>

#include "pantera/upstream.h"

struct http_request;
struct repo;

/* Counts a download that the policy has refused. */
void usage_blocked(const struct http_request *req, const struct repo *repo);
/* Notes whether an upstream of the proxy has answered. */
void usage_upstream_done(const struct repo *repo, const struct upstream_request *done);
void usage_upstream_failed(const struct repo *repo); /* also by silence, or with a firewall's page */
/* Gives what was counted since the last call, as the member `repositories` of dashboard.flush. */
json_t *usage_take(void);

#endif
