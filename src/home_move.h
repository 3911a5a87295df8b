/* SPDX-License-Identifier: Apache-2.0 */
/* src/home_move.h: lets a single node's storage locations move with its data folder. For main.c. */
#ifndef HOME_MOVE_H
#define HOME_MOVE_H

#include "pantera/cluster.h"
#include "pantera/config.h"

/* Call it before the cluster starts. True: a node has used the folder before. */
bool home_is_used(const struct config *config);
/* Returns an array with the paths that the data folder had at the last start. It is empty if the folder has
 * stayed. */
json_t *home_former_paths(struct arena *a, const struct config *config);
/* Call it after the cluster has started, and before anything opens a store. Blocks. After an error the node
 * must not start, because it would use the old folder. */
enum err home_move_follow(const struct config *config, struct cluster *cluster, bool was_used,
                          struct why *why);

#endif
