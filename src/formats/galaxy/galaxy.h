/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of the format `galaxy` share. A package is a collection, "NAMESPACE.NAME". */
#ifndef FORMATS_GALAXY_H
#define FORMATS_GALAXY_H

#include "pantera/format.h"
#include "pantera/packages/package.h"

#define GALAXY_SUFFIX ".tar.gz"
/* The public server and Nexus have their collections below this path. */
#define GALAXY_CONTENT "api/v3/plugin/ansible/content/published/collections"
#define GALAXY_INDEX_BYTES_MAX MIB(32)

/* --- names.c --- */
enum { GALAXY_NAME_MAX = 64, GALAXY_VERSION_MAX = 100 };
struct galaxy_release {
    const char *package, *version;
};
/* Returns NULL unless both parts are valid. */
const char *galaxy_package(struct arena *a, const char *namespace, const char *name);
bool galaxy_version_valid(const char *version);
/* Whether the client can read a range, such as "*" or ">=1.2,!=1.5.0". */
bool galaxy_range_valid(struct arena *a, const char *range);
/* "NAMESPACE/NAME", as URLs have it. */
const char *galaxy_url_name(struct arena *a, const char *package);
const char *galaxy_archive_name(struct arena *a, const char *package, const char *version);
const char *galaxy_archive_path(struct arena *a, const char *package, const char *version);
/* Divides NAMESPACE-NAME-VERSION.tar.gz. False: a part is missing or invalid. */
bool galaxy_archive_name_parse(struct arena *a, const char *file, struct galaxy_release *ret);

/* --- manifest.c --- */
enum err galaxy_inspect(struct upload *u, int fd, struct why *why);

/* --- upstream.c: the members of a document_kind, and of a file_want. With document.variant, they also read
 * the document about that version --- */
unsigned galaxy_parts(const struct document_source *s, const struct document *d, struct arena *a,
                      struct document *ret, unsigned room);
enum err galaxy_parse(const struct document_source *s, const struct document_request *q, struct releases *ret,
                      struct why *why);
enum err galaxy_locate(const struct document_source *index, const struct file_want *want, struct arena *a,
                       struct file_facts *ret, struct why *why);
enum err galaxy_validate(const struct response *r, struct why *why);

/* --- index.c --- */
extern const struct document_kind galaxy_collection, galaxy_versions, galaxy_version;
extern const struct document_kind galaxy_listing; /* for galaxy_locate, which then reads no details */
/* `version` is NULL, except for galaxy_version. */
struct document galaxy_document(struct arena *a, const struct document_kind *kind, const char *package,
                                const char *version);

/* --- galaxy.c --- */
extern const struct publish galaxy_publish;

#endif
