/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the parts of an object in a temporary file (staged_file.h). */
#include "staged_file.h"

#include <stdlib.h>
#include <unistd.h>

#include "pantera/base/spool.h"
#include "pantera/base/work.h"

struct staged_file {
    struct work work;
    struct loop *loop;
    const char *folder;
    int fd;
    int64_t length;
    /* the running append */
    const char *data;
    size_t size;
    enum err err;
    void (*on_done)(void *arg, enum err e);
    void *arg;
};

struct staged_file *staged_file_new(struct loop *loop, const char *folder)
{
    struct staged_file *f = malloc(sizeof *f);

    check(f != NULL);
    *f = (struct staged_file){ .loop = loop, .folder = folder, .fd = -1 };
    return f;
}

static void append_run(struct work *work)
{
    struct staged_file *f = container_of(work, struct staged_file, work);

    if (f->fd < 0)
        f->fd = spool_file_open(f->folder);
    f->err = f->fd < 0 ? ERR_IO : spool_file_write(f->fd, f->data, f->size, f->length);
    f->length += (int64_t)f->size;
}

static void on_appended(struct work *work)
{
    struct staged_file *f = container_of(work, struct staged_file, work);

    f->on_done(f->arg, f->err);
}

void staged_file_append(struct staged_file *f, const char *data, size_t size,
                        void (*on_done)(void *arg, enum err e), void *arg)
{
    f->data = data;
    f->size = size;
    f->on_done = on_done;
    f->arg = arg;
    work_submit(&f->work, f->loop, append_run, on_appended);
}

int staged_file_fd(const struct staged_file *f)
{
    return f->fd;
}

/* Freeing the blocks of a large file takes too long for a loop. */
static void close_run(struct work *work)
{
    struct staged_file *f = container_of(work, struct staged_file, work);

    if (f->fd >= 0)
        close(f->fd);
}

static void on_closed(struct work *work)
{
    free(container_of(work, struct staged_file, work));
}

void staged_file_free(struct staged_file *f)
{
    if (f)
        work_submit(&f->work, f->loop, close_run, on_closed);
}
