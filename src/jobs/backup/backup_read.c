/* SPDX-License-Identifier: Apache-2.0 */
/* Reads backups: their catalog, their metadata and their lists of objects. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/scrub.h"
#include "src/jobs/backup/backup.h"

struct loading {
    struct catalog catalog;
    volatile bool done;
    enum err err;
    struct why why;
};

static void on_loaded(struct catalog *c, enum err e, const struct why *why)
{
    struct loading *l = container_of(c, struct loading, catalog);

    l->err = e;
    l->why = *why;
    l->done = true;
}

static enum err catalog_wait(struct job *j, struct blob_store *s, enum catalog_scope scope,
                             struct catalog *ret, struct why *why)
{
    struct loading l = { .done = false };

    catalog_read(&j->worker.loop, s, scope, &l.catalog, on_loaded);
    loop_run_until(&j->worker.loop, &l.done);
    *ret = l.catalog;
    if (l.err)
        *why = l.why;
    return l.err;
}

static void archived_warn(struct job *j, const struct catalog *c)
{
    const char *newest = NULL;
    size_t count = 0;

    for (size_t i = 0; i < c->count; i++) {
        if (!c->entries[i].archived)
            continue;
        newest = c->entries[i].name;
        count++;
    }
    if (count == 1)
        job_warn(j, "backup %s is archived, so it cannot be used", newest);
    else if (count)
        job_warn(j, "%zu backups are archived, so they cannot be used; the newest is %s", count, newest);
}

enum err catalog_load(struct job *j, struct blob_store *s, struct catalog *ret, struct why *why)
{
    enum err e = catalog_wait(j, s, CATALOG_ALL, ret, why);

    if (e == OK)
        archived_warn(j, ret);
    return e;
}

enum err catalog_load_bases(struct job *j, struct blob_store *s, struct catalog *ret, struct why *why)
{
    return catalog_wait(j, s, CATALOG_BASES, ret, why);
}

static enum err manifest_usable(const struct backup_entry *b, struct why *why)
{
    if (b->archived)
        return fail_because(why, ERR_STORE_DOWN, CAUSE_ARCHIVED,
                            "backup %s is archived (InvalidObjectState); retrieve its objects from the "
                            "archive, or choose another backup",
                            b->name);
    if (b->foreign_format)
        return fail(why, ERR_NOT_IMPLEMENTED, "backup %s has a format that this version does not support",
                    b->name);
    if (json_integer_value(json_object_get(b->manifest, "format")) != BACKUP_FORMAT)
        return fail(why, ERR_DIGEST_MISMATCH, "the manifest of backup %s is damaged", b->name);
    return OK;
}

enum err catalog_choose(const struct catalog *c, const char *name, struct backup_entry **ret, struct why *why)
{
    for (size_t i = c->count; i--;) {
        if (name ? strcmp(c->entries[i].name, name) != 0 : c->entries[i].is_base)
            continue;
        *ret = &c->entries[i];
        return manifest_usable(*ret, why);
    }
    return name ? fail(why, ERR_NOT_FOUND, "backup '%.60s' not found in this storage location", name)
                : fail(why, ERR_NOT_FOUND, "no backups found in this storage location");
}

bool is_this_cluster(const struct job *j, const char *cluster)
{
    return strncmp(cluster_name(j->worker.cluster), cluster, BACKUP_CLUSTER) == 0;
}

bool backup_key_is_in(const struct backup_entry *b, const struct seal_key *keys)
{
    const char *id = json_get_text(b->manifest, "key");

    return seal_key_find(keys, id, strlen(id)) != NULL;
}

/* Fetches the file NAME.`suffix`, which has `bytes` in the storage, and compares it with the manifest. */
static enum err fetch(struct job *j, struct blob_store *s, const struct backup_entry *b, const char *suffix,
                      int64_t bytes, int fd, struct why *why)
{
    const char *hex = json_string_value(json_object_get(json_object_get(b->manifest, suffix), "sha256"));
    struct transfer t = TRANSFER_INIT;
    unsigned char sha256[32];
    enum err e = manifest_usable(b, why);

    if (e)
        return e;
    if (!hex || strlen(hex) != 64 || !hex_decode(hex, 64, sha256))
        return fail(why, ERR_DIGEST_MISMATCH, "the manifest of backup %s is damaged", b->name);
    snprintf(t.from_key, sizeof t.from_key, BACKUPS "/%s.%s", b->name, suffix);
    if (bytes < 0)
        return fail(why, ERR_NOT_FOUND, "'%s' is missing", t.from_key);
    t.from = s;
    t.size = bytes;
    t.expected = sha256;
    t.to_fd = fd;
    return transfer_run(j, &t, why);
}

static bool job_goes_on(void *job)
{
    struct why why;

    return job_step(job, &why) == OK;
}

enum err backup_inspect(struct job *j, struct meta_reader *frozen, struct why *why)
{
    enum err e = meta_inspect(frozen, job_goes_on, j, why);

    return e == ERR_CANCELED && job_goes_on(j) ? ERR_IO : e;
}

enum err backup_metadata(struct job *j, struct blob_store *s, const struct backup_entry *b, const char *path,
                         struct why *why)
{
    unlink(arena_printf(&j->arena, "%s-wal", path)); /* SQLite would apply the WAL of a killed attempt. */
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return fail(why, ERR_IO, "cannot write '%.150s': %s", path, strerror(errno));
    enum err e = fetch(j, s, b, "db", b->db_bytes, fd, why);
    if (!e && fdatasync(fd) != 0) /* otherwise a bad disk of this node would look like a damaged backup */
        e = fail(why, ERR_IO, "cannot write '%.150s': %s", path, strerror(errno));
    close(fd);
    if (e)
        return e;
    struct meta_reader *frozen = meta_frozen_open(path);
    e = backup_inspect(j, frozen, why);
    meta_reader_close(frozen);
    return e;
}

enum err backup_objects(struct job *j, struct blob_store *s, const struct backup_entry *b,
                        struct object_list *ret, struct why *why)
{
    *ret = (struct object_list){ .count = 0 };
    int fd = scratch_file(j, why);
    if (fd < 0)
        return ERR_IO;
    enum err e = fetch(j, s, b, "objects", b->objects_bytes, fd, why);
    e = e ? e : object_list_map(fd, ret, why);
    close(fd);
    return e;
}
