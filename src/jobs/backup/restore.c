/* SPDX-License-Identifier: Apache-2.0 */
/* Restores a backup into a new cluster.
 *
 *   build the metadata → copy the objects into this cluster's storage → replace the metadata of all nodes
 *
 * The new cluster keeps its own identity, and writes only to its own storage. So both clusters can run
 * at the same time. If the order keeps the storages of the backup, the first cluster must be gone; the
 * objects that it has deleted since the backup, such as replaced indexes, are then copied back. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/cluster/key.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/secret.h"
#include "pantera/registry.h"
#include "src/jobs/backup/continuous/rewind.h"

enum { SEEN_MS = 1500 }; /* so that a client that waits learns that the restart is near */

struct restore {
    struct job *job;
    struct blob_store *source, *target;
    struct rewind rewind;
    struct backup_entry *backup;
    char path[4096];
    json_t *storage;
    struct seal_key keys[CLUSTER_KEYS_MOST]; /* The first key of this chain will seal. */
    unsigned key_count;
    struct meta_reader *metadata;
    struct object_list objects;
    struct store_names stores;
    struct blob_store
        *first_stores[LIST_STORES]; /* Each store of the first cluster is opened at its first use. */
    struct copying copying;
    struct blob_list folder; /* of the backup's objects: the one that the copying has reached */
    int folder_number;
    bool keep_storages, without_secrets, is_dry_run;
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
               : fail(why, ERR_BAD_REQUEST, "secret_key: expected the content of the file cluster.key");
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
    r->rewind = (struct rewind){ .job = r->job,
                                 .store = r->source,
                                 .keys = r->without_secrets ? NULL : r->keys,
                                 .of_this_cluster =
                                     r->is_dry_run && (!json_string_at(r->job->args, "secret_key") ||
                                                       meta_unused(r->job->worker.reader, why) != OK) };
    enum err e = rewind_choose(&r->rewind, why);
    if (e)
        return e;
    r->backup = r->rewind.backup;
    json_object_set_new(r->job->progress, "backup", json_string(r->backup->name));
    if (!r->without_secrets && !backup_key_is_in(r->backup, r->keys))
        return fail(why, ERR_FORBIDDEN,
                    "the backup was sealed with key %.8s, not with %.8s: use the file "
                    "cluster.key of the cluster that was backed up",
                    json_get_text(r->backup->manifest, "key"), r->keys[0].id);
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

/* Makes sure that a restore without --keep-storages has a source for the objects, and a place of its own. */
static enum err copying_check(struct restore *r, struct why *why)
{
    struct line newest;

    if (r->backup->metadata_only && !r->backup->is_base)
        return fail(why, ERR_CONFLICT,
                    "backup %s has no artifacts. Name a backup that has them, or use the storages of the "
                    "first cluster, which must not run any more: --keep-storages (keep_storages)",
                    r->backup->name);
    enum err e = read_storage(r, why);
    e = e ? e : line_newest(r->job, r->target, &newest, why);
    return e ? e : line_refuse_foreign(r->job, json_get_text(r->job->args, "storage"), &newest, why);
}

/* Who takes over the storages also takes over the log, which may have passed through several clusters. */
static json_t *predecessors(const struct restore *r)
{
    const struct lines *lines = &r->rewind.lines;
    json_t *clusters = json_in(&r->job->arena, json_array());

    if (!r->keep_storages)
        return clusters;
    json_array_append_new(clusters, json_string(r->backup->cluster));
    for (size_t i = 0; i < lines->count; i++)
        if (strcmp(lines->all[i].cluster, r->backup->cluster) == 0) {
            json_array_append_new(clusters, json_string(lines->all[lines->count - 1].cluster));
            break;
        }
    return clusters;
}

static enum err prepare(struct restore *r, const json_t *storage, struct why *why)
{
    char *progress = json_dumps(r->job->progress, JSON_COMPACT);
    struct job_row row = { .id = r->job->id,
                           .kind = r->job->kind,
                           .state = job_lost(r->job) ? "failed" : "done",
                           .message = job_losses(r->job),
                           .progress = progress,
                           .created_ms = r->started_ms,
                           .updated_ms = clock_wall_ms() };
    struct restore_order order = { .storage = storage,
                                   .key = r->keys,
                                   .without_secrets = r->without_secrets,
                                   .job = &row,
                                   .predecessors = predecessors(r),
                                   .cluster_schema = meta_reader_schema(r->job->worker.reader) };
    enum err e = meta_restore(r->path, &order, why);

    free(progress);
    return e;
}

/* --- the objects --- */

/* Fails with FORBIDDEN if the credentials of the storage need a key that is lost. */
static enum err first_store_open(struct restore *r, uint32_t index, struct why *why)
{
    struct worker *w = &r->job->worker;
    struct arena *a = &r->job->arena;
    const char *name = r->stores.names[index];
    struct blob_store_options options = { .name = name,
                                          .loop = &w->loop,
                                          .client = w->client,
                                          .cache_dir = w->config->cache_dir,
                                          .clustered = r->keep_storages && !cluster_alone(w->cluster) };
    struct alias_row row;

    if (r->first_stores[index])
        return OK;
    if (alias_of_store(r->metadata, a, name, &row))
        return fail(why, ERR_NOT_FOUND, "the backup has objects in storage '%.100s', but no such storage",
                    name);
    json_t *config = json_in(a, json_loads(row.config, 0, NULL));
    if (secrets_unseal(a, r->keys, alias_aad(a, name), config, why) != OK)
        return ERR_FORBIDDEN;
    return blob_store_open(&options, config, &r->first_stores[index], why);
}

/* The continuous backup leaves the objects where they are, so a copy reads them from the first cluster's
 * stores. */
static enum err from_first_cluster(struct restore *r, const struct object_record *record, struct transfer *t,
                                   struct why *why)
{
    if (r->keep_storages || !r->backup->is_base)
        return fail(why, ERR_NOT_FOUND, "the backups have no whole copy");
    enum err e = first_store_open(r, record->store, why);
    t->from = r->first_stores[record->store];
    place_key(&(struct place){ t->from, NULL }, record->id, t->from_key);
    return e;
}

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
        return from_first_cluster(r, record, t, why);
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
    enum err e = first_store_open(r, index, why);

    if (e == ERR_FORBIDDEN && r->without_secrets) {
        job_lose(r->job,
                 "the indexes in storage '%s' (enter its credentials, then run `pantera check --quick "
                 "--repair --backups STORAGE`)",
                 r->stores.names[index]);
        return OK;
    }
    return e ? e : copy_into(r, r->first_stores[index], index, why);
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
    for (uint32_t i = 0; i < r->stores.count; i++)
        blob_store_close(r->first_stores[i]);
    meta_reader_close(r->metadata);
    return e;
}

static enum err restore(struct restore *r, struct why *why)
{
    enum err e = read_keys(r, why);

    e = e ? e : choose(r, why);
    if (e == OK && !r->keep_storages && !r->is_dry_run)
        e = copying_check(r, why);
    e = e ? e : rewind_build(&r->rewind, r->path, why);
    if (e || r->is_dry_run)
        return e;
    keys_put_first(r, r->rewind.key_id);
    /* This tells at once if this version can't use the backup. The storages stay, as sources of objects. */
    e = prepare(r, NULL, why);
    e = e ? e : copy_objects(r, why);
    e = e ? e : prepare(r, r->storage, why);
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
                         .is_dry_run = json_flag_at(j->args, "dry_run"),
                         .started_ms = clock_wall_ms(),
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
    e = e ? e : restore(&r, why);
    object_list_close(&r.objects);
    blob_store_close(r.source);
    blob_store_close(r.target);
    blob_list_free(&r.folder);
    rewind_release(&r.rewind);
    json_decref(r.storage);
    if (e || r.is_dry_run) {
        struct why ignored;
        unlink(r.path);
        if (!r.is_dry_run)
            (void)keep_out(j, false, &ignored);
        return e;
    }
    job_pause(j, SEEN_MS);
    cluster_replace(j->worker.cluster, r.keys);
    for (;;)
        job_pause(j, SEEN_MS); /* until the process starts over */
}
