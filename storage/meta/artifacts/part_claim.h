/* SPDX-License-Identifier: Apache-2.0 */
/* Knows which parts of images an unfinished push relies on (docs/adr/0032-deleting-an-image.md).
 *
 * A push claims each layer that it uploads, mounts or finds, and each manifest that it sends or finds by
 * digest. The new manifest that names such a part ends one claim. Any other claim expires after a day. A
 * claim never prevents a deletion. It only keeps the deleted part restorable, so a claim too many costs
 * space for a day, but no quota. */
#ifndef STORAGE_META_PART_CLAIM_H
#define STORAGE_META_PART_CLAIM_H

#include "storage/meta/sql.h"

#define PART_CLAIM_MS (24ll * 3600 * 1000)

/* Applies the argument `claims` of a commit: {path: 1 to add a claim, or -1 to end one}, or NULL. */
void part_claims_apply(struct txn *t, int64_t repo_id, const json_t *claims);
/* True if a push has claimed this part, or a manifest of the same image, which may need the part. */
bool part_is_claimed(struct txn *t, int64_t repo_id, const char *path);
void part_claims_drop(struct txn *t, int64_t repo_id, const char *path);

#endif
