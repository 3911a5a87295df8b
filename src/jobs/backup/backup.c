/* SPDX-License-Identifier: Apache-2.0 */
/* Backs the cluster up into a storage, while writes continue.
 *
 *   hold the garbage collector → copy and inspect the metadata, and list its objects → copy the objects
 *   that the storage does not have yet, and verify a share of the others → write the manifest → delete old
 *   backups, if the new one is complete
 *
 * Objects never change, so the copy of the metadata and the objects fit together whenever they are
 * copied. An attempt that ended early leaves objects that the next one finds. */
#include "src/jobs/backup/backup.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/disk.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/replay.h"
#include "pantera/registry.h"
#include "pantera/registry/shipping.h"
#include "src/jobs/backup/continuous/log.h"
#include "src/jobs/backup/upgrade/upgrade.h"
#include "src/jobs/owners.h"

enum { LOST_IN_MANIFEST = 100, DECISION_POLL_MS = 100 };
enum { VERIFY_PERCENT = 5 };     /* the share of the older copies that a backup reads by default */
enum { ROOM_NOTICED_MS = 2000 }; /* Free space is measured periodically (disk.h). */

struct backup {
    struct job *job;
    struct blob_store *target;
    struct catalog earlier;
    char cluster[BACKUP_CLUSTER + 1], folder[BACKUP_CLUSTER + 1], name[BACKUP_NAME];
    bool metadata_only;
    const struct line *line; /* Only a base has a line. */
    const char *upgrade;     /* the purpose of an upgrade backup, or NULL */
    const char *path;        /* of an upgrade backup's metadata */
    int64_t state_ms;        /* of that metadata */
    struct object_list objects;
    /* the stores that the objects are in */
    struct store_names store_names;
    struct blob_store *stores[LIST_STORES];
    struct copying copying;
    json_t *manifest;
};

/* --- names --- */

/* An interrupted attempt leaves its files without a manifest. */
static bool name_taken(const struct catalog *c, const char *name)
{
    return catalog_file_bytes(c, name, "json") >= 0 || catalog_file_bytes(c, name, "db") >= 0 ||
           catalog_file_bytes(c, name, "objects") >= 0;
}

/* The time of the newest backup of this registry, if the clock is not past it; otherwise now. */
static int64_t earliest_time(const struct backup *b)
{
    int64_t now = clock_wall_ms(), latest = 0;

    for (size_t i = 0; i < b->earlier.count; i++)
        if (b->earlier.entries[i].is_ours || strcmp(b->earlier.entries[i].cluster, b->cluster) == 0)
            latest = json_integer_value(json_object_get(b->earlier.entries[i].manifest, "named_ms"));
    return latest > now ? latest : now;
}

/* "2025-06-01T12-00-00Z-1a2b3c4d". The name sorts after those of the cluster's earlier backups even if the
 * clock went back: otherwise pruning would take the new backup for the oldest one. */
static void choose_name(struct backup *b)
{
    int64_t ms = earliest_time(b) - 1000;
    char time[32];

    do {
        ms += 1000;
        clock_rfc3339(ms, time);
        for (char *colon = time; (colon = strchr(colon, ':'));)
            *colon = '-';
        snprintf(b->name, sizeof b->name, "%.20s%s-%s", time, b->line ? BASE_MARK : "", b->cluster);
    } while (name_taken(&b->earlier, b->name));
    json_object_set_new(b->manifest, "named_ms", json_integer(ms));
}

static const char *key_of(const struct backup *b, const char *suffix, char ret[96])
{
    snprintf(ret, 96, BACKUPS "/%s.%s", b->name, suffix);
    return ret;
}

/* --- the metadata, and the list of objects --- */

static enum err upload(struct backup *b, int fd, int64_t size, const char *suffix, struct why *why)
{
    struct transfer t = TRANSFER_INIT;
    char hex[65];
    enum err e;

    t.from_fd = fd;
    t.size = size;
    t.to = b->target;
    key_of(b, suffix, t.to_key);
    e = transfer_run(b->job, &t, why);
    hex_encode(t.sha256, sizeof t.sha256, hex);
    json_object_set_new(b->manifest, suffix,
                        json_pack("{s:I, s:s}", "size", (json_int_t)size, "sha256", hex));
    return e;
}

int replica_duplicate(struct job *j, const struct meta_copy *copy, const char *path)
{
    struct transfer t = TRANSFER_INIT;
    uint64_t free_bytes, size_bytes;
    struct why why;

    unlink(path); /* a killed process may have left it */
    unlink(arena_printf(&j->arena, "%s-wal", path));
    if (!disk_home(&free_bytes, &size_bytes) || free_bytes < copy->size_bytes + 2 * (uint64_t)DISK_RESERVE)
        return -1;
    t.from_fd = copy->fd;
    t.size = (int64_t)copy->size_bytes;
    t.to_fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (t.to_fd < 0 || (transfer_run(j, &t, &why) == OK && fdatasync(t.to_fd) == 0))
        return t.to_fd;
    close(t.to_fd);
    unlink(path);
    return -1;
}

static bool has_full_backup(const struct catalog *c)
{
    for (const struct backup_entry *b = c->entries; b < c->entries + c->count; b++)
        if (b->archived || (b->complete && !b->metadata_only))
            return true;
    return false;
}

/* A base needs no objects, because the collector keeps those of the whole period. */
static enum err note_place_in_line(struct backup *b, struct meta_reader *frozen, struct why *why)
{
    struct meta_history h;

    meta_reader_history(frozen, &h);
    if (h.index < b->line->after)
        return fail(why, ERR_CONFLICT,
                    "cannot start the base backup yet, because an older database snapshot is still in use");
    json_object_set_new(b->manifest, "log",
                        json_pack("{s:I, s:I, s:I, s:I}", "line", (json_int_t)b->line->number, "index",
                                  (json_int_t)h.index, "batch_id", (json_int_t)h.batch_id, "chain",
                                  (json_int_t)h.chain));
    json_object_set_new(b->manifest, "sync_flag", json_true());
    json_object_set_new(b->manifest, "replaces_default",
                        json_boolean(shipping_replaces_default(&b->job->worker)));
    json_object_set_new(b->job->progress, "sees_full_backup", json_boolean(has_full_backup(&b->earlier)));
    json_object_set_new(b->manifest, "automatic", json_boolean(b->job->worker.config->backup_automatic));
    return OK;
}

/* Records what a restore needs to choose among the backups of several clusters. Rotations and restores keep
 * the oldest key, so that key shows which clusters have one origin. */
static void note_for_choice(struct backup *b, struct meta_reader *frozen)
{
    const struct seal_key *oldest = cluster_seal_key(b->job->worker.cluster);
    struct why ignored;

    while (oldest->next)
        oldest = oldest->next;
    json_object_set_new(b->manifest, "oldest_key", json_string(oldest->id));
    json_object_set_new(b->manifest, "empty", json_boolean(meta_unused(frozen, &ignored) == OK));
    json_object_set_new(b->manifest, "storage", json_string(json_get_text(b->job->args, "storage")));
    if (!b->line && shipping_is_on(&b->job->worker))
        json_object_set_new(b->manifest, "log_storage", json_string(shipping_storage(&b->job->worker)));
}

static enum object_scope scope_of(const struct backup *b)
{
    if (b->metadata_only)
        return OBJECTS_OF_INDEXES;
    return json_is_false(json_object_get(b->job->args, "caches")) ? OBJECTS_IRREPLACEABLE : OBJECTS_ALL;
}

/* Also writes the list of objects into the file `list_fd`. */
static enum err copy_metadata(struct backup *b, int list_fd, struct why *why)
{
    struct cluster *cluster = b->job->worker.cluster;
    struct meta_copy copy;
    enum err e = meta_copy_open(cluster_data_dir(cluster), &copy, why);

    if (e)
        return e;
    json_object_set_new(b->manifest, "applied", json_integer((json_int_t)copy.applied));
    json_object_set_new(b->manifest, "recoveries", json_integer(cluster_recoveries(cluster)));
    /* Taken after the copy, so a file cluster.key with this key also has every key that the copy needs. */
    json_object_set_new(b->manifest, "key", json_string(cluster_seal_key(cluster)->id));
    struct meta_reader *frozen = NULL;
    /* The WAL grows while the replica's own file is held, so the slow steps use a second file. */
    const char *path = arena_printf(&b->job->arena, "%s/%s.db", cluster_data_dir(cluster), b->job->kind);
    int duplicate = replica_duplicate(b->job, &copy, path);
    if (duplicate >= 0) {
        frozen = meta_frozen_open(path);
        unlink(path);
        meta_copy_close(&copy);
    } else {
        log_warn("jobs", "backup: cannot make a temporary copy of the database in the data folder, so the "
                         "write-ahead log will grow until the backup finishes");
        frozen = meta_frozen_open(arena_printf(&b->job->arena, "/proc/self/fd/%d", copy.fd));
    }
    e = backup_inspect(b->job, frozen, why);
    if (e == OK) {
        note_for_choice(b, frozen);
        json_object_set_new(b->manifest, "cluster_version",
                            json_string(release_for_schema(meta_reader_schema(frozen))));
    }
    if (e == OK && b->line)
        e = note_place_in_line(b, frozen, why);
    else if (e == OK)
        e = object_list_make(b->job, frozen, scope_of(b), list_fd, &b->objects, &b->store_names, why);
    meta_reader_close(frozen);
    e = e ? e : upload(b, duplicate >= 0 ? duplicate : copy.fd, (int64_t)copy.size_bytes, "db", why);
    if (duplicate >= 0)
        close(duplicate);
    else
        meta_copy_close(&copy);
    return e;
}

/* The queries for the list need the floor's schema. Migrations change no objects. */
static enum err file_objects_list(struct backup *b, int fd, off_t size, bool is_below_floor, int list_fd,
                                  struct why *why)
{
    const char *path = is_below_floor ? arena_printf(&b->job->arena, "%s.floor", b->path) : b->path;
    struct meta_history history;
    enum err e = OK;

    if (is_below_floor) {
        e = meta_file_save(fd, (uint64_t)size, path, why);
        e = e ? e : meta_copy_migrate(path, SCHEMA_FLOOR, why);
    }
    if (e == OK) {
        struct meta_reader *frozen = meta_frozen_open(path);
        meta_reader_history(frozen, &history);
        json_object_set_new(b->manifest, "applied", json_integer((json_int_t)history.index));
        note_for_choice(b, frozen);
        e = object_list_make(b->job, frozen, scope_of(b), list_fd, &b->objects, &b->store_names, why);
        meta_reader_close(frozen);
    }
    if (is_below_floor)
        unlink(path);
    return e;
}

/* As copy_metadata, for the file at b->path. */
static enum err copy_file(struct backup *b, int list_fd, struct why *why)
{
    struct cluster *cluster = b->job->worker.cluster;
    struct meta_reader *frozen = meta_frozen_open(b->path);
    enum err e = backup_inspect(b->job, frozen, why);
    int schema = e == OK ? meta_reader_schema(frozen) : 0;

    meta_reader_close(frozen);
    if (e != OK)
        return e;
    /* A restore must not take this for a later state than the backups that were made in between. */
    json_object_set_new(b->manifest, "named_ms", json_integer(b->state_ms));
    meta_copy_count_jobs(b->path);
    int fd = open(b->path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return fail(why, ERR_IO, "cannot read '%.150s': %s", b->path, strerror(errno));
    off_t size = lseek(fd, 0, SEEK_END);
    json_object_update_new(b->manifest, json_pack("{s:I, s:s, s:s*}", "recoveries",
                                                  (json_int_t)cluster_recoveries(cluster), "key",
                                                  cluster_seal_key(cluster)->id, "cluster_version",
                                                  release_for_schema(schema)));
    e = file_objects_list(b, fd, size, schema < SCHEMA_FLOOR, list_fd, why);
    e = e ? e : upload(b, fd, size, "db", why);
    close(fd);
    return e;
}

static enum err write_files(struct backup *b, struct why *why)
{
    int fd = scratch_file(b->job, why);

    if (fd < 0)
        return ERR_IO;
    enum err e = (b->path ? copy_file : copy_metadata)(b, fd, why);
    e = e ? e : upload(b, fd, (int64_t)(b->objects.count * sizeof *b->objects.records), "objects", why);
    close(fd);
    return e;
}

/* --- the objects --- */

static enum err from_store(struct copying *c, const struct object_record *r, struct transfer *t,
                           struct why *why)
{
    struct backup *b = container_of(c, struct backup, copying);

    t->from = b->stores[r->store];
    place_key(&(struct place){ t->from, NULL }, r->id, t->from_key);
    return OK;
}

/* The folder at which the last backup of this kind stopped verifying. */
static unsigned verify_folder(const struct backup *b)
{
    for (size_t i = b->earlier.count; i--;) {
        const struct backup_entry *last = &b->earlier.entries[i];
        if (last->manifest && last->is_ours && !is_upgrade_backup(last) &&
            last->metadata_only == b->metadata_only)
            return (unsigned)json_integer_value(json_object_get(last->manifest, "verify_next")) % 256;
    }
    return 0;
}

/* Backups share their objects, and a listing does not show that one of them is unreadable. */
static void unverified_warn(struct backup *b)
{
    const json_t *progress = b->job->progress;
    int64_t known_good = json_integer_value(json_object_get(progress, "verified")) +
                         json_integer_value(json_object_get(progress, "copied"));

    if (b->copying.lost_count || known_good >= (int64_t)b->objects.count)
        return;
    for (size_t i = b->earlier.count; i--;) {
        const struct backup_entry *other = &b->earlier.entries[i];
        if (!other->marked || other->is_base || strcmp(other->folder, b->folder) != 0)
            continue;
        job_warn(b->job,
                 "backup %s is damaged, and this backup may share the damaged files; run `pantera backup "
                 "verify` to find out",
                 other->name);
        return;
    }
}

static enum err copy_objects(struct backup *b, struct why *why)
{
    const json_t *share = json_object_get(b->job->args, "verify");
    enum err e = OK;

    for (unsigned i = 0; i < b->store_names.count && !e; i++)
        e = registry_store_open(&b->job->worker, b->store_names.names[i], &b->stores[i], why);
    b->copying = (struct copying){
        .job = b->job,
        .objects = &b->objects,
        .metadata = b->job->worker.reader,
        .source = from_store,
        .to = { b->target, b->folder },
        .verify_percent = share ? (unsigned)json_integer_value(share) : VERIFY_PERCENT,
        .verify_folder = verify_folder(b),
    };
    e = e ? e : objects_copy(&b->copying, why);
    if (e == OK)
        unverified_warn(b);
    return e ? e : backups_mark_lost(&b->copying, &b->earlier, why);
}

static json_t *lost_keys(const struct backup *b)
{
    json_t *keys = json_array();
    char key[96];

    for (size_t i = 0; i < b->objects.count && json_array_size(keys) < LOST_IN_MANIFEST; i++) {
        if (!copying_lost(&b->copying, &b->objects.records[i]))
            continue;
        place_key(&(struct place){ NULL, NULL }, b->objects.records[i].id, key);
        json_array_append_new(keys, json_string(key));
    }
    return keys;
}

/* A backup harms nobody, so it needs no ownership. But the claim shows whether this cluster is a copy, whose
 * backup must not pass for the original's. A base decides what a restore takes, so it needs the proof. */
static enum err origin_note(struct backup *b, struct why *why)
{
    struct job *j = b->job;
    const char *storage = json_get_text(j->args, "storage");

    if (b->line)
        return owner_await(j, storage, CLAIM_ARTIFACTS, why);
    /* An upgrade does not wait for the proof. The check at the node's start has found any earlier copy. */
    enum err e = b->upgrade ? OK : owner_await(j, storage, CLAIM_BACKUPS, why);
    while (!b->upgrade && e != ERR_CANCELED && owner_is_undecided(&j->worker)) {
        job_pause(j, DECISION_POLL_MS);
        e = job_step(j, why);
    }
    if (e == ERR_CANCELED)
        return e;
    if (takeover_get(j->worker.reader).is_copy) {
        json_object_set_new(b->manifest, "copy", json_true());
        job_warn(j,
                 "this cluster is a copy of another cluster, so restores will prefer the original's backups "
                 "over this backup. To make this cluster the primary, run `pantera backup take-over`");
    }
    return OK;
}

static enum err finish(struct backup *b, struct why *why)
{
    char key[96], time[32];
    json_t *stores = json_array();
    enum err e = job_confirm(b->job, why); /* nobody else may be at it when the backup becomes visible */

    for (unsigned i = 0; i < b->store_names.count; i++)
        json_array_append_new(stores, json_string(b->store_names.names[i]));
    json_object_set_new(b->manifest, "stores", stores);
    json_object_set_new(b->manifest, "made", json_string(clock_rfc3339(clock_wall_ms(), time)));
    json_object_set_new(b->manifest, "lost", lost_keys(b));
    if (b->upgrade)
        json_object_update_new(b->manifest,
                               json_pack("{s:s, s:O, s:I}", "upgrade", b->upgrade, "applied_truly",
                                         json_object_get(b->manifest, "applied"), "applied", APPLIED_LAST));
    json_object_set_new(b->manifest, "verify_next", json_integer(b->copying.verify_folder));
    return e ? e : store_put_json(b->job, b->target, key_of(b, "json", key), b->manifest, why);
}

/* Pruning leaves recent files without a manifest, so each failure would add a copy of the replica. */
static void files_discard(struct backup *b)
{
    struct why ignored;
    char key[96];

    if (job_confirm(b->job, &ignored) != OK) /* Another attempt may have chosen the same name. */
        return;
    if (store_delete(b->job, b->target, key_of(b, "db", key), &ignored) == OK)
        (void)store_delete(b->job, b->target, key_of(b, "objects", key), &ignored);
}

static enum err backup_write(struct backup *b, struct why *why)
{
    enum err e = catalog_load(b->job, b->target, &b->earlier, why);

    if (e == OK && !b->line)
        e = lineage_mark(b->job, b->target, &b->earlier, why);
    if (e)
        return e;
    choose_name(b);
    /* An earlier release looks for the objects only in the cluster's own folder. */
    snprintf(b->folder, sizeof b->folder, "%s",
             b->upgrade ? b->cluster : lineage_folder(b->job, &b->earlier));
    json_object_set_new(b->manifest, "folder", json_string(b->folder));
    json_object_set_new(b->job->progress, "backup", json_string(b->name));
    e = write_files(b, why);
    e = e ? e : copy_objects(b, why);
    e = e ? e : origin_note(b, why);
    if (e == ERR_NO_SPACE || (e != OK && b->upgrade))
        files_discard(b);
    return e ? e : finish(b, why);
}

static enum err backup(struct backup *b, struct why *why)
{
    int64_t keep = json_integer_value(json_object_get(b->job->args, "keep"));

    if (b->line) /* A base has no objects. */
        return backup_write(b, why);
    enum err e = pruning_prevent(b->job, why);
    if (e != OK)
        return e;
    e = backup_write(b, why);
    pruning_allow();
    if (e == ERR_NO_SPACE && keep > 0 && !job_lost(b->job)) {
        struct why cause = { "" }; /* Only pruning makes room, and it leaves `keep` complete backups. */
        enum err pruning = backups_prune(b->job, b->target, b->metadata_only, keep, &cause);
        (void)pruning_end(b->job, pruning, &cause);
    }
    if (e || keep <= 0 || b->copying.lost_count)
        return e;
    return backups_prune(b->job, b->target, b->metadata_only, keep, why);
}

static void backup_close(struct backup *b)
{
    copying_release(&b->copying);
    object_list_close(&b->objects);
    for (unsigned i = 0; i < b->store_names.count; i++)
        blob_store_close(b->stores[i]);
    catalog_release(&b->earlier);
    blob_store_close(b->target);
    json_decref(b->manifest);
}

static enum err backup_run(struct backup b, struct why *why)
{
    struct job *j = b.job;
    const char *storage = json_string_value(json_object_get(j->args, "storage"));
    const char *cluster = cluster_name(j->worker.cluster);

    snprintf(b.cluster, sizeof b.cluster, "%s", cluster);
    b.manifest = json_pack("{s:i, s:s, s:s, s:b, s:b}", "format", BACKUP_FORMAT, "cluster_id", cluster,
                           "version", PANTERA_VERSION, "metadata_only", b.metadata_only, "scheduled",
                           json_flag_at(j->args, "scheduled"));
    check(b.manifest != NULL);
    json_object_clear(j->progress); /* an attempt begins from the start, and finds what is copied already */
    registry_gc_hold(true);
    enum err e = registry_store_open(&j->worker, storage ? storage : "", &b.target, why);
    e = e ? e : backup(&b, why);
    registry_gc_hold(false);
    backup_close(&b);
    return e;
}

enum err backup_make(struct job *j, const struct line *line, struct why *why)
{
    bool metadata_only = line || json_flag_at(j->args, "metadata_only");

    return backup_run((struct backup){ .job = j, .line = line, .metadata_only = metadata_only }, why);
}

enum err backup_make_for_upgrade(struct job *j, const char *purpose, const char *path, int64_t state_ms,
                                 struct why *why)
{
    json_object_set_new(j->args, "verify", json_integer(0));
    return backup_run(
        (struct backup){
            .job = j, .metadata_only = true, .upgrade = purpose, .path = path, .state_ms = state_ms },
        why);
}

enum err job_backup(struct job *j, struct why *why)
{
    enum err e = backup_make(j, NULL, why);
    int64_t pruned = json_integer_value(json_object_get(j->progress, "pruned"));

    if (e == ERR_NO_SPACE && pruned > 0 && !job_lost(j)) {
        job_pause(j, ROOM_NOTICED_MS);
        e = backup_make(j, NULL, why);
        job_add(j, "pruned", pruned);
    }
    if (e == ERR_NO_SPACE && json_flag_at(j->args, "scheduled"))
        job_warn(j,
                 "if the backup storage is full, add space or run `pantera settings set backup keep=NUMBER`");
    else if (e == ERR_NO_SPACE)
        job_warn(j, "if the backup storage is full, add space or retry with a smaller --keep");
    if (e == OK)
        json_object_set_new(j->progress, "location",
                            json_pack("{s:s?}", "risk",
                                      backup_location_risk(j, json_get_text(j->args, "storage"),
                                                           json_get_text(j->progress, "backup"))));
    return e;
}
