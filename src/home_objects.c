/* SPDX-License-Identifier: Apache-2.0 */
/* A moved data folder can lack objects. Releases before 0.8.0 kept writing to the old folder after a move,
 * and a copy can be incomplete. The node fetches them before it stops using the old folder.
 *
 * home_move.c calls this at the start. home_objects_complete walks through the storage's rows twice:
 * object_count finds out what is missing and how much room it needs, and object_fetch copies it. */
#include "src/home_objects.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pantera/base/disk.h"
#include "pantera/base/local_path.h"
#include "pantera/base/log.h"
#include "pantera/meta/repositories/store_objects.h"

struct completion {
    const char *from, *to;
    int64_t left_behind, left_behind_bytes; /* are only in `from` */
    int64_t lost;                           /* are in neither folder */
    int errno_value;
};

/* Returns true to end the walk. */
typedef bool object_visit(struct arena *a, const struct store_object *object, void *arg);

/* Both walks return true if `visit` has ended them. `number` selects one of the STORE_FOLDERS. */
static bool subfolder_walk(struct meta_reader *r, const char *store, unsigned number, object_visit *visit,
                           void *arg)
{
    struct store_object *objects;
    bool is_ended = false;
    struct arena a;

    arena_init(&a);
    size_t count = store_objects_list(r, &a, store, number, &objects);
    for (size_t i = 0; i < count && !is_ended; i++)
        is_ended = visit(&a, &objects[i], arg);
    arena_release(&a);
    return is_ended;
}

static bool objects_walk(struct meta_reader *r, const char *store, object_visit *visit, void *arg)
{
    for (unsigned number = 0; number < STORE_FOLDERS; number++)
        if (subfolder_walk(r, store, number, visit, arg))
            return true;
    return false;
}

static bool folder_has_object(struct arena *a, const char *folder, const struct store_object *object)
{
    struct stat file;

    return stat(local_path_join(a, folder, object->key), &file) == 0 && file.st_size == object->size;
}

static bool object_find(struct arena *a, const struct store_object *object, void *folder)
{
    return folder_has_object(a, folder, object);
}

bool home_objects_any(struct meta_reader *r, const char *store, const char *folder)
{
    bool has_any = false;
    struct arena a;

    arena_init(&a);
    for (unsigned number = 0; number < STORE_FOLDERS && !has_any; number++)
        if (access(arena_printf(&a, "%s/blobs/%02x", folder, number), F_OK) == 0)
            has_any = subfolder_walk(r, store, number, object_find, arena_strdup(&a, folder));
    arena_release(&a);
    return has_any;
}

/* --- copying; these functions return an errno value --- */

static int parents_make(char *path)
{
    for (char *slash = strchr(path + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        bool is_there = mkdir(path, 0755) == 0 || errno == EEXIST;
        *slash = '/';
        if (!is_there)
            return errno;
    }
    return 0;
}

static int content_copy(int source, int target, int64_t size)
{
    for (off_t offset = 0; offset < size;) {
        ssize_t sent = sendfile(target, source, &offset, (size_t)(size - offset));
        if (sent <= 0)
            return sent < 0 ? errno : EIO;
    }
    return fdatasync(target) == 0 ? 0 : errno;
}

/* The rename keeps an interrupted copy from counting as the object. */
static int file_copy(struct arena *a, const char *from, const char *to, int64_t size)
{
    char *partial = arena_printf(a, "%s.partial", to);
    int e = parents_make(partial);

    if (e != 0)
        return e;
    int source = open(from, O_RDONLY | O_CLOEXEC);
    if (source < 0)
        return errno;
    int target = open(partial, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    e = target < 0 ? errno : content_copy(source, target, size);
    if (e == 0 && rename(partial, to) != 0)
        e = errno;
    if (e != 0)
        unlink(partial);
    if (target >= 0)
        close(target);
    close(source);
    return e;
}

static int volume_sync(const char *folder)
{
    int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0)
        return errno;
    int e = syncfs(fd) == 0 ? 0 : errno;
    close(fd);
    return e;
}

/* --- completing a folder --- */

static bool object_count(struct arena *a, const struct store_object *object, void *arg)
{
    struct completion *c = arg;

    if (folder_has_object(a, c->to, object))
        return false;
    if (folder_has_object(a, c->from, object)) {
        c->left_behind++;
        c->left_behind_bytes += object->size;
    } else {
        c->lost++;
    }
    return false;
}

static bool object_fetch(struct arena *a, const struct store_object *object, void *arg)
{
    struct completion *c = arg;

    if (!folder_has_object(a, c->to, object) && folder_has_object(a, c->from, object))
        c->errno_value = file_copy(a, local_path_join(a, c->from, object->key),
                                   local_path_join(a, c->to, object->key), object->size);
    return c->errno_value != 0;
}

static bool has_room(const char *folder, int64_t bytes)
{
    struct disk *disk = disk_watch("move", folder);
    bool fits = disk_room(disk, bytes, NULL) == OK;

    disk_unwatch(disk);
    return fits;
}

enum err home_objects_complete(struct meta_reader *r, const char *store, const char *from, const char *to,
                               struct why *why)
{
    struct completion c = { .from = from, .to = to };

    objects_walk(r, store, object_count, &c);
    if (c.lost > 0)
        log_error("main",
                  "storage '%s' has lost objects, which are neither in '%s' nor in '%s' (%lld in total). Run "
                  "`pantera check` to see which files are affected",
                  store, to, from, (long long)c.lost);
    if (c.left_behind == 0)
        return OK;
    log_warn("main", "copying %lld objects (%lld bytes) of storage '%s' from '%s', because '%s' lacks them",
             (long long)c.left_behind, (long long)c.left_behind_bytes, store, from, to);
    if (!has_room(to, c.left_behind_bytes))
        c.errno_value = ENOSPC;
    else if (!objects_walk(r, store, object_fetch, &c))
        c.errno_value = volume_sync(to);
    if (c.errno_value == 0)
        return OK;
    return fail(why, err_from_errno(c.errno_value),
                "cannot copy the files that are still in '%.80s' to the moved data folder: %s. See \"Moving "
                "the data folder\" in docs/reference/storage.md",
                from, strerror(c.errno_value));
}
