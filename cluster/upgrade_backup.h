/* SPDX-License-Identifier: Apache-2.0 */
/* What upgrade.c needs of upgrade_backup.c. The functions are for the cluster's thread. */
#ifndef CLUSTER_UPGRADE_BACKUP_H
#define CLUSTER_UPGRADE_BACKUP_H

#include <pthread.h>

#include "pantera/base/work.h"
#include "pantera/cluster.h"

enum { UPGRADE_REASON_BYTES = 640 };
enum upgrade_backup_state { UPGRADE_BACKUP_IDLE, UPGRADE_BACKUP_WANTED, UPGRADE_BACKUP_MADE };

struct upgrade_backup {
    _Atomic enum upgrade_backup_state state;
    _Atomic uint64_t ready_at_ms; /* monotonic; UINT64_MAX until the backup is wanted */
    pthread_mutex_t lock;         /* of `problem` */
    char problem[UPGRADE_REASON_BYTES];
    /* saving the replica below the floor */
    struct work save;
    bool is_saving;
    int schema;
    uint64_t save_at_ms;
};

void upgrade_backup_open(struct cluster *c);
/* Call it while nothing else forbids the migrations up to `target`. Returns how far they may go now. */
int upgrade_backup_allows(struct cluster *c, int target);
/* Call it when no migration is about to begin. */
void upgrade_backup_forget(struct cluster *c);
/* False if no attempt has failed. */
bool upgrade_backup_problem(struct cluster *c, char ret[UPGRADE_REASON_BYTES]);

#endif
