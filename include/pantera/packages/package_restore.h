/* SPDX-License-Identifier: Apache-2.0 */
/* Restores deleted files of packages with their releases, as the package's
 * document had them: with dates, yanked or not. Restores files of one package at a time, and says whether
 * there are more. */
#ifndef PANTERA_PACKAGE_RESTORE_H
#define PANTERA_PACKAGE_RESTORE_H

#include "pantera/packages/package.h"
#include "pantera/registry/restore.h"

struct package_restoring {
    const char *package;
    const char *before; /* the package's document before the deletion */
    size_t before_size;
    const char *const *files; /* the paths that come back */
    unsigned file_count;
    const char *copied_version; /* if `before` is of another repository (copy.h); else NULL */
};
bool package_restores(const struct package_restoring *r, const char *path); /* it is one of `files` */

/* How a format's own document gets the entries of restored files back. Static const. */
struct package_restore_kind {
    const char *(*path)(struct arena *a, const char *package);
    /* `change` finds the package_restoring in u->format. It copies the entries of the files, and calls
     * upload_restore for the files that accompany them. It must not change an entry or a tag that exists. */
    struct package_document document;
    const struct package_document *removal; /* as for package_remove_from; a move needs it */
};
extern const struct package_restore_kind releases_restore; /* for the list of releases */
extern const struct package_document releases_removal;

/* As upload_delete, but gives a deleted file its row back. The file must still be kept. */
void upload_restore(struct upload *u, const char *path);

/* True if the deletion of the first file at or below `path` has kept the document of its package. A deletion
 * of many packages at once does not. */
bool package_restorable(struct http_request *req, const struct repo *repo, const char *path,
                        const struct package_restore_kind *kind);
/* The other parameters are those of registry_restore. */
void package_restore(struct http_request *req, const struct repo *repo, const char *path,
                     const struct package_restore_kind *kind, registry_restored_cb *done);

#endif
