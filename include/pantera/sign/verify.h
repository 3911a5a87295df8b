/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies that an upstream has signed its index, before Pantera signs what the index says.
 * What:     OpenPGP version 4 with RSA or Ed25519, and SHA-256, SHA-384 or SHA-512. One good signature is
 *           enough. `keys` has one or more armored public key blocks. The functions rsa_* verify plain
 *           signatures (PKCS #1 v1.5) instead, and their `keys` are in PEM.
 * Not here: expiry and revocation. The operator replaces a key that is no longer to be trusted.
 * Threads:  any; pure. Upstream's bytes belong in the sandbox. */
#ifndef PANTERA_SIGN_VERIFY_H
#define PANTERA_SIGN_VERIFY_H

#include <stdbool.h>
#include <stddef.h>

#include "pantera/base/digest.h"
#include "pantera/base/err.h"

enum err openpgp_keys_check(const char *keys, struct why *why); /* BAD_REQUEST: none is usable */

/* These return UPSTREAM, with a reason that begins with "it". `signatures` is armored or binary. */
enum err openpgp_verify_detached(const char *keys, const char *data, size_t size, const char *signatures,
                                 size_t signatures_size, struct why *why);
bool openpgp_is_clearsigned(const char *data);
/* `data` is NUL-terminated, and openpgp_is_clearsigned is true for it. */
enum err openpgp_verify_clearsigned(const char *keys, const char *data, size_t size, struct why *why);

enum err rsa_keys_check(const char *keys, struct why *why); /* BAD_REQUEST: none is usable */
/* True if one of the keys has signed the digest, whose only kind is SHA-1, SHA-256 or SHA-512. */
bool rsa_verify(const char *keys, const struct digest_values *digest, const void *signature, size_t size);

#endif
