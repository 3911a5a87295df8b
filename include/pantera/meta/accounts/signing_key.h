/* SPDX-License-Identifier: Apache-2.0 */
/* Rows of `signing_key`, the key pairs for tokens. `private_sealed` is
 * sealed with the cluster key. Threads: the reader's. Strings are the
 * arena's.
 *
 * Operation system.bootstrap: admin, password (argon2id), signing_key {kid, private (sealed),
 * public}, storage (JSON of the alias `default`), prefixes? → {founded}: false if there was a
 * key already and nothing was changed.
 * Operation signing_key.replace {signing_key, end_tokens: also deletes the old keys, which ends all
 * tokens}. */
#ifndef PANTERA_META_SIGNING_KEY_H
#define PANTERA_META_SIGNING_KEY_H

#include "pantera/meta.h"

struct signing_key {
    const char *kid, *private_sealed, *public_pem;
    bool active;
};

const char *signing_key_aad(struct arena *a, const char *kid); /* for seal and unseal of `private` */
bool signing_key_exists(struct meta_reader *r);
void signing_key_list(struct meta_reader *r, struct arena *a, struct signing_key **ret, unsigned *ret_count);

#endif
