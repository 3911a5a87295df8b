/* SPDX-License-Identifier: Apache-2.0 */
/* The version of a cluster, which is the number of its last migration (ADR 0020).
 * Threads: any. */
#ifndef PANTERA_RELEASE_H
#define PANTERA_RELEASE_H

/* The *floor* is the schema of the previous release, which is the oldest one that this program serves on. It
 * migrates older data up to the floor first, and rejects peers that do not know the floor. */
enum { SCHEMA_FLOOR = 78 };

/* The oldest release that runs on this schema, such as "0.3.0". NULL: it is newer than this program. */
const char *release_for_schema(int schema);

#endif
