/* SPDX-License-Identifier: Apache-2.0 */
/* Finds damage in a replica (ADR 0021).
 * What:    digests of rows, which members compare, and SQLite's own check of a file.
 * Not:     who is right, and the repair (cluster/compare.c, cluster/damage.c).
 * Threads: that of the reader; inspections block. */
#ifndef PANTERA_META_SCRUB_H
#define PANTERA_META_SCRUB_H

#include "pantera/meta.h"

/* The tables of a round, from 0 on; NULL after the last one. The urgent ones decide who may have what. */
const char *scrub_table(bool urgent, size_t i);
bool scrub_has_table(struct meta_reader *r, const char *table); /* a name from scrub_table */

struct scrub_digest {
    uint64_t digest;
    unsigned rows;
    const char *last; /* the key behind which the table goes on, in the arena; NULL: it ends here */
};
/* Digests the next few rows behind the key `after` (NULL: the first rows), as they are in the file. A table
 * that the schema lacks has no rows. */
struct scrub_digest scrub_rows(struct meta_reader *r, struct arena *a, const char *table, const char *after);

/* Reads every page and every index. Asks `goes_on` now and then.
 * DIGEST_MISMATCH: the file is damaged. CANCELED: the check did not get to its end. */
enum err meta_inspect(struct meta_reader *r, bool (*goes_on)(void *arg), void *arg, struct why *why);
/* The same for a replica in use. The WAL grows meanwhile, so this also gives way to copies and to a long
 * WAL. */
enum err meta_inspect_replica(const char *dir, bool (*goes_on)(void *arg), void *arg, struct why *why);

/* If any thread meets a page of a replica that it cannot read, it calls `handler`, which must not return.
 * Without a handler the process ends. Call this before the replica is opened. */
void meta_on_damage(void (*handler)(const char *dir));
/* The sentence that tells the operator what to do about a damaged database. Call the setter before
 * other threads start. Any thread may call `advice`. */
void meta_set_damage_advice(const char *(*advice)(void));
const char *meta_damage_advice(void);

#endif
