/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the members of campaigns until someone removes them.
 * A block, a verdict and a report each store only their latest label. Operations copy a label before
 * they replace it or let it expire, and readers select from the view campaign_member, which has both. */
#ifndef STORAGE_META_CAMPAIGN_H
#define STORAGE_META_CAMPAIGN_H

#include "pantera/meta/policy/block.h"

void campaign_labels_keep(struct txn *t, const struct block_subject *subject);
/* Deletes the copies of one source's labels. The sources are "block", "verdict" and "report". */
void campaign_labels_forget(struct txn *t, const struct block_subject *subject, const char *source);

/* These return the sorted names of a block's campaigns, as an array in the arena. */
json_t *block_campaigns(struct txn *t, struct arena *a, int64_t block_id);
json_t *block_campaigns_read(struct meta_reader *r, struct arena *a, int64_t block_id);
/* Adds a user's block to the campaigns in `names`. It fails with BAD_REQUEST if a name is invalid. */
enum err block_campaigns_add(struct txn *t, int64_t block_id, const struct block_subject *subject,
                             const json_t *names, struct why *why);
void block_campaigns_clear(struct txn *t, int64_t block_id, const struct block_subject *subject);

#endif
