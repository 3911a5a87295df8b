/* SPDX-License-Identifier: Apache-2.0 */
/* Restores a node that cannot start, from its own continuous backup (`panterad --restore`).
 * Not:     replacing the node's files (cluster_replace_folder).
 * Threads: any that may block. */
#ifndef PANTERA_JOBS_OWN_RESTORE_H
#define PANTERA_JOBS_OWN_RESTORE_H

#include <jansson.h>

#include "pantera/cluster.h"
#include "pantera/config.h"

/* The database says where its backup is, so the leader repeats that in this file of its data folder:
 * {"storage": NAME, "locations": {NAME: configuration with sealed secrets}}. */
#define BACKUP_LOCATION_FILE "backup-location.json"

/* Runs the job `restore` on `scratch`, a new single-node cluster with the keys of the node in config->home.
 * After OK, the folder of `scratch` has CLUSTER_RESTORED. `progress` gets the job's progress.
 * `former_homes` lists earlier paths of the data folder, whose storage locations have moved with it. */
MUST_USE enum err own_restore_run(struct cluster *scratch, const struct config *config, json_t *former_homes,
                                  json_t *progress, struct why *why);

#endif
