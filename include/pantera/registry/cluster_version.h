/* SPDX-License-Identifier: Apache-2.0 */
/* For formats that must not send a client to a URL which older nodes lack, while those nodes still run.
 * Threads: the worker's loop. */
#ifndef PANTERA_REGISTRY_CLUSTER_VERSION_H
#define PANTERA_REGISTRY_CLUSTER_VERSION_H

#include <stdbool.h>

#include "pantera/base/release.h"

struct registry;

/* True if the cluster has reached the version of `mark`, such as V0_8. */
bool registry_cluster_has(struct registry *r, int mark);

#endif
