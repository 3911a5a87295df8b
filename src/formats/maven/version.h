/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/maven/version.h: Maven's order of versions. Pure. */
#ifndef FORMATS_MAVEN_VERSION_H
#define FORMATS_MAVEN_VERSION_H

#include <stdbool.h>

#include "pantera/base/arena.h"

/* A parsed version, in the arena. */
struct maven_version;
struct maven_version *maven_version_parse(struct arena *a, const char *text);
/* <0, 0 or >0. "1.0" and "1" are equal, as in Maven. */
int maven_version_compare(const struct maven_version *a, const struct maven_version *b);
/* Maven's rule: the version ends in "SNAPSHOT" ("1.0-SNAPSHOT" or just that), or in a timestamp and
 * a build number. */
bool maven_version_is_snapshot(const char *text);

#endif
