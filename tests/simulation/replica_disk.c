/* SPDX-License-Identifier: Apache-2.0 */
/* SQLite's files. They are real files, opened through a layer that keeps what was written since the last
 * sync. When a machine loses its power, some of these writes are lost, others are torn. When a process
 * ends, its files are closed, which releases their locks. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "storage/meta/internal.h"
#include "tests/simulation/sim.h"

enum { SECTOR = 512, CHECKPOINT_EVERY = 250 * MS, BLANK_REPLICA_BYTES = 16384 };

struct change { /* to a file, not synced yet */
    struct change *older, *newer;
    off_t offset;
    size_t size;        /* 0: the file was cut to `offset` bytes */
    off_t file_size;    /* before it */
    size_t before_size; /* bytes at `offset` before it; the rest lay behind the end */
    char *before, *after;
};

struct path {
    struct path *next;
    struct change *newest, *oldest;
    ino_t inode; /* of the file that the changes belong to */
    char name[];
};

struct file {
    sqlite3_file base;
    struct file *next, **at;
    struct machine *machine;
    struct path *path;
    bool shared_memory;
    sqlite3_file real[]; /* of the layer below */
};

static sqlite3_vfs *below;
static struct path *paths;
static struct file *open_files;

/* --- what is not synced --- */

static struct path *path_of(const char *name)
{
    struct path *p = paths;
    while (p && strcmp(p->name, name) != 0)
        p = p->next;
    if (p)
        return p;
    p = calloc(1, sizeof *p + strlen(name) + 1);
    check(p != NULL);
    memcpy(p->name, name, strlen(name) + 1);
    p->next = paths;
    paths = p;
    return p;
}

static void synced(struct path *p)
{
    for (struct change *c = p->newest, *older; c; c = older) {
        older = c->older;
        free(c->before);
        free(c->after);
        free(c);
    }
    p->newest = p->oldest = NULL;
}

/* Nodes and operators also delete and replace these files without SQLite. */
static void forget_if_replaced(struct path *p)
{
    struct stat now = { 0 };
    if (stat(p->name, &now) != 0 || now.st_ino != p->inode)
        synced(p);
    p->inode = now.st_ino;
}

static void note(struct file *f, const void *data, size_t size, off_t offset)
{
    struct change *c = calloc(1, sizeof *c);
    sqlite3_int64 file_size = 0;
    f->real->pMethods->xFileSize(f->real, &file_size);
    check(c != NULL);
    c->offset = offset;
    c->size = size;
    c->file_size = file_size;
    size_t affected = size ? size : file_size > offset ? (size_t)(file_size - offset) : 0;
    c->before_size = file_size <= offset                       ? 0
                     : (size_t)(file_size - offset) < affected ? (size_t)(file_size - offset)
                                                               : affected;
    c->before = malloc(c->before_size + 1);
    c->after = malloc(size + 1);
    check(c->before && c->after);
    if (c->before_size)
        f->real->pMethods->xRead(f->real, c->before, (int)c->before_size, offset);
    if (size)
        memcpy(c->after, data, size);
    c->older = f->path->newest;
    if (c->older)
        c->older->newer = c;
    else
        f->path->oldest = c;
    f->path->newest = c;
}

/* Takes all back, and does a random part again. */
static void lose_power(struct path *p)
{
    forget_if_replaced(p);
    int fd = open(p->name, O_RDWR | O_CLOEXEC);
    for (struct change *c = p->newest; fd >= 0 && c; c = c->older)
        check(pwrite(fd, c->before, c->before_size, c->offset) == (ssize_t)c->before_size &&
              ftruncate(fd, c->file_size) == 0);
    uint64_t kept = chance(5); /* of 4 */
    for (struct change *c = p->oldest; fd >= 0 && c; c = c->newer) {
        if (chance(4) >= kept)
            continue;
        size_t size = chance(8) ? c->size : c->size / SECTOR ? chance(c->size / SECTOR) * SECTOR : 0;
        check(c->size ? pwrite(fd, c->after, size, c->offset) == (ssize_t)size
                      : ftruncate(fd, c->offset) == 0);
    }
    if (fd >= 0)
        close(fd);
    synced(p);
}

int __wrap_fdatasync(int fd);
int __wrap_fdatasync(int fd)
{
    char link[64], name[512];
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    ssize_t size = readlink(link, name, sizeof name - 1);
    check(size > 0);
    name[size] = '\0';
    synced(path_of(name));
    return 0;
}

/* --- the layer --- */

static struct file *file_of(sqlite3_file *f)
{
    return (struct file *)f;
}

static void unlist(struct file *f)
{
    *f->at = f->next;
    if (f->next)
        f->next->at = f->at;
}

static int file_close(sqlite3_file *base)
{
    struct file *f = file_of(base);
    unlist(f);
    return f->real->pMethods->xClose(f->real);
}

static int file_read(sqlite3_file *f, void *ret, int size, sqlite3_int64 offset)
{
    const struct machine *m = file_of(f)->machine;
    /* In half of the seeds, a node can still read a blank replica, so it waits instead of ending. */
    if (m && m->reads_fail_until_us > world.now_us && (world.seed % 2 || offset >= BLANK_REPLICA_BYTES))
        return chance(2) ? SQLITE_IOERR_READ : SQLITE_IOERR_CORRUPTFS;
    return file_of(f)->real->pMethods->xRead(file_of(f)->real, ret, size, offset);
}

static int file_write(sqlite3_file *f, const void *data, int size, sqlite3_int64 offset)
{
    note(file_of(f), data, (size_t)size, offset);
    return file_of(f)->real->pMethods->xWrite(file_of(f)->real, data, size, offset);
}

static int file_truncate(sqlite3_file *f, sqlite3_int64 size)
{
    note(file_of(f), NULL, 0, size);
    return file_of(f)->real->pMethods->xTruncate(file_of(f)->real, size);
}

static int file_sync(sqlite3_file *f, int flags)
{
    synced(file_of(f)->path);
    return SQLITE_OK;
}

static int file_size(sqlite3_file *f, sqlite3_int64 *ret)
{
    return file_of(f)->real->pMethods->xFileSize(file_of(f)->real, ret);
}

static int file_lock(sqlite3_file *f, int lock)
{
    return file_of(f)->real->pMethods->xLock(file_of(f)->real, lock);
}

static int file_unlock(sqlite3_file *f, int lock)
{
    return file_of(f)->real->pMethods->xUnlock(file_of(f)->real, lock);
}

static int file_reserved(sqlite3_file *f, int *ret)
{
    return file_of(f)->real->pMethods->xCheckReservedLock(file_of(f)->real, ret);
}

static int file_control(sqlite3_file *f, int what, void *arg)
{
    return file_of(f)->real->pMethods->xFileControl(file_of(f)->real, what, arg);
}

static int file_sector(sqlite3_file *f)
{
    return SECTOR;
}

static int file_traits(sqlite3_file *f)
{
    return 0;
}

static int file_map(sqlite3_file *f, int page, int size, int extend, void volatile **ret)
{
    file_of(f)->shared_memory = true;
    return file_of(f)->real->pMethods->xShmMap(file_of(f)->real, page, size, extend, ret);
}

static int file_map_lock(sqlite3_file *f, int offset, int n, int flags)
{
    return file_of(f)->real->pMethods->xShmLock(file_of(f)->real, offset, n, flags);
}

static void file_barrier(sqlite3_file *f)
{
    file_of(f)->real->pMethods->xShmBarrier(file_of(f)->real);
}

static int file_unmap(sqlite3_file *f, int and_delete)
{
    file_of(f)->shared_memory = false;
    return file_of(f)->real->pMethods->xShmUnmap(file_of(f)->real, and_delete);
}

static const sqlite3_io_methods methods = {
    .iVersion = 2,
    .xClose = file_close,
    .xRead = file_read,
    .xWrite = file_write,
    .xTruncate = file_truncate,
    .xSync = file_sync,
    .xFileSize = file_size,
    .xLock = file_lock,
    .xUnlock = file_unlock,
    .xCheckReservedLock = file_reserved,
    .xFileControl = file_control,
    .xSectorSize = file_sector,
    .xDeviceCharacteristics = file_traits,
    .xShmMap = file_map,
    .xShmLock = file_map_lock,
    .xShmBarrier = file_barrier,
    .xShmUnmap = file_unmap,
};

static int vfs_open(sqlite3_vfs *vfs, sqlite3_filename name, sqlite3_file *base, int flags, int *ret_flags)
{
    struct file *f = file_of(base);
    memset(f, 0, sizeof *f);
    int status = below->xOpen(below, name, f->real, flags, ret_flags);
    if (status != SQLITE_OK)
        return status;
    f->machine = world.at;
    f->path = path_of(name ? name : "");
    forget_if_replaced(f->path);
    f->base.pMethods = &methods;
    f->next = open_files;
    f->at = &open_files;
    if (f->next)
        f->next->at = &f->next;
    open_files = f;
    return SQLITE_OK;
}

static int vfs_delete(sqlite3_vfs *vfs, const char *name, int sync)
{
    synced(path_of(name));
    return below->xDelete(below, name, sync);
}

static int vfs_access(sqlite3_vfs *vfs, const char *name, int flags, int *ret)
{
    return below->xAccess(below, name, flags, ret);
}

static int vfs_full_path(sqlite3_vfs *vfs, const char *name, int size, char *ret)
{
    return below->xFullPathname(below, name, size, ret);
}

static int vfs_random(sqlite3_vfs *vfs, int size, char *ret)
{
    for (int i = 0; i < size; i++)
        ret[i] = (char)chance(256);
    return size;
}

static int vfs_sleep(sqlite3_vfs *vfs, int us)
{
    return us;
}

static int vfs_time(sqlite3_vfs *vfs, sqlite3_int64 *ret)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    *ret = 210866760000000ll + (sqlite3_int64)now.tv_sec * 1000 + now.tv_nsec / 1000000; /* Julian ms */
    return SQLITE_OK;
}

static int vfs_error(sqlite3_vfs *vfs, int size, char *ret)
{
    return below->xGetLastError(below, size, ret);
}

void replica_disk_begin(void)
{
    static sqlite3_vfs vfs;
    check(sqlite3_config(SQLITE_CONFIG_SINGLETHREAD) == SQLITE_OK);
    check(sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0) == SQLITE_OK && sqlite3_initialize() == SQLITE_OK);
    below = sqlite3_vfs_find("unix-excl"); /* all nodes are one process, so locks need no system calls */
    vfs = (sqlite3_vfs){ .iVersion = 2,
                         .szOsFile = (int)sizeof(struct file) + below->szOsFile,
                         .mxPathname = below->mxPathname,
                         .zName = "simulated",
                         .xOpen = vfs_open,
                         .xDelete = vfs_delete,
                         .xAccess = vfs_access,
                         .xFullPathname = vfs_full_path,
                         .xRandomness = vfs_random,
                         .xSleep = vfs_sleep,
                         .xGetLastError = vfs_error,
                         .xCurrentTimeInt64 = vfs_time };
    check(sqlite3_vfs_register(&vfs, 1) == SQLITE_OK);
}

/* --- the end of a process --- */

/* storage/meta counts the open copies of a folder in a static variable, which a real process takes with it.
 * While one is open, there are no checkpoints, and every further copy has the same content. */
static struct {
    struct meta_copy last;
    unsigned count;
} open_copies[SIM_NODES];

enum err __real_meta_copy_open(const char *dir, struct meta_copy *ret, struct why *why);
enum err __wrap_meta_copy_open(const char *dir, struct meta_copy *ret, struct why *why);
enum err __wrap_meta_copy_open(const char *dir, struct meta_copy *ret, struct why *why)
{
    enum err e = __real_meta_copy_open(dir, ret, why);

    if (e == OK) {
        open_copies[world.at->id - 1].last = *ret;
        open_copies[world.at->id - 1].count++;
    }
    return e;
}

void __real_meta_copy_close(struct meta_copy *copy);
void __wrap_meta_copy_close(struct meta_copy *copy);
void __wrap_meta_copy_close(struct meta_copy *copy)
{
    open_copies[world.at->id - 1].count--;
    __real_meta_copy_close(copy);
}

void replica_disk_closed(struct machine *m, enum ending how)
{
    for (; open_copies[m->id - 1].count > 0; open_copies[m->id - 1].count--)
        __real_meta_copy_close(&open_copies[m->id - 1].last);
    for (struct file *f = open_files, *next; f; f = next) {
        next = f->next;
        if (f->machine != m)
            continue;
        unlist(f);
        if (f->shared_memory)
            f->real->pMethods->xShmUnmap(f->real, 0);
        f->real->pMethods->xClose(f->real);
    }
    for (struct path *p = paths; p && how == POWER_LOST; p = p->next)
        if (strncmp(p->name, m->dir, strlen(m->dir)) == 0 && p->name[strlen(m->dir)] == '/')
            lose_power(p);
}

/* --- the thread that keeps the WAL short --- */

static void on_checkpoint(void *arg)
{
    checkpointer_step(arg);
    at_thread(CHECKPOINT_EVERY, world.at, on_checkpoint, arg);
}

static void begin_checkpoints(void *arg)
{
    struct checkpointer *c = calloc(1, sizeof *c);
    check(c != NULL);
    checkpointer_open(c, world.at->dir);
    on_checkpoint(c);
}

void __wrap_meta_checkpointer_start(const char *dir);
void __wrap_meta_checkpointer_start(const char *dir)
{
    at_thread(0, world.at, begin_checkpoints, NULL);
}

void __wrap_meta_checkpointer_stop(void);
void __wrap_meta_checkpointer_stop(void)
{
}
