/* SPDX-License-Identifier: Apache-2.0 */
/* Moves the beginning of a long text from its buffer into a file (spool.h). */
#include "pantera/base/spool.h"

#include <errno.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "pantera/base/disk.h"

/* The file may share its volume with the metadata and the store. It leaves them more than their reserve. */
static bool has_room(int fd, size_t size)
{
    struct statvfs volume;

    return fstatvfs(fd, &volume) != 0 ||
           (uint64_t)volume.f_bavail * volume.f_frsize >= size + 2 * (uint64_t)DISK_RESERVE;
}

static enum err append(const struct spool *s, const struct buf *b)
{
    if (b->length > SPOOL_MOST - s->size)
        return ERR_TOO_BIG;
    if (!has_room(s->fd, b->length))
        return ERR_NO_SPACE;
    for (size_t done = 0; done < b->length;) {
        ssize_t n = pwrite(s->fd, b->data + done, b->length - done, (off_t)(s->size + done));
        if (n == 0 || (n < 0 && errno != EINTR))
            return n && errno != ENOSPC && errno != EDQUOT ? ERR_IO : ERR_NO_SPACE;
        done += n > 0 ? (size_t)n : 0;
    }
    return OK;
}

static void move(struct spool *s, struct buf *b)
{
    if (s->fd < 0 || buf_err(b))
        return;
    enum err e = append(s, b);
    if (!e) {
        s->size += b->length;
        buf_clear(b);
    } else if (!s->size) {
        s->fd = -1;
    } else {
        s->err = e;
        b->failed = true;
    }
}

void spool_drain(struct spool *s, struct buf *b)
{
    if (s && b->length >= SPOOL_FROM)
        move(s, b);
}

void spool_finish(struct spool *s, struct buf *b)
{
    if (s && (s->size || b->length >= SPOOL_FROM))
        move(s, b);
}

size_t spool_length(const struct spool *s, const struct buf *b)
{
    return (s ? s->size : 0) + b->length;
}

void spool_copy(struct spool *s, struct buf *b, struct input *in)
{
    while (!buf_add(b, in->at, (size_t)(in->end - in->at))) {
        in->at = in->end;
        spool_drain(s, b);
        if (!input_more(in))
            return;
    }
}
