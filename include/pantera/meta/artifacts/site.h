/* SPDX-License-Identifier: Apache-2.0 */
/* How the copies of a download site belong together.
 * Companions: a file, its checksums and its signatures. New bytes of one outdate the others.
 * Editions:   the contents that one path has had. A copy is always upstream's latest edition. If the proxy
 *             has a cooldown, artifact.cache keeps the former ones as hidden copies, for as long as clients
 *             may get them. Companions that change together get the same date, so they leave the cooldown
 *             together.
 * Threads:    the reader's. */
#ifndef PANTERA_META_SITE_H
#define PANTERA_META_SITE_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"

enum { EDITION_DIGITS = 32 }; /* An edition's version is the beginning of its SHA-256 in hex. */

/* The file that a checksum or a signature describes, also the checksum of a signature. Otherwise `path`. */
const char *site_described_file(struct arena *a, const char *type, const char *path);
/* The paths of the cached companions of `path`. The list ends with NULL. */
const char **site_companions(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *type,
                             const char *path);
/* The paths of the former editions of `path`, the last replaced one first. Some may have been evicted. The
 * list ends with NULL. */
const char **site_former_editions(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path);
/* `copy` is the path of an edition of the checksum or signature `path`. Returns the path of the edition of
 * its file that arrived with it. NULL: that is not known, or `path` describes no file. */
const char *site_described_edition(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *type,
                                   const char *path, const char *copy);

#endif
