/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the Raft log of a stopped single node, in which every stored entry counts as committed.
 * Not:     applying the entries (pantera/meta/replay.h).
 * Threads: any that may block. */
#ifndef PANTERA_CLUSTER_STORED_LOG_H
#define PANTERA_CLUSTER_STORED_LOG_H

#include "pantera/meta/replay.h"

typedef enum err stored_entry_fn(const struct log_entry *entry, void *arg, struct why *why);

/* Calls `visit` for each change after *at, and advances *at. OK: *at is the node's last change. Fails if the
 * log is missing or damaged, if it does not continue *at, or if `visit` fails. As at a start, libraft closes
 * the log's open segments. */
MUST_USE enum err stored_log_follow(const char *data_dir, struct meta_history *at, stored_entry_fn *visit,
                                    void *arg, struct why *why);

#endif
