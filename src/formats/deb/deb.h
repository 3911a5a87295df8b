/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/deb/deb.h: Debian packages and the indexes of apt. */
#ifndef FORMATS_DEB_H
#define FORMATS_DEB_H

#include "pantera/base/limits.h"
#include "pantera/packages/suite.h"

#define DEB_CONTROL_MOST KIB(256)
#define DEB_SOURCES "source/Sources"
#define DEB_DISTS "dists/"
#define DEB_EMPTY_DATE_MS 1000000000000 /* of a suite that has no package yet */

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

/* source.c */
extern const struct publish
    deb_source_early; /* a .dsc that comes before its archives and waits for .changes */
/* The text inside of a cleartext signature (RFC 9580 §7), which we do not verify; or all of `text`. */
const char *deb_unsigned_text(struct arena *a, const char *text);
const char *deb_incoming_path(struct arena *a, const char *name); /* where a file waits; NULL: a bad name */
/* Describes the source package whose .dsc is `text`. `uploaded`: the .dsc is the upload's file; otherwise it
 * has waited. */
enum err deb_source_describe(struct upload *u, const char *text, bool uploaded, struct why *why);
/* publish.compare of a source package: FORBIDDEN if it takes the bytes of a blocked file as an archive. */
enum err deb_source_compare(struct upload *u, struct worker *w, const struct repo *repo, struct why *why);
/* The paths of at most `room` files of the repository that have this digest. */
unsigned deb_files_with(struct upload *u, struct worker *w, const struct repo *repo,
                        const struct digest_values *digest, const char **ret, unsigned room);

/* changes.c: the last files of an upload by dput. */
extern const struct publish deb_changes, deb_buildinfo;
void deb_changes_put(struct http_request *req, const struct repo *repo, const char *path);

/* control.c */
bool deb_is_name(const char *s);    /* Debian Policy §5.6.1; `s` may be NULL */
bool deb_is_version(const char *s); /* has only the characters of a version */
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
/* The fields with which the Release of a hosted suite begins. */
const char *deb_release_fields(struct arena *a, const json_t *config, const char *repo, const char *suite,
                               int64_t date_ms);
struct deb_file {
    const char *name, *digest; /* the arena's */
    long long size;
};
/* The first line of the list of files in the field `name`. "": the list is empty; NULL: it is missing. */
const char *deb_release_list(const char *text, const char *name);
/* The first line of a Release's or InRelease's list of files: SHA256, or else the strongest that it has.
 * NULL: it has no list. */
const char *deb_release_files(const char *release);
/* Reads the line " DIGEST SIZE NAME" at *at and moves *at to the next. False: the list has ended. */
bool deb_release_next(struct arena *a, const char **at, struct deb_file *ret);
/* False: apt ignores the indexes in binary-all, because those of the architectures have their packages. */
bool deb_release_needs_all(struct arena *a, const char *release);
bool deb_release_by_hash(const char *release); /* its files are also there under their digests */
/* The name of such a file by its digest, relative to the Release: "main/source/by-hash/SHA256/DIGEST". */
const char *deb_by_hash(struct arena *a, const struct deb_file *file);

bool deb_is_index(const char *file_name);      /* remote.c: a list such as Packages, which can be empty */
extern const struct document_kind deb_content; /* remote.c: document_kind.content of a Release */

/* join.c: suites of proxies and groups, written again. */
extern const struct suite_joint deb_joint;
/* document_kind.instead: older repositories have Release but no InRelease. */
bool deb_release_instead(const struct document *d, struct arena *a, struct document *ret);
const char *deb_dists(const char *path); /* the folder DEB_DISTS in a path; NULL: it has none */
/* "main/binary-amd64" for "main/binary-amd64/Packages.gz"; NULL: the file does not belong to an index that is
 * written again. */
const char *deb_index_of(struct arena *a, const char *file);
const char *deb_architectures_of(struct arena *a, const json_t *config); /* each between blanks */
/* True if `repo` is hosted, and `folder` is that of the suite for uploads that name none. */
bool deb_is_default_suite(struct arena *a, const struct repo *repo, const char *folder);
/* Answers a GET of a file of a default suite that has no package yet, or with 404. False: the path is outside
 * of all suites, and nothing was sent. */
bool deb_empty_get(struct http_request *req, const struct repo *repo, const char *path);

/* stanza.c */
bool deb_stanza_next(struct arena *a, const char *index, const char **at,
                     struct suite_entry *ret);               /* suite_joint.next */
bool deb_is_relation_field(const char *name, size_t length); /* Depends and its relatives */
bool deb_relations_valid(const char *value);                 /* apt can read such a field's value */
const char *deb_strip_provides(struct arena *a, const char *text, size_t size,
                               const struct suite_names *names); /* suite_joint.strip_provides */
/* The source package (meta/artifacts/source_package.h) of a binary with that field Source, which may be
 * NULL. */
const char *deb_source_package(struct arena *a, const char *field, const char *package, const char *version);
/* control.c: the same for a binary with that control file. NULL: it lacks a name or a version. */
const char *deb_control_source(struct arena *a, const char *control);

/* download.c: answers a GET of a package's file through a proxy or a group. */
void deb_download(struct http_request *req, const struct repo *repo, const char *path);

/* version.c: <0, 0, >0 in dpkg's order. Takes any text. */
int deb_version_compare(const char *a, const char *b);

/* remote.c: answers a GET of a proxy or a group. */
void deb_remote_get(struct http_request *req, const struct repo *repo, const char *path);

/* rebuild.c: adds a hidden file to the release whose name records the suite and component. */
void deb_place_mark(struct upload *u, const struct deb_place *place);

#endif
