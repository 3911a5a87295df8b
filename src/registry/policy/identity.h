/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the index what a proxy's file is, and makes the cached copy agree with it. */
#ifndef REGISTRY_IDENTITY_H
#define REGISTRY_IDENTITY_H

#include "pantera/registry/document.h"
#include "src/registry/internal.h"

/* Looks the file up with want->locate. If the file is cached, its row then has the index's date. With
 * want->named_by_index the row also has the index's package and version, or the copy is gone because its
 * bytes differ. NOT_FOUND: no index names the file. `done` runs once, maybe inside the call, and borrows
 * `facts`. */
typedef void identity_cb(enum err e, const struct why *why, const struct file_facts *facts, void *arg);
void identity_learn(struct worker *w, const struct repo *proxy, const struct file_want *want,
                    identity_cb *done, void *arg);

/* True if identity_learn has compared this copy with an index that is still current. */
bool identity_confirmed(const struct repo *proxy, const struct warm_entry *entry);

#endif
