/* SPDX-License-Identifier: Apache-2.0 */
/* Recognizes other copies of this node's data folder, such as the original that a move has left behind.
 * Threads: any that is allowed to block. */
#ifndef PANTERA_CLUSTER_FOLDER_COPY_H
#define PANTERA_CLUSTER_FOLDER_COPY_H

#include "pantera/base/arena.h"
#include "pantera/cluster.h"

/* Returns the copy that is or contains `path`, or NULL. The data folder that is in use is not a copy. */
const char *folder_copy_around(const struct cluster *c, struct arena *a, const char *path);

#endif
