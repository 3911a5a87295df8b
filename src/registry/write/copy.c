/* SPDX-License-Identifier: Apache-2.0 */
/* Copies the bytes of a file into another store.
 *
 *   OPEN → READ (pool) ⇄ WRITE → FINISH */
#include "pantera/registry/copy.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "src/registry/internal.h"

struct transfer {
    struct work work;
    struct worker *worker;
    const struct stored_file *file;
    struct stage *stage;
    int fd;
    int64_t offset;
    ssize_t got;
    stage_cb *done;
    void *arg;
    char piece[256 * 1024];
};

bool registry_share_store(const struct repo *a, const struct repo *b)
{
    const char *one = repo_entry_of(a)->store, *other = repo_entry_of(b)->store;

    return one && other && strcmp(one, other) == 0;
}

static void transfer_end(struct transfer *t, enum err e, const struct why *why)
{
    struct why text = why ? *why : (struct why){ "" };

    if (t->fd >= 0)
        close(t->fd);
    if (e)
        stage_drop(t->stage);
    t->done(e ? NULL : t->stage, e, &text, t->arg);
    free(t);
}

static void on_finished(struct stage *s, enum err e, const struct why *why, void *arg)
{
    struct transfer *t = arg;
    struct why damaged;

    if (!e && memcmp(stage_digests(s)->sha256, t->file->digests.sha256, 32) != 0)
        transfer_end(
            t, fail(&damaged, ERR_IO, "the content of '%.200s' does not match its digest", t->file->path),
            &damaged);
    else
        transfer_end(t, e, why);
}

static void piece_read(struct work *work)
{
    struct transfer *t = container_of(work, struct transfer, work);

    do
        t->got = pread(t->fd, t->piece, sizeof t->piece, t->offset);
    while (t->got < 0 && errno == EINTR);
}

static void on_piece(struct work *work);

static void on_room(struct stage *s, void *arg)
{
    struct transfer *t = arg;

    work_submit(&t->work, &t->worker->loop, piece_read, on_piece);
}

static void on_piece(struct work *work)
{
    struct transfer *t = container_of(work, struct transfer, work);
    struct why why;

    t->offset += t->got;
    if (t->got < 0)
        transfer_end(t, fail(&why, ERR_IO, "'%.200s' cannot be read", t->file->path), &why);
    else if (t->got == 0 || stage_err(t->stage))
        stage_finish(t->stage, on_finished, t);
    else if (stage_write(t->stage, t->piece, (size_t)t->got, on_room, t))
        on_room(t->stage, t);
}

static void on_opened(enum err e, const struct why *why, int fd, int64_t size, void *arg)
{
    struct transfer *t = arg;

    t->fd = fd;
    if (e)
        transfer_end(t, e, why);
    else
        on_room(t->stage, t);
}

void stage_copy(struct worker *w, const struct repo *from, const struct stored_file *file,
                const struct repo *to, stage_cb *done, void *arg)
{
    struct transfer *t = calloc(1, sizeof *t);

    check(t != NULL);
    t->worker = w;
    t->file = file;
    t->done = done;
    t->arg = arg;
    t->stage = stage_new(w, to, file->size, -1, file->digests.kinds);
    registry_fd(w, from, file->path, INT64_MAX, on_opened, t);
}
