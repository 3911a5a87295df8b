/* SPDX-License-Identifier: Apache-2.0 */
/* Restores a backup into a new cluster.
 *
 *   build the metadata → find its storages → make sure that the first cluster does not run there
 *   → give them the objects that they lack → replace the metadata of all nodes
 *
 * The new cluster keeps its own identity. It gets copies of the objects, or keeps the storages that have
 * them; the objects that were deleted there since the backup, such as replaced indexes, are then copied back.
 * A dry run takes the same steps, but stores no object and ends before the last step. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/cluster/key.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/meta/sealed_url.h"
#include "pantera/registry.h"
#include "pantera/registry/shipping.h"
#include "pantera/upstream.h"
#include "src/jobs/backup/continuous/rewind.h"
#include "src/jobs/backup/equal_copies.h"
#include "src/jobs/backup/object_sources.h"
#include "src/jobs/backup/storage_map.h"

enum { LOG_WAIT_MS = 30000, LOG_LOOK_MS = 50 };
enum { SEEN_MS = 1500 }; /* so that a client that waits learns that the restart is near */

struct restore {
    struct job *job;
    struct blob_store *source;
    struct rewind rewind;
    struct backup_entry *backup;
    char path[4096];
    struct seal_key keys[CLUSTER_KEYS_MOST]; /* The first key of this chain will seal. */
    unsigned key_count;
    struct meta_reader *metadata;
    struct object_list objects;
    struct store_names stores;
    struct storage_map map;
    struct object_sources sources;
    struct equal_copies equal_copies;
    struct copying copying;
    bool *is_left_to_upstream; /* one for each of `objects` */
    bool keep_storages, without_secrets, is_dry_run;
    bool is_preview; /* a dry run on a cluster that is not about to be replaced */
    int64_t started_ms;
};

static void keys_chain(struct restore *r)
{
    for (unsigned i = 0; i < r->key_count; i++)
        r->keys[i].next = i + 1 < r->key_count ? &r->keys[i + 1] : NULL;
}

/* Takes over all keys of the file cluster.key: a backup that was made during a rotation needs two of them,
 * and the file of the restored cluster must open the other backups too. A cluster whose keys come from a
 * secret has them already. */
static enum err read_keys(struct restore *r, struct why *why)
{
    const char *text = r->without_secrets ? NULL : json_string_at(r->job->args, "secret_key");
    const struct seal_key *own = text ? NULL : cluster_seal_key(r->job->worker.cluster);

    for (; own && r->key_count < CLUSTER_KEYS_MOST; own = own->next)
        r->keys[r->key_count++] = *own;
    while (text && r->key_count < CLUSTER_KEYS_MOST && seal_key_read(text, &r->keys[r->key_count])) {
        const char *id = r->keys[r->key_count].id;
        if (!r->key_count ||
            !seal_key_find(r->keys, id, strlen(id))) /* Operators join files, so lines may repeat. */
            r->key_count++;
        keys_chain(r);
        text = strchr(text + 1, '\n');
    }
    keys_chain(r);
    return r->key_count
               ? OK
               : fail(why, ERR_BAD_REQUEST, "secret_key: expected the contents of the cluster.key file");
}

/* The oldest keys stay at the end. */
static void keys_put_first(struct restore *r, const char *id)
{
    const struct seal_key *found = seal_key_find(r->keys, id, strlen(id));

    if (!found)
        return;
    struct seal_key first = *found;
    memmove(r->keys + 1, r->keys, (size_t)(found - r->keys) * sizeof *r->keys);
    r->keys[0] = first;
    keys_chain(r);
}

static enum err choose(struct restore *r, struct why *why)
{
    bool is_used = meta_unused(r->job->worker.reader, why) != OK;
    bool means_another_cluster = json_string_at(r->job->args, "secret_key") || r->keep_storages;

    r->rewind = (struct rewind){ .job = r->job,
                                 .store = r->source,
                                 .keys = r->without_secrets ? NULL : r->keys,
                                 .of_this_cluster = r->is_dry_run && (is_used || !means_another_cluster) };
    enum err e = rewind_choose(&r->rewind, why);
    if (e)
        return e;
    r->backup = r->rewind.backup;
    r->is_preview = r->is_dry_run && (is_used || is_this_cluster(r->job, r->backup->cluster));
    r->keep_storages |= r->is_preview && r->backup->metadata_only;
    json_object_set_new(r->job->progress, "backup", json_string(r->backup->name));
    if (!r->without_secrets && !backup_key_is_in(r->backup, r->keys))
        return fail(why, ERR_FORBIDDEN,
                    "the backup was encrypted with key %.8s, not %.8s; use the latest cluster.key file of "
                    "the cluster that was backed up",
                    json_get_text(r->backup->manifest, "key"), r->keys[0].id);
    return OK;
}

/* Makes sure that a restore without --keep-storages has a source for the objects, and a place of its own. */
static enum err copying_check(struct restore *r, struct why *why)
{
    struct blob_store *target = NULL;
    struct line newest;

    if (r->backup->metadata_only && !r->backup->is_base)
        return fail(why, ERR_CONFLICT,
                    "backup %s has no artifacts. Choose a backup that has them, or stop the original cluster "
                    "and reuse its storage locations with --keep-storages (keep_storages)",
                    r->backup->name);
    enum err e = registry_store_open(&r->job->worker, "default", &target, why);
    e = e ? e : line_newest(r->job, target, &newest, why);
    blob_store_close(target);
    if (e != OK)
        return e;
    e = line_refuse_foreign(r->job, json_get_text(r->job->args, "storage"), &newest, why);
    if (e == OK || lines_have_cluster(&r->rewind.lines, newest.cluster) ||
        strcmp(newest.cluster, r->backup->cluster) == 0)
        return e;
    return fail(why, e,
                "this cluster's storage 'default' contains the log of cluster %s, perhaps from an earlier "
                "attempt or rehearsal. Start a new cluster with an empty bucket, prefix or folder",
                newest.cluster);
}

/* A cluster that takes over also continues the log, which may have passed through several clusters. */
static json_t *predecessors(const struct restore *r)
{
    const struct lines *lines = &r->rewind.lines;
    json_t *clusters = json_in(&r->job->arena, json_array());

    json_array_append_new(clusters, json_string(r->backup->cluster));
    if (lines_have_cluster(lines, r->backup->cluster))
        json_array_append_new(clusters, json_string(lines->all[lines->count - 1].cluster));
    return clusters;
}

/* A storage with a continuous backup is left out, because a takeover renews its claim to artifacts. */
static json_t *restored_from(const struct restore *r)
{
    const struct storage_map *m = &r->map;
    json_t *stores = json_array();

    for (const struct mapped_storage *s = m->storages; s < m->storages + m->count; s++)
        if (s->destination == m->of_backup && !r->backup->is_base)
            json_array_append_new(stores, json_string(s->inherited.name));
    return json_in(&r->job->arena, json_pack("{s:s, s:o}", "cluster", r->backup->cluster, "stores", stores));
}

/* Only a restore at the first cluster's own addresses has seen that the first cluster is gone. */
static json_t *takeover_of(const struct restore *r)
{
    return json_in(&r->job->arena, takeover_order(!r->map.is_in_place));
}

static enum err prepare(struct restore *r, json_t *storages, struct why *why)
{
    char *progress = json_dumps(r->job->progress, JSON_COMPACT);
    struct job_row row = { .id = r->job->id,
                           .kind = r->job->kind,
                           .state = job_lost(r->job) ? "failed" : "done",
                           .message = job_losses(r->job),
                           .progress = progress,
                           .created_ms = r->started_ms,
                           .updated_ms = clock_wall_ms() };
    struct restore_order order = { .storages = storages,
                                   .has_copied = !r->keep_storages,
                                   .needs_no_hold = !job_has_row(r->job) && !job_lost(r->job),
                                   .takeover = takeover_of(r),
                                   .key = r->keys,
                                   .without_secrets = r->without_secrets,
                                   .job = &row,
                                   .predecessors = predecessors(r),
                                   .restored_from = restored_from(r),
                                   .cluster_schema = meta_reader_schema(r->job->worker.reader) };
    enum err e = meta_restore(r->path, &order, why);

    free(progress);
    return e;
}

static void lost_remotes_warn(const char *name, const char *type, void *restore)
{
    struct restore *r = restore;
    struct arena *a = &r->job->arena;
    struct repository_row row;
    struct upstream_remote *remotes;
    unsigned count;
    struct why why;

    if (!type_is_proxy(type) || repository_get(r->metadata, a, name, &row) != OK)
        return;
    const json_t *config = json_in(a, json_loads(row.config, 0, NULL));
    if (upstream_remotes(a, config, r->keys, repository_aad(a, row.id), &remotes, &count, &why) != OK)
        job_warn(r->job, "the proxy '%s' is down until you enter its remotes' URLs and credentials again",
                 name);
}

/* --- the objects --- */

/* A restored cluster keeps the cluster keys and the object ids of its predecessor. Until its first backup,
 * only those of the predecessor have its files. */
static bool may_have_objects(const struct restore *r, const struct backup_entry *b)
{
    if (b->is_base || !b->manifest || json_flag_at(b->manifest, "empty"))
        return false;
    return strcmp(b->cluster, r->backup->cluster) == 0 || backup_key_is_in(b, r->keys);
}

static bool has_backup_with_artifacts(const struct restore *r)
{
    const struct catalog *c = &r->rewind.catalog;

    for (const struct backup_entry *b = c->entries; b < c->entries + c->count; b++)
        if (b->complete && !b->metadata_only && may_have_objects(r, b))
            return true;
    return false;
}

/* The continuous backup leaves the objects where they are, so a copy reads them from the first cluster's
 * stores. If such a store is lost, the backups with artifacts still have the older objects. */
static enum err first_stores_open(struct restore *r, struct why *why)
{
    for (const struct mapped_storage *s = r->map.storages; s < r->map.storages + r->map.count; s++) {
        if (s->object_store < 0)
            continue;
        enum err e = storage_source_open(&r->map, s, why);
        if (e == OK)
            object_sources_add(&r->sources, (struct place){ s->source->store, NULL });
        else if ((s->source->is_inherited || e == ERR_NOT_FOUND) && has_backup_with_artifacts(r))
            job_warn(r->job, "files will be restored from backups only, because of a problem with %s",
                     why->text);
        else
            return e;
    }
    return OK;
}

/* All backups of a cluster share one place, so this also finds objects that only another backup has. Those of
 * other clusters come last, because no later backup has verified them. */
static enum err sources_open(struct restore *r, struct why *why)
{
    const struct catalog *c = &r->rewind.catalog;
    enum err e = OK;

    object_sources_add(&r->sources, (struct place){ r->source, r->backup->folder });
    if (r->backup->is_base && !r->keep_storages)
        e = first_stores_open(r, why);
    for (size_t i = c->count; i--;)
        if (may_have_objects(r, &c->entries[i]))
            object_sources_add(&r->sources, (struct place){ r->source, c->entries[i].folder });
    return e;
}

/* Reads the list of each backup, so it waits until an object is missing. */
static enum err equal_copies_load(struct restore *r, struct why *why)
{
    const struct catalog *c = &r->rewind.catalog;
    enum err e = OK;

    equal_copies_init(&r->equal_copies, r->job, r->source, &r->objects);
    for (size_t i = c->count; e == OK && i--;)
        if (may_have_objects(r, &c->entries[i]))
            e = equal_copies_add(&r->equal_copies, &c->entries[i], why);
    return e;
}

static enum err from_sources(struct copying *c, const struct object_record *record, struct transfer *t,
                             struct why *why)
{
    struct restore *r = container_of(c, struct restore, copying);
    enum err e = object_sources_find(&r->sources, record, t, why);

    if (e != ERR_NOT_FOUND)
        return e;
    e = r->equal_copies.all ? OK : equal_copies_load(r, why);
    return e ? e : equal_copies_find(&r->equal_copies, record, t, why);
}

/* A dry run copies nothing, so this shows whether the real run could write. Only folders know their room. */
static enum err target_test(struct restore *r, const struct storage_place *to, struct why *why)
{
    int64_t bytes = r->copying.planned_bytes;

    if (blob_room(to->store, bytes, why) != OK)
        return fail(why, ERR_NO_SPACE,
                    "storage '%.60s' is too small: the restore needs %lld MiB of free space there, besides a "
                    "reserve. Enlarge its volume, or choose another one",
                    to->name, (long long)((bytes + MIB(1) - 1) / MIB(1)));
    return storage_place_fail(to, store_write_test(r->job, to->store, why), why);
}

/* Unless a period is set, the collector keeps no replaced index for an earlier state. */
static void missing_objects_review(struct restore *r)
{
    bool has_lost_index = false;
    char key[96];

    for (size_t i = 0; i < r->objects.count; i++) {
        const struct object_record *record = &r->objects.records[i];
        r->is_left_to_upstream[i] |= copying_left_to_upstream(&r->copying, record);
        if (has_lost_index || !copying_lost(&r->copying, record))
            continue;
        place_key(&(struct place){ NULL, NULL }, record->id, key);
        has_lost_index = object_is_index(r->metadata, key);
    }
    if (has_lost_index)
        job_warn(r->job, "some package indexes are missing. After the restore, rebuild them from the files "
                         "with `pantera check --quick --repair`");
}

/* A folder without `blobs/` counts as not mounted, which would stop the repair of the missing objects. */
static enum err objects_folder_make(struct restore *r, const struct storage_place *to, struct why *why)
{
    struct why ignored;
    char key[48];

    blob_key_new(key);
    enum err e = store_write(r->job, to->store, key, "", 0, why);
    if (e == OK)
        (void)store_delete(r->job, to->store, key, &ignored);
    return storage_place_fail(to, e, why);
}

static enum err copy_into(struct restore *r, struct storage_place *to, uint32_t store_index, struct why *why)
{
    enum err e = storage_place_open(&r->map, to, why);

    if (e != OK)
        return e;
    r->copying = (struct copying){ .job = r->job,
                                   .objects = &r->objects,
                                   .metadata = r->metadata,
                                   .source = from_sources,
                                   .to = { to->store, NULL },
                                   .is_dry_run = r->is_dry_run,
                                   .one_store = r->keep_storages,
                                   .store_index = store_index };
    e = objects_copy(&r->copying, why);
    if (e == OK)
        missing_objects_review(r);
    copying_release(&r->copying);
    if (e == OK && !r->is_preview && r->copying.planned_bytes)
        e = target_test(r, to, why);
    bool has_copied_none = r->objects.count && !json_object_get(r->job->progress, "copied");
    if (e == OK && has_copied_none && !r->is_dry_run && !r->keep_storages)
        e = objects_folder_make(r, to, why);
    return e;
}

/* Gives a storage of the first cluster the objects that it lacks. Without the first cluster's key, the
 * credentials of a bucket may be unknown, and the operator has to do this step later. */
static enum err complete_storage(struct restore *r, const struct mapped_storage *s, struct why *why)
{
    if (!s->destination->is_sealed || !r->without_secrets)
        return copy_into(r, s->destination, (uint32_t)s->object_store, why);
    job_lose(r->job,
             "the indexes in storage '%s' (enter its credentials, then run `pantera check --quick "
             "--repair --backups STORAGE`)",
             s->inherited.name);
    return OK;
}

static enum err copy_objects(struct restore *r, struct why *why)
{
    enum err e = sources_open(r, why);

    if (!r->keep_storages)
        return e ? e : copy_into(r, r->map.own_default, 0, why);
    for (unsigned i = 0; e == OK && i < r->map.count; i++)
        if (r->map.storages[i].object_store >= 0)
            e = complete_storage(r, &r->map.storages[i], why);
    return e;
}

/* A period from the first cluster's configuration file is not part of the restored metadata. */
static void continuous_backup_warn(struct restore *r)
{
    const struct worker restored = { .reader = r->metadata,
                                     .config = r->job->worker.config,
                                     .cluster = r->job->worker.cluster };

    if (!shipping_is_on(&restored))
        job_warn(r->job, "the continuous backup is off on this cluster; to continue it, set "
                         "meta.backup.period, or run `pantera settings set backup period=7d`");
}

/* The list of objects comes from the metadata, because the backup's own list may have only the indexes. */
static enum err restore_storages(struct restore *r, struct why *why)
{
    int fd = scratch_file(r->job, why);

    if (fd < 0)
        return ERR_IO;
    r->metadata = meta_frozen_open(r->path);
    r->map = (struct storage_map){ .job = r->job,
                                   .metadata = r->metadata,
                                   .backup = r->backup,
                                   .keys = r->keys,
                                   .objects = &r->objects,
                                   .object_stores = &r->stores,
                                   .keeps_storages = r->keep_storages };
    enum err e = object_list_make(r->job, r->metadata, OBJECTS_ALL, fd, &r->objects, &r->stores, why);
    close(fd);
    r->is_left_to_upstream = arena_alloc(&r->job->arena, r->objects.count + 1);
    e = e ? e : storage_map_make(&r->map, why);
    if (e == OK && !r->is_preview)
        e = first_cluster_watch(&r->map, why);
    e = e ? e : copy_objects(r, why);
    if (e == OK && !r->is_dry_run)
        e = storage_map_adopt(&r->map, why);
    if (e == OK && r->rewind.log_cluster && !r->rewind.has_last_change)
        e = log_outage_report(&r->map, r->source, r->rewind.log_cluster, r->rewind.log_end_ms, why);
    if (e == OK && r->rewind.log_cluster && !r->is_dry_run)
        continuous_backup_warn(r);
    if (e == OK && r->without_secrets)
        repository_each(r->metadata, NULL, NULL, lost_remotes_warn, r);
    meta_reader_close(r->metadata);
    return e;
}

/* The restored cluster would report cached files without an object as damage. */
static enum err caches_evict(struct restore *r, struct why *why)
{
    enum err e = OK;
    char key[96];

    if (!json_object_get(r->job->progress, "left_to_upstream"))
        return OK;
    struct replay *copy = replay_open(r->path);
    for (size_t i = 0; e == OK && i < r->objects.count; i++) {
        if (!r->is_left_to_upstream[i])
            continue;
        place_key(&(struct place){ NULL, NULL }, r->objects.records[i].id, key);
        replay_evict(copy, key, clock_wall_ms());
        e = job_step(r->job, why);
    }
    replay_close(copy);
    return e;
}

/* The collector has been held since the start, but may have deleted the objects of any earlier state. */
static enum err own_log_await(struct restore *r, struct why *why)
{
    struct shipping_report now;
    enum err e = OK;

    for (unsigned waited_ms = 0; e == OK && waited_ms < LOG_WAIT_MS; waited_ms += LOG_LOOK_MS) {
        outbox_status(r->job->worker.cluster, &now);
        if (now.state != SHIPPING_WORKS || !now.unsafe_since_ms || now.unsafe_since_ms > r->started_ms)
            break;
        job_pause(r->job, LOG_LOOK_MS);
        e = job_step(r->job, why);
    }
    return e;
}

static enum err restore(struct restore *r, struct why *why)
{
    enum err e = read_keys(r, why);

    if (e == OK && r->is_dry_run)
        e = own_log_await(r, why);
    e = e ? e : choose(r, why);
    if (e == OK && !r->keep_storages && !r->is_preview)
        e = copying_check(r, why);
    if (e == OK)
        url_keys_add(r->keys); /* The comparison with later states reads their URLs. */
    e = e ? e : rewind_build(&r->rewind, r->path, why);
    if (e)
        return e;
    keys_put_first(r, r->rewind.key_id);
    e = prepare(r, NULL, why); /* This tells at once if this version can't use the backup. */
    e = e ? e : restore_storages(r, why);
    if (e || r->is_dry_run)
        return e;
    json_object_set_new(r->job->progress, "copy", json_boolean(!r->map.is_in_place));
    e = caches_evict(r, why);
    e = e ? e : prepare(r, storage_map_changes(&r->map), why);
    if (e)
        return e;
    /* A client loses its session with the restart, so it must learn the result now. */
    json_object_set_new(r->job->progress, "phase", json_string("restarting"));
    if (job_lost(r->job))
        json_object_set_new(r->job->progress, "losses", json_string(job_losses(r->job)));
    return job_confirm(r->job, why);
}

/* Writes would be lost when the metadata is replaced. */
static enum err keep_out(struct job *j, bool on, struct why *why)
{
    return job_propose(j, on ? "read_only.put" : "read_only.delete",
                       json_pack("{s:s}", "reason", "a backup is being restored"), NULL, why);
}

enum err job_restore(struct job *j, struct why *why)
{
    struct restore r = { .job = j,
                         .sources = { .job = j },
                         .is_dry_run = json_flag_at(j->args, "dry_run"),
                         .keep_storages = json_is_true(json_object_get(j->args, "keep_storages")),
                         .without_secrets = json_is_true(json_object_get(j->args, "without_secrets")) };
    const char *storage = json_string_value(json_object_get(j->args, "storage"));
    enum err e = OK;

    if (!r.is_dry_run) {
        e = keep_out(j, true, why);
        e = e ? e : meta_unused(j->worker.reader, why);
    }
    json_object_clear(j->progress);
    snprintf(r.path, sizeof r.path, "%s/" CLUSTER_RESTORED, cluster_data_dir(j->worker.cluster));
    e = e ? e : registry_store_open(&j->worker, storage ? storage : "", &r.source, why);
    registry_gc_hold(true); /* A dry run may read the objects of this very cluster. */
    r.started_ms = clock_wall_ms();
    e = e ? e : restore(&r, why);
    registry_gc_hold(false);
    storage_map_release(&r.map);
    object_list_close(&r.objects);
    blob_store_close(r.source);
    object_sources_release(&r.sources);
    equal_copies_release(&r.equal_copies);
    rewind_release(&r.rewind);
    if (e || r.is_dry_run) {
        struct why ignored;
        unlink(r.path);
        if (!r.is_dry_run)
            (void)keep_out(j, false, &ignored);
        return e;
    }
    if (!job_has_row(j)) /* `panterad --restore` moves the file into the node's folder. */
        return OK;
    job_pause(j, SEEN_MS);
    cluster_replace(j->worker.cluster, r.keys);
    for (;;)
        job_pause(j, SEEN_MS); /* until the process starts over */
}
