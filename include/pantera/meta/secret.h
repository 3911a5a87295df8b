/* SPDX-License-Identifier: Apache-2.0 */
/* Secrets inside JSON configurations (aliases, repositories).
 * What:    finds the secret members, encrypts ("seals") them for storage, decrypts them for use,
 *          and masks them in answers.
 * Not:     cryptography (digest.h).
 * Place:   `aad` names the row ("storage_alias:<store>", "repository:<id>"), so that a sealed text
 *          that is copied to another row cannot be opened.
 * Threads: any. */
#ifndef PANTERA_META_SECRET_H
#define PANTERA_META_SECRET_H

#include <jansson.h>

#include "pantera/base/arena.h"
#include "pantera/base/digest.h"
#include "pantera/base/err.h"

/* True if a string member of that name is a secret. */
bool secret_key(const char *name);
/* The masked form that clients see: "ab***yz", or "***" for secrets of at most six characters. */
const char *secret_mask(struct arena *a, const char *clear);

/* Seals every secret in `config`. `old`: the previous configuration, sealed, or NULL. If a
 * client sends back the masked form of the old value at the same place (in arrays: with the same
 * "url"), the old value stays. BAD_REQUEST if its address (url, host, endpoint, issuer, realm,
 * bucket) has changed. So to keep a secret, pass its mask, never its clear text. */
enum err secrets_seal(struct arena *a, const struct seal_key *key, const char *aad, json_t *config,
                      const json_t *old, struct why *why);
enum err secrets_unseal(struct arena *a, const struct seal_key *key, const char *aad, json_t *config,
                        struct why *why);
/* True if `sealed`, which may be NULL, holds the text `clear`. */
bool secret_equals(struct arena *a, const struct seal_key *key, const char *aad, const char *sealed,
                   const char *clear);
/* Seals a text, or every secret in `config`, again with the first key. What cannot be opened stays. */
const char *secret_reseal(struct arena *a, const struct seal_key *key, const char *aad, const char *sealed);
void secrets_reseal(struct arena *a, const struct seal_key *key, const char *aad, json_t *config);
/* Replaces every sealed secret by its masked form. One that cannot be opened becomes "***". */
void secrets_mask(struct arena *a, const struct seal_key *key, const char *aad, json_t *config);

#endif
