/* SPDX-License-Identifier: Apache-2.0 */
/* The cache of rendered ("composed") documents, which all workers share. Memory limits the number of its
 * entries, and meta.cache.index_bytes the size of their files on disk. Disk space is freed a file at a time.
 *
 * A document is first in the table `making`, and then in `ready`:
 *
 *   1. composed_join returns a ready document. Otherwise the request waits, and the first one becomes the
 *      *maker*.
 *   2. The maker renders the document. composed_take_bytes keeps its bytes in memory, in a *shared* file
 *      together with other documents, or in its *own* file if they were spooled.
 *   3. composed_finish moves it to `ready`, unless it was forgotten or has failed. "Not found" is kept
 *      too. Each waiting request gets it on its own loop (on_told).
 *   4. The cache evicts it (on_dropped), and the last reference frees it.
 *
 * A client may be halfway through the files of a document when it is replaced. So one of a kind with
 * has_only_current_files stays for REPLACED_KEPT_MS, and its format can read and check those files. */
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/sign.h"
#include "src/registry/index/compose.h"

enum { OWN_FILES_MAX = 128 }; /* each needs a descriptor */
enum { REPLACED_KEPT_MS = 10 * 60 * 1000 };

/* The lock guards these, and all fields of a document that can still change. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
    struct cache ready, making;
    struct composed *suites; /* the ready documents that consist of several files */
    struct result_file *files;
    unsigned users, own_files;
    uint64_t disk_limit, uses;
    struct composed_figures figures;
} all;

void composed_release(struct composed *c)
{
    if (atomic_fetch_sub(&c->refs, 1) > 1)
        return;
    free(c->data);
    result_file_release(c->file);
    signer_free(c->signer);
    arena_release(&c->arena);
    free(c);
}

/* --- files --- */

static void file_link(struct composed *c)
{
    struct result_file *f = c->file;

    if (!f->documents) {
        f->next = all.files;
        all.files = f;
        f->size = 0;
        all.own_files += !f->shared;
    }
    if (c->offset + c->size > f->size) {
        all.figures.file_bytes += c->offset + c->size - f->size;
        f->size = c->offset + c->size;
    }
    f->used = ++all.uses;
    c->next_in_file = f->documents;
    c->link_in_file = &f->documents;
    if (f->documents)
        f->documents->link_in_file = &c->next_in_file;
    f->documents = c;
}

static void file_unlink(struct composed *c)
{
    struct result_file *f = c->file, **link = &all.files;

    *c->link_in_file = c->next_in_file;
    if (c->next_in_file)
        c->next_in_file->link_in_file = c->link_in_file;
    if (f->documents)
        return;
    while (*link != f)
        link = &(*link)->next;
    *link = f->next;
    all.own_files -= !f->shared;
    all.figures.file_bytes -= f->size;
    result_file_retire(f);
}

static void file_evict(struct result_file *f)
{
    for (struct composed *c = f->documents, *next; c; c = next) {
        next = c->next_in_file;
        cache_remove(&all.ready, &c->cached);
    }
}

static struct result_file *file_least_used(bool only_own)
{
    struct result_file *least = NULL;

    for (struct result_file *f = all.files; f; f = f->next)
        if (!(only_own && f->shared) && (!least || f->used < least->used))
            least = f;
    return least;
}

static void files_trim(uint64_t limit)
{
    while (all.own_files > OWN_FILES_MAX)
        file_evict(file_least_used(true));
    while (all.figures.file_bytes > limit)
        file_evict(file_least_used(false));
}

/* Frees the large files that `made` replaces. Documents of several files stay, because clients can still ask
 * for those. */
static void replaced_evict(const struct composed *made)
{
    for (struct result_file *f = all.files, *next; f; f = next) {
        next = f->next;
        if (!f->shared && f->documents->subject == made->subject && !f->documents->answer.file_count)
            file_evict(f);
    }
}

/* --- the cache --- */

static void on_dropped(struct cache_entry *cached)
{
    struct composed *c = container_of(cached, struct composed, cached), **link = &all.suites;

    if (c->file)
        file_unlink(c);
    else
        all.figures.bytes -= c->size;
    if (c->answer.file_count) {
        while (*link != c)
            link = &(*link)->next_suite;
        *link = c->next_suite;
    }
    composed_release(c);
}

static void on_making_ended(struct cache_entry *cached)
{
    (void)cached; /* the maker has the only reference */
}

static bool is_kept_when_replaced(const struct composed *c)
{
    return c->answer.file_count && c->kind->has_only_current_files;
}

/* Starts the time of the documents that `made` replaces. A large one with the same bytes is not needed. */
static void replaced_mark(const struct composed *made)
{
    for (struct composed *c = all.suites, *next; c; c = next) {
        next = c->next_suite;
        if (c->subject != made->subject || !is_kept_when_replaced(c))
            continue;
        if (c->file && !c->file->shared && strcmp(c->etag, made->etag) == 0)
            cache_remove(&all.ready, &c->cached);
        else if (!c->replaced_ms)
            c->replaced_ms = clock_wall_ms();
    }
}

static void replaced_expire(void)
{
    for (struct composed *c = all.suites, *next; c; c = next) {
        next = c->next_suite;
        if (c->replaced_ms && clock_wall_ms() - c->replaced_ms > REPLACED_KEPT_MS)
            cache_remove(&all.ready, &c->cached);
    }
}

static void ready_add(struct composed *c)
{
    if (c->file)
        file_link(c);
    else
        all.figures.bytes += c->size;
    if (c->answer.file_count) {
        c->next_suite = all.suites;
        all.suites = c;
    }
    c->refs++;
    cache_add(&all.ready, &c->cached, sizeof *c + arena_size(&c->arena) + (c->file ? 0 : c->size));
    files_trim(all.disk_limit);
}

static void composed_keep(struct composed *c)
{
    if (c->file && !c->file->shared)
        replaced_evict(c);
    if (c->kind && c->kind->has_only_current_files)
        replaced_mark(c);
    ready_add(c);
}

/* Frees the key of an outdated document. If it must stay, it gets a key that no request has. */
static void ready_retire(struct composed *c)
{
    c->refs++;
    cache_remove(&all.ready, &c->cached);
    if (is_kept_when_replaced(c)) {
        c->cached.key = cache_key_of((int64_t)++all.uses, c->key, sizeof c->key);
        c->replaced_ms = clock_wall_ms();
        ready_add(c);
    }
    composed_release(c);
}

void composed_open(uint64_t disk_limit)
{
    pthread_mutex_lock(&lock);
    all.disk_limit = disk_limit;
    if (all.users++ == 0) {
        cache_open(&all.ready, CACHE_INDEXES, on_dropped);
        cache_open(&all.making, CACHE_UNLIMITED, on_making_ended);
    }
    pthread_mutex_unlock(&lock);
}

void composed_close(void)
{
    pthread_mutex_lock(&lock);
    if (--all.users == 0) {
        cache_close(&all.ready);
        cache_close(&all.making);
        result_file_retire(NULL);
    }
    pthread_mutex_unlock(&lock);
}

void composed_trim(bool disk_is_low)
{
    pthread_mutex_lock(&lock);
    replaced_expire();
    cache_trim(&all.ready);
    if (disk_is_low && all.files)
        file_evict(file_least_used(false));
    pthread_mutex_unlock(&lock);
}

struct composed_figures composed_figures(void)
{
    pthread_mutex_lock(&lock);
    struct composed_figures figures = all.figures;
    pthread_mutex_unlock(&lock);
    return figures;
}

const struct composed_file *composed_file(const struct composed *c, const char *name)
{
    for (unsigned i = 0; i < c->answer.file_count; i++)
        if (strcmp(c->files[i].pub.name, name) == 0)
            return &c->files[i];
    return NULL;
}

struct composed *composed_with(const struct document_kind *kind, int64_t repo_id, uint64_t purge_stamp,
                               const char *file)
{
    pthread_mutex_lock(&lock);
    struct composed *c = all.suites;
    while (c && !(c->kind == kind && c->repo_id == repo_id && c->purge_stamp == purge_stamp &&
                  composed_file(c, file)))
        c = c->next_suite;
    if (c)
        c->refs++;
    pthread_mutex_unlock(&lock);
    return c;
}

/* --- making and waiting --- */

static struct composed *ready_find(struct cache_key key)
{
    struct cache_entry *cached = cache_find(&all.ready, key);

    if (!cached)
        return NULL;
    struct composed *c = container_of(cached, struct composed, cached);
    if (c->answer.valid_until_ms && clock_wall_ms() >= c->answer.valid_until_ms) {
        ready_retire(c);
        return NULL;
    }
    c->replaced_ms = 0; /* Callers who may read different packages have results with one subject. */
    if (c->file)
        c->file->used = ++all.uses;
    c->refs++;
    return c;
}

static struct composed *making_begin(struct cache_key key)
{
    struct composed *c = calloc(1, sizeof *c);

    check(c != NULL);
    arena_init_in(&c->arena, c->room, sizeof c->room);
    c->refs = 1;
    c->cached.key = key;
    c->cached.key.data = memcpy(c->key, key.data, sizeof c->key);
    cache_add(&all.making, &c->cached, sizeof *c);
    return c;
}

struct composed *composed_join(const unsigned char digest[32], struct compose_wait *wait, struct loop *home,
                               struct composed **ret_make)
{
    struct cache_key key = cache_key_of(0, digest, 32);

    *ret_make = NULL;
    pthread_mutex_lock(&lock);
    struct composed *ready = ready_find(key);
    if (!ready) {
        struct cache_entry *begun = cache_find(&all.making, key);
        if (!begun)
            *ret_make = making_begin(key);
        struct composed *c = begun ? container_of(begun, struct composed, cached) : *ret_make;
        wait->home = home;
        wait->next = c->waiting;
        c->waiting = wait;
    }
    pthread_mutex_unlock(&lock);
    return ready;
}

void composed_drop(struct composed *c)
{
    pthread_mutex_lock(&lock);
    if (cache_find(&all.ready, c->cached.key) == &c->cached)
        ready_retire(c);
    pthread_mutex_unlock(&lock);
    composed_release(c);
}

void composed_forget(struct composed *c)
{
    pthread_mutex_lock(&lock);
    cache_remove(&all.making, &c->cached);
    pthread_mutex_unlock(&lock);
}

static void on_told(struct task *task)
{
    struct compose_wait *wait = container_of(task, struct compose_wait, task);

    wait->done(wait, wait->composed);
}

void composed_finish(struct composed *c)
{
    pthread_mutex_lock(&lock);
    bool is_wanted = c->cached.bytes > 0;
    cache_remove(&all.making, &c->cached);
    all.figures.made += c->kind != NULL;
    all.figures.compressed += !c->kind && c->err == OK;
    if (c->err == ERR_NO_SPACE)
        files_trim(0);
    if (is_wanted && (c->err == OK || c->err == ERR_NOT_FOUND)) /* other errors may be temporary */
        composed_keep(c);
    for (struct compose_wait *wait = c->waiting, *next; wait; wait = next) {
        next = wait->next;
        c->refs++;
        wait->composed = c;
        wait->task.run = on_told;
        loop_post(wait->home, &wait->task);
    }
    c->waiting = NULL;
    pthread_mutex_unlock(&lock);
    composed_release(c);
}

void composed_set_error(struct composed *c, enum err e, const struct why *why)
{
    static const struct why none;

    c->err = e;
    c->why = e ? arena_memdup(&c->arena, why, sizeof *why) : &none;
}

void composed_fail(struct composed *c, enum err e, const struct why *why)
{
    composed_set_error(c, e, why);
    composed_forget(c); /* a source failed: the next request has to try again */
    composed_finish(c);
}

/* A send from memory is as cheap as one from a file up to about this size. */
#define IN_MEMORY_MAX KIB(2)

void composed_take_bytes(struct composed *c, struct spool *spool, struct buf *out, const char *folder)
{
    c->size = spool_length(spool, out);
    if (spool->size) {
        c->file = result_file_new(spool->fd);
        spool->fd = -1;
        return;
    }
    if (c->place == PLACE_ANY && c->size > IN_MEMORY_MAX)
        c->file = result_file_append(folder, out->data, c->size, &c->offset);
    if (c->file)
        return;
    c->data = realloc(buf_detach(out, &c->size), c->size + 1); /* a buffer has spare room */
    check(c->data != NULL);
    c->data[c->size] = 0;
}
