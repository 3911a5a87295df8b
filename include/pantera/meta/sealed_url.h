/* SPDX-License-Identifier: Apache-2.0 */
/* The keys that open the stored URLs of remotes, presets and webhooks (storage/meta/sealed_url.h).
 * Threads: any. */
#ifndef PANTERA_META_SEALED_URL_H
#define PANTERA_META_SEALED_URL_H

#include "pantera/base/digest.h"

/* Lets all readers of this process open URLs with `keys`, a list, from now on. Copies the keys. */
void url_keys_add(const struct seal_key *keys);

#endif
