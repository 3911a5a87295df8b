/* SPDX-License-Identifier: Apache-2.0 */
/* Reads an artifact for the server itself, into memory or as a descriptor.
 * Checks no policy. The store verifies the bytes. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <fcntl.h>
#include <unistd.h>

#include "pantera/base/claim.h"
#include "pantera/base/limits.h"
#include "pantera/base/work.h"
#include "pantera/meta/artifacts/document_tail.h"
#include "pantera/registry/mend.h"
#include "src/registry/proxy/unstored.h"
#include "src/registry/write/staging.h"

#define LARGE_FROM KIB(256) /* a smaller file never waits for memory */

enum err registry_stat(struct registry *r, struct arena *a, const struct repo *repo, const char *path,
                       struct registry_stat *ret)
{
    struct warm_entry *entry;

    if (!path || entry_get(r, repo->id, path, &entry) != OK)
        return ERR_NOT_FOUND;
    *ret = (struct registry_stat){ .size = entry->row.size,
                                   .created_ms = entry->row.created_ms,
                                   .modified_ms = entry->row.modified_ms,
                                   .content_type = arena_strdup_or_null(a, entry->row.content_type),
                                   .owner = arena_strdup_or_null(a, entry->row.owner),
                                   .digests = entry->row.digests,
                                   .has_tail = entry->has_tail };
    warm_release(entry);
    return OK;
}

const char *registry_spelling(struct registry *r, struct arena *a, const struct repo *repo,
                              const char *package)
{
    return artifact_spelling(r->worker->reader, a, repo->id, package);
}

/* Reads one whole object. Pieces from the store go to memory, or to an unlinked file for a
 * descriptor. */
struct load {
    struct worker *worker;
    struct store *store;
    struct blob_get get;
    char key[96];
    char *path;               /* NULL: staged bytes */
    int64_t copy_of;          /* the proxy's id, if this is a proxy's copy; or 0 */
    bool open, want_fd, keep; /* keep: the bytes become the caller's */
    bool hidden;              /* an index, or a file that its digest names */
    bool tells_lost;          /* a lost object gives DIGEST_MISMATCH */
    struct digest_values digests;
    int64_t size;
    struct buf data;
    bool has_claim;  /* for `data` */
    struct buf tail; /* of a document; with it: */
    char type[32];
    unsigned char revision[32];
    int fd; /* the unlinked file, the object's file, or -1 */
    const void *piece;
    size_t piece_size;
    enum err write_err;
    struct work work;
    enum err err;
    struct why why;
    struct task task;
    registry_load_cb *done;
    registry_fd_cb *done_fd;
    void *arg;
};

static void load_give(struct load *l, enum err e, const struct why *why)
{
    size_t size = e ? 0 : l->data.length;
    char *data = e ? NULL : l->keep ? buf_detach(&l->data, &size) : l->data.data;

    if (e == OK && l->tail.length) {
        l->digests = (struct digest_values){ .kinds = DIGEST_SHA256 };
        memcpy(l->digests.sha256, l->revision, sizeof l->revision);
    }
    l->done(e, why, data, size, &l->digests, l->arg);
}

static void load_end(struct load *l, enum err e, const struct why *why)
{
    struct why text = why ? *why : (struct why){ "" };

    if (l->open)
        blob_get_close(&l->get);
    if (l->store)
        store_unref(l->worker->registry, l->store);
    if (e && l->fd >= 0) {
        close(l->fd);
        l->fd = -1;
    }
    if (l->want_fd)
        l->done_fd(e, &text, l->fd, l->size, l->arg);
    else
        load_give(l, e, &text);
    buf_free(&l->data);
    buf_free(&l->tail);
    if (l->has_claim)
        claim_end_load((size_t)l->size);
    free(l->path);
    free(l);
}

static void on_later(struct task *task)
{
    struct load *l = container_of(task, struct load, task);

    load_end(l, l->err, &l->why);
}

static void load_end_later(struct load *l, enum err e)
{
    l->err = e;
    l->task.run = on_later;
    loop_post(&l->worker->loop, &l->task);
}

/* --- on the pool, because the disk may block --- */

static void merge_tail(struct work *work)
{
    struct load *l = container_of(work, struct load, work);

    l->err = tail_merge(l->type, &l->data, &l->tail, &l->why);
}

static void read_file(struct work *work)
{
    struct load *l = container_of(work, struct load, work);
    char *at;

    if (buf_reserve(&l->data, (size_t)l->size + 1, &at)) {
        l->err = fail(&l->why, ERR_TOO_BIG, "the file is larger than expected");
        return;
    }
    for (int64_t got = 0; got < l->size;) {
        ssize_t n = pread(l->fd, at + got, (size_t)(l->size - got), got);
        if (n <= 0) {
            l->err = fail(&l->why, ERR_IO, "the stored object is shorter than its recorded size");
            return;
        }
        got += n;
    }
    buf_advance(&l->data, (size_t)l->size);
    merge_tail(work);
}

static void on_read(struct work *work)
{
    struct load *l = container_of(work, struct load, work);

    if (l->fd >= 0) {
        close(l->fd);
        l->fd = -1;
    }
    load_end(l, l->err, &l->why);
}

static void write_piece(struct work *work)
{
    struct load *l = container_of(work, struct load, work);
    const char *at = l->piece;

    for (size_t left = l->piece_size; left;) {
        ssize_t n = write(l->fd, at, left);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0) {
            l->write_err = n < 0 && errno != ENOSPC && errno != EDQUOT ? ERR_IO : ERR_NO_SPACE;
            return;
        }
        at += n;
        left -= (size_t)n;
    }
}

static void on_piece_written(struct work *work)
{
    struct load *l = container_of(work, struct load, work);

    if (l->write_err)
        load_end(l, l->write_err, &(struct why){ "cannot write a temporary copy of the file to inspect it" });
    else
        blob_get_more(&l->get);
}

/* --- the object --- */

static void on_file(struct blob_get *get, int fd, void *arg)
{
    struct load *l = arg;

    (void)get;
    if (l->fd >= 0)
        close(l->fd); /* the copy is not needed */
    l->fd = dup(fd);
    if (l->fd < 0)
        load_end(l, ERR_UNAVAILABLE, &(struct why){ "too many open files" });
    else if (l->want_fd)
        load_end(l, OK, NULL);
    else
        work_submit(&l->work, &l->worker->loop, read_file, on_read);
}

static void on_data(struct blob_get *get, const void *data, size_t size, void *arg)
{
    struct load *l = arg;

    l->piece = data;
    l->piece_size = size;
    if (l->want_fd)
        work_submit(&l->work, &l->worker->loop, write_piece, on_piece_written);
    else if (buf_add(&l->data, data, size))
        load_end(l, ERR_TOO_BIG, &(struct why){ "the file is larger than expected" });
    else
        blob_get_more(get);
}

/* NOT_FOUND means that a path has no row. A missing object is an error of the server:
 * UNAVAILABLE for a proxy's copy, which the next request fetches again, otherwise IO. */
static enum err load_judge(struct load *l, enum err e, const struct why *why, struct why *ret)
{
    *ret = *why;
    if (e != ERR_NOT_FOUND)
        return e;
    object_lost(l->path, l->store->name, l->key, why, ret);
    if (l->hidden && *l->path == '.' && !l->copy_of)
        (void)index_lost(l->path, l->store->name, ret);
    if (!l->copy_of)
        return l->tells_lost ? ERR_DIGEST_MISMATCH : ERR_IO;
    copy_forget(l->worker, l->copy_of, l->path, l->key, NULL, NULL);
    return ERR_UNAVAILABLE;
}

static void on_end(struct blob_get *get, enum err e, const struct why *why, void *arg)
{
    struct load *l = arg;
    struct why text;

    (void)get;
    if (e == ERR_DIGEST_MISMATCH && (l->hidden || l->copy_of || l->tells_lost)) {
        e = ERR_NOT_FOUND;
    } else if (e == ERR_DIGEST_MISMATCH) {
        load_end(l, object_damaged(l->path, l->store->name, &text), &text);
        return;
    }
    if (!e && l->tail.length)
        work_submit(&l->work, &l->worker->loop, merge_tail, on_read);
    else
        load_end(l, load_judge(l, e, why, &text), &text);
}

/* An unlinked file for a copy of the object. */
static int nameless(const struct worker *w)
{
    char path[512];
    int n = snprintf(path, sizeof path, "%s/look-XXXXXX", cluster_data_dir(w->cluster)), fd;

    if (n < 0 || (size_t)n >= sizeof path || (fd = mkostemp(path, O_CLOEXEC)) < 0)
        return -1;
    unlink(path);
    return fd;
}

static void load_open(struct load *l)
{
    static const struct blob_sink sink = { on_file, on_data, on_end };
    /* An index in memory becomes part of the next one, so its damage would spread. */
    static const struct blob_sink index_sink = { on_file, on_data, on_end, .verifies_always = true };
    struct timespec changed;
    struct why why;
    enum err e = OK;

    if (l->want_fd &&
        (l->fd = blob_open_now(l->store->blobs, l->key, l->size, l->digests.sha256, &changed)) >= 0) {
        load_end_later(l, OK);
        return;
    }
    if (l->want_fd && blob_is_bucket(l->store->blobs) && (l->fd = nameless(l->worker)) < 0)
        e = fail(&l->why, ERR_NO_SPACE, "cannot create a temporary copy of the file to inspect it");
    if (!e) {
        e = blob_get_by_digest(l->store->blobs, &l->get, l->key, l->digests.sha256, l->size, 0, l->size,
                               l->hidden && !l->want_fd ? &index_sink : &sink, l, &l->why);
        e = load_judge(l, e, &l->why, &why);
        l->why = why;
    }
    if (e)
        load_end_later(l, e);
    else
        l->open = true;
}

static void load_start(struct load *l)
{
    if (l->fd >= 0)
        work_submit(&l->work, &l->worker->loop, read_file, on_read);
    else
        load_open(l);
}

/* Pool thread. */
static void memory_await(struct work *work)
{
    struct load *l = container_of(work, struct load, work);

    l->err = claim_await_load((size_t)l->size, &l->why);
}

static void on_memory(struct work *work)
{
    struct load *l = container_of(work, struct load, work);

    if (l->err) {
        load_end(l, l->err, &l->why);
        return;
    }
    l->has_claim = true;
    load_start(l);
}

static void load_admit(struct load *l)
{
    if (l->want_fd || l->size < (int64_t)LARGE_FROM) {
        load_start(l);
    } else if (claim_try_load((size_t)l->size)) {
        l->has_claim = true;
        load_start(l);
    } else {
        work_submit_to(WORK_LOADS, &l->work, &l->worker->loop, memory_await, on_memory);
    }
}

/* l->fd is open already for an unstored copy. */
static void load_begin(struct load *l, const char *store, const char *key, int64_t limit)
{
    enum err e;

    snprintf(l->key, sizeof l->key, "%s", key);
    buf_init(&l->data, (size_t)l->size + 1);
    if (l->size > limit) {
        load_end_later(l,
                       fail(&l->why, ERR_TOO_BIG, "the file is %lld bytes, which exceeds the limit of %lld",
                            (long long)l->size, (long long)limit));
    } else if (l->fd >= 0 && l->want_fd) {
        load_end_later(l, OK);
    } else if (l->fd < 0 && l->size == 0 && !l->want_fd) {
        (void)buf_puts(&l->data, "");
        load_end_later(l, OK);
    } else if (l->fd < 0 && (e = store_ref(l->worker->registry, store, &l->store, &l->why))) {
        load_end_later(l, e);
    } else {
        load_admit(l);
    }
}

static struct load *load_new(struct worker *w, void *arg)
{
    struct load *l = calloc(1, sizeof *l);

    check(l != NULL);
    l->worker = w;
    l->fd = -1;
    l->arg = arg;
    buf_init(&l->tail, TAIL_BYTES_MAX);
    return l;
}

/* Reads the row and the tail of one moment. Only a load into memory includes the tail. */
static enum err rows_read(struct load *l, struct arena *a, const struct repo *repo, const char *path,
                          struct artifact_row *ret)
{
    struct meta_reader *reader = l->worker->reader;

    sql_snapshot_begin(reader);
    enum err e = served_row_get(reader, a, repo->id, path, ret, &l->fd);
    if (e == OK && ret->hidden && !l->want_fd && document_revision(reader, repo->id, path, l->revision)) {
        document_tail_read(reader, repo->id, path, &l->tail);
        snprintf(l->type, sizeof l->type, "%s", repo->type);
    }
    sql_snapshot_end(reader);
    return e;
}

static void load_path(struct load *l, const struct repo *repo, const char *path, int64_t limit)
{
    struct artifact_row row;
    struct arena a;

    arena_init(&a);
    if (rows_read(l, &a, repo, path, &row)) {
        load_end_later(l, fail(&l->why, ERR_NOT_FOUND, "'%.200s' not found", path));
    } else {
        l->path = strdup(path);
        check(l->path != NULL);
        l->copy_of = repository_kind(repo) == REPO_PROXY ? repo->id : 0;
        l->size = row.size;
        l->hidden = row.hidden;
        l->digests = row.digests;
        load_begin(l, row.store, row.key, limit);
    }
    arena_release(&a);
}

void registry_load(struct worker *w, const struct repo *repo, const char *path, size_t limit,
                   registry_load_cb *done, void *arg)
{
    struct load *l = load_new(w, arg);

    l->done = done;
    load_path(l, repo, path, (int64_t)limit);
}

void registry_load_keep(struct worker *w, const struct repo *repo, const char *path, size_t limit,
                        registry_load_cb *done, void *arg)
{
    struct load *l = load_new(w, arg);

    l->keep = true;
    l->done = done;
    load_path(l, repo, path, (int64_t)limit);
}

void registry_fd(struct worker *w, const struct repo *repo, const char *path, int64_t limit,
                 registry_fd_cb *done, void *arg)
{
    struct load *l = load_new(w, arg);

    l->want_fd = true;
    l->done_fd = done;
    load_path(l, repo, path, limit);
}

void registry_load_intact(struct worker *w, const struct repo *repo, const char *path, size_t limit,
                          registry_load_cb *done, void *arg)
{
    struct load *l = load_new(w, arg);

    l->tells_lost = true;
    l->done = done;
    load_path(l, repo, path, (int64_t)limit);
}

void registry_fd_intact(struct worker *w, const struct repo *repo, const char *path, registry_fd_cb *done,
                        void *arg)
{
    struct load *l = load_new(w, arg);

    l->tells_lost = l->want_fd = true;
    l->done_fd = done;
    load_path(l, repo, path, INT64_MAX);
}

void stage_fd(struct stage *s, int64_t limit, registry_fd_cb *done, void *arg)
{
    struct load *l = load_new(s->worker, arg);

    check(s->state == STAGE_READY);
    l->tells_lost = s->tells_lost;
    l->want_fd = true;
    l->done_fd = done;
    l->size = stage_size(s);
    l->digests = *stage_digests(s);
    load_begin(l, s->store_name, s->wait.key, limit);
}
