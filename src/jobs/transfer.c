/* SPDX-License-Identifier: Apache-2.0 */
/* Moves the bytes of one object from a store or a file to a store, a file or nowhere, piece by piece,
 * and compares their SHA-256.
 *
 *   source: pieces of `get`, or of a descriptor ──piece──→ target takes it ──→ the next piece …
 *                                                 └──end──→ target is durable ──→ digest ──→ on_done */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "src/jobs/job.h"

enum { PIECE = 256 << 10 };

static void next_piece(struct transfer *t);

/* --- the end --- */

static void on_ended(struct task *task)
{
    struct transfer *t = container_of(task, struct transfer, task);
    struct why why = t->why;

    t->on_done(t, t->err, &why);
}

static void end(struct transfer *t, enum err e, const struct why *why)
{
    struct why text = *why; /* may belong to what is closed now */

    if (t->putting)
        blob_put_abort(&t->put);
    if (t->getting)
        blob_get_close(&t->get);
    t->putting = t->getting = false;
    digester_free(t->digester);
    checksums_release(&t->checksums);
    free(t->piece);
    t->digester = NULL;
    t->piece = NULL;
    t->err = e;
    t->why = text;
    t->task.run = on_ended;
    loop_post(t->loop, &t->task);
}

/* Ends with the result of a store, whose errors do not always say which object they are about. */
static void end_at(struct transfer *t, const char *key, enum err e, const struct why *why)
{
    struct why named;

    if (e && !strstr(why->text, key)) {
        fail_because(&named, e, why_cause(why), "object '%s': %s", key, why_text(why, e));
        why = &named;
    }
    end(t, e, why);
}

static void on_finished(struct blob_put *p, enum err e, const struct why *why, void *arg)
{
    struct transfer *t = arg;

    t->putting = false;
    end_at(t, t->to_key, e, why);
}

/* Compares before the target keeps anything. */
static void source_ended(struct transfer *t)
{
    struct digest_values digests;
    struct why why = { "" };

    digester_final(t->digester, &digests);
    memcpy(t->sha256, digests.sha256, sizeof t->sha256);
    bool is_damaged = t->expected && memcmp(t->sha256, t->expected, sizeof t->sha256) != 0;
    if (t->expected && t->from) {
        blob_note_condition(t->from, t->from_key, is_damaged ? BLOB_DAMAGED : BLOB_INTACT);
        if (!is_damaged)
            blob_note_checksums(t->from, t->from_key, &t->checksums);
    }
    if (is_damaged)
        end(t, fail(&why, ERR_DIGEST_MISMATCH, "the contents of '%s' do not match the digest", t->from_key),
            &why);
    else if (t->to)
        blob_put_finish(&t->put, on_finished, t);
    else
        end(t, OK, &why);
}

/* --- the target --- */

static void taken(struct transfer *t, size_t size)
{
    t->done += (int64_t)size;
    if (t->fd < 0)
        blob_get_more(&t->get);
    else
        next_piece(t);
}

static void on_written(struct blob_put *p, enum err e, const struct why *why, void *arg)
{
    struct transfer *t = arg;

    if (e)
        end_at(t, t->to_key, e, why);
    else
        taken(t, 0);
}

static enum err write_all(int fd, const char *data, size_t size, struct why *why)
{
    while (size) {
        ssize_t n = write(fd, data, size);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            return fail(why, err_from_errno(errno), "cannot write a file in the data folder: %s",
                        strerror(errno));
        data += n;
        size -= (size_t)n;
    }
    return OK;
}

/* Borrows `data` until `taken`. */
static void take(struct transfer *t, const void *data, size_t size)
{
    struct why why;
    enum err e;

    digester_update(t->digester, data, size);
    checksums_add(&t->checksums, data, size);
    if (t->to) {
        t->done += (int64_t)size;
        blob_put_write(&t->put, data, size, on_written, t);
        return;
    }
    e = t->to_fd >= 0 ? write_all(t->to_fd, data, size, &why) : OK;
    if (e)
        end(t, e, &why);
    else
        taken(t, size);
}

/* --- the source --- */

static void on_piece(struct task *task)
{
    struct transfer *t = container_of(task, struct transfer, task);
    int64_t left = t->size - t->done;
    struct why why;
    ssize_t n;

    if (left == 0) {
        source_ended(t);
        return;
    }
    n = pread(t->fd, t->piece, left < PIECE ? (size_t)left : PIECE, t->done);
    if (n > 0)
        take(t, t->piece, (size_t)n);
    else
        end(t,
            fail(&why, n ? ERR_IO : ERR_NOT_FOUND, "cannot read '%s' at byte %lld: %s", t->from_key,
                 (long long)t->done, n ? strerror(errno) : "unexpected end of file"),
            &why);
}

/* In a new turn of the loop, so that other transfers get theirs. */
static void next_piece(struct transfer *t)
{
    t->task.run = on_piece;
    loop_post(t->loop, &t->task);
}

static void read_file(struct transfer *t, int fd)
{
    t->fd = fd;
    t->piece = malloc(PIECE);
    check(t->piece != NULL);
    next_piece(t);
}

static void on_file(struct blob_get *g, int fd, void *arg)
{
    read_file(arg, fd);
}

static void on_data(struct blob_get *g, const void *data, size_t size, void *arg)
{
    take(arg, data, size);
}

static void on_end(struct blob_get *g, enum err e, const struct why *why, void *arg)
{
    struct transfer *t = arg;

    if (e)
        end_at(t, t->from_key, e, why);
    else
        source_ended(t);
}

static const struct blob_sink sink = { .on_file = on_file, .on_data = on_data, .on_end = on_end };

void transfer_start(struct transfer *t, struct loop *loop)
{
    struct why why = { "" };
    enum err e = OK;

    t->loop = loop;
    t->fd = -1;
    t->done = 0;
    t->checksums = (struct checksums){ 0 };
    t->digester = digester_new(DIGEST_SHA256);
    if (t->to) {
        e = blob_room(t->to, t->size, &why);
        e = e ? e : blob_put_begin(t->to, &t->put, t->to_key, t->size, 0, &why);
        t->putting = e == OK;
    }
    if (!e && t->from) {
        e = blob_get_open(t->from, &t->get, t->from_key, t->size, 0, t->size, &sink, t, &why);
        t->getting = e == OK;
    }
    if (e)
        end_at(t, t->to && !t->putting ? t->to_key : t->from_key, e, &why);
    else if (!t->from)
        read_file(t, t->from_fd);
}

/* --- one, and wait --- */

struct single {
    volatile bool done;
    enum err err;
    struct why why;
};

static void on_single_done(struct transfer *t, enum err e, const struct why *why)
{
    struct single *s = t->arg;

    s->err = e;
    s->why = *why;
    s->done = true;
}

enum err transfer_run(struct job *j, struct transfer *t, struct why *why)
{
    struct single s = { .done = false };

    t->on_done = on_single_done;
    t->arg = &s;
    transfer_start(t, &j->worker.loop);
    loop_run_until(&j->worker.loop, &s.done);
    if (s.err)
        *why = s.why;
    return s.err;
}

/* --- several --- */

static void on_slot_done(struct transfer *t, enum err e, const struct why *why)
{
    struct slot *slot = container_of(t, struct slot, transfer);
    struct transfers *all = slot->all;
    struct why text = *why;

    if (err_is_archived(e, why))
        job_warn(all->job, "object '%s' is archived; retrieve it from the archive and try again",
                 t->from_key);
    e = all->ended(all, t, e, &text);
    if (e && !all->err) {
        all->err = e;
        all->why = text;
    }
    slot->busy = false;
    all->moved = true;
}

static struct slot *free_slot(struct transfers *all)
{
    unsigned usable = all->is_next_small ? SMALL_TRANSFERS : TRANSFERS;

    for (unsigned i = 0; i < usable; i++)
        if (!all->slots[i].busy)
            return &all->slots[i];
    return NULL;
}

static void wait_for_one(struct transfers *all)
{
    all->moved = false;
    loop_run_until(&all->job->worker.loop, &all->moved);
}

static enum err result(const struct transfers *all, struct why *why)
{
    if (all->err)
        *why = all->why;
    return all->err;
}

enum err transfers_add(struct transfers *all, const struct transfer *t, struct why *why)
{
    struct slot *slot;

    while (!(slot = free_slot(all)))
        wait_for_one(all);
    if (all->err)
        return result(all, why);
    slot->all = all;
    slot->busy = true;
    slot->transfer = *t;
    slot->transfer.on_done = on_slot_done;
    if (t->expected) {
        memcpy(slot->expected, t->expected, sizeof slot->expected);
        slot->transfer.expected = slot->expected;
    }
    transfer_start(&slot->transfer, &all->job->worker.loop);
    return OK;
}

enum err transfers_end(struct transfers *all, struct why *why)
{
    for (unsigned i = 0; i < SMALL_TRANSFERS; i++)
        while (all->slots[i].busy)
            wait_for_one(all);
    return result(all, why);
}
