/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/npm/names.h: names, versions and paths of npm's registry. Pure; any thread. */
#ifndef NPM_NAMES_H
#define NPM_NAMES_H

#include <stdbool.h>
#include <stdint.h>

#include "pantera/base/arena.h"

enum { NPM_NAME_MAX = 214, NPM_VERSION_MAX = 128, NPM_TAG_MAX = 255 };

/* "name" or "@scope/name". Upper case and ~'!()* are valid, as in npm's rules for old packages, so
 * that an old package can get new versions. */
bool npm_name_valid(const char *name);
const char *npm_name_bare(const char *name); /* without its scope */
bool npm_tag_valid(const char *tag);         /* false if npm would read it as a range of versions */

/* semver.org 2.0.0, strictly: no "v", no blanks. */
bool npm_version_valid(const char *version);
/* <0, 0, >0 by precedence (§11). Versions that differ only in build metadata are compared as text.
 * Both must be valid. */
int npm_version_compare(const char *a, const char *b);

enum npm_what {
    NPM_NOTHING,
    NPM_ROOT,
    NPM_PACKAGE,
    NPM_MANIFEST,
    NPM_REVISION,
    NPM_TARBALL,
    NPM_UPLOAD, /* "<package>/-/<any name>.tgz", which only a PUT can use */
    NPM_TAGS,
    NPM_PING,
    NPM_SEARCH,
    NPM_AUDIT,
    NPM_BULK,
    NPM_ATTESTATIONS,
    NPM_KEYS,
    NPM_STAGE, /* anything of `npm stage` */
};
struct npm_path {
    enum npm_what what;
    const char *package;  /* for PACKAGE to TAGS, and ATTESTATIONS */
    const char *version;  /* MANIFEST: can be a tag; TARBALL: from the file's name; ATTESTATIONS */
    const char *file;     /* TARBALL: the canonical path in the repository */
    const char *revision; /* from -rev/<revision>; or NULL */
    const char *whole;    /* the requested path */
    const char *word;     /* the tag, or NULL */
};
/* Parses a decoded path within the repository. NOTHING: not a path of the npm protocol. */
void npm_path_read(struct arena *a, const char *path, struct npm_path *ret);
/* The path of a tarball: "<package>/-/<bare name>-<version>.tgz". */
const char *npm_tarball_path(struct arena *a, const char *package, const char *version);
const char *npm_document_path(struct arena *a, const char *package);
const char *npm_url_name(struct arena *a, const char *package); /* "@scope%2fname": a segment of a URL */
const char *npm_attestations_path(struct arena *a, const char *package, const char *version);

#endif
