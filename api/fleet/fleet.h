/* SPDX-License-Identifier: Apache-2.0 */
/* What our own routes for agents share with those of Panguard's dialect. */
#ifndef API_FLEET_FLEET_H
#define API_FLEET_FLEET_H

#include "pantera/api.h"
#include "pantera/meta/fleet/agent.h"
#include "pantera/worker/periodic.h"

/* The arguments that every report of an agent has: its uuid, the caller's account and the deadlines. A new
 * reference. */
json_t *agent_report_args(struct http_request *req, const char *uuid);
/* Counts a request of an agent by its token, because many clusters can share one address. TOO_MANY. */
MUST_USE enum err agent_rate(struct http_request *req, struct why *why);

/* --- watch.c: rows of api/operate/periodic.def --- */

void agents_sweep(struct periodic_run *run);

#endif
