/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of the format `pub` share. */
#ifndef FORMATS_PUB_H
#define FORMATS_PUB_H

#include "pantera/format.h"
#include "pantera/packages/package.h"

#define PUB_JSON "application/vnd.pub.v2+json"
#define PUB_SUFFIX ".tar.gz"

/* --- names.c --- */
enum { PUB_NAME_MAX = 64, PUB_VERSION_MAX = 128 };
bool pub_name_valid(const char *name);
bool pub_version_valid(const char *version);
/* Drops leading zeros, which Dart ignores. Returns NULL if the text is not a version. */
const char *pub_version_key(struct arena *a, const char *version);
int pub_version_compare(const char *a, const char *b);
bool pub_constraint_valid(const char *constraint);
/* Whether a valid constraint has a lower bound of MAJOR.MINOR or later. */
bool pub_constraint_requires(const char *constraint, int major, int minor);
const char *pub_archive_name(struct arena *a, const char *package, const char *version);
const char *pub_archive_path(struct arena *a, const char *package, const char *version);

/* --- requirements.c --- */
/* BAD_REQUEST: the client cannot read the pubspec's `environment` or `dependencies`. */
enum err pub_requirements_check(const json_t *pubspec, struct why *why);

/* --- pubspec.c --- */
enum err pub_inspect(struct upload *u, int fd, struct why *why);

/* --- index.c --- */
/* The list of a package's versions. With a `version`, only that version's entry. */
struct document pub_index_document(struct arena *a, const char *package, const char *version);

/* --- advisories.c --- */
struct document pub_advisories_document(struct arena *a, const char *package);

/* --- pub.c --- */
extern const struct publish pub_publish;

#endif
