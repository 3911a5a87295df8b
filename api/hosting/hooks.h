/* SPDX-License-Identifier: Apache-2.0 */
/* All that the rest of api/ knows about hosting, besides the handlers in Denia's table of routes. */
#ifndef API_HOSTING_HOOKS_H
#define API_HOSTING_HOOKS_H

#include "pantera/worker/periodic.h"

/* Rows of api/operate/periodic.def. */
void deployments_advance(struct periodic_run *run);
void pull_secrets_renew(struct periodic_run *run);

/* The node is stopping: log streams end at their next poll. */
void log_streams_drain(void);

#endif
