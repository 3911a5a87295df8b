/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes upgrade backups after a week. By then, the files that have been deleted since are gone too. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/cluster/upgrade_backup.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/repositories/storage_key.h"
#include "pantera/registry.h"
#include "pantera/registry/shipping.h"
#include "src/jobs/backup/continuous/log.h"
#include "src/jobs/backup/upgrade/upgrade.h"

static enum err storage_expire(struct job *j, const char *storage, struct why *why)
{
    int64_t settled_now_ms = period_begin_ms(&j->worker) + log_span_ms(&j->worker);
    struct blob_store *s = NULL;
    enum err e = registry_store_open(&j->worker, storage, &s, why);

    if (e == ERR_NOT_FOUND)
        return OK;
    e = e ? e : upgrade_backups_prune(j, s, storage, settled_now_ms - UPGRADE_BACKUP_LIFETIME_MS, why);
    blob_store_close(s);
    return e;
}

/* `pantera backup setup` may have moved the continuous backup since the upgrade. */
enum err upgrade_backups_expire(struct job *j, struct why *why)
{
    const char *storage = json_get_text(j->args, "storage");

    if (deletions_held(j->worker.reader))
        return OK;
    enum err e = storage_expire(j, storage, why);
    if (e == OK && strcmp(storage, DEFAULT_STORAGE) != 0)
        e = storage_expire(j, DEFAULT_STORAGE, why);
    return pruning_end(j, e, why);
}
