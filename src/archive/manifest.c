/* SPDX-License-Identifier: Apache-2.0 */
/* src/archive/manifest.c: finds the file that describes a package, in the whole archive. Two files of that
 * name are refused: a client that unpacks the archive gets the last one, and a reviewer may read the
 * first. */
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/text.h"

struct manifest {
    const char *name;
    struct arena *arena;
    const char *folder; /* of the first member that is in one */
    struct buf *text;
    bool several;               /* not everything is in `folder` */
    unsigned at_top, in_folder; /* how many files have the name */
};

static bool is_below(const struct manifest *m, const char *path, size_t first)
{
    return strlen(m->folder) == first && strncmp(path, m->folder, first) == 0;
}

static enum archive_step on_member(const struct archive_member *member, void *arg)
{
    struct manifest *m = arg;
    size_t first = strcspn(member->path, "/");
    const char *rest = member->path[first] ? member->path + first + 1 : NULL;

    if (!member->file)
        return ARCHIVE_SKIP;
    if (rest && !m->folder)
        m->folder = arena_strndup(m->arena, member->path, first);
    if (!rest || !is_below(m, member->path, first))
        m->several = true;
    /* Some file systems take names that differ only in case for the same file. */
    if (!rest && strcasecmp(member->path, m->name) == 0) {
        buf_clear(m->text);
        return ++m->at_top == 1 ? ARCHIVE_READ : ARCHIVE_STOP;
    }
    if (rest && is_below(m, member->path, first) && strcasecmp(rest, m->name) == 0)
        return ++m->in_folder == 1 && !m->at_top ? ARCHIVE_READ : ARCHIVE_SKIP;
    return ARCHIVE_SKIP;
}

static enum err on_data(const struct archive_member *member, const void *data, size_t size, void *arg,
                        struct why *why)
{
    struct manifest *m = arg;

    if (buf_add(m->text, data, size))
        return fail(why, ERR_TOO_BIG, "'%.100s' in the archive is larger than %zu bytes", member->path,
                    m->text->limit);
    return OK;
}

enum err archive_manifest(int fd, unsigned kinds, const char *name, struct arena *a, struct buf *ret,
                          const char **ret_folder, struct why *why)
{
    struct manifest m = { .name = name, .arena = a, .text = ret };
    const struct archive_visit visit = { on_member, on_data, &m };
    enum err e = archive_walk(fd, kinds, NULL, &visit, why);

    if (e)
        return e;
    if (m.at_top > 1 || (!m.at_top && m.in_folder > 1))
        return fail(why, ERR_BAD_REQUEST, "the archive has more than one %s", name);
    if (!m.at_top && (!m.in_folder || m.several))
        return fail(why, ERR_NOT_FOUND, "the archive has no %s in its root or in its only top-level folder",
                    name);
    *ret_folder = m.at_top ? "" : m.folder;
    return OK;
}
