/* SPDX-License-Identifier: Apache-2.0 */
/* The packages of a repository, as the names and versions of its artifacts tell them.
 * Every format names its artifacts, so this works for all of them. A generic file without a version is a
 * package of its own, named by its path. Its row has only the file name, by which lookups also find it.
 * Hidden artifacts (stage.h) do not count.
 * Threads: the reader's. Strings are the arena's. */
#ifndef PANTERA_META_PACKAGE_H
#define PANTERA_META_PACKAGE_H

#include "pantera/base/arena.h"
#include "pantera/base/digest.h"
#include "pantera/meta.h"

struct package_row {
    const char *name, *latest; /* the highest of its newest releases that is complete and not yanked, or "" */
    int64_t updated_ms;        /* when its newest file was stored */
    const char *path;          /* of that file */
};
/* Lists at most `limit` packages whose names begin with `prefix`, in byte order. `after`: the last name of
 * the previous page; NULL: from the start. Needs one seek for each package, and reads at most
 * its 1000 newest rows of the index. Where versions have no order, the latest is the tag `latest`,
 * or else the one stored last. */
unsigned package_list(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *prefix,
                      const char *after, unsigned limit, struct package_row *ret);
/* The row of one package, but faster, because `latest` stays empty. False: there is no such package. */
bool package_get(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *name,
                 struct package_row *ret);
/* The name in package_list of the package that has this file. `name` and `version` are those of its row. */
const char *package_listed_name(const char *type, const char *path, const char *name, const char *version);
/* package_row.latest among the versions that `accepts` accepts. `path`: a file of the version. */
typedef bool package_version_filter(const char *version, const char *path, void *arg);
const char *package_latest(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *name,
                           package_version_filter *accepts, void *arg);

struct package_file_row {
    const char *path, *version, *owner; /* owner or NULL */
    int64_t size, created_ms, downloads;
    struct digest_values digests;
};
/* Lists at most `limit` files of a package, newest first. *version NULL: of all versions. It respells *name
 * and *version, as package_respell does. Maven stores "a.b:c" and "a:b.c" under the one name "a.b.c", which
 * stands for the files of both; a title (package_title) stands for its own. */
unsigned package_files(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *type,
                       const char **name, const char **version, unsigned limit, struct package_file_row *ret);
/* The same for changes. It finds only the version that was named (meta/repositories/identity.h). */
unsigned package_named_files(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *type,
                             const char **name, const char **version, unsigned limit,
                             struct package_file_row *ret);
/* The generic files without a version that have this file name, in any folder. */
unsigned package_namesakes(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *name,
                           unsigned limit, struct package_file_row *ret);
/* What the policy needs of the newest 10,000 files that are stored under `name` or its `key`; name "": of any
 * package. As many evicted files follow. GEN_PACKAGE tells caches about changes. Strings are valid until
 * `each` returns. */
struct package_file_facts {
    const char *name, *version, *path;
    int64_t released_ms; /* This is upstream's release date, or 0 if upstream gave none. */
    struct digest_values digests;
};
void package_file_facts(struct meta_reader *r, int64_t repo_id, const char *name, const char *key,
                        void (*each)(const struct package_file_facts *file, void *arg), void *arg);
void evicted_file_facts(struct meta_reader *r, int64_t repo_id, const char *path,
                        void (*each)(const struct package_file_facts *file, void *arg), void *arg);
/* For changes. BAD_REQUEST: the files that package_named_files gave for `name` belong to two packages. */
enum err package_files_unambiguous(struct arena *a, const char *type, const char *name,
                                   const struct package_file_row *files, unsigned count, struct why *why);

/* One version of a package in one repository. */
struct package_stored {
    int64_t repo_id;
    const char *repo, *type;
    const char *name, *version; /* as the artifact has them */
    const char *path;           /* of one of its files */
};
/* Finds a package under every spelling of its name, in all repositories that fit `type`. For a stem
 * (meta/policy/notation.h) it finds the packages with that stem, and in a format without a
 * notation also the file
 * with that path. It stops after 10,000 versions. Strings are valid until `each` returns. */
void package_find(struct meta_reader *r, struct arena *a, const char *type, const char *name,
                  void (*each)(const struct package_stored *stored, void *arg), void *arg);
/* The same, but faster, because it may leave out what is stored under exactly this name. */
void package_find_respelled(struct meta_reader *r, struct arena *a, const char *type, const char *name,
                            void (*each)(const struct package_stored *stored, void *arg), void *arg);
/* The version by which blocks and advisories of the package `key` name what package_find has found: "" for a
 * file outside of packages. NULL: they do not name it. For example, a generic file is found by its file name
 * too, but only its path names it. */
const char *package_stored_version(struct arena *a, const struct package_stored *stored, const char *key);
/* The spelling in which a repository stores a name, and a version if *version is not NULL. What the
 * repository does not have stays as it is. The match is loose, so never use it for a change. */
void package_respell(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *type,
                     const char **name, const char **version);

#endif
