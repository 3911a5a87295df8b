/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and copies the objects of the retrieved files (retrieval.h). Every transfer verifies the digest, so
 * any place with the right bytes will do. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/blob.h"
#include "pantera/meta/artifacts/parked.h"
#include "pantera/registry.h"
#include "pantera/registry/stage.h"
#include "src/jobs/backup/retrieval/retrieval.h"

enum { KEYS_AT_ONCE = 256 };

/* In the order in which they are tried. */
enum source {
    SOURCE_BACKUP,
    SOURCE_TWIN,     /* another file in the repository's storage with the same bytes */
    SOURCE_ORIGINAL, /* the object itself, while the collector keeps it for the continuous backup */
    SOURCES,
};

struct opened_store {
    const char *name;
    struct blob_store *store;
};

static enum err store_get(struct retrieval *r, const char *name, struct blob_store **ret, struct why *why)
{
    for (unsigned i = 0; i < r->store_count; i++)
        if (strcmp(r->stores[i].name, name) == 0) {
            *ret = r->stores[i].store;
            return OK;
        }
    enum err e = registry_store_open(&r->job->worker, name, ret, why);
    if (e != OK)
        return e;
    r->stores = arena_grow(&r->job->arena, r->stores, r->store_count, sizeof *r->stores);
    r->stores[r->store_count++] = (struct opened_store){ name, *ret };
    return OK;
}

/* Prepares a transfer without a target. False: this source has no copy. */
static bool source_set(struct retrieval *r, struct retrieved_file *file, enum source source,
                       struct transfer *ret)
{
    const char *key = file->row.key, *store = file->row.store;
    int64_t size;

    *ret = (struct transfer)TRANSFER_INIT;
    ret->size = file->row.size;
    ret->expected = file->row.digests.sha256;
    if (source == SOURCE_BACKUP) {
        ret->from = r->store;
        snprintf(ret->from_key, sizeof ret->from_key, BACKUPS "/%s%s", r->backup->folder,
                 strchrnul(key, '/'));
        return true;
    }
    if (source == SOURCE_TWIN) {
        store = r->repo.store;
        if (blob_find(r->job->worker.reader, &r->job->arena, store, ret->expected, &key, &size) != OK)
            return false;
    }
    snprintf(ret->from_key, sizeof ret->from_key, "%s", key);
    return store_get(r, store, &ret->from, &(struct why){ "" }) == OK;
}

static bool is_lack_of_copy(enum err e, const struct why *why)
{
    return err_is_loss(e) || err_is_archived(e, why);
}

static void problem_note(struct retrieval *r, struct retrieved_file *file)
{
    const char *state = r->backup->metadata_only && !file->row.hidden
                            ? "not in this backup, which has only metadata; choose a full backup"
                            : "missing, damaged or archived in the backup";

    file->problem = arena_printf(&r->job->arena, "the content of '%.200s' is %s", file->path, state);
}

/* The backup's metadata holds the indexes that were written while the bucket was full. -1: not this one. */
static int parked_copy(const struct retrieval *r, const struct retrieved_file *file)
{
    int fd;

    return parked_open(r->metadata, file->row.store, file->row.key, &fd, &(struct why){ "" }) == OK ? fd : -1;
}

/* --- reading --- */

static enum err fetch(struct retrieval *r, struct retrieved_file *file, enum source source, int *ret_fd,
                      struct why *why)
{
    struct transfer t;

    if (!source_set(r, file, source, &t))
        return ERR_NOT_FOUND;
    if ((t.to_fd = memory_file(why)) < 0)
        return ERR_IO;
    enum err e = transfer_run(r->job, &t, why);
    if (e == OK)
        *ret_fd = t.to_fd;
    else
        close(t.to_fd);
    return e;
}

enum err content_read(struct retrieval *r, struct retrieved_file *file, struct buf *ret, struct why *why)
{
    int fd = parked_copy(r, file);

    for (enum source source = SOURCE_BACKUP; fd < 0 && source < SOURCES; source++) {
        enum err e = fetch(r, file, source, &fd, why);
        if (e != OK && !is_lack_of_copy(e, why))
            return e;
    }
    if (fd < 0) {
        problem_note(r, file);
        return OK;
    }
    (void)lseek(fd, 0, SEEK_SET);
    enum err e = look_read(fd, ret, why);
    close(fd);
    return e;
}

/* --- copying --- */

struct batch {
    struct transfers transfers;
    struct retrieval *retrieval;
    struct retrieved_file *files[KEYS_AT_ONCE]; /* with different bytes */
    unsigned count;
};

static void copied_note(struct retrieval *r, struct retrieved_file *file, const struct transfer *t)
{
    file->key = arena_strdup(&r->job->arena, t->to_key);
    job_add(r->job, r->is_dry_run ? "verified" : "copied", 1);
    if (!r->is_dry_run)
        job_add(r->job, "copied_bytes", t->size);
}

static enum err on_copied(struct transfers *all, const struct transfer *t, enum err e, struct why *why)
{
    struct batch *b = container_of(all, struct batch, transfers);

    for (unsigned i = 0; e == OK && i < b->count; i++)
        if (memcmp(b->files[i]->row.digests.sha256, t->expected, sizeof t->sha256) == 0)
            copied_note(b->retrieval, b->files[i], t);
    return is_lack_of_copy(e, why) ? OK : e;
}

/* Returns an array in the arena. An object never changes, so each try needs a key of its own. */
static enum err keys_reserve(struct retrieval *r, unsigned count, json_t **ret, struct why *why)
{
    char key[48], incarnation[33];

    *ret = json_in(&r->job->arena, json_array());
    if (r->is_dry_run)
        return OK;
    for (unsigned i = 0; i < count; i++) {
        blob_key_new(key);
        json_array_append_new(*ret, json_string(key));
    }
    json_array_append(r->reserved_keys, *ret);
    registry_incarnation(incarnation);
    return job_propose(r->job, "upload.reserve",
                       json_pack("{s:i, s:s, s:s, s:O}", "node", cluster_node_id(r->job->worker.cluster),
                                 "incarnation", incarnation, "store", r->repo.store, "keys", *ret),
                       NULL, why);
}

static enum err copy_start(struct batch *b, struct retrieved_file *file, enum source source,
                           const json_t *key, struct why *why)
{
    struct retrieval *r = b->retrieval;
    struct transfer t;

    if (!source_set(r, file, source, &t))
        return OK;
    if (key) {
        snprintf(t.to_key, sizeof t.to_key, "%s", json_string_value(key));
        enum err e = store_get(r, r->repo.store, &t.to, why);
        if (e != OK)
            return e;
    }
    if ((t.from_fd = parked_copy(r, file)) < 0)
        return transfers_add(&b->transfers, &t, why);
    t.from = NULL;
    enum err e = transfer_run(r->job, &t, why);
    close(t.from_fd);
    return on_copied(&b->transfers, &t, e, why);
}

/* Leaves the files in the batch for which this source has no good copy. */
static enum err source_try(struct batch *b, enum source source, struct why *why)
{
    struct retrieval *r = b->retrieval;
    struct why last = { "" };
    unsigned left = 0;
    json_t *keys;
    enum err e = keys_reserve(r, b->count, &keys, why);

    b->transfers = (struct transfers){ .job = r->job, .ended = on_copied };
    for (unsigned i = 0; e == OK && i < b->count; i++) {
        e = copy_start(b, b->files[i], source, json_array_get(keys, i), why);
        e = e ? e : job_step(r->job, why);
    }
    enum err rest = transfers_end(&b->transfers, &last);
    for (unsigned i = 0; i < b->count; i++)
        if (!b->files[i]->key)
            b->files[left++] = b->files[i];
    b->count = left;
    return e == OK && rest != OK ? fail(why, rest, "%s", last.text) : e;
}

static enum err batch_copy(struct batch *b, struct why *why)
{
    enum err e = OK;

    for (enum source source = SOURCE_BACKUP; e == OK && b->count > 0 && source < SOURCES; source++)
        e = source_try(b, source, why);
    b->count = 0;
    return e;
}

/* Files with the same bytes, such as a tag and its manifest, share the object of the first one. */
static struct retrieved_file *first_twin(json_t *numbers, struct file_list files, unsigned i)
{
    char hex[65];

    hex_encode(files.all[i]->row.digests.sha256, sizeof files.all[i]->row.digests.sha256, hex);
    if (!json_object_get(numbers, hex))
        json_object_set_new(numbers, hex, json_integer(i));
    return files.all[json_integer_value(json_object_get(numbers, hex))];
}

enum err contents_copy(struct retrieval *r, struct file_list files, struct why *why)
{
    json_t *numbers = json_in(&r->job->arena, json_object());
    struct batch *b = calloc(1, sizeof *b);
    enum err e = OK;

    check(b != NULL);
    b->retrieval = r;
    r->reserved_keys = json_in(&r->job->arena, json_array());
    for (unsigned i = 0; e == OK && i < files.count; i++) {
        if (first_twin(numbers, files, i) == files.all[i])
            b->files[b->count++] = files.all[i];
        if (b->count < KEYS_AT_ONCE && i + 1 < files.count)
            continue;
        e = batch_copy(b, why);
        job_note(r->job, "percent", 100 * ((int64_t)i + 1) / files.count);
    }
    free(b);
    for (unsigned i = 0; e == OK && i < files.count; i++)
        if (!(files.all[i]->key = first_twin(numbers, files, i)->key))
            problem_note(r, files.all[i]);
    return e;
}

void contents_release(struct retrieval *r)
{
    json_t *keys;
    size_t i;

    json_array_foreach (r->reserved_keys, i, keys)
        (void)job_propose(r->job, "upload.abandon", json_pack("{s:O}", "keys", keys), NULL,
                          &(struct why){ "" });
    for (i = 0; i < r->store_count; i++)
        blob_store_close(r->stores[i].store);
}
