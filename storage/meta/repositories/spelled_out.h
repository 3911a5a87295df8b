/* SPDX-License-Identifier: Apache-2.0 */
/* What operations on repositories must do until migration 80 has finished (spelled_out.c). */
#ifndef STORAGE_META_SPELLED_OUT_H
#define STORAGE_META_SPELLED_OUT_H

#include "pantera/meta.h"

struct txn;

/* Call it when retention rules change, after the repository has got its row in `retention`. */
void spelled_out_note_rules(struct txn *t, int64_t repo_id, const json_t *old_rules, const json_t *rules);
/* CONFLICT: restoring this deleted repository now could change what its settings mean. */
enum err spelled_out_restore_check(struct txn *t, int64_t repo_id, struct why *why);

#endif
