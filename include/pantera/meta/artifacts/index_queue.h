/* SPDX-License-Identifier: Apache-2.0 */
/* Packages that have changed since the indexes of their repository were
 * written last (suite.h).
 * Ops:     items of artifact.commit: "queue" {path: the package}: it has changed. "indexed" {path,
 *            serial}: the indexes contain its change `serial`. "queue_all" {path, suffix}: as "queue" for
 *            each package that has a file at path + package + suffix; "indexed" adds those that did not fit.
 * Threads: the reader's. */
#ifndef PANTERA_META_INDEX_QUEUE_H
#define PANTERA_META_INDEX_QUEUE_H

#include "pantera/meta.h"

struct index_queue_row {
    const char *package; /* the arena's */
    int64_t serial;
};
/* The packages that have waited longest, at most `limit`. */
unsigned index_queue_list(struct meta_reader *r, struct arena *a, int64_t repo_id, unsigned limit,
                          struct index_queue_row *ret);
/* The serial number of a package's last change; 0: the indexes are current. */
int64_t index_queue_serial(struct meta_reader *r, int64_t repo_id, const char *package);
/* True if the indexes contain the change `serial`. */
bool index_queue_done(struct meta_reader *r, int64_t repo_id, const char *package, int64_t serial);
/* The first repository with such packages whose id is greater than `after`. False: there is none. */
struct index_queue_repo {
    int64_t id, serial; /* of the package that has waited longest */
    const char *name;   /* the arena's */
};
bool index_queue_next(struct meta_reader *r, struct arena *a, int64_t after, struct index_queue_repo *ret);

#endif
