/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the backup that the leader wants before a migration. It is no job with a row, because the cluster
 * still has the previous release's version, and because a long backup must not keep it waiting. */
#include <stdatomic.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/cluster/upgrade_backup.h"
#include "pantera/registry.h"
#include "pantera/registry/owner.h"
#include "pantera/registry/shipping.h"
#include "src/jobs/backup/upgrade/upgrade.h"

enum { RETRY_MS_MIN = 2000, RETRY_MS_MAX = 5 * 60000 };
/* A cluster may have served for days since it saved its replica, for example while a node was missing. */
enum { SAVED_REPLICA_FRESH_S = 600 };

static _Atomic uint64_t retry_ms, not_before_ms;

bool upgrade_backup_is_due(struct worker *w)
{
    return upgrade_backup_is_wanted(w->cluster) && owner_standing(w) != STANDING_UNKNOWN &&
           clock_mono_ms() >= not_before_ms;
}

static enum err backup_write(struct job *j, const char *path, int64_t state_ms, struct why *why)
{
    enum err e = backup_make_for_upgrade(j, UPGRADE_BEFORE, path, state_ms, why);

    if (e == OK)
        log_info("jobs", "made the backup %s in storage '%s' before the upgrade",
                 json_get_text(j->progress, "backup"), json_get_text(j->args, "storage"));
    return e;
}

static enum err replica_back_up(struct job *j, struct why *why)
{
    const char *dir = cluster_data_dir(j->worker.cluster),
               *path = arena_printf(&j->arena, "%s/upgrade.db", dir);

    registry_gc_hold(true);
    enum err e = meta_copy_save(dir, path, why);
    e = e ? e : backup_write(j, path, clock_wall_ms(), why);
    registry_gc_hold(false);
    unlink(path);
    return e;
}

/* `ret_is_current`: the last backup has the present schema. */
static enum err backups_write(struct job *j, bool *ret_is_current, struct why *why)
{
    const char *saved =
        arena_printf(&j->arena, "%s/" CLUSTER_SAVED_REPLICA, cluster_data_dir(j->worker.cluster));
    struct stat file;

    if (stat(saved, &file) == 0) {
        bool is_fresh = clock_wall_ms() / 1000 - file.st_mtime < SAVED_REPLICA_FRESH_S;
        enum err e = backup_write(j, saved, file.st_mtime * 1000LL, why);
        if (e == OK)
            unlink(saved);
        if (e != OK || is_fresh)
            return e;
    }
    *ret_is_current = true;
    return replica_back_up(j, why);
}

/* The cluster may go back to the previous release, which would take this backup for the newest state. */
static void backup_withdraw(struct job *j)
{
    struct blob_store *s = NULL;
    struct why why = { "" };
    enum err e = registry_store_open(&j->worker, json_get_text(j->args, "storage"), &s, &why);

    (void)pruning_end(j, e ? e : backup_delete(j, s, json_get_text(j->progress, "backup"), &why), &why);
    blob_store_close(s);
}

static const char *failure_text(struct job *j, enum err e, const struct why *why)
{
    const char *advice = ". Add space, or delete files and run `pantera repo purge REPOSITORY`";

    return arena_printf(&j->arena, "storage '%s': %s%s", json_get_text(j->args, "storage"), why_text(why, e),
                        e == ERR_NO_SPACE ? advice : "");
}

enum err job_upgrade_backup(struct job *j, struct why *why)
{
    j->args = json_pack("{s:s}", "storage", shipping_storage(&j->worker));
    j->progress = json_object();
    bool is_current = false;
    enum err e = backups_write(j, &is_current, why);

    if (e == OK && !upgrade_backup_succeeded(j->worker.cluster) && is_current)
        backup_withdraw(j);
    retry_ms = e == OK || e == ERR_CANCELED ? 0 : MIN(MAX(2 * retry_ms, RETRY_MS_MIN), RETRY_MS_MAX);
    not_before_ms = clock_mono_ms() + retry_ms;
    if (retry_ms)
        upgrade_backup_failed(j->worker.cluster, failure_text(j, e, why));
    return e;
}
