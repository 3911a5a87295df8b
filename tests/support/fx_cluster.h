/* SPDX-License-Identifier: Apache-2.0 */
/* tests/support/fx_cluster.h: stops a cluster while the loops that have proposed something still run. */
#ifndef FX_CLUSTER_H
#define FX_CLUSTER_H

#include <unistd.h>

#include "pantera/cluster.h"

/* Such a loop still uses the cluster after a proposal's callback, so this waits for it, as panterad does. A
 * worker's timers use the cluster too: stop the worker next, and call cluster_stop last. */
static inline void fx_cluster_retire(struct cluster *c)
{
    cluster_retire(c, 1000);
    for (int ms = 0; ms < 5000 && !cluster_idle(c); ms++)
        usleep(1000);
}

/* For tests without a worker. */
static inline void fx_cluster_stop(struct cluster *c)
{
    fx_cluster_retire(c);
    cluster_stop(c, 0);
}

#endif
