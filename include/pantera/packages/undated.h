/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the files whose Last-Modified dates the index of one package (document_kind.undated). Each date
 * costs a request to upstream, so only the versions that are likely to be in cooldown get one. Pure. */
#ifndef PANTERA_PACKAGES_UNDATED_H
#define PANTERA_PACKAGES_UNDATED_H

#include "pantera/registry/document.h"

/* The files that have no date in the index. It begins zeroed, and borrows the texts. */
struct undated_files {
    struct document_date *list;
    unsigned count;
};
void undated_add(struct undated_files *files, struct arena *a, const char *version, const char *path);

/* In each maintained line (lines.h), asks for one file of each version, from the highest down until a version
 * is allowed. Sorts `files`. */
unsigned undated_choose_versions(const struct document_source *s, struct undated_files *files,
                                 struct document_date *ret, unsigned room);
/* The same, and then some further files of those versions, because publishers can add files later. The key of
 * such a date is its path, which `locate_undated` also gets as the version. */
unsigned undated_choose_files(const struct document_source *s, struct undated_files *files,
                              struct document_date *ret, unsigned room);

/* Members of a document_kind that has `parse`. `locate` must give the file's URL. */
#define PACKAGE_DATES(locate) .undated = package_undated, .locate_undated = (locate)
unsigned package_undated(const struct document_source *s, const struct document *d, struct arena *a,
                         struct document_date *ret, unsigned room);

#endif
