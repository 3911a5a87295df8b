/* SPDX-License-Identifier: Apache-2.0 */
/* Looks a proxy's file up in upstream's index, to get its package, version, date and digest. A cached copy
 * that disagrees with the index is corrected or deleted. */
#ifndef REGISTRY_IDENTITY_H
#define REGISTRY_IDENTITY_H

#include "pantera/registry/document.h"
#include "src/registry/internal.h"

/* Looks the file up with want->locate. If the file is cached, its row then has identity_date, and with
 * want->named_by_index the index's package and version; or the copy is gone because its bytes differ.
 * NOT_FOUND: no index names the file. `done` runs once, maybe inside the call, and borrows
 * `facts`. */
typedef void identity_cb(enum err e, const struct why *why, const struct file_facts *facts, void *arg);
void identity_learn(struct worker *w, const struct repo *proxy, const struct file_want *want, uint64_t caller,
                    identity_cb *done, void *arg);

/* True if identity_learn has compared this copy with an index that is still current. */
bool identity_confirmed(const struct repo *proxy, const struct warm_entry *entry);
/* True if the stored index has changed since the copy was fetched or compared. */
bool identity_index_is_newer(struct registry *r, const struct warm_entry *copy, const struct document *index);
/* The release date of a copy whose bytes the index lists. Tools rewrite the dates of unchanged files, so the
 * earlier date counts, unless only the index can tell what the file is. */
int64_t identity_date(bool named_by_index, int64_t listed_ms, int64_t stored_ms);

#endif
