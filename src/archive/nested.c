/* SPDX-License-Identifier: Apache-2.0 */
/* src/archive/nested.c: reads an archive that is itself a member of an archive. */
#include <sys/mman.h>
#include <unistd.h>

#include "pantera/archive.h"
#include "pantera/base/limits.h"

#define INNER_MOST MIB(64)

/* *ret_fd: a copy of the member, or -1. The caller closes it, also after an error. */
static enum err inner_open(int fd, const struct archive_place *outer, int *ret_fd, struct why *why)
{
    struct buf member;

    *ret_fd = -1;
    buf_init(&member, INNER_MOST);
    enum err e = archive_find(fd, outer->kinds, NULL, outer->match, outer->arg, &member, why);
    if (!e && ((*ret_fd = memfd_create("member", MFD_CLOEXEC)) < 0 ||
               write(*ret_fd, member.data, member.length) != (ssize_t)member.length))
        e = fail(why, ERR_NO_SPACE, "not enough memory to extract a file from the archive");
    buf_free(&member);
    return e;
}

enum err archive_find_inside(int fd, const struct archive_place *outer, const struct archive_place *inner,
                             struct buf *ret, struct why *why)
{
    int copy;
    enum err e = inner_open(fd, outer, &copy, why);

    if (!e)
        e = archive_find(copy, inner->kinds, NULL, inner->match, inner->arg, ret, why);
    if (copy >= 0)
        close(copy);
    return e;
}

enum err archive_walk_inside(int fd, const struct archive_place *outer, unsigned inner_kinds,
                             const struct archive_visit *visit, struct why *why)
{
    int copy;
    enum err e = inner_open(fd, outer, &copy, why);

    if (!e)
        e = archive_walk(copy, inner_kinds, NULL, visit, why);
    if (copy >= 0)
        close(copy);
    return e;
}
