/* SPDX-License-Identifier: Apache-2.0 */
/* The disk cache: a hash table and an LRU list in memory, one flat folder on disk. A complete file
 * is renamed to its final name, so a crash leaves only "tmp-" files, which the next scan removes.
 * The mutex protects memory only, not file I/O. So each file name has a random suffix: an eviction
 * can't delete the next file of the same key.
 *
 * Files are not synced, so a power cut can leave anything in them. Readers verify what they get. */
#include "cache.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pantera/base/buf.h"
#include "pantera/base/disk.h"
#include "pantera/base/err.h"
#include "pantera/base/fault.h"
#include "pantera/base/ids.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "trust.h"
#include "writeback.h"

enum { NAME_BYTES = 104, SUFFIX_BYTES = 10, PATH_BYTES = 1200, FIRST_BUCKETS = 256 };

struct entry {
    struct entry *chain;         /* next in the bucket */
    struct entry *newer, *older; /* neighbours in the LRU list */
    uint64_t size;
    char name[NAME_BYTES], suffix[SUFFIX_BYTES]; /* the file's name is both; a suffix is ".0123abcd" */
};

struct cache_fill {
    struct cache_fill *next;
    struct blob_cache *cache;
    struct writeback *writeback;
    uint64_t size, written;
    int fd;
    bool begun, failed, reserved;
    char key[NAME_BYTES], name[NAME_BYTES], suffix[SUFFIX_BYTES], temporary[NAME_BYTES];
};

struct blob_cache {
    struct blob_cache *next;
    pthread_mutex_t lock;
    struct disk *disk;
    char *folder, own[17]; /* own: marks this process's temporary files */
    uint64_t most, bytes;
    unsigned refs;
    bool scan_begun, scanned;
    struct entry **buckets, *newest, *oldest;
    size_t bucket_count, entry_count;
    struct cache_fill *fills;
};

static pthread_mutex_t all_lock = PTHREAD_MUTEX_INITIALIZER;
static struct blob_cache *all;
static _Atomic uint64_t damaged_copies;

/* --- table and list; the lock is held --- */

static struct entry **find(struct blob_cache *c, const char *name)
{
    struct entry **at = &c->buckets[hash_text(name) & (c->bucket_count - 1)];
    while (*at && strcmp((*at)->name, name) != 0)
        at = &(*at)->chain;
    return at;
}

static struct entry *find_file(struct blob_cache *c, const char *name, const char *suffix)
{
    struct entry *e = *find(c, name);
    return e && strcmp(e->suffix, suffix) == 0 ? e : NULL;
}

static void list_remove(struct blob_cache *c, struct entry *e)
{
    *(e->newer ? &e->newer->older : &c->newest) = e->older;
    *(e->older ? &e->older->newer : &c->oldest) = e->newer;
}

static void list_add_newest(struct blob_cache *c, struct entry *e)
{
    e->newer = NULL;
    e->older = c->newest;
    *(c->newest ? &c->newest->newer : &c->oldest) = e;
    c->newest = e;
}

static void table_grow(struct blob_cache *c)
{
    struct entry **old = c->buckets;
    size_t count = c->bucket_count;
    struct entry **more = calloc(count * 2, sizeof *more);
    if (!more)
        return; /* the table still works, with longer chains */
    c->buckets = more;
    c->bucket_count = count * 2;
    for (size_t i = 0; i < count; i++)
        for (struct entry *e = old[i], *next; e; e = next) {
            next = e->chain;
            struct entry **at = find(c, e->name);
            e->chain = NULL;
            *at = e;
        }
    free(old);
}

/* NULL: the name is there already, or out of memory. */
static struct entry *entry_add(struct blob_cache *c, const char *name, const char *suffix, uint64_t size)
{
    struct entry **at = find(c, name);
    struct entry *e = *at ? NULL : calloc(1, sizeof *e);
    if (!e)
        return NULL;
    snprintf(e->name, sizeof e->name, "%s", name);
    snprintf(e->suffix, sizeof e->suffix, "%s", suffix);
    e->size = size;
    *at = e;
    list_add_newest(c, e);
    if (++c->entry_count > c->bucket_count)
        table_grow(c);
    return e;
}

static void entry_unlink(struct blob_cache *c, struct entry *e)
{
    struct entry **at = find(c, e->name);
    *at = e->chain;
    list_remove(c, e);
    c->bytes -= e->size;
    c->entry_count--;
}

/* Removes the oldest entries until `size` more bytes fit, and returns them as a chain. */
static struct entry *make_room(struct blob_cache *c, uint64_t size, uint64_t most)
{
    struct entry *victims = NULL;
    while (c->oldest && c->bytes + size > most) {
        struct entry *e = c->oldest;
        entry_unlink(c, e);
        e->chain = victims;
        victims = e;
    }
    return victims;
}

/* --- files; the lock is not held --- */

static void path_of(const struct blob_cache *c, const char *name, const char *suffix, char ret[PATH_BYTES])
{
    snprintf(ret, PATH_BYTES, "%s/%s%s", c->folder, name, suffix);
}

static void remove_file(struct blob_cache *c, const char *name, const char *suffix)
{
    char path[PATH_BYTES];
    path_of(c, name, suffix, path);
    unlink(path);
}

static void remove_victims(struct blob_cache *c, struct entry *victims)
{
    while (victims) {
        struct entry *e = victims;
        victims = e->chain;
        remove_file(c, e->name, e->suffix);
        free(e);
    }
}

/* "blobs/ab/cd" → "blobs_ab_cd": '_' is not in the keys that blob_key_new makes. */
static void name_of(const char *key, char ret[NAME_BYTES])
{
    snprintf(ret, NAME_BYTES, "%s", key);
    for (char *c = ret; *c; c++)
        if (*c == '/')
            *c = '_';
}

struct found {
    char name[NAME_BYTES], suffix[SUFFIX_BYTES];
    uint64_t size;
    struct timespec used;
};

static int by_use(const void *a, const void *b)
{
    const struct timespec *x = &((const struct found *)a)->used;
    const struct timespec *y = &((const struct found *)b)->used;
    if (x->tv_sec != y->tv_sec)
        return x->tv_sec < y->tv_sec ? -1 : 1;
    return (x->tv_nsec > y->tv_nsec) - (x->tv_nsec < y->tv_nsec);
}

static size_t read_folder(struct blob_cache *c, struct found **ret)
{
    size_t count = 0, capacity = 0;
    DIR *d = opendir(c->folder);
    for (struct dirent *e; d && (e = readdir(d));) {
        struct stat st;
        if (strncmp(e->d_name, "tmp-", 4) == 0 && strncmp(e->d_name + 4, c->own, 16) != 0)
            unlinkat(dirfd(d), e->d_name, 0);
        size_t length = strlen(e->d_name), name = length > 9 ? length - 9 : 0;
        if (name == 0 || name >= NAME_BYTES || e->d_name[name] != '.' ||
            fstatat(dirfd(d), e->d_name, &st, 0) != 0 || !S_ISREG(st.st_mode))
            continue; /* not ours */
        if (count == capacity) {
            capacity = capacity ? capacity * 2 : 256;
            struct found *more = realloc(*ret, capacity * sizeof **ret);
            if (!more)
                break;
            *ret = more;
        }
        memcpy((*ret)[count].name, e->d_name, name);
        (*ret)[count].name[name] = 0;
        snprintf((*ret)[count].suffix, sizeof(*ret)[count].suffix, "%s", e->d_name + name);
        (*ret)[count].size = (uint64_t)st.st_size;
        (*ret)[count++].used = st.st_atim;
    }
    if (d)
        closedir(d);
    return count;
}

void blob_cache_scan(struct blob_cache *c)
{
    struct found *list = NULL;
    pthread_mutex_lock(&c->lock);
    bool first = !c->scan_begun;
    c->scan_begun = true;
    pthread_mutex_unlock(&c->lock);
    if (!first)
        return;
    size_t count = read_folder(c, &list);
    if (count)
        qsort(list, count, sizeof *list, by_use);
    for (size_t i = 0; i < count; i++) {
        pthread_mutex_lock(&c->lock);
        bool just_filled = find_file(c, list[i].name, list[i].suffix) != NULL;
        bool fits = list[i].size <= c->most;
        fits = fits && !*find(c, list[i].name);
        struct entry *victims = fits ? make_room(c, list[i].size, c->most) : NULL;
        fits = fits && entry_add(c, list[i].name, list[i].suffix, list[i].size);
        c->bytes += fits ? list[i].size : 0;
        pthread_mutex_unlock(&c->lock);
        remove_victims(c, victims);
        if (!fits && !just_filled)
            remove_file(c, list[i].name, list[i].suffix);
    }
    free(list);
    pthread_mutex_lock(&c->lock);
    c->scanned = true;
    pthread_mutex_unlock(&c->lock);
}

bool blob_cache_is_scanned(struct blob_cache *c)
{
    pthread_mutex_lock(&c->lock);
    bool scanned = c->scanned;
    pthread_mutex_unlock(&c->lock);
    return scanned;
}

static void on_shortage(uint64_t bytes, void *arg)
{
    struct blob_cache *c = arg;
    blob_cache_scan(c);
    pthread_mutex_lock(&c->lock);
    struct entry *victims = make_room(c, bytes, c->bytes);
    pthread_mutex_unlock(&c->lock);
    remove_victims(c, victims);
}

/* --- opening and closing --- */

static void make_folders(const char *folder)
{
    char path[PATH_BYTES];
    snprintf(path, sizeof path, "%s", folder);
    for (char *slash = strchr(path + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
        *slash = 0;
        mkdir(path, 0755);
        *slash = '/';
    }
    mkdir(path, 0700);
}

struct blob_cache *blob_cache_open(const char *folder, uint64_t most_bytes)
{
    pthread_mutex_lock(&all_lock);
    struct blob_cache *c = all;
    while (c && strcmp(c->folder, folder) != 0)
        c = c->next;
    if (!c) {
        c = calloc(1, sizeof *c);
        check(c != NULL);
        pthread_mutex_init(&c->lock, NULL);
        c->folder = strdup(folder);
        c->bucket_count = FIRST_BUCKETS;
        c->buckets = calloc(c->bucket_count, sizeof *c->buckets);
        check(c->folder && c->buckets);
        c->most = most_bytes;
        random_hex(c->own, 8);
        make_folders(folder);
        c->disk = disk_watch("cache", folder);
        disk_on_shortage(c->disk, on_shortage, c);
        c->next = all;
        all = c;
    }
    c->refs++;
    pthread_mutex_unlock(&all_lock);
    return c;
}

uint64_t blob_cache_used(const char *folder)
{
    uint64_t bytes = 0;
    pthread_mutex_lock(&all_lock);
    for (struct blob_cache *c = all; c; c = c->next)
        if (strcmp(c->folder, folder) == 0)
            bytes = blob_cache_bytes(c);
    pthread_mutex_unlock(&all_lock);
    return bytes;
}

struct blob_cache *blob_cache_hold(const char *folder, uint64_t most_bytes)
{
    return access(folder, F_OK) == 0 ? blob_cache_open(folder, most_bytes) : NULL;
}

void blob_cache_close(struct blob_cache *c)
{
    if (!c)
        return;
    pthread_mutex_lock(&all_lock);
    bool last = --c->refs == 0;
    for (struct blob_cache **at = &all; last && *at; at = &(*at)->next)
        if (*at == c) {
            disk_on_shortage(c->disk, NULL, NULL);
            *at = c->next;
            break;
        }
    pthread_mutex_unlock(&all_lock);
    if (!last)
        return;
    check(c->fills == NULL);
    for (struct entry *e = c->newest, *next; e; e = next) {
        next = e->older;
        free(e);
    }
    pthread_mutex_destroy(&c->lock);
    disk_unwatch(c->disk);
    free(c->buckets);
    free(c->folder);
    free(c);
}

/* --- reading --- */

/* Removes the entry from the table, and returns it as a chain of victims. */
static struct entry *entry_take(struct blob_cache *c, const char *key)
{
    char name[NAME_BYTES];
    name_of(key, name);
    pthread_mutex_lock(&c->lock);
    struct entry *e = *find(c, name);
    if (e) {
        entry_unlink(c, e);
        e->chain = NULL;
    }
    pthread_mutex_unlock(&c->lock);
    return e;
}

/* Forgets the entry of a file that somebody else has deleted, unless the key has a new file by now. */
static void entry_forget(struct blob_cache *c, const char *name, const char *suffix)
{
    pthread_mutex_lock(&c->lock);
    struct entry *e = find_file(c, name, suffix);
    if (e)
        entry_unlink(c, e);
    pthread_mutex_unlock(&c->lock);
    free(e);
}

int blob_cache_get(struct blob_cache *c, const char *key)
{
    char name[NAME_BYTES], suffix[SUFFIX_BYTES], path[PATH_BYTES];
    name_of(key, name);
    pthread_mutex_lock(&c->lock);
    struct entry *e = *find(c, name);
    if (e) {
        list_remove(c, e);
        list_add_newest(c, e);
        memcpy(suffix, e->suffix, sizeof suffix);
    }
    pthread_mutex_unlock(&c->lock);
    if (!e)
        return -1;
    path_of(c, name, suffix, path);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT)
        entry_forget(c, name, suffix);
    return fd;
}

void blob_cache_drop(struct blob_cache *c, const char *key)
{
    remove_victims(c, entry_take(c, key));
}

/* Copies the keys of one chain of the table, so that nobody waits for the lock while they are checked. False:
 * the table has no such chain. If the table grows meanwhile, entries only move to later chains. */
static bool chain_keys(struct blob_cache *c, size_t bucket, struct buf *ret)
{
    pthread_mutex_lock(&c->lock);
    bool exists = bucket < c->bucket_count;
    for (const struct entry *e = exists ? c->buckets[bucket] : NULL; e; e = e->chain)
        (void)buf_add(ret, e->name, NAME_BYTES);
    pthread_mutex_unlock(&c->lock);
    for (size_t i = 0; i < ret->length; i++)
        if (ret->data[i] == '_')
            ret->data[i] = '/';
    return exists;
}

void blob_cache_sift(struct blob_cache *c, bool (*keeps)(const char *key, void *arg), void *arg)
{
    struct buf keys;

    blob_cache_scan(c);
    buf_init(&keys, SIZE_MAX);
    for (size_t bucket = 0; chain_keys(c, bucket, &keys); bucket++) {
        for (size_t at = 0; at < keys.length; at += NAME_BYTES)
            if (!keeps(keys.data + at, arg))
                blob_cache_drop(c, keys.data + at);
        keys.length = 0;
    }
    buf_free(&keys);
}

uint64_t blob_cache_bytes(struct blob_cache *c)
{
    pthread_mutex_lock(&c->lock);
    uint64_t bytes = c->bytes;
    pthread_mutex_unlock(&c->lock);
    return bytes;
}

/* --- damaged copies --- */

struct removal {
    struct work work;
    char path[PATH_BYTES];
};

static void removal_run(struct work *work)
{
    unlink(container_of(work, struct removal, work)->path);
}

static void on_removed(struct work *work)
{
    free(container_of(work, struct removal, work));
}

void blob_cache_reject(struct blob_cache *c, const char *key, struct loop *loop)
{
    struct entry *e = entry_take(c, key);
    if (!e)
        return;
    struct removal *r = calloc(1, sizeof *r);
    check(r != NULL);
    path_of(c, e->name, e->suffix, r->path);
    free(e);
    damaged_copies++;
    log_warn(
        "store",
        "discarding the cached copy %s and reading it from storage again: its content does not match its "
        "digest",
        r->path);
    work_submit(&r->work, loop, removal_run, on_removed);
}

uint64_t blob_cache_damaged(void)
{
    return damaged_copies;
}

/* --- filling --- */

struct cache_fill *blob_cache_fill(struct blob_cache *c, const char *key, uint64_t size)
{
    char name[NAME_BYTES];
    name_of(key, name);
    pthread_mutex_lock(&c->lock);
    bool busy = size > c->most || *find(c, name);
    for (struct cache_fill *f = c->fills; f && !busy; f = f->next)
        busy = strcmp(f->name, name) == 0;
    struct cache_fill *f = busy ? NULL : calloc(1, sizeof *f);
    if (f) {
        f->suffix[0] = '.';
        random_hex(f->suffix + 1, 4);
        snprintf(f->temporary, sizeof f->temporary, "tmp-%s-%s", c->own, f->suffix + 1);
        snprintf(f->key, sizeof f->key, "%s", key);
        snprintf(f->name, sizeof f->name, "%s", name);
        f->cache = c;
        f->size = size;
        f->fd = -1;
        f->next = c->fills;
        c->fills = f;
    }
    pthread_mutex_unlock(&c->lock);
    return f;
}

/* An operator who needs room may have deleted the whole folder. */
static int fill_create(const struct blob_cache *c, const char *path)
{
    int flags = O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC;
    int fd = open(path, flags, 0600);
    if (fd >= 0 || errno != ENOENT)
        return fd;
    make_folders(c->folder);
    return open(path, flags, 0600);
}

/* Reserves the whole size before the first byte, so that the bound holds at any moment. */
static void fill_begin(struct cache_fill *f)
{
    struct blob_cache *c = f->cache;
    char path[PATH_BYTES];
    f->begun = true;
    uint64_t shortage = disk_shortage(c->disk, f->size), most = c->most;
    pthread_mutex_lock(&c->lock);
    if (shortage > c->bytes) /* even an empty cache would leave no room */
        most = 0;
    else if (shortage && c->bytes - shortage + f->size < most)
        most = c->bytes - shortage + f->size;
    struct entry *victims = most ? make_room(c, f->size, most) : NULL;
    f->reserved = c->bytes + f->size <= most;
    if (f->reserved)
        c->bytes += f->size;
    pthread_mutex_unlock(&c->lock);
    remove_victims(c, victims);
    path_of(c, f->temporary, "", path);
    if (f->reserved)
        f->fd = fill_create(c, path);
    f->failed = f->fd < 0;
    f->writeback = f->failed ? NULL : writeback_begin(f->fd, f->size);
}

/* The limit keeps an object that turns out to be too large from emptying the cache first. */
void cache_fill_make_room(struct cache_fill *f, size_t size)
{
    struct blob_cache *c = f->cache;
    if (!f->begun)
        fill_begin(f);
    if (f->failed || f->written + size <= f->size)
        return;
    uint64_t more = f->written + size - f->size;
    pthread_mutex_lock(&c->lock);
    struct entry *victims = f->size + more <= c->most / 4 ? make_room(c, more, c->most) : NULL;
    f->failed = c->bytes + more > c->most;
    if (!f->failed) {
        c->bytes += more;
        f->size += more;
    }
    pthread_mutex_unlock(&c->lock);
    remove_victims(c, victims);
}

void cache_fill_write(struct cache_fill *f, const void *data, size_t size)
{
    const char *at = data;
    if (!f->begun)
        fill_begin(f);
    if (f->failed)
        return;
    /* Other fills may have taken the room that fill_begin saw, and evicted files may still be open. */
    f->failed = !disk_cache_can_grow(f->cache->disk, f->fd, size) || !writeback_add(f->writeback, size);
    while (size > 0 && !f->failed) {
        errno = fault("cache.write");
        ssize_t n = errno ? -1 : write(f->fd, at, size);
        if (n < 0 && errno == EINTR)
            continue;
        f->failed = n < 0 || f->written + (uint64_t)n > f->size;
        at += n < 0 ? 0 : n;
        size -= n < 0 ? 0 : (size_t)n;
        f->written += n < 0 ? 0 : (uint64_t)n;
    }
    if (f->failed && ftruncate(f->fd, 0) != 0) /* frees its room now, and not at the end of the download */
        log_debug("store", "cannot empty %s: %s", f->temporary, strerror(errno));
}

static void fill_end(struct cache_fill *f, bool good, enum fill_state state)
{
    struct blob_cache *c = f->cache;
    char from[PATH_BYTES], to[PATH_BYTES];
    path_of(c, f->temporary, "", from);
    path_of(c, f->name, f->suffix, to);
    good = good && !f->failed && f->fd >= 0 && f->written == f->size;
    int renamed_fd = good && state == FILL_VERIFIED ? fcntl(f->fd, F_DUPFD_CLOEXEC, 0) : -1;
    if (f->fd >= 0 && close(f->fd) != 0)
        good = false;
    good = good && rename(from, to) == 0;
    if (good && renamed_fd >= 0) /* only now, because renaming changes the file's times */
        trust_add_written(f->key, renamed_fd);
    if (renamed_fd >= 0)
        close(renamed_fd);
    if (!good && f->fd >= 0)
        unlink(from);
    writeback_end(f->writeback, good);
    pthread_mutex_lock(&c->lock);
    struct entry *e = good ? entry_add(c, f->name, f->suffix, f->size) : NULL;
    if (!e && f->reserved)
        c->bytes -= f->size;
    struct cache_fill **at = &c->fills;
    while (*at != f)
        at = &(*at)->next;
    *at = f->next;
    pthread_mutex_unlock(&c->lock);
    free(f);
}

void cache_fill_commit(struct cache_fill *f, enum fill_state state)
{
    if (!f->begun)
        fill_begin(f); /* an empty object */
    fill_end(f, true, state);
}

void cache_fill_reject(struct cache_fill *f)
{
    damaged_copies++;
    log_warn("store", "%s was not cached: the content from storage does not match its digest", f->name);
    fill_end(f, false, FILL_UNVERIFIED);
}

void cache_fill_discard(struct cache_fill *f)
{
    fill_end(f, false, FILL_UNVERIFIED);
}
