/* SPDX-License-Identifier: Apache-2.0 */
/* How deb repositories store their packages, and rebuild a lost index (pantera/packages/model.h).
 *
 * A package does not say in which suite and component it was published. So each release has an empty hidden
 * file beside it whose name does (deb_entry): FILE.SUITE%COMPONENT.place */
#include "pantera/packages/rebuild.h"

#include <string.h>

#include "pantera/base/text.h"
#include "src/formats/common/clients.h"
#include "src/formats/deb/deb.h"

#define MARK_SUFFIX ".place"
#define UNKNOWN_PLACE "recovered/main"

void deb_place_mark(struct upload *u, const struct deb_place *place)
{
    upload_add(u,
               arena_printf(&u->arena, "%s.%s%%%s" MARK_SUFFIX, path_file_name(u->release.files[0].path),
                            place->suite, place->component),
               "text/plain", "", 0, true);
}

/* A package's list of releases also needs the rows below dists/, for only_place. */
static bool plan(struct rebuild *r)
{
    if (!rebuild_plan_releases(r))
        return false;
    if (strncmp(r->plan.package, "dists/", strlen("dists/")) != 0)
        r->plan.folders[1] = "dists";
    return true;
}

/* "SUITE/COMPONENT" if `path` is a mark of `file`; otherwise NULL. */
static const char *marked_place(struct arena *a, const char *path, const char *file)
{
    size_t length = strlen(file);
    const char *place = strncmp(path, file, length) == 0 && path[length] == '.'
                            ? text_without_suffix(a, path + length + 1, MARK_SUFFIX)
                            : NULL;

    return place ? text_replace(a, place, "%", "/") : NULL;
}

/* "SUITE/COMPONENT" if all indexes of the repository are there; otherwise NULL. */
static const char *only_place(struct rebuild *r)
{
    const char *only = NULL;

    for (unsigned i = 0; i < r->file_count; i++) {
        const char *path = r->files[i].path;
        if (strncmp(path, "dists/", strlen("dists/")) != 0)
            continue;
        const char *place =
            text_without_suffix(&r->arena, path + strlen("dists/"), "/binary-all/Packages.gz");
        if (place && only)
            return NULL;
        only = place ? place : only;
    }
    return only;
}

static void place_add(struct rebuild *r, struct rebuild_upload *upload, const char *place)
{
    upload->path = arena_printf(&r->arena, "dists/%s/%s", place, path_file_name(upload->file->path));
    rebuild_add(r, upload);
}

/* Replays a package once for each place in which it was published. */
static void uploads(struct rebuild *r, struct rebuild_upload *upload)
{
    const char *file = upload->file->path, *place;
    bool marked = false;

    upload->kind = deb_upload_kind(path_file_name(file));
    if (upload->kind == &deb_list && strcmp(file, r->plan.package) == 0)
        rebuild_add(r, upload);
    if (upload->kind != &deb_binary && upload->kind != &deb_source)
        return;
    for (unsigned i = 0; i < r->file_count; i++)
        if ((place = marked_place(&r->arena, r->files[i].path, file))) {
            place_add(r, upload, place);
            marked = true;
        }
    if (marked)
        return;
    /* Pantera 0.2.0 wrote no marks. A guess could move an untested package to a stable suite. */
    place = only_place(r);
    if (!place)
        rebuild_note(
            r, "the suite of '%s' is unknown, so it was placed in " UNKNOWN_PLACE "; upload it again", file);
    place_add(r, upload, place ? place : UNKNOWN_PLACE);
}

void identify_deb(struct arena *a, const char *path, struct file_identity *ret)
{
    char *rest = arena_strdup(a, path_file_name(path)); /* NAME_VERSION_ARCHITECTURE.deb */
    const char *name = strsep(&rest, "_"), *version = strsep(&rest, "_");

    if (!version || *path == '.' || strncmp(path, "dists/", strlen("dists/")) == 0)
        return;
    ret->package = name;
    if (!rest) /* a file of a source package, in whose name the version has no clear end */
        return;
    ret->version = version;
    identify_by_folders(a, path, ret);
}

const char *variant_deb(struct arena *a, const char *path)
{
    if (strncmp(path, "dists/", strlen("dists/")) == 0 || strstr(path, "/incoming/"))
        return NULL;
    if (text_has_suffix(path, ".dsc"))
        return "source";
    if (text_has_suffix(path, ".deb"))
        return strrchr(path, '_'); /* the architecture */
    return path;                   /* an archive that a .dsc names */
}

const struct package_model deb_model = { RELEASE_LIST, .place = release_variant, .plan = plan,
                                         .uploads = uploads, .suite_folders = { "dists" } };
