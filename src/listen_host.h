/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the address of a node whose operator has not set meta.host. */
#ifndef SRC_LISTEN_HOST_H
#define SRC_LISTEN_HOST_H

#include "pantera/config.h"

/* Narrows config->host to loopback, unless other machines are meant to connect, and returns true if it did.
 * The allowed upstreams stay as they are. Call it once the replica is open. */
bool listen_host_narrow(struct config *config);

#endif
