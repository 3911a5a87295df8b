/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the written files of the `fs` store durable, in groups. Files that are completed while a group is
 * being synced form the next group, so a single upload never waits for company.
 *
 * A group starts the write-back of all its files before it waits for the first one. The disk then gets their
 * bytes together, one commit of the file system's journal covers them all, and each folder is synced once.
 * syncfs(2) would save little more, and would wait for the dirty pages of every other program. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fs.h"
#include "pantera/base/fault.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"

enum { GROUP_MAX = 32 }; /* a full group starts at once, on another thread of the pool */

struct sync_group {
    struct work work;
    struct fs_store *store;
    unsigned count;
    struct fs_sync *files[GROUP_MAX];
};

/* --- on the pool --- */

static int sync_folder(const char *path)
{
    int e = fault("blob.fsync_folder");
    if (e)
        return e;
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return errno;
    if (fsync(fd) < 0)
        e = errno;
    close(fd);
    return e;
}

/* The flag of "blobs/<2 hex>", or NULL for a key of another shape. */
static atomic_bool *synced_flag(struct fs_store *s, const char *key)
{
    unsigned char number;
    if (strncmp(key, "blobs/", 6) != 0 || strspn(key + 6, "0123456789abcdef") != 2 ||
        strrchr(key, '/') != key + 8 || !hex_decode(key + 6, 2, &number))
        return NULL;
    return &s->folder_synced[number];
}

/* Makes the file's directory entry durable, and those of all folders above it unless this process
 * has synced them before: another put may have just created a folder and not synced it yet. */
static int sync_folders(struct fs_store *s, const char *key)
{
    size_t root = strlen(s->root);
    atomic_bool *flag = synced_flag(s, key);
    bool known = flag && atomic_load(flag), more = true;
    char *path = fs_path(s, key);
    int e = path ? 0 : ENOMEM;
    while (e == 0 && more) {
        char *slash = strrchr(path, '/');
        if (slash)
            *slash = 0;
        more = slash && slash != path && !known;
        bool ours = slash && strlen(path) >= root;
        e = sync_folder(!slash ? "." : slash == path ? "/" : path);
        if (!ours && e != EIO && e != ENOSPC)
            e = 0; /* above the root: a folder that we can't sync was not created by us */
    }
    if (e == 0 && flag)
        atomic_store(flag, true);
    free(path);
    return e;
}

static size_t folder_length(const char *key)
{
    const char *slash = strrchr(key, '/');
    return slash ? (size_t)(slash - key) : 0;
}

/* Has an earlier file of the group already made the folder of file `index` durable? */
static bool folder_is_done(const struct sync_group *g, unsigned index)
{
    const char *key = g->files[index]->key;
    size_t length = folder_length(key);
    for (unsigned i = 0; i < index; i++) {
        const struct fs_sync *other = g->files[i];
        if (!other->errno_value && folder_length(other->key) == length &&
            memcmp(other->key, key, length) == 0)
            return true;
    }
    return false;
}

static int sync_file(int fd)
{
    int e = fault("blob.fsync");
    return e || fdatasync(fd) == 0 ? e : errno;
}

int fs_write_back(int fd, int64_t offset, int64_t size, unsigned flags)
{
    int e = fault("blob.write_back");
    if (!e && sync_file_range(fd, offset, size, flags) != 0)
        e = errno;
    return e == ENOSYS || e == EOPNOTSUPP || e == EPERM ? 0 : e;
}

static void group_run(struct work *work)
{
    struct sync_group *g = container_of(work, struct sync_group, work);
    for (unsigned i = 1; i < g->count; i++)
        g->files[i]->errno_value = fs_write_back(g->files[i]->fd, 0, 0, SYNC_FILE_RANGE_WRITE);
    for (unsigned i = 0; i < g->count; i++)
        if (!g->files[i]->errno_value)
            g->files[i]->errno_value = sync_file(g->files[i]->fd);
    for (unsigned i = 0; i < g->count; i++)
        if (!g->files[i]->errno_value && !folder_is_done(g, i))
            g->files[i]->errno_value = sync_folders(g->store, g->files[i]->key);
}

/* --- on the loop --- */

static void group_end(struct work *work)
{
    struct sync_group *g = container_of(work, struct sync_group, work);
    for (unsigned i = 0; i < g->count; i++)
        g->files[i]->done(g->files[i]); /* the last one may free the store */
    free(g);
}

static void on_group_ran(struct work *work);

static void start_if_due(struct fs_store *s)
{
    struct sync_group *g = s->next_group;
    if (!g || (s->running_groups && g->count < GROUP_MAX))
        return;
    s->next_group = NULL;
    s->running_groups++;
    work_submit(&g->work, s->base.loop, group_run, on_group_ran);
}

static void on_group_ran(struct work *work)
{
    struct fs_store *s = container_of(work, struct sync_group, work)->store;
    s->running_groups--;
    start_if_due(s);
    group_end(work);
}

/* Adds the file to `g`, or to a new group if `g` is NULL. */
static struct sync_group *group_add(struct sync_group *g, struct fs_store *s, struct fs_sync *file)
{
    g = g ? g : calloc(1, sizeof *g);
    check(g != NULL);
    g->store = s;
    g->files[g->count++] = file;
    return g;
}

void fs_sync_in_group(struct fs_store *s, struct fs_sync *file)
{
    s->next_group = group_add(s->next_group, s, file);
    start_if_due(s);
}

void fs_sync_alone(struct fs_store *s, struct fs_sync *file)
{
    work_submit(&group_add(NULL, s, file)->work, s->base.loop, group_run, group_end);
}
