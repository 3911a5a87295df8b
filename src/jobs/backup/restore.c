/* SPDX-License-Identifier: Apache-2.0 */
/* Restores a backup into a new cluster.
 *
 *   fetch the metadata → copy the objects into this cluster's storage → replace the metadata of all nodes
 *
 * The new cluster keeps its own identity, and writes only to its own storage. So both clusters can run
 * at the same time. If the order keeps the storages of the backup, the first cluster must be gone; the
 * objects that it has deleted since the backup, such as replaced indexes, are then copied back. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/cluster/key.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/secret.h"
#include "pantera/registry.h"
#include "src/jobs/backup/backup.h"

enum { SEEN_MS = 1500 }; /* so that a client that waits learns that the restart is near */

struct restore {
    struct job *job;
    struct blob_store *source, *target;
    struct catalog catalog;
    struct backup_entry *backup;
    char path[4096];
    json_t *storage;
    struct seal_key keys[CLUSTER_KEYS_MOST]; /* a chain that begins with the backup's key */
    struct meta_reader *metadata;
    struct object_list objects;
    struct store_names stores;
    struct copying copying;
    struct blob_list folder; /* of the backup's objects: the one that the copying has reached */
    int folder_number;
    bool keep_storages, without_secrets;
    int64_t started_ms;
};

/* Without a name: the newest one. */
static enum err choose(struct restore *r, struct why *why)
{
    const char *wanted = json_string_value(json_object_get(r->job->args, "backup"));
    enum err e = catalog_load(r->job, r->source, &r->catalog, why);

    e = e ? e : catalog_choose(&r->catalog, wanted, &r->backup, why);
    if (!e)
        json_object_set_new(r->job->progress, "backup", json_string(r->backup->name));
    return e;
}

static unsigned keys_parse(const char *text, struct seal_key ret[CLUSTER_KEYS_MOST])
{
    unsigned count = 0;

    while (text && count < CLUSTER_KEYS_MOST && seal_key_read(text, &ret[count])) {
        count++;
        text = strchr(text + 1, '\n');
    }
    return count;
}

/* Takes over all keys of the file cluster.key: a backup that was made during a rotation needs two of them,
 * and the file of the restored cluster must open the other backups too. */
static enum err read_keys(struct restore *r, struct why *why)
{
    const char *id = json_string_value(json_object_get(r->backup->manifest, "key"));
    unsigned at = 0;

    if (r->without_secrets) {
        r->keys[0] = *cluster_seal_key(r->job->worker.cluster);
        return OK;
    }
    unsigned count = keys_parse(json_string_value(json_object_get(r->job->args, "secret_key")), r->keys);
    if (!count)
        return fail(why, ERR_BAD_REQUEST, "secret_key: expected the content of the file cluster.key");
    while (at < count && (!id || strcmp(id, r->keys[at].id) != 0))
        at++;
    if (at == count)
        return fail(why, ERR_FORBIDDEN,
                    "the backup was sealed with key %.8s, not with %.8s: use the file "
                    "cluster.key of the cluster that was backed up",
                    id ? id : "?", r->keys[0].id);
    struct seal_key first = r->keys[at];
    memmove(r->keys + 1, r->keys, at * sizeof *r->keys); /* the oldest keys stay at the end */
    r->keys[0] = first;
    for (unsigned i = 1; i < count; i++)
        r->keys[i - 1].next = &r->keys[i];
    return OK;
}

/* The storage that this cluster began with. */
static enum err read_storage(struct restore *r, struct why *why)
{
    struct worker *w = &r->job->worker;
    struct arena *a = &r->job->arena;
    struct alias_row row;

    if (alias_get(w->reader, a, 0, "default", &row))
        return fail(why, ERR_CONFLICT, "this cluster has no storage 'default'");
    r->storage = json_loads(row.config, 0, NULL);
    enum err e = secrets_unseal(a, cluster_seal_key(w->cluster), alias_aad(a, "default"), r->storage, why);
    return e ? e : registry_store_open(w, "default", &r->target, why);
}

static enum err prepare(struct restore *r, struct why *why)
{
    char *progress = json_dumps(r->job->progress, JSON_COMPACT);
    struct job_row row = { .id = r->job->id,
                           .kind = r->job->kind,
                           .state = job_lost(r->job) ? "failed" : "done",
                           .message = job_losses(r->job),
                           .progress = progress,
                           .created_ms = r->started_ms,
                           .updated_ms = clock_wall_ms() };
    struct restore_order order = { .storage = r->storage,
                                   .key = r->keys,
                                   .without_secrets = r->without_secrets,
                                   .job = &row,
                                   .cluster_schema = meta_reader_schema(r->job->worker.reader) };
    enum err e = meta_restore(r->path, &order, why);

    free(progress);
    return e;
}

/* --- the objects --- */

/* All backups of a cluster share one place, so this also finds objects that only another backup has. */
static enum err from_backups(struct copying *c, const struct object_record *record, struct transfer *t,
                             struct why *why)
{
    struct restore *r = container_of(c, struct restore, copying);
    struct place from = { r->source, r->backup->cluster };
    char folder[32];

    if (r->folder_number != record->id[0]) {
        blob_list_free(&r->folder);
        place_folder(&from, record->id[0], folder);
        enum err e = store_list(r->job, r->source, folder, &r->folder, why);
        if (e)
            return e;
        r->folder_number = record->id[0];
    }
    if (listed_bytes(&r->folder, record) != record->size)
        return fail(why, ERR_NOT_FOUND, "the backups have no whole copy");
    t->from = r->source;
    place_key(&from, record->id, t->from_key);
    return OK;
}

static enum err copy_into(struct restore *r, struct blob_store *to, uint32_t store_index, struct why *why)
{
    r->copying = (struct copying){ .job = r->job,
                                   .objects = &r->objects,
                                   .metadata = r->metadata,
                                   .source = from_backups,
                                   .to = { to, NULL },
                                   .one_store = r->keep_storages,
                                   .store_index = store_index };
    enum err e = objects_copy(&r->copying, why);
    copying_release(&r->copying);
    return e;
}

/* Gives a storage of the first cluster the objects that it lacks. Without the first cluster's key, the
 * credentials of a bucket are unknown, and the operator has to do this step later. */
static enum err complete_storage(struct restore *r, uint32_t index, struct why *why)
{
    struct worker *w = &r->job->worker;
    struct arena *a = &r->job->arena;
    const char *name = r->stores.names[index];
    struct blob_store_options options = { .name = name,
                                          .loop = &w->loop,
                                          .client = w->client,
                                          .cache_dir = w->config->cache_dir,
                                          .clustered = !cluster_alone(w->cluster) };
    struct blob_store *store = NULL;
    struct alias_row row;

    if (alias_of_store(r->metadata, a, name, &row))
        return fail(why, ERR_NOT_FOUND, "the backup has objects in storage '%.100s', but no such storage",
                    name);
    json_t *config = json_loads(row.config, 0, NULL);
    enum err e = secrets_unseal(a, r->keys, alias_aad(a, name), config, why);
    if (e && r->without_secrets) {
        job_lose(r->job,
                 "the indexes in storage '%s' (enter its credentials, then run `pantera check --quick "
                 "--repair --backups STORAGE`)",
                 name);
        e = OK;
    } else if (!e && !(e = blob_store_open(&options, config, &store, why))) {
        e = copy_into(r, store, index, why);
    }
    blob_store_close(store);
    json_decref(config);
    return e;
}

/* The list comes from the metadata, because the backup's own list may have only the indexes. */
static enum err copy_objects(struct restore *r, struct why *why)
{
    int fd = scratch_file(r->job, why);

    if (fd < 0)
        return ERR_IO;
    r->metadata = meta_frozen_open(r->path);
    enum err e = object_list_make(r->job, r->metadata, false, fd, &r->objects, &r->stores, why);
    close(fd);
    if (!e && !r->keep_storages)
        e = copy_into(r, r->target, 0, why);
    for (uint32_t i = 0; r->keep_storages && i < r->stores.count && !e; i++)
        e = complete_storage(r, i, why);
    meta_reader_close(r->metadata);
    return e;
}

static enum err restore(struct restore *r, struct why *why)
{
    enum err e = choose(r, why);

    e = e ? e : read_keys(r, why);
    if (!e && !r->keep_storages && r->backup->metadata_only)
        return fail(why, ERR_CONFLICT,
                    "backup %s has no artifacts. Name a backup that has them, or use the storages of the "
                    "first cluster, which must not run any more: --keep-storages (keep_storages)",
                    r->backup->name);
    if (!e && !r->keep_storages)
        e = read_storage(r, why);
    e = e ? e : backup_metadata(r->job, r->source, r->backup, r->path, why);
    e = e ? e : prepare(r, why); /* tells at once if this version can't use the backup */
    e = e ? e : copy_objects(r, why);
    e = e ? e : prepare(r, why);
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
                         .folder_number = -1,
                         .started_ms = clock_wall_ms(),
                         .keep_storages = json_is_true(json_object_get(j->args, "keep_storages")),
                         .without_secrets = json_is_true(json_object_get(j->args, "without_secrets")) };
    const char *storage = json_string_value(json_object_get(j->args, "storage"));
    enum err e = keep_out(j, true, why);

    e = e ? e : meta_unused(j->worker.reader, why);
    json_object_clear(j->progress);
    snprintf(r.path, sizeof r.path, "%s/" CLUSTER_RESTORED, cluster_data_dir(j->worker.cluster));
    e = e ? e : registry_store_open(&j->worker, storage ? storage : "", &r.source, why);
    e = e ? e : restore(&r, why);
    object_list_close(&r.objects);
    blob_store_close(r.source);
    blob_store_close(r.target);
    blob_list_free(&r.folder);
    catalog_release(&r.catalog);
    json_decref(r.storage);
    if (e) {
        struct why ignored;
        unlink(r.path);
        (void)keep_out(j, false, &ignored);
        return e;
    }
    job_pause(j, SEEN_MS);
    cluster_replace(j->worker.cluster, r.keys);
    for (;;)
        job_pause(j, SEEN_MS); /* until the process starts over */
}
