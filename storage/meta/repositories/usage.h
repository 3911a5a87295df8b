/* SPDX-License-Identifier: Apache-2.0 */
/* The writes of pantera/meta/repositories/usage.h, for the operations in dashboard.c. */
#ifndef STORAGE_META_USAGE_H
#define STORAGE_META_USAGE_H

#include "storage/meta/ops.h"

/* Stores the members `repositories` and `disk` of dashboard.flush. */
void usage_store(struct txn *t, int64_t node, const json_t *args);
void usage_drop(struct txn *t, int64_t repo_id);

#endif
