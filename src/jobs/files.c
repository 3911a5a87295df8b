/* SPDX-License-Identifier: Apache-2.0 */
/* Small steps with the objects of a store, each of which waits for its result. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "pantera/base/limits.h"
#include "pantera/base/disk.h"
#include "pantera/base/ids.h"
#include "pantera/registry/stage.h"
#include "src/jobs/job.h"

struct wait {
    volatile bool done;
    enum err err;
    struct why why;
};

static void wait_over(struct wait *w, enum err e, const struct why *why)
{
    w->err = e;
    w->why = *why;
    w->done = true;
}

static enum err wait_for(struct job *j, struct wait *w, struct why *why)
{
    loop_run_until(&j->worker.loop, &w->done);
    if (w->err)
        *why = w->why;
    return w->err;
}

static void on_listed(struct blob_list *l, enum err e, const struct why *why)
{
    wait_over(l->arg, e, why);
}

enum err store_list_page(struct job *j, struct blob_store *s, const char *folder, const char *name,
                         struct blob_list *ret, struct why *why)
{
    struct wait w = { .done = false };

    blob_list(s, ret, folder, name, on_listed, &w);
    return wait_for(j, &w, why);
}

static int entry_compare(const void *name, const void *entry)
{
    return strcmp(name, ((const struct blob_entry *)entry)->name);
}

int64_t listed_size(const struct blob_list *folder, const char *name)
{
    const struct blob_entry *entry =
        folder->count ? bsearch(name, folder->entries, folder->count, sizeof *entry, entry_compare) : NULL;

    return entry ? entry->size : -1;
}

enum err store_list(struct job *j, struct blob_store *s, const char *folder, struct blob_list *ret,
                    struct why *why)
{
    return store_list_after(j, s, folder, "", ret, why);
}

enum err store_list_after(struct job *j, struct blob_store *s, const char *folder, const char *name,
                          struct blob_list *ret, struct why *why)
{
    char after[sizeof ret->entries->name];
    struct blob_list page;
    enum err e;

    *ret = (struct blob_list){ .count = 0 };
    snprintf(after, sizeof after, "%s", name);
    do {
        e = store_list_page(j, s, folder, after, &page, why);
        if (!e && page.count) {
            ret->entries = realloc(ret->entries, (ret->count + page.count) * sizeof *ret->entries);
            check(ret->entries != NULL);
            memcpy(ret->entries + ret->count, page.entries, page.count * sizeof *ret->entries);
            ret->count += page.count;
            snprintf(after, sizeof after, "%s", page.entries[page.count - 1].name);
        }
        blob_list_free(&page);
    } while (!e && page.more);
    if (e)
        blob_list_free(ret);
    return e;
}

static void on_deleted(struct blob_delete *d, enum err e, const struct why *why)
{
    wait_over(d->arg, e, why);
}

enum err store_delete(struct job *j, struct blob_store *s, const char *key, struct why *why)
{
    struct wait w = { .done = false };
    struct blob_delete d = { .arg = &w };
    enum err e = blob_delete(s, &d, key, on_deleted, why);

    return e ? e : wait_for(j, &w, why);
}

struct sift {
    struct blob_delete deletes[TRANSFERS];
    bool busy[TRANSFERS];
    volatile bool moved;
    enum err err;
    struct why why;
};

static void on_sifted(struct blob_delete *d, enum err e, const struct why *why)
{
    struct sift *s = d->arg;

    s->busy[d - s->deletes] = false;
    s->moved = true;
    if (e) {
        s->err = e;
        s->why = *why;
    }
}

/* Waits until one of the deletions is free. -1: `all` of them are. */
static int free_delete(struct job *j, struct sift *s, bool all)
{
    for (;;) {
        int free_one = -1;
        unsigned busy = 0;
        for (int i = 0; i < TRANSFERS; i++) {
            busy += s->busy[i];
            free_one = s->busy[i] ? free_one : i;
        }
        if (all ? busy == 0 : free_one >= 0)
            return all ? -1 : free_one;
        s->moved = false;
        loop_run_until(&j->worker.loop, &s->moved);
    }
}

enum err store_sift(struct job *j, struct blob_store *store, const char *folder,
                    bool (*wanted)(const char *name, void *arg), void *arg, struct why *why)
{
    struct sift s = { .err = OK };
    struct blob_list there;
    char key[160];
    enum err e = store_list(j, store, folder, &there, why);

    for (size_t i = 0; i < there.count && !e && !s.err; i++) {
        if (wanted(there.entries[i].name, arg))
            continue;
        int at = free_delete(j, &s, false);
        s.deletes[at] = (struct blob_delete){ .arg = &s };
        snprintf(key, sizeof key, "%s/%s", folder, there.entries[i].name);
        e = blob_delete(store, &s.deletes[at], key, on_sifted, why);
        s.busy[at] = e == OK;
        e = e ? e : job_step(j, why);
    }
    (void)free_delete(j, &s, true);
    blob_list_free(&there);
    if (!e && s.err)
        *why = s.why;
    return e ? e : s.err;
}

/* --- documents --- */

int memory_file(struct why *why)
{
    int fd = memfd_create("document", MFD_CLOEXEC);

    if (fd < 0)
        fail(why, ERR_IO, "not enough memory to load a file: %s", strerror(errno));
    return fd;
}

static void on_put_step(struct blob_put *p, enum err e, const struct why *why, void *arg)
{
    wait_over(arg, e, why);
}

static enum err object_write(struct job *j, struct blob_store *s, const char *key, const void *data,
                             size_t size, struct why *why)
{
    struct wait written = { .done = false }, finished = { .done = false };
    struct blob_put put;
    enum err e = blob_put_begin(s, &put, key, (int64_t)size, 0, why);

    if (e)
        return e;
    if (size) {
        blob_put_write(&put, data, size, on_put_step, &written);
        e = wait_for(j, &written, why);
    }
    if (e) {
        blob_put_abort(&put);
        return e;
    }
    blob_put_finish(&put, on_put_step, &finished);
    return wait_for(j, &finished, why);
}

enum err store_write(struct job *j, struct blob_store *s, const char *key, const void *data, size_t size,
                     struct why *why)
{
    enum err e = blob_room(s, (int64_t)size, why);

    return e ? e : object_write(j, s, key, data, size, why);
}

enum err store_write_urgent(struct job *j, struct blob_store *s, const char *key, const void *data,
                            size_t size, struct why *why)
{
    const struct disk *volume = blob_volume(s);

    if (volume && disk_reserve_has_room(volume, size))
        return object_write(j, s, key, data, size, why);
    return store_write(j, s, key, data, size, why);
}

enum err store_write_test(struct job *j, struct blob_store *s, struct why *why)
{
    struct why ignored;
    char name[33];

    random_hex(name, 16);
    const char *key = arena_printf(&j->arena, "tests/%s", name);
    enum err e = store_write(j, s, key, "", 0, why);
    if (e == OK)
        (void)store_delete(j, s, key, &ignored);
    return e;
}

enum err store_put_json(struct job *j, struct blob_store *s, const char *key, const json_t *value,
                        struct why *why)
{
    char *text = json_dumps(value, JSON_INDENT(2));

    check(text != NULL);
    enum err e = store_write(j, s, key, text, strlen(text), why);
    free(text);
    return e;
}

enum err store_read(struct job *j, struct blob_store *s, const char *key, int64_t size, struct buf *ret,
                    struct why *why)
{
    struct transfer t = TRANSFER_INIT;
    int fd = size <= (int64_t)ret->limit ? memory_file(why) : -1;
    enum err e = ERR_IO;

    if (size > (int64_t)ret->limit)
        return fail(why, ERR_TOO_BIG, "'%s' is too large", key);
    if (fd < 0)
        return e;
    t.from = s;
    t.size = size;
    t.to_fd = fd;
    snprintf(t.from_key, sizeof t.from_key, "%s", key);
    e = transfer_run(j, &t, why);
    e = e ? e : look_read(fd, ret, why);
    close(fd);
    return e;
}

enum err store_get_json(struct job *j, struct blob_store *s, const char *key, int64_t size, json_t **ret,
                        struct why *why)
{
    struct buf text;
    enum err e;

    buf_init(&text, MIB(1));
    e = store_read(j, s, key, size, &text, why);
    if (!e) {
        *ret = json_loadb(text.data, text.length, 0, NULL);
        e = *ret ? OK : fail(why, ERR_BAD_REQUEST, "'%s' is not valid JSON", key);
    }
    buf_free(&text);
    return e;
}

int scratch_file(struct job *j, struct why *why)
{
    char path[4096];
    int fd;

    snprintf(path, sizeof path, "%s/job.XXXXXX", cluster_data_dir(j->worker.cluster));
    fd = mkostemp(path, O_CLOEXEC);
    if (fd < 0)
        fail(why, err_from_errno(errno), "cannot create a file in the data folder: %s", strerror(errno));
    else
        unlink(path);
    return fd;
}
