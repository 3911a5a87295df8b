/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a higher layer check, before a recovery, that the cluster no longer writes to its storage. */
#ifndef PANTERA_CLUSTER_SURVIVORS_H
#define PANTERA_CLUSTER_SURVIVORS_H

#include "pantera/base/err.h"

/* It may block. An error refuses the recovery. */
typedef enum err survivor_check_fn(const char *data_dir, const char *cluster_id, struct why *why);
/* Call it before cluster_start or cluster_recover. */
void cluster_set_survivor_check(survivor_check_fn *survivor_check);

/* True if this process has carried out a recovery at its start. */
bool cluster_is_just_recovered(void);

#endif
