/* SPDX-License-Identifier: Apache-2.0 */
/* Watches volumes: pantera/base/disk.h. */
#include "pantera/base/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "pantera/base/log.h"
#include "pantera/base/metrics.h"

#define MIB(n) ((uint64_t)(n) << 20)
#define BALLAST MIB(32)
#define DROP MIB(40) /* below this, the ballast is deleted */
#define FULL MIB(20) /* below this, DISK_FULL: raft's log grows by 8 MiB, SQLite too */
enum { LOOK_MS = 250, SMALL_PART = 16 };

struct disk {
    struct disk *next;
    char *name, *folder, *ballast; /* ballast: the file's path; only in the data folder */
    unsigned users;
    _Atomic dev_t device;
    pthread_mutex_t measuring; /* a volume that hangs must block nobody who holds `all.lock` */
    bool has_ballast;
    void (*relieve)(uint64_t bytes, void *arg);
    void *relieve_arg;
    _Atomic uint64_t free, size, reserve;
    _Atomic uint64_t floor;  /* With less free space, uploads are rejected. */
    _Atomic uint64_t wanted; /* by disk_relieve */
    _Atomic int state;
};

static struct {
    pthread_mutex_t lock;
    bool runs;
    struct disk *first;
} all = { .lock = PTHREAD_MUTEX_INITIALIZER };

/* --- ballast --- */

static void ballast_drop(struct disk *d)
{
    if (d->has_ballast && unlink(d->ballast) == 0)
        log_warn("disk",
                 "volume '%s' (%s) is nearly full; released its reserved disk space so that the node can "
                 "keep running",
                 d->name, d->folder);
    d->has_ballast = false;
}

static void ballast_make(struct disk *d)
{
    int fd = open(d->ballast, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    /* Allocate real blocks, because deleting a sparse file would free nothing. */
    d->has_ballast = fd >= 0 && posix_fallocate(fd, 0, (off_t)BALLAST) == 0;
    if (fd >= 0)
        close(fd);
    if (!d->has_ballast)
        unlink(d->ballast);
}

/* --- measuring; `measuring` is held --- */

static bool measure(struct disk *d)
{
    char path[4096];
    struct statvfs v;
    struct stat st;

    snprintf(path, sizeof path, "%s", d->folder);
    while (stat(path, &st) != 0) {
        char *slash = strrchr(path, '/');
        if (errno != ENOENT || slash == path)
            return false; /* the mount is gone; the next write reports that */
        snprintf(slash ? slash : path, 2, "%s", slash ? "" : ".");
    }
    if (statvfs(path, &v) != 0)
        return false;
    d->device = st.st_dev;
    d->free = (uint64_t)v.f_bavail * v.f_frsize;
    d->size = (uint64_t)v.f_blocks * v.f_frsize;
    return true;
}

/* If a volume is on the same device as the data folder, both have the same reserve, so that
 * uploads leave enough space for the data folder. */
static uint64_t reserve_of(const struct disk *d)
{
    uint64_t part = d->size / SMALL_PART;
    bool shared = false;

    pthread_mutex_lock(&all.lock);
    for (const struct disk *o = all.first; o; o = o->next)
        shared = shared || (o->ballast && o->device == d->device);
    pthread_mutex_unlock(&all.lock);
    return shared || part > DISK_RESERVE ? DISK_RESERVE : part;
}

static void state_set(struct disk *d, enum disk_state state)
{
    static const char *const texts[] = {
        [DISK_OK] = "disk space is back to normal",
        [DISK_LOW] = "uploads are rejected, but everything else still works",
        [DISK_FULL] = "only reads and deletions are allowed",
    };

    if (atomic_exchange(&d->state, (int)state) == (int)state)
        return;
    log_write(state ? LOG_WARN : LOG_INFO, "disk", "volume '%s' (%s) has %llu MiB of %llu MiB free: %s",
              d->name, d->folder, (unsigned long long)(d->free >> 20), (unsigned long long)(d->size >> 20),
              texts[state]);
}

static void judge(struct disk *d)
{
    uint64_t back;

    if (!measure(d))
        return;
    d->reserve = reserve_of(d);
    if (d->ballast && d->has_ballast && d->free < DROP) {
        ballast_drop(d);
        measure(d);
    }
    /* Leaving DISK_LOW needs a little more space than entering it, so that the state does not
     * change with every file. */
    back = d->state ? d->reserve / 8 : 0;
    if (d->ballast && !d->has_ballast)
        back += BALLAST;
    d->floor = d->reserve + back;
    if (d->ballast && d->free < FULL)
        state_set(d, DISK_FULL);
    else
        state_set(d, d->free < d->floor ? DISK_LOW : DISK_OK);
    if (d->ballast && !d->has_ballast && d->state == DISK_OK)
        ballast_make(d);
}

static void look(struct disk *d)
{
    pthread_mutex_lock(&d->measuring);
    judge(d);
    uint64_t bytes = disk_shortage(d, 0) + atomic_exchange(&d->wanted, 0);
    if (d->relieve && bytes)
        d->relieve(bytes, d->relieve_arg);
    pthread_mutex_unlock(&d->measuring);
}

/* Drops a reference. The lock is held. */
static void release(struct disk *d)
{
    struct disk **at = &all.first;

    if (--d->users)
        return;
    while (*at != d)
        at = &(*at)->next;
    *at = d->next;
    pthread_mutex_destroy(&d->measuring);
    free(d->name);
    free(d->folder);
    free(d->ballast);
    free(d);
}

/* The next one, or the first after NULL, with a reference instead of the one to `d`. */
static struct disk *next_of(struct disk *d)
{
    struct disk *next;

    pthread_mutex_lock(&all.lock);
    next = d ? d->next : all.first;
    if (next)
        next->users++;
    if (d)
        release(d);
    pthread_mutex_unlock(&all.lock);
    return next;
}

static void *run(void *arg)
{
    (void)arg;
    for (;;) {
        nanosleep(&(struct timespec){ .tv_nsec = LOOK_MS * 1000000L }, NULL); /* monotonic on Linux */
        for (struct disk *d = next_of(NULL); d; d = next_of(d))
            look(d);
    }
    return NULL;
}

void disk_home_is_full(void)
{
    for (struct disk *d = next_of(NULL); d; d = next_of(d))
        if (d->ballast) {
            pthread_mutex_lock(&d->measuring);
            judge(d);
            pthread_mutex_unlock(&d->measuring);
        }
}

/* --- watching --- */

/* The thread runs until the process ends. */
static void start(void)
{
    pthread_t thread;

    check(!pthread_create(&thread, NULL, run, NULL) && !pthread_detach(thread));
    all.runs = true;
}

static struct disk *disk_new(const char *name, const char *folder, bool home)
{
    struct disk *d = calloc(1, sizeof *d);

    check(d && (d->name = strdup(name)) && (d->folder = strdup(folder)));
    check(!pthread_mutex_init(&d->measuring, NULL));
    d->free = UINT64_MAX; /* until the first look */
    if (home) {
        check(asprintf(&d->ballast, "%s/reserve", folder) > 0);
        d->has_ballast = access(d->ballast, F_OK) == 0;
    }
    return d;
}

static struct disk *watch(const char *name, const char *folder, bool home)
{
    struct disk *d;
    bool is_new;

    pthread_mutex_lock(&all.lock);
    for (d = all.first; d && (strcmp(d->name, name) != 0 || strcmp(d->folder, folder) != 0); d = d->next)
        ;
    if ((is_new = !d)) {
        d = disk_new(name, folder, home);
        d->next = all.first;
        all.first = d;
    }
    d->users++;
    if (!all.runs)
        start();
    pthread_mutex_unlock(&all.lock);
    if (is_new)
        look(d);
    return d;
}

struct disk *disk_watch(const char *name, const char *folder)
{
    return watch(name, folder, false);
}

struct disk *disk_watch_home(const char *folder)
{
    return watch("home", folder, true);
}

void disk_unwatch(struct disk *d)
{
    if (!d)
        return;
    pthread_mutex_lock(&all.lock);
    release(d);
    pthread_mutex_unlock(&all.lock);
}

/* --- questions --- */

enum disk_state disk_state(const struct disk *d)
{
    return (enum disk_state)atomic_load_explicit(&d->state, memory_order_relaxed);
}

enum err disk_room(const struct disk *d, int64_t size, struct why *why)
{
    uint64_t unused = d->free, needed = d->reserve + (size > 0 ? (uint64_t)size : 0);

    if (disk_state(d) == DISK_OK && unused >= needed)
        return OK;
    return fail(why, ERR_NO_SPACE,
                "not enough free disk space on the server (volume '%s': %llu MiB free, %llu MiB "
                "needed); " DISK_ADVICE,
                d->name, (unsigned long long)(unused >> 20), (unsigned long long)(needed >> 20) + 1);
}

bool disk_reserve_has_room(const struct disk *d, uint64_t size)
{
    return disk_state(d) != DISK_FULL && d->free >= d->reserve / 2 + size;
}

bool disk_is_same(const struct disk *a, const struct disk *b)
{
    return a->size && b->size && a->device == b->device;
}

/* The data folder may be on the same volume, and needs more room to recover, because of its ballast. */
bool disk_is_roomy(const struct disk *d)
{
    return d->free > d->size / 4;
}

int64_t disk_lack(const struct disk *d, int64_t size)
{
    uint64_t unused = d->free, needed = d->floor;

    pthread_mutex_lock(&all.lock);
    for (const struct disk *home = all.first; home; home = home->next)
        if (home->ballast && disk_is_same(home, d) && home->floor > needed)
            needed = home->floor;
    pthread_mutex_unlock(&all.lock);
    needed += size > 0 ? (uint64_t)size : 0;
    if (unused >= needed)
        return 0;
    return needed - unused > INT64_MAX ? INT64_MAX : (int64_t)(needed - unused);
}

void disk_relieve(struct disk *d, uint64_t bytes)
{
    d->wanted = bytes;
}

uint64_t disk_shortage(const struct disk *d, uint64_t size)
{
    uint64_t unused = d->free, needed = 2 * d->reserve + size;

    return unused < needed ? needed - unused : 0;
}

bool disk_cache_can_grow(const struct disk *d, int fd, uint64_t size)
{
    struct statvfs v;

    return fstatvfs(fd, &v) != 0 || (uint64_t)v.f_bavail * v.f_frsize >= d->reserve + d->reserve / 2 + size;
}

void disk_on_shortage(struct disk *d, void (*relieve)(uint64_t bytes, void *arg), void *arg)
{
    pthread_mutex_lock(&d->measuring);
    d->relieve = relieve;
    d->relieve_arg = arg;
    pthread_mutex_unlock(&d->measuring);
}

void disk_wrote(struct disk *d, uint64_t size)
{
    uint64_t unused = atomic_load_explicit(&d->free, memory_order_relaxed);

    while (!atomic_compare_exchange_weak(&d->free, &unused, unused > size ? unused - size : 0))
        ;
}

bool disk_home(uint64_t *ret_free_bytes, uint64_t *ret_size_bytes)
{
    pthread_mutex_lock(&all.lock);
    const struct disk *d = all.first;
    while (d && !(d->ballast && d->size))
        d = d->next;
    if (d) {
        *ret_free_bytes = d->free;
        *ret_size_bytes = d->size;
    }
    pthread_mutex_unlock(&all.lock);
    return d != NULL;
}

/* A storage that was given another folder is still watched in the old one while anything uses it. */
static bool is_newest_of_its_name(const struct disk *d)
{
    const struct disk *newest = all.first;

    while (newest != d && strcmp(newest->name, d->name) != 0)
        newest = newest->next;
    return newest == d;
}

void disk_metrics(struct scrape *s)
{
    pthread_mutex_lock(&all.lock);
    for (const struct disk *d = all.first; d; d = d->next) {
        if (!scrape_shows_storage(s, d->name) || !is_newest_of_its_name(d))
            continue;
        metric_set(s, METRIC_DISK_FREE_BYTES, (double)d->free, LABELS(d->name));
        metric_set(s, METRIC_DISK_SIZE_BYTES, (double)d->size, LABELS(d->name));
        metric_set(s, METRIC_DISK_RESERVE_BYTES, (double)d->reserve, LABELS(d->name));
    }
    pthread_mutex_unlock(&all.lock);
}
