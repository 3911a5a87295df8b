/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a backup and compares every digest.
 *
 *   read the metadata and the list of objects → read the objects, and replace bad copies by the bytes that
 *   this cluster has → mark the backups that need what is lost, or remove an outdated mark
 *
 * Backups share their objects, so one lost object can damage several of them. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/jobs/backup_plan.h"
#include "pantera/meta/artifacts/blob.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/replay.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/repositories/storage_claim.h"
#include "pantera/registry.h"
#include "pantera/registry/shipping.h"
#include "src/jobs/backup/continuous/log.h"

struct verification {
    struct job *job;
    struct blob_store *store;
    int64_t lost_before;
    struct backup_entry *backup;
    struct meta_reader *metadata;
    struct object_list objects;
    struct copying copying;
    /* the stores of this cluster, each opened at its first use */
    const char **live_names;
    struct blob_store **live;
    unsigned live_count;
};

/* --- marks --- */

enum err backup_mark(struct job *j, struct blob_store *s, struct backup_entry *b, bool damaged,
                     struct why *why)
{
    char key[96], time[32];
    enum err e;

    if (b->marked == damaged)
        return OK;
    snprintf(key, sizeof key, BACKUPS "/%s.damaged", b->name);
    if (damaged) {
        json_t *mark = json_pack("{s:s, s:s}", "found", clock_rfc3339(clock_wall_ms(), time), "by", j->kind);
        log_error("jobs", "backup %s is damaged", b->name);
        e = store_put_json(j, s, key, mark, why);
        json_decref(mark);
        b->complete = false;
    } else {
        e = store_delete(j, s, key, why);
    }
    b->marked = e ? b->marked : damaged;
    return e;
}

static bool needs_lost(const struct object_list *needed, const struct copying *c)
{
    for (size_t i = 0; i < c->objects->count; i++)
        if (copying_lost(c, &c->objects->records[i]) && object_list_has(needed, c->objects->records[i].id))
            return true;
    return false;
}

enum err backups_mark_lost(const struct copying *c, struct catalog *catalog, struct why *why)
{
    enum err e = OK;

    for (size_t i = 0; c->lost_count && i < catalog->count && !e; i++) {
        struct backup_entry *b = &catalog->entries[i];
        struct object_list needed;
        if (!b->complete || strcmp(b->folder, c->to.cluster) != 0)
            continue;
        e = backup_objects(c->job, c->to.store, b, &needed, why);
        if (err_is_archived(e, why)) {
            job_warn(c->job,
                     "the archived backup %s could not be checked, and may also depend on the lost objects",
                     b->name);
            e = OK;
        } else if (err_is_loss(e) || (!e && needs_lost(&needed, c))) {
            e = backup_mark(c->job, c->to.store, b, true, why);
        }
        object_list_close(&needed);
        e = e ? e : job_step(c->job, why);
    }
    return e;
}

/* --- the job --- */

/* Looks for the bytes by their digest, because a repair or a move gives them another key. */
static enum err from_cluster(struct copying *c, const struct object_record *r, struct transfer *t,
                             struct why *why)
{
    struct verification *v = container_of(c, struct verification, copying);
    struct worker *w = &v->job->worker;
    struct arena a;

    arena_init(&a);
    for (unsigned i = 0; i < v->live_count && !t->from; i++) {
        const char *key;
        int64_t size;
        if (blob_find(w->reader, &a, v->live_names[i], r->sha256, &key, &size) ||
            (!v->live[i] && registry_store_open(w, v->live_names[i], &v->live[i], why)))
            continue;
        t->from = v->live[i];
        snprintf(t->from_key, sizeof t->from_key, "%s", key);
    }
    arena_release(&a);
    return t->from ? OK
                   : fail(why, ERR_NOT_FOUND,
                          "the file is missing or damaged in the backup, and this cluster has no copy to "
                          "repair it from");
}

static enum err read_files(struct verification *v, struct why *why)
{
    const char *path =
        arena_printf(&v->job->arena, "%s/verified.db", cluster_data_dir(v->job->worker.cluster));
    enum err e = backup_metadata(v->job, v->store, v->backup, path, why);

    if (!e)
        e = meta_copy_migrate(path, SCHEMA_FLOOR, why);
    if (!e)
        v->metadata = meta_frozen_open(path);
    unlink(path);
    return e ? e : backup_objects(v->job, v->store, v->backup, &v->objects, why);
}

static enum err read_objects(struct verification *v, struct why *why)
{
    struct job *j = v->job;

    alias_stores(j->worker.reader, &j->arena, &v->live_names, &v->live_count);
    v->live = arena_alloc(&j->arena, (v->live_count + 1) * sizeof(struct blob_store *));
    job_note(j, "objects", (int64_t)v->objects.count);
    v->copying = (struct copying){ .job = j,
                                   .objects = &v->objects,
                                   .metadata = v->metadata,
                                   .source = from_cluster,
                                   .to = { v->store, v->backup->folder },
                                   .verify_percent = 100 };
    return objects_copy(&v->copying, why);
}

/* Reads the catalog again, because other jobs may have added or pruned backups meanwhile. */
static enum err note_result(struct verification *v, const char *name, struct why *why)
{
    struct backup_entry *b;
    struct catalog now;
    enum err e = catalog_load(v->job, v->store, &now, why);

    if (!e && catalog_choose(&now, name, &b, why))
        e = fail(why, ERR_CONFLICT, "backup %s was pruned during verification", name);
    e = e ? e : backup_mark(v->job, v->store, b, job_lost(v->job) > v->lost_before, why);
    e = e ? e : backups_mark_lost(&v->copying, &now, why);
    catalog_release(&now);
    return e;
}

static enum err verify(struct job *j, struct blob_store *s, struct backup_entry *b, struct why *why)
{
    struct verification v = { .job = j, .store = s, .backup = b, .lost_before = job_lost(j) };

    json_object_set_new(j->progress, "backup", json_string(b->name));
    enum err e = read_files(&v, why);
    if (err_is_loss(e)) {
        job_lose(j, "backup %s (%s)", b->name, why->text);
        e = OK;
    } else if (e == OK) {
        e = read_objects(&v, why);
    }
    e = e ? e : note_result(&v, b->name, why);
    copying_release(&v.copying);
    object_list_close(&v.objects);
    meta_reader_close(v.metadata);
    for (unsigned i = 0; i < v.live_count; i++)
        blob_store_close(v.live[i]);
    return e;
}

static bool ships_to(struct job *j, const char *storage)
{
    return shipping_is_on(&j->worker) && strcmp(shipping_storage(&j->worker), storage) == 0;
}

/* After damage, a new base makes the newest state restorable again. */
static enum err verify_continuous(struct job *j, struct blob_store *s, const struct catalog *c,
                                  struct backup_entry *base, struct why *why)
{
    const char *storage = json_get_text(j->args, "storage");
    enum err e = verify(j, s, base, why);
    bool base_is_bad = job_lost(j) > 0, log_is_bad = false;

    if (e == OK && !backup_key_is_in(base, cluster_seal_key(j->worker.cluster)))
        return fail(
            why, ERR_FORBIDDEN,
            "this cluster does not have the key to decrypt the backup log; specify a single backup to "
            "verify, or check the log with `pantera backup restore %.50s --dry-run --key-file FILE`",
            storage);
    /* Without a period, only the newest state is promised, and a later base heals a gap before it. */
    bool only_newest =
        is_this_cluster(j, base->cluster) && ships_to(j, storage) && !shipping_period_ms(&j->worker);
    e = e ? e : log_verify(j, s, c, only_newest ? base : c->entries, &log_is_bad, why);
    if (e == OK && (base_is_bad || log_is_bad) && is_this_cluster(j, base->cluster) && ships_to(j, storage))
        e = base_order(j, storage, why);
    return e;
}

static bool has_own_backup(const struct job *j, const struct catalog *c)
{
    for (size_t i = 0; i < c->count; i++)
        if (is_this_cluster(j, c->entries[i].cluster))
            return true;
    return false;
}

/* Clusters may share a storage, and another one's backup says nothing about this one's. Returns the name of
 * this cluster's newest plain backup, else that of the newest one that is no copy's, or NULL. */
static const char *own_newest(const struct job *j, const struct catalog *c)
{
    bool is_copy = takeover_get(j->worker.reader).is_copy;
    const char *own = NULL, *other = NULL;

    for (const struct backup_entry *b = c->entries; b < c->entries + c->count; b++) {
        if (b->is_base)
            continue;
        if (is_this_cluster(j, b->cluster) && b->is_of_copy == is_copy)
            own = b->name;
        else if (!b->is_of_copy)
            other = b->name;
    }
    return own ? own : other;
}

/* A backup of the metadata says nothing about the copies of artifacts, so this reads the last backup before
 * `newest` that has them. */
static enum err verify_artifacts(struct job *j, struct blob_store *s, const struct catalog *c,
                                 const struct backup_entry *newest, struct why *why)
{
    struct backup_entry *full = NULL;

    for (struct backup_entry *b = c->entries; b < newest; b++)
        if (b->manifest && !b->metadata_only && !b->foreign_format && b->is_of_copy == newest->is_of_copy &&
            strcmp(b->cluster, newest->cluster) == 0)
            full = b;
    if (!full)
        return OK;
    enum err e = verify(j, s, full, why);
    if (!err_is_archived(e, why))
        return e;
    job_warn(j, "backup %s is archived, so its artifacts were not verified", full->name);
    return OK;
}

/* A cluster that ships to the storage replaces a missing base itself, and may be writing its first one. */
static enum err verify_later_log(struct job *j, struct blob_store *s, const struct catalog *c,
                                 const struct backup_entry *plain, struct why *why)
{
    if (is_this_cluster(j, plain->cluster) && ships_to(j, json_get_text(j->args, "storage")))
        return OK;
    enum err e = later_log_check(j, s, c, plain, why);
    if (e != ERR_NOT_FOUND)
        return e;
    job_lose(j, "the changes after backup %s (%s)", plain->name, why->text);
    return OK;
}

/* Without a name, this reads the newest base with the log, the newest other backup, and the newest one with
 * artifacts. */
static enum err verify_chosen(struct job *j, struct blob_store *s, const struct catalog *c, struct why *why)
{
    const char *name = json_string_at(j->args, "backup");
    struct backup_entry *base = NULL, *backup;

    for (size_t i = 0; !name && i < c->count; i++)
        if (c->entries[i].is_base)
            base = &c->entries[i];
    /* Another cluster that shares the storage verifies its own backups, and not the neighbour's log. */
    if (base && !backup_key_is_in(base, cluster_seal_key(j->worker.cluster)) && has_own_backup(j, c))
        base = NULL;
    enum err e = base ? verify_continuous(j, s, c, base, why) : OK;
    if (e)
        return e;
    e = catalog_choose(c, name ? name : own_newest(j, c), &backup, why);
    const char *of_schedule = backup_plan_get(j->worker.reader, &j->arena).storage;
    bool expects_one = of_schedule && strcmp(of_schedule, json_get_text(j->args, "storage")) == 0;
    if (((e == ERR_NOT_FOUND && !expects_one) || err_is_archived(e, why)) && base)
        return OK;
    if (e == OK && !name)
        e = verify_later_log(j, s, c, backup, why);
    if (e == OK && !name && backup->metadata_only)
        e = verify_artifacts(j, s, c, backup, why);
    return e ? e : verify(j, s, backup, why);
}

enum err job_verify(struct job *j, struct why *why)
{
    struct blob_store *store = NULL;
    struct catalog catalog = { .count = 0 };

    json_object_clear(j->progress);
    enum err e = registry_store_open(&j->worker, json_get_text(j->args, "storage"), &store, why);
    e = e ? e : catalog_load(j, store, &catalog, why);
    e = e ? e : verify_chosen(j, store, &catalog, why);
    catalog_release(&catalog);
    blob_store_close(store);
    return e;
}
