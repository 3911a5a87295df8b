/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the cluster what this node's reads and writes have found out about objects (docs/adr/0040).
 * What:    the stores' struct blob_ledger. A *note* waits in this process, where it counts at once, until an
 *          operation has stored it. So no download waits for the leader, or fails without one.
 * Not:     verifying (storage/blob), and repairing (src/jobs).
 * Threads: the loop of the given worker. */
#ifndef PANTERA_REGISTRY_LEDGER_H
#define PANTERA_REGISTRY_LEDGER_H

#include "pantera/blob.h"
#include "pantera/worker.h"

extern const struct blob_ledger registry_ledger; /* Its argument is the store's worker. */

/* True if the object is known to be missing or damaged, so that an upload of its bytes must replace it. */
bool object_is_bad(struct worker *w, const char *key);

/* Stores the waiting notes, and calls `done` later. After an error, they keep waiting. `done` may be NULL. */
void ledger_flush(struct worker *w, void (*done)(void *arg), void *arg);

#endif
