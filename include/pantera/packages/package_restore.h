/* SPDX-License-Identifier: Apache-2.0 */
/* Restores deleted files of packages with their releases, as the package's
 * document had them: with dates, yanked or not. Restores files of one package at a time, and says whether
 * there are more. */
#ifndef PANTERA_PACKAGE_RESTORE_H
#define PANTERA_PACKAGE_RESTORE_H

#include "pantera/packages/model.h"
#include "pantera/registry/restore.h"

struct package_restoring {
    struct releases_edit edit;       /* first, so u->format points to both */
    const struct meta_format *rules; /* they say in which direction a tag moves forwards */
    const char *before;              /* the package's document before the deletion */
    size_t before_size;
    const char *const *files; /* the paths that come back */
    unsigned file_count;
    int64_t deleted_ms; /* What was published after this time is newer than the deletion. */
    bool is_undo;       /* CONFLICT if one of the releases has been published again */
    bool swaps;         /* as in restore_way */
    bool is_dry_run;
    const char *copied_version; /* if `before` is of another repository (copy.h); else NULL */
};
/* The `concerns` and the `apply` of a package_restoring. It adds the releases of `files`, with their other
 * files and their tags. */
bool restoring_concerns(const struct releases_edit *edit, const char *path);
enum err releases_restore(const struct releases_edit *edit, struct releases *all, struct upload *u,
                          struct why *why);

/* As upload_delete, but gives a deleted file its row back. The file must still be kept. */
void upload_restore(struct upload *u, const char *path);

/* As registry_restore, to which it leaves the files that no kept document lists. */
void package_restore(struct http_request *req, const struct repo *repo, const char *path,
                     const struct restore_way *way, registry_restored_cb *done);
/* Restores files of one package with the releases that `document`, the kept copy of its index, has for them.
 * The arguments must live as long as the request, which can have several such calls under way. */
void package_restore_listed(struct http_request *req, const struct repo *repo, const struct restore_way *way,
                            const char *package, const struct deleted_row *document,
                            const struct deleted_row *rows, unsigned count, registry_restored_cb *done);

#endif
