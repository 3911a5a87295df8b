/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conan/conan.h: what the files of this format share. */
#ifndef FORMATS_CONAN_H
#define FORMATS_CONAN_H

#include "pantera/format.h"
#include "pantera/package.h"

/* A URL below v2/conans/. A recipe or a binary package has revisions, and a revision has files. Both are
 * packages for the engine: `package` is their folder, and a revision is a release. */
enum conan_what { CONAN_REVISIONS, CONAN_LATEST, CONAN_FILES, CONAN_FILE, CONAN_PACKAGES, CONAN_REVISION };
struct conan_path {
    enum conan_what what;
    const char *package;    /* "zlib/1.3/_/_", or "zlib/1.3/_/_/REVISION/package/ID" */
    const char *revision;   /* NULL: not in the path */
    const char *file;       /* CONAN_FILE */
    const char *package_id; /* NULL: the path is about the recipe */
    const char *recipe, *recipe_revision;
};
/* `path`: after "v2/conans/". False: clients have no such path. */
bool conan_path_parse(struct arena *a, const char *path, struct conan_path *ret);

/* --- revisions.c: the indexes of a recipe or a package --- */
extern const struct package_index conan_revisions, conan_latest;
extern const struct document_kind conan_files;    /* names of a revision's files */
extern const struct document_kind conan_packages; /* a recipe's binary packages with their settings */
const char *conan_packages_path(struct arena *a, const char *recipe, const char *revision);
/* Adds a package, u->format, to the document of conan_packages. */
struct conan_info {
    const char *package_id, *text; /* of conaninfo.txt */
};
enum err conan_packages_change(struct upload *u, const char *data, size_t size, struct buf *ret,
                               struct why *why);

/* conan.c: the upload of any file, and of a binary package's conaninfo.txt */
extern const struct publish conan_file_publish, conan_info_publish;

#endif
