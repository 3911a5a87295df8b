/* SPDX-License-Identifier: Apache-2.0 */
/* Sets the node's allow-list for upstreams at the start, and again after SIGHUP. Main thread only. */
#ifndef SRC_ALLOW_UPSTREAMS_H
#define SRC_ALLOW_UPSTREAMS_H

#include "pantera/config.h"

/* --allow-client-registries: finds the private registries that this machine's package clients use. They stay
 * allowed until the process ends. Call it before allow_upstreams_apply, and before any thread starts. */
void allow_upstreams_detect(const struct config *config);
MUST_USE enum err allow_upstreams_apply(const struct config *config, struct why *why);
/* Reads the configuration again (`file` as for config_load), and logs the outcome. After an error, the old
 * list stays. */
void allow_upstreams_reload(const char *file);

#endif
