/* SPDX-License-Identifier: Apache-2.0 */
/* src/sign/openpgp.c: writes OpenPGP packets: certificates and signatures. libcrypto does the
 * cryptography. The numbers of sections are those of RFC 4880. */
#include "src/sign/openpgp.h"

#include <openssl/core_names.h>
#include <openssl/rsa.h>
#include <string.h>

enum { ALGORITHM_RSA = 1, HASH_SHA512 = 10 };
enum {
    SUB_CREATED = 2,
    SUB_ISSUER = 16,
    SUB_HASHES = 21,
    SUB_FLAGS = 27,
    SUB_FEATURES = 30,
    SUB_FINGERPRINT = 33
};
#define SIGNATURE_MOST 8192 /* bytes of one packet; 1 KiB is enough for 4,096 bits */

void add_u16(struct buf *b, size_t n)
{
    buf_u8(b, (uint8_t)(n >> 8));
    buf_u8(b, (uint8_t)n);
}

void add_u32(struct buf *b, size_t n)
{
    add_u16(b, n >> 16);
    add_u16(b, n);
}

/* §3.2: the number of bits, then the number without leading zeros. */
static void add_number(struct buf *b, const unsigned char *n, size_t size)
{
    while (size && !*n)
        n++, size--;
    size_t bits = size * 8;
    for (unsigned top = size ? *n : 0x80; !(top & 0x80); top <<= 1)
        bits--;
    add_u16(b, bits);
    (void)buf_add(b, n, size);
}

void openpgp_packet(enum openpgp_tag tag, const void *body, size_t size, struct buf *ret)
{
    buf_u8(ret, (uint8_t)(0xc0 | tag)); /* §4.2.2: the new format, with a length of five bytes */
    buf_u8(ret, 0xff);
    add_u32(ret, size);
    (void)buf_add(ret, body, size);
}

/* What a fingerprint and a certification cover (§5.2.4, §12.2). */
static void add_hashed_key(struct buf *b, const void *key_body, size_t size)
{
    buf_u8(b, 0x99);
    add_u16(b, size);
    (void)buf_add(b, key_body, size);
}

void openpgp_fingerprint(const void *key_body, size_t size, unsigned char ret[FINGERPRINT])
{
    struct buf b;

    buf_init(&b, size + 3);
    add_hashed_key(&b, key_body, size);
    check(!buf_err(&b) && EVP_Digest(b.data, b.length, ret, NULL, EVP_sha1(), NULL) == 1);
    buf_free(&b);
}

/* --- signatures --- */

/* §5.2.3.1: length, type, data */
static void add_sub(struct buf *b, unsigned type, const void *data, size_t size)
{
    buf_u8(b, (uint8_t)(size + 1));
    buf_u8(b, (uint8_t)type);
    (void)buf_add(b, data, size);
}

/* The part of a version 4 signature that is signed itself (§5.2.3). */
static void add_signed_part(struct buf *b, enum openpgp_signature type, const unsigned char *issuer,
                            int64_t now_s)
{
    unsigned char time[4] = { (unsigned char)(now_s >> 24), (unsigned char)(now_s >> 16),
                              (unsigned char)(now_s >> 8), (unsigned char)now_s };
    unsigned char fingerprint[1 + FINGERPRINT] = { 4 }; /* the key's version comes first */
    struct buf subs;

    buf_init(&subs, 256);
    memcpy(fingerprint + 1, issuer, FINGERPRINT);
    add_sub(&subs, SUB_CREATED, time, sizeof time);
    add_sub(&subs, SUB_FINGERPRINT, fingerprint, sizeof fingerprint);
    if (type == SIGNATURE_CERTIFICATION) {
        add_sub(&subs, SUB_FLAGS, "\x03", 1);      /* certifies and signs */
        add_sub(&subs, SUB_HASHES, "\x0a\x08", 2); /* SHA-512, SHA-256 */
        add_sub(&subs, SUB_FEATURES, "\x01", 1);
    }
    (void)buf_add(b, (const char[]){ 4, (char)type, ALGORITHM_RSA, HASH_SHA512 }, 4);
    add_u16(b, subs.length);
    (void)buf_add(b, subs.data, subs.length);
    buf_free(&subs);
}

static bool digest_of(const void *data, size_t size, const struct buf *signed_part, unsigned char ret[64])
{
    struct buf trailer; /* §5.2.4 */
    EVP_MD_CTX *c = EVP_MD_CTX_new();

    buf_init(&trailer, 6);
    (void)buf_add(&trailer, "\x04\xff", 2);
    add_u32(&trailer, signed_part->length);
    bool good = c && EVP_DigestInit_ex(c, EVP_sha512(), NULL) == 1 && EVP_DigestUpdate(c, data, size) == 1 &&
                EVP_DigestUpdate(c, signed_part->data, signed_part->length) == 1 &&
                EVP_DigestUpdate(c, trailer.data, trailer.length) == 1 &&
                EVP_DigestFinal_ex(c, ret, NULL) == 1;
    EVP_MD_CTX_free(c);
    buf_free(&trailer);
    return good;
}

static bool rsa_sign(EVP_PKEY *rsa, const unsigned char digest[64], unsigned char *ret, size_t *size)
{
    EVP_PKEY_CTX *c = EVP_PKEY_CTX_new(rsa, NULL);
    bool good = c && EVP_PKEY_sign_init(c) == 1 && EVP_PKEY_CTX_set_rsa_padding(c, RSA_PKCS1_PADDING) == 1 &&
                EVP_PKEY_CTX_set_signature_md(c, EVP_sha512()) == 1 &&
                EVP_PKEY_sign(c, ret, size, digest, 64) == 1;

    EVP_PKEY_CTX_free(c);
    return good;
}

enum err openpgp_sign(EVP_PKEY *rsa, const unsigned char issuer[FINGERPRINT], enum openpgp_signature type,
                      const void *data, size_t size, int64_t now_s, struct buf *ret)
{
    unsigned char digest[64], number[2048];
    size_t number_size = sizeof number;
    struct buf b, subs;

    buf_init(&b, SIGNATURE_MOST);
    buf_init(&subs, 16);
    add_signed_part(&b, type, issuer, now_s);
    if (!digest_of(data, size, &b, digest) || !rsa_sign(rsa, digest, number, &number_size)) {
        buf_free(&b);
        return ERR_INTERNAL;
    }
    add_sub(&subs, SUB_ISSUER, issuer + FINGERPRINT - 8, 8); /* for clients that ignore the fingerprint */
    add_u16(&b, subs.length);
    (void)buf_add(&b, subs.data, subs.length);
    (void)buf_add(&b, digest, 2);
    add_number(&b, number, number_size);
    check(!buf_err(&b));
    openpgp_packet(TAG_SIGNATURE, b.data, b.length, ret);
    buf_free(&subs);
    buf_free(&b);
    return buf_err(ret);
}

void openpgp_canonical(const char *text, size_t size, struct buf *ret)
{
    const char *end = text + size, *line = text;

    if (size && end[-1] == '\n')
        end--;
    while (line <= end) {
        const char *feed = memchr(line, '\n', (size_t)(end - line)), *next = feed ? feed : end;
        size_t length = (size_t)(next - line);
        while (length && (line[length - 1] == ' ' || line[length - 1] == '\t' || line[length - 1] == '\r'))
            length--;
        if (line != text)
            (void)buf_puts(ret, "\r\n");
        (void)buf_add(ret, line, length);
        line = next + 1;
    }
}

/* --- certificates --- */

void openpgp_key_release(struct openpgp_key *k)
{
    EVP_PKEY_free(k->rsa);
    buf_free(&k->certificate);
}

static bool add_rsa_number(struct buf *b, EVP_PKEY *rsa, const char *name)
{
    unsigned char bytes[2048];
    BIGNUM *n = NULL;
    bool good = EVP_PKEY_get_bn_param(rsa, name, &n) == 1 && BN_num_bytes(n) <= (int)sizeof bytes;

    if (good)
        add_number(b, bytes, (size_t)BN_bn2bin(n, bytes));
    BN_free(n);
    return good;
}

/* A certificate: public key, user id, and the key's own signature that both belong together. */
enum err openpgp_certify(EVP_PKEY *rsa, const char *user_id, int64_t created_s, struct openpgp_key *ret,
                         struct why *why)
{
    size_t name_size = strlen(user_id);
    struct buf key, both;
    enum err e = OK;

    *ret = (struct openpgp_key){ .rsa = rsa };
    buf_init(&ret->certificate, 16384);
    buf_init(&key, 8192);
    buf_init(&both, 16384);
    buf_u8(&key, 4); /* §5.5.2 */
    add_u32(&key, (size_t)created_s);
    buf_u8(&key, ALGORITHM_RSA);
    if (!add_rsa_number(&key, rsa, OSSL_PKEY_PARAM_RSA_N) ||
        !add_rsa_number(&key, rsa, OSSL_PKEY_PARAM_RSA_E))
        e = fail(why, ERR_BAD_REQUEST, "the RSA key is too large");
    if (!e) {
        openpgp_fingerprint(key.data, key.length, ret->id);
        memcpy(ret->issuer, ret->id, FINGERPRINT);
        add_hashed_key(&both, key.data, key.length);
        buf_u8(&both, 0xb4);
        add_u32(&both, name_size);
        (void)buf_add(&both, user_id, name_size);
        openpgp_packet(TAG_PUBLIC_KEY, key.data, key.length, &ret->certificate);
        openpgp_packet(TAG_USER_ID, user_id, name_size, &ret->certificate);
        if (openpgp_sign(rsa, ret->issuer, SIGNATURE_CERTIFICATION, both.data, both.length, created_s,
                         &ret->certificate))
            e = fail(why, ERR_INTERNAL, "libcrypto failed to sign with the RSA key");
    }
    buf_free(&both);
    buf_free(&key);
    if (e)
        openpgp_key_release(ret);
    return e;
}

/* --- armour (§6) --- */

static uint32_t crc24(const unsigned char *data, size_t size)
{
    uint32_t crc = 0xb704ce;

    for (size_t i = 0; i < size; i++) {
        crc ^= (uint32_t)data[i] << 16;
        for (unsigned bit = 0; bit < 8; bit++)
            crc = crc << 1 ^ (crc & 0x800000 ? 0x1864cfb : 0);
    }
    return crc & 0xffffff;
}

void openpgp_armor(const char *kind, const void *data, size_t size, struct buf *ret)
{
    enum { LINE = 48 }; /* bytes, which are 64 characters */
    const unsigned char *bytes = data;
    uint32_t crc = crc24(bytes, size);
    unsigned char sum[3] = { (unsigned char)(crc >> 16), (unsigned char)(crc >> 8), (unsigned char)crc };
    unsigned char line[LINE / 3 * 4 + 1];

    (void)buf_printf(ret, "-----BEGIN PGP %s-----\n\n", kind);
    for (size_t at = 0; at < size; at += LINE) {
        EVP_EncodeBlock(line, bytes + at, (int)(size - at < LINE ? size - at : LINE));
        (void)buf_printf(ret, "%s\n", line);
    }
    EVP_EncodeBlock(line, sum, sizeof sum);
    (void)buf_printf(ret, "=%s\n-----END PGP %s-----\n", line, kind);
}
