/* SPDX-License-Identifier: Apache-2.0 */
/* The version of a cluster, which is the number of its last migration (ADR 0020).
 * What:    a constant for each release, such as V0_5, called its mark. Tables of keys, formats and operations
 *          use the marks to say which release has introduced a row. `struct version_need` finds the lowest
 *          cluster version that supports everything in a write.
 * Not:     refusing that write (cluster/upgrade.c).
 * Threads: any. */
#ifndef PANTERA_RELEASE_H
#define PANTERA_RELEASE_H

#include "pantera/base/err.h"

/* The value of a mark is the schema of its release. */
enum {
#define RELEASE(mark, name, schema) mark = (schema),
#include "pantera/base/releases.def"
#undef RELEASE
};

/* The *floor* is the schema of the previous release, which is the oldest one that this program serves on. It
 * migrates older data up to the floor first, and refuses peers that do not know the floor. */
enum { SCHEMA_FLOOR = V0_8 };

/* The oldest release that runs on this schema, such as "0.3.0". NULL: it is newer than this program. */
const char *release_for_schema(int schema);

#endif
