/* SPDX-License-Identifier: Apache-2.0 */
/* Moves the beginning of a long text from its buffer into a file (spool.h). */
#include "pantera/base/spool.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "pantera/base/disk.h"

/* For file systems without O_TMPFILE. */
static int open_and_unlink(const char *folder)
{
    char path[PATH_MAX];
    int length = snprintf(path, sizeof path, "%s/scratch-XXXXXX", folder);
    int fd = length > 0 && (size_t)length < sizeof path ? mkostemp(path, O_CLOEXEC) : -1;

    if (fd >= 0)
        unlink(path);
    return fd;
}

int spool_file_open(const char *folder)
{
    int fd = open(folder, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);

    if (fd < 0 && errno == ENOENT && (mkdir(folder, 0755) == 0 || errno == EEXIST))
        fd = open(folder, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    return fd < 0 && (errno == EOPNOTSUPP || errno == EISDIR) ? open_and_unlink(folder) : fd;
}

/* The file may share its volume with the metadata and the store. It leaves them more than their reserve. */
static bool has_room(int fd, size_t size)
{
    struct statvfs volume;

    return fstatvfs(fd, &volume) != 0 ||
           (uint64_t)volume.f_bavail * volume.f_frsize >= size + 2 * (uint64_t)DISK_RESERVE;
}

enum err spool_file_write(int fd, const char *data, size_t size, int64_t offset)
{
    if (!has_room(fd, size))
        return ERR_NO_SPACE;
    for (size_t done = 0; done < size;) {
        ssize_t n = pwrite(fd, data + done, size - done, (off_t)offset + (off_t)done);
        if (n == 0 || (n < 0 && errno != EINTR))
            return n && errno != ENOSPC && errno != EDQUOT ? ERR_IO : ERR_NO_SPACE;
        done += n > 0 ? (size_t)n : 0;
    }
    return OK;
}

enum err spool_write(struct spool *s, const char *data, size_t size)
{
    enum err e =
        size > SPOOL_MOST - s->size ? ERR_TOO_BIG : spool_file_write(s->fd, data, size, (int64_t)s->size);

    if (e == OK)
        s->size += size;
    return e;
}

enum err spool_read(const struct spool *s, char *ret)
{
    for (size_t done = 0; done < s->size;) {
        ssize_t n = pread(s->fd, ret + done, s->size - done, (off_t)done);
        if (n == 0 || (n < 0 && errno != EINTR))
            return ERR_IO;
        done += n > 0 ? (size_t)n : 0;
    }
    return OK;
}

/* Empties the buffer into the file. If the first write fails, the spool is turned off and the text stays
 * in memory. A later failure is an error, because the text's beginning has left the buffer. */
static void move(struct spool *s, struct buf *b)
{
    if (s->fd < 0 || buf_err(b))
        return;
    enum err e = spool_write(s, b->data, b->length);
    if (!e) {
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
