/* SPDX-License-Identifier: Apache-2.0 */
/* The order in which the cluster has first seen the keys of the storage `default`. That key has two sources,
 * the API and each node's meta.storage, and a node may restart with outdated settings at any time. So a key
 * from the settings must be newer than the key in use. Saving a key through the API makes it the newest.
 * Ops: storage.offer_key {credentials} → {is_outdated}: a node has these credentials in its settings. It
 *      then saves them with alias.put {from_settings: true}. */
#ifndef PANTERA_META_STORAGE_KEY_H
#define PANTERA_META_STORAGE_KEY_H

#include "pantera/meta.h"

#define DEFAULT_STORAGE "default"
#define STORAGE_KEY_AAD "storage_key"

#endif
