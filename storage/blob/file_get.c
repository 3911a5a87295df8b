/* SPDX-License-Identifier: Apache-2.0 */
/* A trusted file goes to the sink at once. Of any other, the pool verifies the span in steps, while the loop
 * passes on the extents that have matched. So a large download begins at once, and still uses sendfile.
 *
 *   requested   ├──── sent ────┼── may be sent ──┼──────────────────┤
 *   span      ├────────────── matched ───────────┼─ read ─┼───────────┤ */
#include "file_get.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/uio.h>
#include <unistd.h>

#include "trust.h"
#include "verifier.h"

enum {
    PIECE_BYTES = 64 << 10,
    STEP_BYTES = 1 << 20,
    AT_ONCE_BYTES_MAX = 256 << 10, /* Comparing these checksums costs less than a trip to the pool. */
    AHEAD_BYTES = 4 << 20, /* Pages that were verified much earlier might be read from the disk again. */
};

struct file_get {
    struct task task;
    struct work work;
    struct blob_get *get; /* NULL: closed */
    enum file_role role;
    int fd;
    struct stat file;
    bool sends_extents;
    bool is_posted, pool_has, sink_has, has_ended;
    int64_t sent, matched; /* positions in the object */
    /* The pool owns these while `pool_has` is set. */
    struct verifier verifier;
    int64_t read;
    bool is_wrong;
    int read_errno;
};

static void pump(struct file_get *f);

/* --- verifying --- */

static void step_run(struct work *work)
{
    struct file_get *f = container_of(work, struct file_get, work);
    int64_t step_end = MIN(f->read + STEP_BYTES, f->verifier.end);
    char piece[PIECE_BYTES];

    while (f->read < step_end && !f->is_wrong) {
        ssize_t n = pread(f->fd, piece, (size_t)MIN(PIECE_BYTES, step_end - f->read), f->read);
        f->read_errno = n < 0 ? errno : 0;
        f->is_wrong = n <= 0 || !verifier_check_blocks(&f->verifier, piece, (size_t)n) ||
                      !verifier_check_digest(&f->verifier, piece, (size_t)n);
        f->read += MAX(n, 0);
    }
}

static void span_matched(struct file_get *f)
{
    const struct verifier *v = &f->verifier;
    struct blob_get *g = f->get;

    f->matched = v->end;
    trust_add(g->key, &f->file, v->first, v->end);
    if (v->digester)
        blob_note_checksums(g->store, g->key, &v->found);
    if (v->digester && f->role == FILE_IS_OBJECT)
        blob_note_condition(g->store, g->key, BLOB_INTACT);
}

static void on_step(struct work *work)
{
    struct file_get *f = container_of(work, struct file_get, work);

    f->pool_has = false;
    if (f->get && !f->is_wrong) {
        if (f->read == f->verifier.end)
            span_matched(f);
        else if (f->verifier.known.values)
            f->matched = f->read - f->read % checksums_block_bytes(f->get->size);
        else /* Only the end will tell, and the sink does not get the end before that. */
            f->matched = f->read;
    }
    pump(f);
}

/* --- the sink's side --- */

/* The store continues behind the bytes that the sink has got from the copy. */
static void continue_in_store(struct file_get *f)
{
    struct blob_get *g = f->get;
    struct why why;

    g->length -= f->sent - g->offset;
    g->offset = f->sent;
    g->skips_cache = true;
    g->file = NULL;
    file_get_close(f);
    check(g->store->ops->get_open(g, &why) == OK); /* A bucket reports its errors later. */
}

static void end_with_failure(struct file_get *f)
{
    struct blob_get *g = f->get;
    struct why why;
    enum err e = ERR_DIGEST_MISMATCH;

    if (f->role == FILE_IS_COPY)
        g->store->ops->drop_copy(g->store, g->key);
    if (f->role == FILE_IS_COPY && !(g->sends_unverified && f->sent > g->offset)) {
        continue_in_store(f);
        return;
    }
    f->has_ended = true;
    if (f->role == FILE_IS_COPY) {
        fail(&why, e, "this node's cached copy was damaged");
    } else if (f->read_errno) {
        e = fail(&why, ERR_IO, "cannot read '%s': %s", g->key, strerror(f->read_errno));
        blob_failed(g->store, BLOB_READ, e, why.text);
    } else {
        blob_note_condition(g->store, g->key, BLOB_DAMAGED);
        fail(&why, e, "its content does not match its digest");
    }
    g->sink->on_end(g, e, &why, g->arg);
}

/* Makes at most one callback, and makes it last, because the sink may close the read in it. */
static void sink_serve(struct file_get *f)
{
    struct blob_get *g = f->get;
    int64_t end = g->offset + g->length, first = f->sent, ready = MIN(f->matched, end);

    if (!f->pool_has && f->is_wrong) {
        end_with_failure(f);
    } else if (first == g->offset && f->matched == f->verifier.end) {
        f->has_ended = true;
        g->sink->on_file(g, f->fd, g->arg);
    } else if (first == end) {
        f->has_ended = true;
        g->sink->on_end(g, OK, &(struct why){ "" }, g->arg);
    } else if (f->sends_extents && ready > first) {
        f->sent = ready;
        f->sink_has = true;
        g->sink->on_extent(g, f->fd, first, ready - first, g->arg);
    }
}

static void pump(struct file_get *f)
{
    if (!f->get) {
        file_get_close(f);
        return;
    }
    bool is_far_ahead = f->sends_extents && f->matched - f->sent >= AHEAD_BYTES;
    if (!f->pool_has && !f->is_wrong && f->matched < f->verifier.end && !is_far_ahead) {
        f->pool_has = true;
        work_submit(&f->work, f->get->store->loop, step_run, on_step);
    }
    if (!f->sink_has && !f->has_ended)
        sink_serve(f);
}

static void on_posted(struct task *task)
{
    struct file_get *f = container_of(task, struct file_get, task);

    f->is_posted = false;
    pump(f);
}

void file_get_more(struct file_get *f)
{
    f->sink_has = false;
    f->is_posted = true;
    loop_post(f->get->store->loop, &f->task);
}

void file_get_close(struct file_get *f)
{
    f->get = NULL;
    if (f->is_posted || f->pool_has)
        return;
    verifier_release(&f->verifier);
    close(f->fd);
    free(f);
}

/* --- beginning --- */

/* True: the bytes must be compared first. A suspect object is verified whole, so that the sink gets an error
 * instead of a download that breaks off, and so that a file that was put back counts as intact again. */
static bool verification_begin(struct file_get *f, bool is_suspect)
{
    struct blob_get *g = f->get;

    if (!verifier_init(&f->verifier, g, is_suspect ? VERIFY_ALL : VERIFY_QUICKLY))
        return false;
    bool has_checksums = f->verifier.known.values != NULL;
    f->read = f->matched = f->verifier.first;
    bool is_long = g->length > (has_checksums ? AHEAD_BYTES : CHECKSUMS_NEEDED_BYTES);
    f->sends_extents = g->sink->on_extent && is_long && !is_suspect;
    g->sends_unverified |= f->sends_extents && !has_checksums;
    return true;
}

void file_get_begin(struct blob_get *g, int fd, enum file_role role)
{
    struct file_get *f = malloc(sizeof *f);
    int64_t end = g->offset + g->length;
    bool is_suspect = role == FILE_IS_OBJECT && g->is_suspect;

    check(f != NULL);
    *f = (struct file_get){ .task.run = on_posted, .get = g, .role = role, .fd = fd, .sent = g->offset };
    g->file = f;
    f->verifier.end = f->matched = end;
    f->is_wrong = fstat(fd, &f->file) != 0 || f->file.st_size != g->size;
    bool may_trust = !is_suspect && !g->sink->verifies_always;
    bool is_decided =
        f->is_wrong || !g->sha256 || (may_trust && trust_covers(g->key, &f->file, g->offset, end));
    if (!is_decided && !verification_begin(f, is_suspect) && role == FILE_IS_COPY)
        continue_in_store(f); /* The original is more likely to be right. */
    else
        file_get_more(f);
}

/* --- without waiting --- */

/* Fails if the kernel would have to wait for the disk. */
static bool span_matches_now(struct verifier *v, int fd)
{
    char piece[PIECE_BYTES];

    for (int64_t at = 0, size; at < v->end; at += size) {
        size = MIN(PIECE_BYTES, v->end - at);
        if (preadv2(fd, &(struct iovec){ piece, (size_t)size }, 1, at, RWF_NOWAIT) != size ||
            !verifier_check_blocks(v, piece, (size_t)size) || !verifier_check_digest(v, piece, (size_t)size))
            return false;
    }
    return true;
}

bool file_is_verified(struct blob_store *s, int fd, const struct stat *file, const char *key,
                      const unsigned char sha256[32])
{
    struct verifier v;

    if (trust_covers(key, file, 0, file->st_size))
        return true;
    if (file->st_size > AT_ONCE_BYTES_MAX)
        return false;
    struct blob_get whole = { .store = s, .sha256 = sha256, .size = file->st_size, .length = file->st_size };
    snprintf(whole.key, sizeof whole.key, "%s", key);
    bool matches = verifier_init(&v, &whole, VERIFY_QUICKLY) &&
                   (!v.digester || v.end <= CHECKSUMS_SMALL_BYTES) && span_matches_now(&v, fd);
    verifier_release(&v);
    if (matches)
        trust_add(key, file, 0, file->st_size);
    return matches;
}
