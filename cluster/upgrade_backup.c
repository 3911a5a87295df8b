/* SPDX-License-Identifier: Apache-2.0 */
/* The leader's wait for the backup that precedes a migration (pantera/cluster/upgrade_backup.h).
 *
 *   idle ─(nothing else forbids the migration)→ wanted ─(the backup exists)→ made → the migration
 *
 * Any other obstacle, and the loss of the leadership, lead back to idle. So the backup is never older than
 * the decision to migrate. An upgrade that skips releases goes through these states twice: below the floor
 * for CLUSTER_SAVED_REPLICA, and at the floor for the backup. */
#include "pantera/cluster/upgrade_backup.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/base/work.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/repositories/storage_claim.h"
#include "pantera/meta/setting.h"
#include "pantera/meta/upgrade.h"

enum {
    READINESS_DELAY_MS_MAX = 30000, /* After that, serving matters more than the new features. */
    RESTORE_COUNTS_MS = 3600 * 1000,
    SAVED_REPLICA_COUNTS_S = 24 * 3600,
    SAVE_RETRY_MS = 10000,
};

/* --- for any thread --- */

bool upgrade_backup_is_wanted(struct cluster *c)
{
    return c->upgrade_backup.state == UPGRADE_BACKUP_WANTED && !c->is_below_floor && c->is_leader;
}

bool upgrade_backup_succeeded(struct cluster *c)
{
    enum upgrade_backup_state wanted = UPGRADE_BACKUP_WANTED;

    return atomic_compare_exchange_strong(&c->upgrade_backup.state, &wanted, UPGRADE_BACKUP_MADE);
}

void upgrade_backup_failed(struct cluster *c, const char *reason)
{
    struct upgrade_backup *b = &c->upgrade_backup;
    char problem[sizeof b->problem];

    snprintf(problem, sizeof problem,
             "the backup before the upgrade failed, and will be retried. To upgrade without it, restart the "
             "nodes with PANTERA_BACKUP_AUTOMATIC=false until the upgrade is done. The error was: %s",
             reason);
    log_error("cluster", "%s", problem);
    pthread_mutex_lock(&b->lock);
    memcpy(b->problem, problem, sizeof problem);
    pthread_mutex_unlock(&b->lock);
    b->ready_at_ms = 0;
}

bool upgrade_delays_readiness(struct cluster *c)
{
    return clock_mono_ms() < c->upgrade_backup.ready_at_ms;
}

bool upgrade_backup_problem(struct cluster *c, char ret[UPGRADE_REASON_BYTES])
{
    struct upgrade_backup *b = &c->upgrade_backup;

    pthread_mutex_lock(&b->lock);
    memcpy(ret, b->problem, sizeof b->problem);
    pthread_mutex_unlock(&b->lock);
    return b->state == UPGRADE_BACKUP_WANTED && *ret != '\0';
}

/* --- below the floor --- */

/* A restart in the middle of the migrations must not replace the file that has the original schema. */
static bool is_saved_already(const char *path, int schema)
{
    struct stat file;

    if (stat(path, &file) != 0 || clock_wall_ms() / 1000 - file.st_mtime > SAVED_REPLICA_COUNTS_S)
        return false;
    struct meta_reader *saved = meta_frozen_open(path);
    bool is_older = meta_reader_schema(saved) < schema;
    meta_reader_close(saved);
    return is_older;
}

static void save_run(struct work *work)
{
    struct cluster *c = container_of(work, struct cluster, upgrade_backup.save);
    struct upgrade_backup *b = &c->upgrade_backup;
    struct why why = { "" };
    char path[4096];

    folder_path(c->options, CLUSTER_SAVED_REPLICA, path);
    if (is_saved_already(path, b->schema) || meta_copy_save(c->options->data_dir, path, &why) == OK) {
        folder_sync(c->options);
        log_info("cluster", "saved the database as '%s' before converting it", path);
        (void)upgrade_backup_succeeded(c);
    } else {
        upgrade_backup_failed(c, why.text);
        if (c->alone) /* It serves nothing yet, so a supervisor should see the failure. */
            log_fatal("cluster", "the database has not been converted, so the earlier release can still run");
    }
}

static void save_done(struct work *work)
{
    struct upgrade_backup *b = container_of(work, struct upgrade_backup, save);

    b->is_saving = false;
    b->save_at_ms = b->state == UPGRADE_BACKUP_WANTED ? clock_mono_ms() + SAVE_RETRY_MS : 0;
}

static void save_begin(struct cluster *c)
{
    struct upgrade_backup *b = &c->upgrade_backup;

    if (b->is_saving || clock_mono_ms() < b->save_at_ms)
        return;
    b->is_saving = true;
    b->schema = c->replica.schema;
    work_submit(&b->save, &c->loop, save_run, save_done);
}

/* --- on the cluster's thread --- */

/* A cluster that has just been restored still has the backup that it came from. */
static bool backup_is_needed(struct cluster *c)
{
    int schema = c->replica.schema;

    if (!c->options->backs_up_before_upgrade || schema == 0 || schema > SCHEMA_FLOOR ||
        schema >= meta_schema_known() || !meta_upgrade_decision(c->reader).in_use)
        return false;
    return schema < SCHEMA_FLOOR ||
           clock_wall_ms() - setting_updated_ms(c->reader, RESTORED_FROM_SETTING) > RESTORE_COUNTS_MS;
}

void upgrade_backup_open(struct cluster *c)
{
    struct upgrade_backup *b = &c->upgrade_backup;

    pthread_mutex_init(&b->lock, NULL);
    if (c->alone && backup_is_needed(c))
        b->ready_at_ms = UINT64_MAX;
}

static void state_reset(struct upgrade_backup *b)
{
    if (atomic_exchange(&b->state, UPGRADE_BACKUP_IDLE) == UPGRADE_BACKUP_IDLE)
        return;
    pthread_mutex_lock(&b->lock);
    b->problem[0] = '\0';
    pthread_mutex_unlock(&b->lock);
}

void upgrade_backup_forget(struct cluster *c)
{
    c->upgrade_backup.ready_at_ms = 0;
    state_reset(&c->upgrade_backup);
}

int upgrade_backup_allows(struct cluster *c, int target)
{
    struct upgrade_backup *b = &c->upgrade_backup;
    int schema = c->replica.schema;
    bool is_below_floor = schema < SCHEMA_FLOOR;

    if (b->is_saving)
        return schema;
    if (b->state == UPGRADE_BACKUP_MADE) {
        state_reset(b);
        return is_below_floor ? SCHEMA_FLOOR : target;
    }
    if (b->state == UPGRADE_BACKUP_IDLE && !backup_is_needed(c))
        return target;
    b->state = UPGRADE_BACKUP_WANTED;
    if (is_below_floor)
        save_begin(c);
    else if (b->ready_at_ms == UINT64_MAX)
        b->ready_at_ms = clock_mono_ms() + READINESS_DELAY_MS_MAX;
    return schema;
}
