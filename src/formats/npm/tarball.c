/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/npm/tarball.c: reads a tarball: its package.json, its unpacked size, and whether it
 * has the two files that change how it is installed. It reads the whole archive, so that a damaged
 * one is refused now. */
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/typed.h"
#include "src/formats/npm/npm.h"

#define MANIFEST_LIMIT MIB(4)

struct look {
    struct npm_facts *facts;
    struct buf manifest;
    bool found; /* package.json */
};

/* npm strips the first folder, whatever it is called. */
static const char *below_root(const char *path)
{
    const char *slash = strchr(path, '/');

    return slash ? slash + 1 : "";
}

static enum archive_step on_member(const struct archive_member *m, void *arg)
{
    struct look *l = arg;
    const char *path = below_root(m->path);

    if (!m->file)
        return ARCHIVE_SKIP;
    l->facts->file_count++;
    l->facts->unpacked_bytes += m->size > 0 ? m->size : 0;
    l->facts->shrinkwrap = l->facts->shrinkwrap || strcmp(path, "npm-shrinkwrap.json") == 0;
    l->facts->gyp = l->facts->gyp || strcmp(path, "binding.gyp") == 0;
    if (strcmp(path, "package.json") != 0)
        return ARCHIVE_SKIP;
    /* If there are several, an installation ends up with the last one. */
    buf_clear(&l->manifest);
    l->found = true;
    return ARCHIVE_READ;
}

static enum err on_data(const struct archive_member *m, const void *data, size_t size, void *arg,
                        struct why *why)
{
    struct look *l = arg;

    if (data && buf_add(&l->manifest, data, size))
        return fail(why, ERR_TOO_BIG, "package.json is larger than %zu bytes", MANIFEST_LIMIT);
    return OK;
}

enum err npm_tarball_read(int fd, struct arena *a, json_t **ret_manifest, struct npm_facts *ret,
                          struct why *why)
{
    struct look l = { .facts = ret };
    const struct archive_visit visit = { on_member, on_data, &l };

    buf_init(&l.manifest, MANIFEST_LIMIT);
    enum err e = archive_walk(fd, ARCHIVE_TAR, NULL, &visit, why);
    if (!e && !l.found)
        e = fail(why, ERR_BAD_REQUEST, "the tarball has no package.json");
    if (!e) {
        const char *text = l.manifest.data;
        size_t mark = typed_mark(text, l.manifest.length);
        *ret_manifest =
            json_in(a, json_read_foreign(text ? text + mark : "", l.manifest.length - mark, 0, NULL));
        if (!json_is_object(*ret_manifest))
            e = fail(why, ERR_BAD_REQUEST, "the tarball's package.json is not a JSON object");
    }
    buf_free(&l.manifest);
    return e;
}
