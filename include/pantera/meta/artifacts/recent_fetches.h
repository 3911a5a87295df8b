/* SPDX-License-Identifier: Apache-2.0 */
/* The paths that proxies have recently fetched, on any node, as this node's replica sees them.
 * What:    a queue of hints. It loses its oldest paths when it is full, and a path's row may be gone again.
 * Threads: any. */
#ifndef PANTERA_META_RECENT_FETCHES_H
#define PANTERA_META_RECENT_FETCHES_H

#include <stdbool.h>
#include <stdint.h>

#include "pantera/base/arena.h"

void recent_fetches_watch(bool is_watched); /* The queue is empty while nobody watches it. */
void recent_fetch_note(int64_t repo_id, const char *path);
void recent_fetches_commit(void);    /* Readers can now see the rows of all noted paths. */
uint64_t recent_fetches_total(void); /* how many paths have ever entered the queue */
/* Takes the oldest committed path from the queue. Returns NULL if no committed path is waiting. */
const char *recent_fetch_take(struct arena *a, int64_t *ret_repo_id);

#endif
