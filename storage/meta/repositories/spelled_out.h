/* SPDX-License-Identifier: Apache-2.0 */
/* What operations on repositories must do until migration 80 has finished (spelled_out.c). */
#ifndef STORAGE_META_SPELLED_OUT_H
#define STORAGE_META_SPELLED_OUT_H

#include "pantera/meta.h"

struct retention;
struct txn;

/* A copy of unsaved rules, with the keys that will be in effect once they are saved. It belongs to the arena.
 * Only repo_id (0 for a new repository) and type are read from `t`. */
json_t *spelled_out_draft(struct meta_reader *r, struct arena *a, const struct retention *t,
                          const json_t *draft);
/* The end of a sentence that advises adding one of the new keys. It is "" once they are accepted. */
const char *spelled_out_key_condition(struct meta_reader *r);
/* Appends a warning for each unsaved rule of t->given that a leader with 0.8.0 would let delete more. */
void spelled_out_warn(struct meta_reader *r, struct arena *a, const struct retention *t, json_t *warnings);
/* Call it when retention rules change, after the repository has got its row in `retention`. */
void spelled_out_note_rules(struct txn *t, int64_t repo_id, const json_t *old_rules, const json_t *rules);
/* CONFLICT: restoring this deleted repository now could change what its settings mean. */
enum err spelled_out_restore_check(struct txn *t, int64_t repo_id, struct why *why);
/* True if a rewrite is about to make the daily run of this repository wait for a day. */
bool spelled_out_wait_is_pending(struct meta_reader *r, int64_t repo_id);

#endif
