/* SPDX-License-Identifier: Apache-2.0 */
/* How a format stores its packages.
 * What:    one pair of functions translates between the format's document and `struct releases`. Pages,
 *          searches, yanks, deletions, restores, copies and retention work on that list, so each exists once.
 * Formats: each one defines NAME_model and identify_NAME (meta/repositories/format.h) in its model.c.
 * Threads: any; all functions are pure, except package_model_change. */
#ifndef PANTERA_PACKAGES_MODEL_H
#define PANTERA_PACKAGES_MODEL_H

#include "pantera/meta/repositories/format.h"
#include "pantera/packages/package.h"

struct rebuild;
struct rebuild_upload;

enum model_kind {
    /* The rows of the files are the only list of versions. */
    MODEL_PLAIN_FILES,   /* any bytes at any path */
    MODEL_CHECKED_FILES, /* each file stands alone, but the format checks it and its path */
    MODEL_FILE_SETS,     /* the files of a version come and go together (format.remove) */
    MODEL_GRAPH,         /* versions share their parts (format.needs) */
    /* A document lists the versions. */
    MODEL_RELEASE_LIST, /* the engine's own, for each package */
    MODEL_DOCUMENT,     /* the format's own, for each package */
    MODEL_CATALOG,      /* one for the whole repository; the variant of a release is its package */
};

struct package_model { /* static const */
    enum model_kind kind;

    /* --- the document --- */
    const char *(*path)(struct arena *a, const char *package);
    const char *folder; /* FOLDER/PATH holds the documents of the packages below PATH; NULL: names are flat */
    const char *content_type;
    size_t limit; /* bytes */
    /* Adds the releases to `all`. `data` NULL: no document yet. A release goes with its first file. */
    enum err (*read)(struct releases *all, const char *data, size_t size, struct why *why);
    /* Some releases can come from another document. An empty result deletes the document. */
    enum err (*write)(const struct releases *all, struct buf *ret);
    bool needs_all_files; /* a release goes with any of its files, and not only with the first */
    /* A second document that describes the file `path`, and is restored with it; or NULL. Optional. */
    const char *(*side_document)(struct arena *a, const char *path);

    /* Removes what the document still says about a file that it no longer lists. False: there is nothing.
     * Optional, and goes with meta_format.shares_readme. */
    bool (*forget)(struct releases *all, const char *path);

    /* --- states; all optional --- */
    bool can_yank; /* release.key must then be the version's key (meta_format.version_key) */
    enum err (*amend)(struct release *r, struct arena *a, struct why *why); /* puts the state into `entry` */

    /* --- what retention spares, besides tags and file_identity; all optional --- */
    /* The suite or platform that a release is made for, or NULL. The newest version of each place stays. */
    const char *(*place)(struct arena *a, const struct release *r);
    const char *other_places; /* the place of the releases without one, if the package has both kinds */
    /* Files whose path ends in `linking` can make a version useless without another one. `links` appends
     * keys to two arrays: a version stays while a file that stays needs a key that the version offers. The
     * first offered key stands for this very file, the others for its version as a whole. An error means
     * that the file might need anything; `offers` then has all that the file might offer. */
    const char *linking;
    enum err (*links)(struct arena *a, const char *path, const char *data, size_t size, json_t *needs,
                      json_t *offers, struct why *why);

    /* --- how a lost document is computed again (rebuild.h) --- */
    const struct publish *publish; /* the first value of rebuild_upload.kind */
    const char *loses;             /* the first value of plan.loses for a list of releases */
    /* Fills r->plan for r->lost. False: the server did not derive that file. NULL: rebuild_plan_releases. */
    bool (*plan)(struct rebuild *r);
    /* Says how a file was uploaded: calls rebuild_add as often as needed. `upload` has `publish` and the
     * file's stored path and date. NULL: each file is replayed once like that. */
    void (*uploads)(struct rebuild *r, struct rebuild_upload *upload);
    /* Adds to the result what other rows know. `document` is empty if no upload wrote to it. Optional. */
    enum err (*finish)(struct rebuild *r, struct buf *document, struct why *why);
    /* Folders, at any depth, whose hidden files belong to the indexes of the whole repository (suite.h). */
    const char *suite_folders[2];
};

#define RELEASE_LIST                                                                                         \
    .kind = MODEL_RELEASE_LIST, .path = releases_path, .folder = ".packages",                                \
    .content_type = "application/x-ndjson", .limit = RELEASES_LIMIT, .read = releases_read,                  \
    .write = releases_write

/* Never NULL: a type that only a newer node knows has plain files. */
const struct package_model *package_model(const char *type);
bool model_has_loose_files(const struct package_model *m); /* a single file can be copied or replaced */
bool model_has_document(const struct package_model *m);
bool model_has_package_documents(const struct package_model *m);       /* one for each package */
const char *release_variant(struct arena *a, const struct release *r); /* for `place` */

/* Initializes *ret from the document of a hosted package. */
enum err package_read_releases(const struct package_model *m, struct arena *a, const char *package,
                               const char *data, size_t size, struct releases *ret, struct why *why);

/* A change of releases: read, edit, write. Embed it in a struct with the arguments of `apply`. */
struct releases_edit {
    const struct package_model *model;
    const char *package;
    /* Can call upload_delete and upload_restore. AGAIN: the document stays as it is. */
    enum err (*apply)(const struct releases_edit *edit, struct releases *all, struct upload *u,
                      struct why *why);
    /* False if `apply` has no use for a release with this file. A catalog leaves such releases in the text of
     * its document. NULL: `apply` needs all releases. */
    bool (*concerns)(const struct releases_edit *edit, const char *path);
};
/* As package_read_releases, with at least the releases that the edit concerns. */
enum err edit_read_releases(const struct releases_edit *edit, struct arena *a, const char *data, size_t size,
                            struct releases *ret, struct why *why);
/* The document whose `change` applies the releases_edit in u->format. The arena owns it. */
const struct package_document *model_document(struct arena *a, const struct package_model *m);
/* As package_change_run, on the loop. `edit` must live as long as u->arena. */
void package_model_change(struct upload *u, struct releases_edit *edit);

struct package_removal {
    struct releases_edit edit;
    const char *path;
    bool tree;
};
/* The `concerns` and the `apply` of a package_removal. NOT_FOUND: the tree has no release. */
bool removal_concerns(const struct releases_edit *edit, const char *path);
enum err releases_remove(const struct releases_edit *edit, struct releases *all, struct upload *u,
                         struct why *why);

#endif
