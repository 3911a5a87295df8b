/* SPDX-License-Identifier: Apache-2.0 */
/* A private copy of the configuration, on which the leader's operations can be tried. It takes no lock of the
 * writer, and cannot change the replica.
 * Preview: the draft of a caller who may only read. No repository is hidden from its operations. It has a
 *          random key, so it can neither open stored secrets nor compare them with a guess.
 * Threads: one at a time. */
#ifndef PANTERA_META_DRAFT_H
#define PANTERA_META_DRAFT_H

#include <jansson.h>

#include "pantera/base/digest.h"
#include "pantera/meta.h"

struct meta_draft;

/* Blocks while it copies. NULL: `why` has the reason. */
struct meta_draft *meta_draft_open(const char *dir, bool is_preview, struct why *why);
void meta_draft_close(struct meta_draft *draft);                 /* NULL is allowed */
struct meta_reader *meta_draft_reader(struct meta_draft *draft); /* sees the draft's changes */
bool meta_draft_is_preview(const struct meta_draft *draft);

/* Operations run between begin and end. After an error, end without keeping their changes.
 * UNAVAILABLE: an upgrade has migrated the replica, so the draft lacks tables and can only be closed. */
enum err meta_draft_begin(struct meta_draft *draft, struct why *why);
void meta_draft_end(struct meta_draft *draft, bool keeps_changes);
/* Only for operations on objects of the configuration. The caller owns *ret_result, also after an error. */
enum err meta_draft_run(struct meta_draft *draft, const char *op, const json_t *args,
                        const struct seal_key *key, json_t **ret_result, struct why *why);

#endif
