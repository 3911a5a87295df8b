/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes old backups of the registry: first their manifests, so that nobody uses them any more, then the
 * objects that no remaining backup names.
 *
 * Only complete backups count, and each kind counts on its own: a backup of the metadata never takes the
 * place of one with artifacts. An incomplete backup stays until it is older than all that are kept.
 * An archived backup stays, and so do all objects, because nothing tells which of them it needs.
 * Upgrade backups do not count, and go by their age. */
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "src/jobs/backup/backup.h"
#include "src/jobs/backup/upgrade/upgrade.h"
#include "src/jobs/owners.h"

enum { LOCK_POLL_MS = 100 };

static pthread_rwlock_t objects_lock = PTHREAD_RWLOCK_INITIALIZER; /* Backups share it; pruning does not. */

struct prune {
    struct job *job;
    struct blob_store *store;
    const char *storage;
    enum claim_subject claim;   /* whose proof allows the deletions */
    int64_t upgrades_before_ms; /* If it is set, only upgrade backups go. */
    bool metadata_only, only_scheduled;
    bool is_copy;             /* A clone's backups take the place of none of the original's. */
    int64_t room;             /* how many more complete backups stay */
    struct object_list *kept; /* of the backups that stay */
    size_t kept_count;
    const struct backup_entry **old; /* the backups that go, newest first */
    size_t old_count;
    const char *archived; /* a backup that stays, and whose list of objects cannot be read */
};

static enum err lock_await(struct job *j, int (*try_lock)(pthread_rwlock_t *), struct why *why)
{
    enum err e = OK;

    while (e == OK && try_lock(&objects_lock) != 0) {
        job_pause(j, LOCK_POLL_MS);
        e = job_step(j, why);
    }
    return e;
}

enum err pruning_prevent(struct job *j, struct why *why)
{
    return lock_await(j, pthread_rwlock_tryrdlock, why);
}

void pruning_allow(void)
{
    pthread_rwlock_unlock(&objects_lock);
}

enum err backup_delete(struct job *j, struct blob_store *s, const char *name, struct why *why)
{
    static const char *const suffixes[] = { "json", "db", "objects", "damaged", NULL };
    char key[96];
    enum err e = OK;

    for (unsigned i = 0; suffixes[i] && !e; i++) {
        snprintf(key, sizeof key, BACKUPS "/%s.%s", name, suffixes[i]);
        e = store_delete(j, s, key, why);
    }
    if (e)
        return e;
    log_info("jobs", "deleted backup %s, which is no longer needed", name);
    job_add(j, "pruned", 1);
    return OK;
}

enum err pruning_end(struct job *j, enum err e, const struct why *why)
{
    if (e == OK || e == ERR_CANCELED)
        return e;
    job_warn(j, "cannot delete old backups; the next backup will retry: %s", why_text(why, e));
    return OK;
}

static bool is_wanted(const char *name, void *arg)
{
    const struct prune *p = arg;
    unsigned char id[16];

    if (strlen(name) != 32 || !hex_decode(name, 32, id))
        return true; /* not ours */
    for (size_t i = 0; i < p->kept_count; i++)
        if (object_list_has(&p->kept[i], id))
            return true;
    return false;
}

/* The schedule deletes only its own backups, because users may rely on the ones that they made. */
static bool is_in_series(const struct prune *p, const struct backup_entry *b)
{
    if (p->upgrades_before_ms)
        return is_upgrade_backup(b) &&
               json_integer_value(json_object_get(b->manifest, "named_ms")) < p->upgrades_before_ms;
    return !is_upgrade_backup(b) && (!p->only_scheduled || json_flag_at(b->manifest, "scheduled"));
}

/* Protects the objects of a backup that stays. Without a readable list the backup is damaged, and protects
 * nothing; the job that finds this out first reports it. */
static enum err keep_backup(struct prune *p, struct backup_entry *b, struct why *why)
{
    enum err e = backup_objects(p->job, p->store, b, &p->kept[p->kept_count++], why);

    if (err_is_archived(e, why)) {
        p->archived = b->name;
        return OK;
    }
    if (!err_is_loss(e)) {
        p->room -= b->complete && is_in_series(p, b) && b->metadata_only == p->metadata_only &&
                   b->is_of_copy == p->is_copy;
        return e;
    }
    if (p->upgrades_before_ms) /* The job `base` must not fail for it. */
        return fail(why, e, "the list of files of backup %s is damaged", b->name);
    if (!b->marked)
        job_lose(p->job, "the older backup %s (%s)", b->name, why->text);
    return backup_mark(p->job, p->store, b, true, why);
}

/* Sorts the backups into `kept` and `old`. */
static enum err choose(struct prune *p, struct catalog *c, struct why *why)
{
    enum err e = OK;

    p->kept = arena_alloc(&p->job->arena, (c->count + 1) * sizeof *p->kept);
    p->old = arena_alloc(&p->job->arena, (c->count + 1) * sizeof(struct backup_entry *));
    for (size_t i = c->count; i-- && !e;) {
        struct backup_entry *b = &c->entries[i];
        if (!b->is_ours)
            continue;
        if (b->vanished) /* a store that lists what it cannot read gives no ground for deleting */
            return fail(why, ERR_UNAVAILABLE,
                        "nothing was pruned: the manifest of backup %s exists but cannot be read", b->name);
        bool may_go =
            is_in_series(p, b) && !b->foreign_format && !b->archived && (b->is_of_copy || !p->is_copy);
        if (p->room <= 0 && may_go && (b->metadata_only || !p->metadata_only))
            p->old[p->old_count++] = b;
        else
            e = keep_backup(p, b, why);
        e = e ? e : job_step(p->job, why);
    }
    return e;
}

static enum err objects_delete(struct prune *p, const char *backup_folder, struct why *why)
{
    struct place place = { p->store, backup_folder };
    char folder[32];
    enum err e = OK;

    for (unsigned first = 0; first < 256 && !e; first++) {
        place_folder(&place, first, folder);
        e = owner_await(p->job, p->storage, p->claim, why);
        e = e ? e : store_sift(p->job, p->store, folder, is_wanted, p, why);
    }
    return e;
}

static bool is_newest_of_cluster(const struct prune *p, size_t index)
{
    for (size_t i = 0; i < index; i++)
        if (strcmp(p->old[i]->cluster, p->old[index]->cluster) == 0 &&
            strcmp(p->old[i]->folder, p->old[index]->folder) == 0)
            return false;
    return true;
}

static enum err delete_old(struct prune *p, const struct catalog *c, struct why *why)
{
    enum err e = owner_await(p->job, p->storage, p->claim, why);

    for (size_t i = p->old_count; i-- && !e;)
        e = backup_delete(p->job, p->store, p->old[i]->name, why);
    for (size_t i = 0; i < p->old_count && !e; i++) {
        if (!is_newest_of_cluster(p, i))
            continue;
        e = leftovers_delete(p->job, p->store, c, p->old[i]->name, why);
        if (e == OK && !p->archived && folder_is_ours(c, p->old[i]->folder))
            e = objects_delete(p, p->old[i]->folder, why);
    }
    if (p->archived)
        job_warn(p->job,
                 "unused artifacts were not pruned from the backup storage, because the archived backup %s "
                 "may need them",
                 p->archived);
    return e;
}

static enum err prune(struct prune *p, struct why *why)
{
    struct job *j = p->job;
    struct catalog catalog;
    enum err e = catalog_load(j, p->store, &catalog, why);

    p->is_copy = takeover_get(j->worker.reader).is_copy;
    e = e ? e : lineage_mark(j, p->store, &catalog, why);
    e = e ? e : choose(p, &catalog, why);
    e = e ? e : job_confirm(j, why); /* another attempt may be copying objects that no list names yet */
    if (e == OK && p->old_count)
        e = pruning_end(j, delete_old(p, &catalog, why), why);
    for (size_t i = 0; i < p->kept_count; i++)
        object_list_close(&p->kept[i]);
    catalog_release(&catalog);
    return e;
}

enum err backups_prune(struct job *j, struct blob_store *s, bool metadata_only, int64_t keep, struct why *why)
{
    struct prune p = { .job = j,
                       .store = s,
                       .storage = json_get_text(j->args, "storage"),
                       .claim = CLAIM_BACKUPS,
                       .metadata_only = metadata_only,
                       .only_scheduled = json_flag_at(j->args, "scheduled"),
                       .room = keep };
    enum err e = lock_await(j, pthread_rwlock_trywrlock, why);

    if (e != OK)
        return e;
    e = prune(&p, why);
    pruning_allow();
    return e;
}

/* The cluster claims the artifacts of this storage anyway. A claim to its backups would be renewed for ever.
 * While a backup runs, the next day is soon enough. */
enum err upgrade_backups_prune(struct job *j, struct blob_store *s, const char *storage, int64_t before_ms,
                               struct why *why)
{
    struct prune p = {
        .job = j, .store = s, .storage = storage, .claim = CLAIM_ARTIFACTS, .upgrades_before_ms = before_ms
    };
    struct catalog catalog;
    bool has_old = false;

    if (before_ms <= 0) /* The settled time is not known yet. */
        return OK;
    enum err e = catalog_load(j, s, &catalog, why);
    for (size_t i = 0; e == OK && i < catalog.count; i++)
        has_old |= is_in_series(&p, &catalog.entries[i]);
    catalog_release(&catalog);
    if (!has_old || pthread_rwlock_trywrlock(&objects_lock) != 0)
        return e;
    e = prune(&p, why);
    pruning_allow();
    return e;
}
