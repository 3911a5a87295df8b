/* SPDX-License-Identifier: Apache-2.0 */
/* src/sign/openpgp.h: OpenPGP version 4 (RFC 4880) for RSA keys: packets, certificates, signatures.
 * Pure functions; any thread. */
#ifndef SIGN_OPENPGP_H
#define SIGN_OPENPGP_H

#include <openssl/evp.h>

#include "pantera/base/buf.h"

enum { FINGERPRINT = 20, RSA_BITS = 3072, RSA_BITS_LEAST = 2048 };

enum openpgp_tag {
    TAG_SIGNATURE = 2,
    TAG_SECRET_KEY = 5,
    TAG_PUBLIC_KEY = 6,
    TAG_SECRET_SUBKEY = 7,
    TAG_USER_ID = 13,
    TAG_PUBLIC_SUBKEY = 14
};
enum openpgp_signature { SIGNATURE_BINARY = 0, SIGNATURE_TEXT = 1, SIGNATURE_CERTIFICATION = 0x13 };

/* A key that signs, with the certificate that clients get. */
struct openpgp_key {
    EVP_PKEY *rsa;
    unsigned char id[FINGERPRINT];     /* of the certificate's primary key: what people compare */
    unsigned char issuer[FINGERPRINT]; /* of the key that signs: `id`, or a subkey's */
    struct buf certificate;            /* packets, not armoured */
};
void openpgp_key_release(struct openpgp_key *k);

/* Makes the certificate of `rsa`, which it takes also on failure. `created_s` is part of the
 * fingerprint. */
enum err openpgp_certify(EVP_PKEY *rsa, const char *user_id, int64_t created_s, struct openpgp_key *ret,
                         struct why *why);
/* Reads a private key: armoured (with its certificate), or in PEM (which gets a new certificate).
 * `passphrase` may be NULL. BAD_REQUEST says what is wrong with it. */
enum err openpgp_import(const char *text, const char *passphrase, const char *user_id, int64_t created_s,
                        struct openpgp_key *ret, struct why *why);

/* Appends a signature packet over `data`. For SIGNATURE_TEXT, `data` must be canonical
 * (openpgp_canonical). */
enum err openpgp_sign(EVP_PKEY *rsa, const unsigned char issuer[FINGERPRINT], enum openpgp_signature type,
                      const void *data, size_t size, int64_t now_s, struct buf *ret);
/* Appends the text as signatures of text see it (§7.1): lines end in CRLF, without blanks at the
 * end; the last line end does not count. */
void openpgp_canonical(const char *text, size_t size, struct buf *ret);
/* `kind`: "PUBLIC KEY BLOCK", "SIGNATURE". */
void openpgp_armor(const char *kind, const void *data, size_t size, struct buf *ret);

/* For this folder: */
void openpgp_packet(enum openpgp_tag tag, const void *body, size_t size, struct buf *ret);
void openpgp_fingerprint(const void *key_body, size_t size, unsigned char ret[FINGERPRINT]);
void add_u16(struct buf *b, size_t n); /* big endian */
void add_u32(struct buf *b, size_t n);

#endif
