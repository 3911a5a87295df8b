/* SPDX-License-Identifier: Apache-2.0 */
/* How alias.put adds to the history of keys (pantera/meta/repositories/storage_key.h). */
#ifndef STORAGE_META_STORAGE_KEY_H
#define STORAGE_META_STORAGE_KEY_H

#include "pantera/meta/repositories/storage_key.h"

/* Both configurations are sealed, and `before` may be NULL. Does nothing for other stores than "default". */
void storage_key_replaced(struct txn *t, const char *store, const json_t *before, const json_t *after,
                          bool is_from_settings);

#endif
