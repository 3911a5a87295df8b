/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pypi/restore.c: copies restored files from the project's document before their deletion, with
 * their dates, metadata and provenance. A yanked file stays yanked. */
#include "pantera/packages/package_restore.h"

#include "pantera/base/json.h"
#include "src/formats/pypi/project.h"
#include "src/formats/pypi/pypi.h"

/* A version is yanked as a whole, so a file takes the state that the other files of its version have now. */
static void yank_copy(json_t *entry, const json_t *sibling)
{
    json_object_del(entry, "yanked");
    json_object_set(entry, "yanked", json_object_get(sibling, "yanked"));
}

static void file_copy(struct upload *u, json_t *project, const json_t *before, json_t *entry)
{
    const struct package_restoring *r = u->format;
    const char *name = json_get_text(entry, "filename"), *version = json_get_text(entry, "version");
    json_t *files = json_object_get(project, "files"), *releases = json_object_get(project, "releases"),
           *other;
    size_t i;

    json_array_foreach (files, i, other) {
        if (json_equal(json_object_get(other, "filename"), json_object_get(entry, "filename")))
            return;
        if (json_equal(json_object_get(other, "version"), json_object_get(entry, "version")))
            yank_copy(entry, other);
    }
    json_array_append(files, entry);
    if (!json_object_get(releases, version))
        json_object_set(releases, version, json_object_get(json_object_get(before, "releases"), version));
    if (json_object_get(entry, "core-metadata"))
        upload_restore(u, pypi_metadata_path(&u->arena, r->package, name));
    if (json_object_get(entry, "provenance"))
        upload_restore(u, pypi_provenance_path(&u->arena, r->package, name));
}

static enum err restore_change(struct upload *u, const char *data, size_t size, struct buf *ret,
                               struct why *why)
{
    const struct package_restoring *r = u->format;
    json_t *before = json_in(&u->arena, json_read(r->before, r->before_size, 0, NULL)), *entry;
    json_t *project =
        json_in(&u->arena, data ? json_read(data, size, 0, NULL)
                                : json_pack("{s:s, s:[]}", "name", json_get_text(before, "name"), "files"));
    size_t i;

    if (!before || !json_is_array(json_object_get(project, "files")))
        return fail(why, ERR_INTERNAL, "the document '%.100s' can't be read", u->document);
    if (!json_object_get(project, "releases"))
        json_object_set_new(project, "releases", json_object());
    json_array_foreach (json_object_get(before, "files"), i, entry)
        if (package_restores(r,
                             arena_printf(&u->arena, "%s/%s/%s", r->package, json_get_text(entry, "version"),
                                          json_get_text(entry, "filename"))))
            file_copy(u, project, before, entry);
    if (json_write(ret, project, 0))
        return fail(why, ERR_TOO_BIG, "the project's index would grow over %zu MiB", PROJECT_BYTES >> 20);
    return OK;
}

const struct package_restore_kind pypi_restore = { pypi_document_path,
                                                   { "application/json", PROJECT_BYTES, restore_change },
                                                   &project_remove };
