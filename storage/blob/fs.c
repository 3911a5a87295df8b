/* SPDX-License-Identifier: Apache-2.0 */
/* The `fs` store: an object is a file, and its key is the path under the store's folder. Reading
 * returns the descriptor itself, so that the caller can use sendfile. Writing is in fs_put.c. In a
 * cluster all nodes must mount the folder. */
#include "fs.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "file_get.h"
#include "pantera/base/disk.h"
#include "pantera/base/fault.h"

enum { PATH_BYTES = 1024 };

static const struct field fs_keys[] = {
    { "type", FIELD_NAME, .required = true },
    { "path", FIELD_NAME, .required = true },
    { "shared", FIELD_SWITCH },
    { 0 },
};

static enum err fs_check(const json_t *config, bool clustered, struct why *why)
{
    enum err e = blob_config_check(config, "", fs_keys, why);
    if (e != OK)
        return e;
    if (json_string_length(json_object_get(config, "path")) > PATH_BYTES - 128)
        return fail_input(why, "path", "storage: path: too long");
    if (clustered && !json_is_true(json_object_get(config, "shared")))
        return fail_input(why, "type fs in a cluster needs a folder that every node mounts, and \"shared\"",
                          "storage: in a cluster, type fs requires a folder that every node mounts; confirm "
                          "that with \"shared\": true");
    return OK;
}

static enum err fs_open(const struct blob_store_options *o, const json_t *config, struct blob_store **ret,
                        struct why *why)
{
    char label[300];
    struct fs_store *s = calloc(1, sizeof *s);
    char *root = strdup(json_string_value(json_object_get(config, "path")));
    if (!s || !root) {
        free(s);
        free(root);
        return fail(why, ERR_UNAVAILABLE, "out of memory while opening a storage backend");
    }
    for (size_t n = strlen(root); n > 1 && root[n - 1] == '/'; n--)
        root[n - 1] = 0;
    s->base.ops = &blob_fs_ops;
    s->base.loop = o->loop;
    s->root = root;
    snprintf(label, sizeof label, "store %s", o->name ? o->name : "");
    s->disk = disk_watch(label, root);
    s->refs = 1;
    snprintf(s->identity.name, sizeof s->identity.name, "%s", o->name ? o->name : "");
    pthread_mutex_init(&s->identity.lock, NULL);
    *ret = &s->base;
    return OK;
}

void fs_store_unref(struct fs_store *s)
{
    if (--s->refs > 0)
        return;
    disk_unwatch(s->disk);
    pthread_mutex_destroy(&s->identity.lock);
    free(s->root);
    free(s);
}

static const struct disk *fs_volume(struct blob_store *s)
{
    return ((struct fs_store *)s)->disk;
}

static void fs_close(struct blob_store *s)
{
    fs_store_unref((struct fs_store *)s);
}

char *fs_path(const struct fs_store *s, const char *key)
{
    char *path;
    return asprintf(&path, "%s/%s", s->root, key) < 0 ? NULL : path;
}

enum err fs_fail(struct why *why, int errno_value, const char *what, const char *key)
{
    char text[64];
    enum err e = err_from_errno(errno_value);
    /* A missing folder or a forbidden one is the store's fault, not the caller's. */
    if (e != ERR_NO_SPACE && e != ERR_UNAVAILABLE && e != ERR_CONFLICT &&
        !(e == ERR_NOT_FOUND && strcmp(what, "read") == 0))
        e = ERR_IO;
    return fail(why, e, "cannot %s '%s': %s", what, key, strerror_r(errno_value, text, sizeof text));
}

/* --- reading --- */

static int open_object(struct fs_store *s, const char *key)
{
    char path[PATH_BYTES];
    int e = fault("blob.read");
    if (e) {
        errno = e;
        return -1;
    }
    snprintf(path, sizeof path, "%s/%s", s->root, key);
    return open(path, O_RDONLY | O_CLOEXEC);
}

/* Tells a missing file from a folder that is not mounted: the folder must prove its identity, and the
 * first folder of the key, such as "blobs", must exist. */
static enum err read_fail(struct fs_store *s, int errno_value, const char *key, struct why *ret)
{
    char path[PATH_BYTES];
    struct why why;
    enum err e = fs_fail(&why, errno_value, "read", key);
    fs_identity_refresh(s);
    if (e == ERR_NOT_FOUND && fs_identity_verify(s, ret) != OK)
        return ERR_STORE_DOWN;
    snprintf(path, sizeof path, "%s/%.*s", s->root, (int)strcspn(key, "/"), key);
    if (e == ERR_NOT_FOUND && access(path, F_OK) < 0)
        e = fail(&why, ERR_STORE_DOWN, "the storage folder '%.150s' does not exist; is it mounted?", path);
    if (e != ERR_NOT_FOUND)
        blob_failed(&s->base, BLOB_READ, e, why.text);
    return fail(ret, e, "%s", why.text);
}

static enum err size_fail(const char *key, int64_t is, int64_t expected, struct why *why)
{
    return fail(why, ERR_NOT_FOUND, "the stored object '%s' has %lld bytes instead of %lld", key,
                (long long)is, (long long)expected);
}

static void fs_object_check(struct blob_store *s, struct blob_check *c)
{
    struct why why = { "" };
    struct stat st;
    int fd = open_object((struct fs_store *)s, c->key);
    enum err e = OK;
    if (fd < 0 || fstat(fd, &st) < 0)
        e = read_fail((struct fs_store *)s, errno, c->key, &why);
    else if (st.st_size != c->size)
        e = size_fail(c->key, st.st_size, c->size, &why);
    if (fd >= 0)
        close(fd);
    blob_check_end(c, e, &why);
}

static enum err fs_get_open(struct blob_get *g, struct why *why)
{
    struct stat st = { .st_size = -1 };
    int fd = open_object((struct fs_store *)g->store, g->key);
    if (fd < 0)
        return read_fail((struct fs_store *)g->store, errno, g->key, why);
    if (fstat(fd, &st) != 0 || st.st_size != g->size) {
        close(fd);
        return size_fail(g->key, st.st_size, g->size, why);
    }
    blob_health_worked(g->store->health, BLOB_READ);
    file_get_begin(g, fd, FILE_IS_OBJECT);
    return OK;
}

static int fs_open_now(struct blob_store *s, const char *key)
{
    return open_object((struct fs_store *)s, key);
}

/* --- deleting --- */

static void delete_run(struct work *work)
{
    struct blob_delete *d = container_of(work, struct blob_delete, work);
    char path[PATH_BYTES];
    snprintf(path, sizeof path, "%s/%s", ((struct fs_store *)d->store)->root, d->key);
    int e = fault("blob.delete");
    if (!e && unlink(path) < 0 && errno != ENOENT)
        e = errno;
    if (!e && fs_identity_verify((struct fs_store *)d->store, NULL) != OK)
        e = ENOMEDIUM; /* The object is still on the real volume. */
    d->impl = (void *)(intptr_t)e;
}

static void on_deleted(struct work *work)
{
    struct blob_delete *d = container_of(work, struct blob_delete, work);
    struct why why = { "" };
    int errno_value = (int)(intptr_t)d->impl;
    enum err e = errno_value ? fs_fail(&why, errno_value, "delete", d->key) : OK;
    if (e == OK)
        blob_health_worked(d->store->health, BLOB_DELETE);
    else if (!d->optional && errno_value != ENOMEDIUM)
        blob_failed(d->store, BLOB_DELETE, e, why.text);
    d->on_done(d, e, &why);
}

static enum err fs_delete(struct blob_store *s, struct blob_delete *d, struct why *why)
{
    fs_identity_refresh((struct fs_store *)s);
    work_submit(&d->work, s->loop, delete_run, on_deleted);
    return OK;
}

/* --- listing --- */

static int compare_entries(const void *a, const void *b)
{
    return strcmp(((const struct blob_entry *)a)->name, ((const struct blob_entry *)b)->name);
}

/* The whole folder at once: the names of a folder come in no order. */
static void list_run(struct work *work)
{
    struct blob_list *l = container_of(work, struct blob_list, work);
    char path[PATH_BYTES];
    struct dirent *e;
    struct stat st;
    l->err = fs_identity_verify((struct fs_store *)l->store, &l->why);
    if (l->err)
        return;
    snprintf(path, sizeof path, "%s/%s", ((struct fs_store *)l->store)->root, l->folder);
    DIR *dir = opendir(path);
    if (!dir && errno != ENOENT)
        l->err = fs_fail(&l->why, errno, "list", l->folder);
    for (errno = 0; dir && (e = readdir(dir)); errno = 0)
        if (strcmp(e->d_name, l->after) > 0 && fstatat(dirfd(dir), e->d_name, &st, 0) == 0 &&
            S_ISREG(st.st_mode))
            blob_list_add(l, e->d_name, st.st_size);
    if (dir && errno)
        l->err = fs_fail(&l->why, errno, "list", l->folder);
    if (dir)
        closedir(dir);
    if (l->count)
        qsort(l->entries, l->count, sizeof *l->entries, compare_entries);
}

static void on_listed(struct work *work)
{
    struct blob_list *l = container_of(work, struct blob_list, work);
    struct why why = l->why;
    if (l->err && l->err != ERR_STORE_DOWN)
        blob_failed(l->store, BLOB_READ, l->err, why.text);
    l->on_done(l, l->err, &why);
}

static void fs_list(struct blob_store *s, struct blob_list *l)
{
    fs_identity_refresh((struct fs_store *)s);
    work_submit(&l->work, s->loop, list_run, on_listed);
}

static enum err fs_presign(struct blob_store *s, const char *key, unsigned seconds, struct arena *arena,
                           char **ret_url)
{
    return ERR_NOT_IMPLEMENTED;
}

const struct blob_ops blob_fs_ops = {
    .type = "fs",
    .judge = fs_check,
    .open = fs_open,
    .close = fs_close,
    .volume = fs_volume,
    .put_begin = fs_put_begin,
    .put_write = fs_put_write,
    .put_finish = fs_put_finish,
    .put_abort = fs_put_abort,
    .get_open = fs_get_open,
    .open_now = fs_open_now,
    .is_there = fs_object_check,
    .delete = fs_delete,
    .list = fs_list,
    .presign = fs_presign,
};
