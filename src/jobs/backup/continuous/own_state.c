/* SPDX-License-Identifier: Apache-2.0 */
/* `panterad --restore` has the node's data folder beside the backup. The folder tells whether the backup has
 * the node's last state. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "src/jobs/backup/continuous/rewind.h"

/* A restore or a rollback gives the folder a new cluster, which may have no backup yet. */
static bool node_is_of_another_cluster(const struct rewind *r)
{
    struct arena *a = &r->job->arena;
    const char *path = arena_printf(a, "%s/node.json", r->job->worker.config->home);
    const char *own = json_string_at(json_in(a, json_load_file(path, 0, NULL)), "cluster_id");

    return own && strncmp(own, r->backup->cluster, BACKUP_CLUSTER) != 0;
}

enum err own_state_reach(struct rewind *r, struct why *why)
{
    bool is_replaced = node_is_of_another_cluster(r);
    char time[32];
    enum err e = OK;

    if (!is_replaced)
        e = later_owner_find(r->job, r->store, r->backup->cluster, r->known_ms, &is_replaced, why);
    if (e == OK && is_replaced)
        job_lose(r->job,
                 "all changes and revocations after %s, because the backup is from before a later restore or "
                 "rollback",
                 clock_rfc3339_ms(r->known_ms, time));
    return e;
}
