/* SPDX-License-Identifier: Apache-2.0 */
/* The job `prepare_rollback` carries the revocations and blocks since an upgrade into the backup from before
 * it, and writes the result as a new backup. The earlier release cannot read the log that has them. Notes in
 * the progress: storage, backup, version, reached, undone, undone_count, reapplied, reapplied_until,
 * compared_with, differences. */
#include <string.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/repositories/storage_key.h"
#include "pantera/registry.h"
#include "pantera/registry/shipping.h"
#include "src/jobs/backup/upgrade/upgrade.h"

enum { UNDONE_NAMED = 1000 };

struct rollback {
    struct job *job;
    const char *storage, *path;
    const json_t *manifest; /* of the backup from before the upgrade; NULL: none was found */
    int64_t state_ms;       /* of that backup */
    int64_t compared_ms;    /* Later restrictions may be missing. */
    json_t *differences;    /* from the running cluster */
};

/* Fetches the newest backup from before an upgrade, if the storage has one. */
static enum err backup_fetch(struct rollback *r, const char *storage, struct why *why)
{
    struct job *j = r->job;
    struct blob_store *s = NULL;
    struct catalog c = { .count = 0 };
    enum err e = registry_store_open(&j->worker, storage, &s, why);

    e = e ? e : catalog_load(j, s, &c, why);
    e = e ? e : lineage_mark(j, s, &c, why);
    for (size_t i = c.count; e == OK && !r->manifest && i--;) {
        const struct backup_entry *b = &c.entries[i];
        if (!b->is_ours || strcmp(json_get_text(b->manifest, "upgrade"), UPGRADE_BEFORE) != 0)
            continue;
        r->storage = storage;
        r->state_ms = json_integer_value(json_object_get(b->manifest, "named_ms"));
        r->manifest = json_in(&j->arena, json_incref(b->manifest));
        if (strcmp(json_get_text(b->manifest, "cluster_version"), release_for_schema(SCHEMA_FLOOR)) == 0)
            e = backup_metadata(j, s, b, r->path, why);
        else
            e = fail(why, ERR_CONFLICT,
                     "the upgrade skipped releases, so later revocations and blocks cannot be reapplied. "
                     "Restore the backup %s in storage '%.60s' as it is, and then repeat them",
                     b->name, storage);
    }
    catalog_release(&c);
    blob_store_close(s);
    return e;
}

static enum err backup_find(struct rollback *r, struct why *why)
{
    const char *storage = arena_strdup(&r->job->arena, shipping_storage(&r->job->worker));
    enum err e = backup_fetch(r, storage, why);

    if (e == OK && !r->manifest && strcmp(storage, DEFAULT_STORAGE) != 0)
        e = backup_fetch(r, DEFAULT_STORAGE, why);
    if (e != OK || r->manifest)
        return e;
    return fail(
        why, ERR_NOT_FOUND,
        "there is no backup from before an upgrade in storage '%.60s'. Such a backup is deleted after "
        "a week, and is not made with PANTERA_BACKUP_AUTOMATIC=false",
        storage);
}

static enum err present_compare(struct rollback *r, json_t *undone, struct why *why)
{
    const char *newest = arena_printf(&r->job->arena, "%s.newest", r->path);

    r->compared_ms = clock_wall_ms();
    enum err e = meta_copy_save(cluster_data_dir(r->job->worker.cluster), newest, why);
    e = e ? e : meta_restrictions_carry(r->path, newest, true, clock_wall_ms(), undone, why);
    r->differences = json_in(&r->job->arena, json_object());
    e = e ? e : meta_files_compare(r->path, newest, r->differences, why);
    e = e ? e : meta_purges_compare(r->path, newest, r->differences, why);
    unlink(newest);
    return e;
}

static void result_note(const struct rollback *r, json_t *undone)
{
    json_t *progress = r->job->progress, *text;
    char time[32];
    size_t i;

    json_array_foreach (undone, i, text)
        log_info("jobs", "rollback: found a change made after the upgrade: %s", json_string_value(text));
    job_note(r->job, "undone_count", (int64_t)json_array_size(undone));
    while (json_array_size(undone) > UNDONE_NAMED)
        json_array_remove(undone, json_array_size(undone) - 1);
    json_object_update_new(progress, json_pack("{s:s, s:s, s:s, s:O, s:b}", "storage", r->storage, "version",
                                               json_get_text(r->manifest, "cluster_version"), "reached",
                                               clock_rfc3339_ms(r->state_ms, time), "undone", undone,
                                               "reapplied", true));
    json_object_set_new(progress, "reapplied_until", json_string(clock_rfc3339_ms(r->compared_ms, time)));
    json_object_set_new(progress, "compared_with", json_string("the running cluster"));
    json_object_set(progress, "differences", r->differences);
}

enum err job_prepare_rollback(struct job *j, struct why *why)
{
    struct rollback r = {
        .job = j, .path = arena_printf(&j->arena, "%s/rollback.db", cluster_data_dir(j->worker.cluster))
    };
    json_t *undone = json_in(&j->arena, json_array());
    enum err e = backup_find(&r, why);

    e = e ? e : present_compare(&r, undone, why);
    if (e == OK) {
        json_object_set_new(j->args, "storage", json_string(r.storage));
        e = backup_make_for_upgrade(j, UPGRADE_ROLLBACK, r.path, r.state_ms, why);
    }
    if (e == OK)
        result_note(&r, undone);
    unlink(r.path);
    return e;
}
