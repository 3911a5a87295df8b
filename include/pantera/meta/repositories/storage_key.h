/* SPDX-License-Identifier: Apache-2.0 */
/* The order in which the cluster has first seen the keys of the storage `default`. That key has two sources,
 * the API and each node's meta.storage, and a node may restart with outdated settings at any time. So only
 * the newest key may come from the settings. Saving a key through the API always makes it the newest.
 * Ops: storage.offer_key {credentials} → {is_newest}: a node has these credentials in its settings. */
#ifndef PANTERA_META_STORAGE_KEY_H
#define PANTERA_META_STORAGE_KEY_H

#include "pantera/meta.h"

#define DEFAULT_STORAGE "default"
#define STORAGE_KEY_AAD "storage_key"

#endif
