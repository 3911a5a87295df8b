/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of artifact.cache that upstream.c and site.c share. */
#ifndef META_COPIES_H
#define META_COPIES_H

#include "pantera/meta/policy/cooldown.h"
#include "storage/meta/ops.h"

/* upstream.c */
const char *copy_digest(struct txn *t, int64_t repo_id, const char *path); /* in hex; NULL: no copy */
void copy_duplicate(struct txn *t, int64_t repo_id, const char *from, const char *to);

/* site.c. Call the first before the copy is replaced, and the second when its row is written. */
struct site_change;
const struct site_change *site_change_begin(struct txn *t, const json_t *args); /* NULL: not of a site */
void site_change_end(struct txn *t, const json_t *args, const struct site_change *change);

/* ../policy/cooldown.c. A deleted repository has no cooldown. */
struct cooldown_rule cooldown_rule_of(struct txn *t, int64_t repo_id);

#endif
