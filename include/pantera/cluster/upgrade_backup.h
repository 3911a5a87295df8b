/* SPDX-License-Identifier: Apache-2.0 */
/* A migration closes the way back, so the leader first asks for a backup, and waits for it.
 * Not:     making that backup (src/jobs/backup/upgrade).
 * Threads: any. */
#ifndef PANTERA_CLUSTER_UPGRADE_BACKUP_H
#define PANTERA_CLUSTER_UPGRADE_BACKUP_H

#include "pantera/cluster.h"

/* No storage can be opened below the floor, so the leader saves its replica under this name in the data
 * folder. The file is for the backup that the leader asks for at the floor. */
#define CLUSTER_SAVED_REPLICA "replica.before-upgrade.db"

enum { UPGRADE_BACKUP_LIFETIME_MS = 7 * 24 * 3600 * 1000 };

/* True while this node leads, and the backup is all that the upgrade waits for. */
bool upgrade_backup_is_wanted(struct cluster *c);
/* Lets the migration begin. False: it no longer will, for example because of a new hold. */
bool upgrade_backup_succeeded(struct cluster *c);
void upgrade_backup_failed(struct cluster *c, const char *reason);
/* True while a single node should not call itself ready, because it will soon have the new features. */
bool upgrade_delays_readiness(struct cluster *c);

#endif
