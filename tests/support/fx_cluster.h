/* SPDX-License-Identifier: Apache-2.0 */
/* tests/support/fx_cluster.h: waits for a new cluster's schema, and stops a cluster while the loops that have
 * proposed something still run. */
#ifndef FX_CLUSTER_H
#define FX_CLUSTER_H

#include <unistd.h>

#include "pantera/cluster.h"
#include "pantera/meta.h"

/* A proposal waits behind the migrations, and with a sanitizer on a busy machine they take longer than it may
 * wait. False: they have not ended within two minutes. */
static inline bool fx_cluster_await_schema(const char *data_dir)
{
    struct why why = { "" };

    for (int ms = 0; ms < 120000; ms += 100) {
        struct meta_reader *r = meta_reader_open(data_dir, &why);
        bool is_complete = r && meta_reader_schema(r) == meta_schema_known();

        if (r)
            meta_reader_close(r);
        if (is_complete)
            return true;
        usleep(100000);
    }
    return false;
}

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
