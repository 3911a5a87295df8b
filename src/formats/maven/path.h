/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/maven/path.h: parses paths of a Maven 2 repository ("Maven 2 Repository Layout").
 * Pure.
 *
 *     org/example/lib/1.0/lib-1.0-sources.jar      group org.example, artifact lib, version 1.0
 *     org/example/lib/1.1-SNAPSHOT/lib-1.1-20260102.030405-6.jar.sha1    of 1.1-SNAPSHOT; a checksum */
#ifndef FORMATS_MAVEN_PATH_H
#define FORMATS_MAVEN_PATH_H

#include "pantera/base/arena.h"
#include "pantera/base/digest.h"

enum maven_kind {
    MAVEN_OTHER, /* a file that is not named ARTIFACT-VERSION… */
    MAVEN_ARTIFACT,
    MAVEN_METADATA /* maven-metadata.xml of `folder` */
};

struct maven_path { /* strings are in the arena; NULL: missing */
    enum maven_kind kind;
    enum digest_kind checksum; /* 0: the path is not a checksum */
    const char *file, *folder; /* without the checksum's suffix; "" is the root */
    const char *name;          /* last segment of `file` */
    /* Only for MAVEN_ARTIFACT: */
    const char *group, *artifact, *version; /* group with dots; "1.1-SNAPSHOT" */
    const char *file_version;               /* "1.1-20260102.030405-6" */
    const char *classifier, *extension;
    const char *timestamp; /* "20260102.030405", or NULL */
    unsigned build;
    bool snapshot;
    /* For every file in a version's folder, whatever its name: */
    const char *home, *release; /* "org/example/lib", the package's folder; "1.1-SNAPSHOT" */
};
void maven_path_parse(struct arena *a, const char *path, struct maven_path *ret);

/* "org.example" → "org/example" and back. */
const char *maven_slashes(struct arena *a, const char *group);
const char *maven_dots(struct arena *a, const char *folder);
/* The name that search shows: "org.example.lib". NULL: neither an artifact, nor in a folder that
 * begins like a version. */
const char *maven_package(struct arena *a, const struct maven_path *p);
/* "org.example:lib", the package's name for policy and groups, also for its metadata. NULL: the
 * path is not in a package's folder. If folders contain dots (Ivy's layouts), the group is
 * unchanged: "org.example", "org.example/lib/scala_2.12". */
const char *maven_coordinates(struct arena *a, const struct maven_path *p);
/* Returns the parent folder: "a/b" for "a/b/c", and "" for "a". The arena owns the result. */
const char *maven_parent(struct arena *a, const char *folder);

/* `version` can be NULL. */
bool maven_is_ivy_descriptor(struct arena *a, const char *name, const char *version);
/* The last millisecond of a build's timestamp, such as "20260102.030405". 0: the text is no timestamp. */
int64_t maven_timestamp_end_ms(const char *timestamp);

/* A digest of that kind and its size; the suffix of its file (".sha1"). */
const void *maven_digest(const struct digest_values *d, enum digest_kind kind, size_t *ret_size);
const char *maven_suffix(enum digest_kind kind);
enum { MAVEN_DIGESTS = DIGEST_MD5 | DIGEST_SHA1 | DIGEST_SHA256 | DIGEST_SHA512 };

#endif
