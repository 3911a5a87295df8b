/* SPDX-License-Identifier: Apache-2.0 */
/* The job `backup_setup` tests a place, and makes it the destination of the scheduled and the continuous
 * backups. A place that fails the test changes nothing, so the backups that work today continue. */
#include "pantera/base/json.h"
#include "pantera/jobs/backup_plan.h"
#include "pantera/meta/job.h"
#include "pantera/registry.h"
#include "src/jobs/backup/continuous/log.h"

struct bucket_test {
    struct blob_test test;
    volatile bool is_done;
};

static void on_tested(struct blob_test *test)
{
    container_of(test, struct bucket_test, test)->is_done = true;
}

/* This test makes no retries, and names the permissions that are missing. */
static enum err bucket_test(struct job *j, struct blob_store *store, struct why *why)
{
    struct bucket_test t = { .is_done = false };

    blob_test(store, &t.test, on_tested);
    loop_run_until(&j->worker.loop, &t.is_done);
    if (!t.test.passed)
        return fail(why, ERR_STORE_DOWN, "%s", t.test.warnings[0]);
    for (unsigned i = 0; i < t.test.count; i++)
        job_warn(j, "%s", t.test.warnings[i]);
    return OK;
}

static enum err store_open(struct job *j, const struct backup_destination *to, struct blob_store **ret,
                           struct why *why)
{
    struct worker *w = &j->worker;
    struct blob_store_options options = { .loop = &w->loop,
                                          .client = w->client,
                                          .cache_dir = w->config->cache_dir };

    if (!to->config)
        return registry_store_open(w, to->name, ret, why);
    enum err e = blob_store_open(&options, to->config, ret, why);
    return e || !blob_has_test(to->config) ? e : bucket_test(j, *ret, why);
}

static enum err destination_test(struct job *j, const struct backup_destination *to, struct blob_store **ret,
                                 struct why *why)
{
    struct why cause = { "" };
    enum err e = store_open(j, to, ret, &cause);

    e = e ? e : store_write_test(j, *ret, &cause);
    return e ? fail(why, e, "cannot write to '%.80s', so nothing was changed: %s",
                    json_get_text(j->args, "to"), why_text(&cause, e))
             : OK;
}

/* Takes `args`. The audit log shows the user who started the setup. */
static enum err change(struct job *j, const char *op, json_t *args, struct why *why)
{
    struct job_row row = { .by = NULL };

    (void)job_get(j->worker.reader, &j->arena, j->id, &row);
    json_object_set_new(args, "_audit", json_pack("{s:s}", "actor", row.by ? row.by : "meta.backup.to"));
    return job_propose(j, op, args, NULL, why);
}

/* The location is defined by now, so the restore that the error suggests can use it. */
static enum err foreign_log_check(struct job *j, struct blob_store *store, const char *name, struct why *why)
{
    struct line newest;
    enum err e = line_newest(j, store, &newest, why);

    return e ? e : line_refuse_foreign(j, name, &newest, why);
}

/* They may be meant to last longer than the schedule's, so the operator decides when they are deleted. */
static enum err earlier_backups_warn(struct job *j, struct blob_store *store, const char *name,
                                     struct why *why)
{
    struct catalog c;
    unsigned count = 0;
    enum err e = catalog_load(j, store, &c, why);

    for (const struct backup_entry *b = c.entries; e == OK && b < c.entries + c.count; b++)
        count +=
            is_this_cluster(j, b->cluster) && !b->metadata_only && !json_flag_at(b->manifest, "scheduled");
    if (count)
        job_warn(j,
                 "the schedule never deletes the backups that you have made yourself (%u). When you no "
                 "longer need "
                 "them, run `pantera backup create %s --keep %lld`",
                 count, name, (long long)backup_plan_get(j->worker.reader, &j->arena).keep);
    catalog_release(&c);
    return e;
}

static enum err plan_save(struct job *j, const char *storage, struct why *why)
{
    const char *configured_to = json_flag_at(j->args, "scheduled") ? json_get_text(j->args, "to") : NULL;
    json_t *patch =
        json_pack("{s:s, s:I, s:s*, s:s*}", "to", storage, "setup_job", (json_int_t)j->id, "saved_key",
                  json_string_at(j->args, "saved_key"), "configured_to", configured_to);

    if (backup_plan_get(j->worker.reader, &j->arena).interval_ms == 0)
        json_object_set_new(patch, "interval", json_null());
    json_object_set_new(j->progress, "storage", json_string(storage));
    return change(j, "setting.merge", json_pack("{s:s, s:o}", "name", "backup", "patch", patch), why);
}

enum err job_backup_setup(struct job *j, struct why *why)
{
    struct backup_destination to;
    struct blob_store *store = NULL;
    enum err e = backup_destination_find(&j->worker, &j->arena, json_get_text(j->args, "to"),
                                         json_object_get(j->args, "settings"), &to, why);

    e = e ? e : destination_test(j, &to, &store, why);
    if (e == OK && to.config)
        e = change(j, "alias.put", json_pack("{s:s, s:O}", "name", to.name, "config", to.config), why);
    e = e ? e : foreign_log_check(j, store, to.name, why);
    e = e ? e : earlier_backups_warn(j, store, to.name, why);
    blob_store_close(store);
    return e ? e : plan_save(j, to.name, why);
}
