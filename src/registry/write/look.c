/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a format inspect a stored file, or staged bytes before they get their name. The format's
 * function reads a descriptor on a pool thread; the result comes back to the loop.
 *
 *   FD ──→ LOOK ──→ done (freed) */
#include "pantera/registry/look.h"

#include <stdlib.h>
#include <unistd.h>

#include "pantera/base/limits.h"
#include "pantera/base/work.h"
#include "src/registry/write/staging.h"

struct look {
    struct loop *home;
    stage_look_fn *look;
    stage_looked_cb *done;
    void *arg;
    struct work work;
    int fd;
    enum err err;
    struct why why;
};

static void run(struct work *work)
{
    struct look *l = container_of(work, struct look, work);

    l->err = l->look(l->fd, &l->why, l->arg);
    close(l->fd);
}

static void on_run(struct work *work)
{
    struct look *l = container_of(work, struct look, work);

    l->done(l->err, &l->why, l->arg);
    free(l);
}

static void on_fd(enum err e, const struct why *why, int fd, int64_t size, void *arg)
{
    struct look *l = arg;

    if (e) {
        l->done(e, why, l->arg);
        free(l);
        return;
    }
    l->fd = fd;
    work_submit_parser(WORK_UPLOADS, (struct work_input){ .streamed = (size_t)size }, &l->work, l->home, run,
                       on_run);
}

static struct look *look_new(struct worker *w, stage_look_fn *look, stage_looked_cb *done, void *arg)
{
    struct look *l = calloc(1, sizeof *l);

    check(l != NULL);
    l->home = &w->loop;
    l->look = look;
    l->done = done;
    l->arg = arg;
    return l;
}

void stage_look(struct stage *s, int64_t limit, stage_look_fn *look, stage_looked_cb *done, void *arg)
{
    stage_fd(s, limit, on_fd, look_new(s->worker, look, done, arg));
}

void registry_look(struct worker *w, const struct repo *repo, const char *path, int64_t limit,
                   stage_look_fn *look, stage_looked_cb *done, void *arg)
{
    registry_fd(w, repo, path, limit, on_fd, look_new(w, look, done, arg));
}

enum err look_until(int fd, size_t size, struct buf *ret, struct why *why)
{
    ssize_t n = 1;
    char *at;

    while (n > 0 && ret->length < size) {
        size_t more = size - ret->length;
        if (buf_reserve(ret, more, &at))
            return fail(why, ERR_TOO_BIG, "the file exceeds the limit of %zu bytes", ret->limit);
        n = pread(fd, at, more, (off_t)ret->length);
        buf_advance(ret, n > 0 ? (size_t)n : 0);
    }
    return n < 0 ? ERR_IO : OK;
}

enum err look_read(int fd, struct buf *ret, struct why *why)
{
    char block[KIB(16)];
    int64_t at = 0;
    ssize_t n;

    while ((n = pread(fd, block, sizeof block, at)) > 0) {
        if (buf_add(ret, block, (size_t)n))
            return fail(why, ERR_TOO_BIG, "the file exceeds the limit of %zu bytes", ret->limit);
        at += n;
    }
    return n < 0 ? ERR_IO : buf_puts(ret, ""); /* sets ret->data also for an empty file */
}
