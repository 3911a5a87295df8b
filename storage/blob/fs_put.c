/* SPDX-License-Identifier: Apache-2.0 */
/* Writing to the `fs` store. The file is created under its final name (O_EXCL): the key is new, and
 * nobody knows it until a row of the database names it. So there is no temporary name, no rename
 * and no copy of the file.
 *
 * There are two buffers: callers fill one on the loop while the pool digests and writes the other.
 * So network and disk work at the same time, the loop never hashes, and an abort never waits for
 * the pool. A body that fits one buffer costs a single job before its sync. A longer one
 * is digested by further jobs, beside the one that writes.
 *
 *     filling ──full, pool idle──> jobs (open?, pwrite; digests) ──> filling …
 *        └──finish──> last job ──> on_digested ──> sync (fs_sync.c) ──> on_finished */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fs.h"
#include "pantera/base/clock.h"
#include "pantera/base/disk.h"
#include "pantera/base/fault.h"
#include "pantera/base/hashing.h"
#include "pantera/base/log.h"
#include "pantera/base/memory.h"
#include "trust.h"

enum {
    BUFFER_FIRST = 64 << 10,
    BUFFER_FULL = 256 << 10,
    WRITEBACK_BYTES = 8 << 20, /* written back in windows of this size; at most two are dirty */
};

struct fs_put {
    struct work work;
    struct task later; /* callbacks never come inside the call that caused them */
    struct fs_store *store;
    struct blob_put *put; /* NULL: aborted, or on_finished has been called */
    char *path, key[96];
    /* used by the pool while `running` */
    int fd;
    char *busy;
    size_t busy_size, busy_capacity;
    int64_t written, hinted;
    struct hashing hashing;
    struct digest_values digests;
    enum err job_err;
    struct why job_why;
    uint64_t began_us;
    struct fs_sync sync;
    bool last;
    /* used by the loop */
    char *fill;
    size_t fill_size, fill_capacity;
    bool has_large_buffers; /* and their bytes in MEMORY_BUFFERS */
    const char *pending;    /* the caller's bytes that did not fit yet */
    size_t pending_size;
    int64_t expected;
    unsigned readers; /* of `busy`: the job that writes it, and its hashing */
    enum err err;
    struct why why;
    bool running, later_posted, finishing, finished, opened;
    void (*on_written)(struct blob_put *p, enum err e, const struct why *why, void *arg);
    void (*on_finished)(struct blob_put *p, enum err e, const struct why *why, void *arg);
    void *arg;
};

/* --- on the pool --- */

static int make_folder(const char *path)
{
    if (mkdir(path, 0755) == 0 || errno == EEXIST)
        return 0;
    return errno;
}

int fs_make_folders(const char *path)
{
    char *copy = strdup(path);
    int e = copy ? 0 : ENOMEM;
    for (char *slash = copy ? strchr(copy + 1, '/') : NULL; slash && e == 0; slash = strchr(slash + 1, '/')) {
        *slash = 0;
        e = make_folder(copy);
        *slash = '/';
    }
    free(copy);
    return e;
}

static int open_file(struct fs_put *f)
{
    int e = fault("blob.open");
    if (e)
        return e;
    int flags = O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC;
    f->fd = open(f->path, flags, 0644);
    if (f->fd < 0 && errno == ENOENT) {
        e = fs_make_folders(f->path);
        if (e)
            return e;
        f->fd = open(f->path, flags, 0644);
    }
    return f->fd < 0 ? errno : 0;
}

static int write_all(struct fs_put *f)
{
    size_t done = 0;
    while (done < f->busy_size) {
        int e = fault("blob.write");
        if (e)
            return e;
        ssize_t n = pwrite(f->fd, f->busy + done, f->busy_size - done, f->written);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return errno;
        done += (size_t)n;
        f->written += n;
    }
    return 0;
}

/* A 4 GiB upload must not pile up 4 GiB of dirty pages whose fsync then takes a minute: start the
 * write-back of each window when it is full, and wait for the one before. Linux reports a failed
 * write-back only once, so the final fdatasync would not repeat an error that is seen here. */
static int write_back(struct fs_put *f)
{
    const unsigned wait = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
    int e = 0;
    for (; !e && f->written - f->hinted >= WRITEBACK_BYTES; f->hinted += WRITEBACK_BYTES) {
        e = fs_write_back(f->fd, f->hinted, WRITEBACK_BYTES, SYNC_FILE_RANGE_WRITE);
        if (!e && f->hinted > 0)
            e = fs_write_back(f->fd, f->hinted - WRITEBACK_BYTES, WRITEBACK_BYTES, wait);
    }
    return e;
}

/* Counts a job in the figures of the store. The last job counts together with its sync. */
static void put_account(struct fs_put *f, int errno_value, const char *what)
{
    struct blob_store *store = &f->store->base;
    blob_took(store->figures, BLOB_WRITE, clock_mono_us() - f->began_us);
    if (errno_value) {
        f->job_err = fs_fail(&f->job_why, errno_value, what, f->key);
        blob_failed(store, BLOB_WRITE, f->job_err, f->job_why.text);
    } else {
        blob_health_worked(store->health, BLOB_WRITE);
    }
}

static void put_run(struct work *work)
{
    struct fs_put *f = container_of(work, struct fs_put, work);
    const char *what = "open";
    f->began_us = clock_mono_us();
    if (f->fd < 0 && (f->job_err = fs_identity_verify(f->store, &f->job_why)) != OK)
        return;
    int e = f->fd < 0 ? open_file(f) : 0;
    if (!e) {
        what = "write";
        if (f->last)
            hashing_update(&f->hashing, f->busy, f->busy_size);
        e = write_all(f);
    }
    disk_wrote(f->store->disk, f->busy_size);
    if (!e)
        e = write_back(f);
    if (e || !f->last) {
        put_account(f, e, what);
        return;
    }
    hashing_final(&f->hashing, &f->digests);
    trust_add_written(f->key, f->fd);
}

/* Removes the file of an aborted put. After a crash the caller's garbage row removes it. */
static void discard_run(struct work *work)
{
    struct fs_put *f = container_of(work, struct fs_put, work);
    close(f->fd);
    unlink(f->path);
    f->fd = -1;
}

/* --- on the loop --- */

static void put_free(struct fs_put *f)
{
    if (f->fd >= 0)
        close(f->fd);
    hashing_release(&f->hashing);
    fs_store_unref(f->store);
    if (f->has_large_buffers)
        memory_release(MEMORY_BUFFERS, (size_t)2 * BUFFER_FULL);
    free(f->fill);
    free(f->busy);
    free(f->path);
    free(f);
}

static void put_step(struct fs_put *f);

static void on_discarded(struct work *work)
{
    put_free(container_of(work, struct fs_put, work));
}

static void put_let_go(struct fs_put *f)
{
    if (f->put || f->running || f->later_posted)
        return;
    if (f->fd >= 0 && !f->finished) {
        f->running = true;
        work_submit(&f->work, f->store->base.loop, discard_run, on_discarded);
    } else {
        put_free(f);
    }
}

static void on_later(struct task *task)
{
    struct fs_put *f = container_of(task, struct fs_put, later);
    struct blob_put *p = f->put;
    f->later_posted = false;
    if (p && f->on_written) {
        void (*cb)(struct blob_put *, enum err, const struct why *, void *) = f->on_written;
        f->on_written = NULL;
        f->later_posted = true; /* keeps `f` if the callback aborts */
        cb(p, f->err, &f->why, f->arg);
        f->later_posted = false;
    } else if (p && f->on_finished) {
        f->finished = f->err == OK;
        f->put = NULL;
        p->impl = NULL;
        f->on_finished(p, f->err, &f->why, f->arg);
    }
    if (f->put)
        put_step(f);
    else
        put_let_go(f);
}

static void post_later(struct fs_put *f)
{
    if (f->later_posted)
        return;
    f->later_posted = true;
    f->later.run = on_later;
    loop_post(f->store->base.loop, &f->later);
}

static void job_end(struct fs_put *f)
{
    f->running = false;
    f->busy_size = 0;
    if (f->err == OK && f->job_err != OK) {
        f->err = f->job_err;
        f->why = f->job_why;
    }
    if (!f->put)
        put_let_go(f);
    else
        put_step(f);
}

static void on_synced(struct fs_sync *sync)
{
    struct fs_put *f = container_of(sync, struct fs_put, sync);
    put_account(f, sync->errno_value, "sync");
    job_end(f);
}

static void on_hashed(struct hashing *hashing)
{
    struct fs_put *f = container_of(hashing, struct fs_put, hashing);
    if (--f->readers == 0)
        job_end(f);
}

static void on_ran(struct work *work)
{
    struct fs_put *f = container_of(work, struct fs_put, work);
    if (--f->readers > 0)
        return;
    if (!f->last || f->job_err || !f->put) {
        job_end(f);
        return;
    }
    free(f->fill); /* many puts may wait for their sync */
    free(f->busy);
    f->fill = f->busy = NULL;
    f->sync = (struct fs_sync){ .fd = f->fd, .key = f->key, .done = on_synced };
    if (f->written > BUFFER_FULL)
        fs_sync_alone(f->store, &f->sync);
    else
        fs_sync_in_group(f->store, &f->sync);
    blob_put_digested(f->put, f->written, &f->digests, f->arg);
}

static void submit_job(struct fs_put *f)
{
    char *data = f->fill;
    size_t capacity = f->fill_capacity;
    f->fill = f->busy;
    f->fill_capacity = f->busy_capacity;
    f->busy = data;
    f->busy_capacity = capacity;
    f->busy_size = f->fill_size;
    f->fill_size = 0;
    f->last = f->finishing && f->pending_size == 0;
    f->running = f->opened = true;
    f->readers = f->last ? 1 : 2;
    if (!f->last)
        hashing_submit(&f->hashing, f->store->base.loop, f->busy, f->busy_size, on_hashed);
    work_submit(&f->work, f->store->base.loop, put_run, on_ran);
}

/* Room for `more` bytes, up to a full buffer. Among many uploads, the buffers keep their first size. */
static bool reserve(struct fs_put *f, size_t more)
{
    size_t want = f->fill_size + more, size = BUFFER_FIRST;
    if (want <= f->fill_capacity || f->fill_capacity == BUFFER_FULL)
        return true;
    if ((f->opened || want > BUFFER_FIRST) && !f->has_large_buffers)
        f->has_large_buffers = memory_reserve(MEMORY_BUFFERS, (size_t)2 * BUFFER_FULL);
    if (f->has_large_buffers)
        size = BUFFER_FULL;
    if (f->expected >= 0 && f->expected < (int64_t)size && (int64_t)want <= f->expected)
        size = (size_t)f->expected;
    if (size <= f->fill_capacity)
        return true;
    char *grown = realloc(f->fill, size);
    if (grown) {
        f->fill = grown;
        f->fill_capacity = size;
    }
    return grown != NULL;
}

static void take_pending(struct fs_put *f)
{
    if (!f->pending_size)
        return;
    if (!reserve(f, f->pending_size)) {
        f->err = fail(&f->why, ERR_UNAVAILABLE, "out of memory during an upload");
        return;
    }
    size_t room = f->fill_capacity - f->fill_size;
    size_t n = room < f->pending_size ? room : f->pending_size;
    memcpy(f->fill + f->fill_size, f->pending, n);
    f->fill_size += n;
    f->pending += n;
    f->pending_size -= n;
}

static void put_step(struct fs_put *f)
{
    for (;;) {
        if (f->err == OK)
            take_pending(f);
        if (f->err != OK || f->running)
            break;
        bool full = f->fill_size > 0 && f->fill_size == f->fill_capacity &&
                    (f->pending_size > 0 || f->fill_capacity == BUFFER_FULL);
        if (!full && !(f->finishing && !f->last))
            break;
        submit_job(f);
    }
    bool answered = f->err != OK && !f->running;
    if (f->on_written && (answered || f->pending_size == 0))
        post_later(f);
    else if (f->on_finished && (answered || (f->last && !f->running)))
        post_later(f);
}

enum err fs_put_begin(struct blob_store *s, struct blob_put *p, const char *key, int64_t expected,
                      unsigned digest_kinds, struct why *why)
{
    struct fs_store *store = (struct fs_store *)s;
    struct fs_put *f = calloc(1, sizeof *f);
    if (!f || !(f->path = fs_path(store, key))) {
        free(f);
        return fail(why, ERR_UNAVAILABLE, "out of memory during an upload");
    }
    snprintf(f->key, sizeof f->key, "%s", key);
    fs_identity_refresh(store);
    f->store = store;
    store->refs++;
    f->put = p;
    f->fd = -1;
    f->expected = expected;
    hashing_init(&f->hashing, digest_kinds, expected);
    p->impl = f;
    return OK;
}

void fs_put_write(struct blob_put *p, const void *data, size_t size,
                  void (*on_written)(struct blob_put *p, enum err e, const struct why *why, void *arg),
                  void *arg)
{
    struct fs_put *f = p->impl;
    check(!f->on_written && !f->on_finished);
    f->pending = data;
    f->pending_size = size;
    f->on_written = on_written;
    f->arg = arg;
    put_step(f);
}

void fs_put_finish(struct blob_put *p,
                   void (*on_finished)(struct blob_put *p, enum err e, const struct why *why, void *arg),
                   void *arg)
{
    struct fs_put *f = p->impl;
    check(!f->on_written && !f->on_finished);
    f->finishing = true;
    f->on_finished = on_finished;
    f->arg = arg;
    put_step(f);
}

void fs_put_abort(struct blob_put *p)
{
    struct fs_put *f = p->impl;
    f->put = NULL;
    f->pending = NULL;
    f->pending_size = 0;
    put_let_go(f);
}
