/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conan/conan.h: what the files of this format share. */
#ifndef FORMATS_CONAN_H
#define FORMATS_CONAN_H

#include "pantera/format.h"
#include "pantera/packages/package.h"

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

/* The folder of a revision's files. */
const char *conan_folder(struct arena *a, const struct conan_path *p);
/* A name, version, user, channel, revision or id. */
bool conan_word_valid(const char *text);

#define CONANS "v2/conans/"
#define CONAN_MANIFEST "conanmanifest.txt"

/* --- revisions.c: the revisions of a recipe or a binary package --- */
/* With `latest` only the newest one. */
struct document conan_revisions_document(struct arena *a, const struct conan_path *p, bool latest);
/* For file_want.locate: the date of a file is that of its recipe's revision. */
enum err conan_date_locate(const struct document_source *index, const struct file_want *want, struct arena *a,
                           struct file_facts *ret, struct why *why);

/* --- lists.c: the files of a revision, and the binary packages of a recipe's revision --- */
struct document conan_files_document(struct arena *a, const struct conan_path *p, const char *url_path);
struct document conan_packages_document(struct arena *a, const struct conan_path *p, const char *url_path);
/* The stored document with the conaninfo.txt of each binary package. */
const char *conan_packages_path(struct arena *a, const char *recipe, const char *revision);
#define CONAN_PACKAGES_LIMIT MIB(32)
/* BAD_REQUEST: the client cannot parse this conaninfo.txt. Pure. */
enum err conan_info_check(struct arena *a, const char *text, size_t size, struct why *why);

/* --- walk.c: lists the files below a folder of a hosted repository, in several turns of the loop --- */
struct conan_walk {
    const char *folder;
    unsigned depth;     /* levels of folders to enter; 0: only the folder's own files */
    const char *prefix; /* of the first level's names, in any case; NULL: all */
    /* Gets the paths relative to `folder`, one a line, borrowed. A missing folder has no files. */
    void (*done)(enum err e, const struct why *why, const char *data, size_t size, void *arg);
    void *arg;
};
/* Copies `what`. Calls `done` once, later. */
void conan_walk(struct worker *w, const struct repo *repo, const struct conan_walk *what);
bool conan_has_file(struct worker *w, struct arena *a, const struct repo *repo, const char *path);

/* --- search.c --- */
void conan_search(struct http_request *req, const struct repo *repo);

/* --- upload.c --- */
extern const struct publish conan_manifest_publish, conan_info_publish; /* the two that change a document */
void conan_upload(struct http_request *req, const struct repo *repo, const char *path,
                  const struct conan_path *p);

struct copy_plan;
enum err conan_copy(struct copy_plan *plan, struct why *why); /* copy.c */

#endif
