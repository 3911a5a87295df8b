/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the dates that an index of one package needs (pantera/packages/undated.h). Each date costs a
 * request to upstream. The registry calls these functions in rounds: they write the files to ask about into
 * `ret` and return their number, and the next call finds the answers in the source (document_date_find).
 *
 * A *line* is a series of versions such as 1.4.x (lines.c). A round asks about at most one version of each
 * line, from the highest down. A line is finished once a version is old enough for the cooldown. */
#include "pantera/packages/undated.h"

#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/packages/lines.h"
#include "pantera/packages/package.h"
#include "pantera/registry/undated.h"

enum {
    DATELESS_MAX = 2,   /* If so many versions of a line lack Last-Modified, the others do too. */
    FURTHER_FILES = 16, /* that are dated in addition to the first file of each version */
};

void undated_add(struct undated_files *files, struct arena *a, const char *version, const char *path)
{
    files->list = arena_grow(a, files->list, files->count, sizeof *files->list);
    files->list[files->count++] = (struct document_date){ .version = version, .path = path };
}

static bool begins_version(const struct undated_files *files, unsigned i)
{
    return i == 0 || strcmp(files->list[i - 1].version, files->list[i].version) != 0;
}

/* True if the version's date can change a verdict. `i` is its first file. A stored file has a date already,
 * but only for itself, so that is not enough if the version has several files. */
static bool needs_date(const struct document_source *s, const struct undated_files *files, unsigned i)
{
    const char *version = files->list[i].version;

    if (i + 1 < files->count && !begins_version(files, i + 1))
        return !policy_ignores_age(s->policy, version);
    return !policy_suppose(s->policy, version, clock_wall_ms()).allowed;
}

unsigned undated_choose_versions(const struct document_source *s, struct undated_files *files,
                                 struct document_date *ret, unsigned room)
{
    struct line_walk lines = { 0 };
    unsigned count = 0, dateless = 0;
    bool skips_line = false;

    policy_sort_files(s->policy, files->list, files->count);
    for (unsigned i = 0; i < files->count && count < room; i++) {
        const char *version = files->list[i].version;
        if (line_walk_next(&lines, version)) {
            skips_line = !lines.is_maintained;
            dateless = 0;
        }
        if (skips_line || !begins_version(files, i) || !needs_date(s, files, i))
            continue;
        const struct document_date *date = document_date_find(s, version);
        if (!date) {
            ret[count++] = files->list[i];
            skips_line = true;               /* until the next call */
        } else if (date->released_ms <= 0) { /* Upstream was asked, and gave no date. */
            skips_line = ++dateless == DATELESS_MAX;
        } else {
            skips_line = policy_suppose(s->policy, version, date->released_ms).allowed;
        }
    }
    return count;
}

unsigned undated_choose_files(const struct document_source *s, struct undated_files *files,
                              struct document_date *ret, unsigned room)
{
    unsigned count = undated_choose_versions(s, files, ret, room), further = 0;

    if (count)
        return count;
    for (unsigned i = 0; i < files->count && count < room && further < FURTHER_FILES; i++) {
        const struct document_date *file = &files->list[i], *first = document_date_find(s, file->version);
        if (!first || first->released_ms <= 0 || strcmp(first->path, file->path) == 0)
            continue;
        further++;
        if (!document_date_find(s, file->path))
            ret[count++] = (struct document_date){ .version = file->path, .path = file->path };
    }
    return count;
}

/* Errors are ignored here, because package_compose reports an index that cannot be read. */
unsigned package_undated(const struct document_source *s, const struct document *d, struct arena *a,
                         struct document_date *ret, unsigned room)
{
    const struct document_request q = { .kind = d->kind,
                                        .repo = s->repo,
                                        .base = "",
                                        .path = d->path,
                                        .package = d->package,
                                        .variant = d->variant,
                                        .arena = a };
    struct undated_files files = { 0 };
    struct releases all;
    struct why why;

    releases_init(&all, a);
    if (d->kind->parse(s, &q, &all, &why) != OK)
        return 0;
    for (unsigned i = 0; i < all.count; i++) {
        const struct release *r = &all.list[i];
        /* Without a file, no date is found. The age is then unknown, instead of being taken for old. */
        if (!r->released_ms)
            undated_add(&files, a, r->version, r->file_count ? r->files->path : d->package);
    }
    return undated_choose_files(s, &files, ret, room);
}
