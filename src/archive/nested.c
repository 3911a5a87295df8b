/* SPDX-License-Identifier: Apache-2.0 */
/* src/archive/nested.c: finds a file in an archive that is itself a member of an archive. */
#include <sys/mman.h>
#include <unistd.h>

#include "pantera/archive.h"
#include "pantera/base/limits.h"

#define INNER_MOST MIB(64)

enum err archive_find_inside(int fd, const struct archive_place *outer, const struct archive_place *inner,
                             struct buf *ret, struct why *why)
{
    struct buf member;
    int copy = -1;

    buf_init(&member, INNER_MOST);
    enum err e = archive_find(fd, outer->kinds, NULL, outer->match, outer->arg, &member, why);
    if (!e && ((copy = memfd_create("member", MFD_CLOEXEC)) < 0 ||
               write(copy, member.data, member.length) != (ssize_t)member.length))
        e = fail(why, ERR_NO_SPACE, "no memory for a copy of an archive's member");
    if (!e)
        e = archive_find(copy, inner->kinds, NULL, inner->match, inner->arg, ret, why);
    if (copy >= 0)
        close(copy);
    buf_free(&member);
    return e;
}
