/* SPDX-License-Identifier: Apache-2.0 */
/* What our own routes for agents share with those of Panguard's dialect. */
#ifndef API_FLEET_FLEET_H
#define API_FLEET_FLEET_H

#include "pantera/api.h"
#include "pantera/meta/fleet/agent.h"
#include "pantera/meta/fleet/threat.h"
#include "pantera/meta/fleet/workload.h"
#include "pantera/worker/periodic.h"

struct scrape;

/* No repository's name begins with a dot, so this prefix of the dialect also works on a shared port. */
#define AGENT_PREFIX "/.panguard"
#define AGENT_ROUTES AGENT_PREFIX "/api/agents"

/* --- agents.c --- */

/* The arguments that every report of an agent has: its uuid, the caller's account and the deadlines. A new
 * reference. */
json_t *agent_report_args(struct http_request *req, const char *uuid);
/* Counts a request of an agent by its token, because many clusters can share one address. TOO_MANY. */
MUST_USE enum err agent_rate(struct http_request *req, struct why *why);
/* The agent whose id or name is the path's first parameter. False: the 404 response has been sent. */
bool agent_of_path(struct http_request *req, struct agent *ret);
/* Deletes that agent; `then` is as for api_propose. */
void agent_delete(struct http_request *req, void (*then)(struct http_request *req, json_t *result));
void fleet_metrics(struct scrape *s, struct meta_reader *r);

/* --- workloads.c; any thread --- */

void workload_append(const struct workload *workload, void *items); /* for struct workload_page */
/* A text for each outdated inventory, in an array of the arena. *ret_inventories counts the current ones
 * too. */
json_t *inventory_problems(struct meta_reader *r, struct arena *a, int64_t *ret_inventories);

/* --- threats.c --- */

/* Returns a new array with the changes for agent.threats. */
json_t *threats_scan(struct meta_reader *r);
#define THREAT_BLOCKED_NAME "running_image_blocked"
/* The reason of the block that would raise that threat for a workload with this image, or NULL. */
const char *used_image_block(struct meta_reader *r, struct arena *a, const struct used_image *image);

/* --- watch.c: rows of api/operate/periodic.def --- */

void agents_sweep(struct periodic_run *run);
void running_images_check(struct periodic_run *run);

#endif
