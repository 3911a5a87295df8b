/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/deb/deb.h: Debian packages and the indexes of apt. */
#ifndef FORMATS_DEB_H
#define FORMATS_DEB_H

#include "pantera/limits.h"
#include "pantera/suite.h"

#define DEB_CONTROL_MOST KIB(256)
#define DEB_SOURCES "source/Sources"

/* Where a package is published. Both are parts of paths (deb_word). */
struct deb_place {
    const char *suite, *component;
};
bool deb_word(const char *s); /* letters, digits and . _ + -; begins with a letter or digit */

/* Chooses suite and component from an upload's path: dists/SUITE/COMPONENT/..., pool/COMPONENT/...,
 * COMPONENT[/FILE], or nothing: "main" in the default suite. */
struct deb_place deb_place_of(struct arena *a, const json_t *config, const char *repo, const char *path);

/* The kind of upload that has such a file name; NULL: the name does not say it. */
const struct publish *deb_upload_kind(const char *name);
extern const struct publish deb_binary;                     /* control.c */
extern const struct publish deb_source, deb_source_archive; /* source.c: the .dsc; a file that it names */
extern const struct publish deb_list;                       /* list.c: Contents and Translation */

/* control.c */
bool deb_is_name(const char *s); /* Debian Policy §5.6.1; `s` may be NULL */
bool deb_is_version(const char *s);
/* BAD_REQUEST unless apt can read the stanza, whose last line has a line feed too. */
enum err deb_stanza_check(struct arena *a, const char *control, struct why *why);
/* Checks a control file, and sets u->package (from the field `name`) and u->release.version. *ret: the text
 * as an index may contain it; the arena's. BAD_REQUEST. */
enum err deb_control_read(struct upload *u, const char *text, size_t size, const char *name, const char **ret,
                          struct why *why);
/* "PACKAGE_VERSION": how the names of the release's files begin. */
const char *deb_file_stem(struct upload *u);
/* Sets the release's entry: a line "SUITE COMPONENT KIND", then `text`. `kind`: an architecture, or the path
 * of another index in the component: DEB_SOURCES, "Contents-amd64", "i18n/Translation-de". */
void deb_entry(struct upload *u, const char *kind, const char *text);

/* release.c */
extern const struct suite_kind deb_suite;
extern const char *const deb_architectures[]; /* that have an index if the configuration does not say it */
/* Reads the section SHA256 of a Release or InRelease, file by file: *at is the Release at first. False: the
 * section has ended. */
struct deb_file {
    const char *name, *sha256; /* the arena's */
    long long size;
};
bool deb_release_next(struct arena *a, const char **at, struct deb_file *ret);

/* join.c: suites of proxies and groups, written again. */
extern const struct suite_joint deb_joint;
/* "main/binary-amd64" for "main/binary-amd64/Packages.gz"; NULL: the file does not belong to an index. */
const char *deb_index_of(struct arena *a, const char *file);
/* Reads package and version from the file name of a binary or source package, so that the policy can judge
 * the file. File names have no epoch, and an original archive has no revision. Other files give false. */
bool deb_package_of(struct arena *a, const char *path, const char **ret_package, const char **ret_version);

/* version.c: <0, 0, >0 in dpkg's order. Takes any text. */
int deb_version_compare(const char *a, const char *b);

/* remote.c: answers a GET of a proxy or a group. */
void deb_remote_get(struct http_request *req, const struct repo *repo, const char *path);

/* rebuild.c: adds a hidden file to the release whose name records the suite and component. */
void deb_place_mark(struct upload *u, const struct deb_place *place);

#endif
