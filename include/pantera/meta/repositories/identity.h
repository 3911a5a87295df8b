/* SPDX-License-Identifier: Apache-2.0 */
/* Tells which package and version a user has named, for everything that changes a hosted repository.
 * Rule:    two spellings are the same only if a repository cannot store them side by side. Repeating a
 *          command therefore never reaches a neighbor, such as Helm's 1.0.0+42 after 1.0.0+41.
 * Not:     blocks, searches and pages, which match loosely on purpose (version_is).
 * Threads: any. The functions are pure, and take any text. */
#ifndef PANTERA_META_IDENTITY_H
#define PANTERA_META_IDENTITY_H

#include <stdbool.h>

#include "pantera/base/arena.h"

/* The format's normal form of a version, or else the text itself. */
const char *version_key(struct arena *a, const char *type, const char *version);
bool version_is_same(struct arena *a, const char *type, const char *version, const char *other);
bool package_is_same(struct arena *a, const char *type, const char *name, const char *other);
/* Matches a shell pattern, such as "com.acme:*", against a package's title (package_title). */
bool package_matches(struct arena *a, const char *type, const char *pattern, const char *title);

#endif
