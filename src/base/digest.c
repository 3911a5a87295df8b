/* SPDX-License-Identifier: Apache-2.0 */
/* Digests and sealing with libcrypto. A digester computes all digests that a format needs in one
 * pass. */
#include "pantera/base/digest.h"

/* Only the old interface of libcrypto shows the state of a digest. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/ids.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"

enum { KINDS = 7, GIT_BLOB_INDEX = 6, NONCE = 12, TAG = 16 };

struct digester {
    EVP_MD_CTX *contexts[KINDS];
};

static const EVP_MD *algorithm(unsigned index)
{
    switch (index) {
    case 0: return EVP_sha256();
    case 1:
    case GIT_BLOB_INDEX: return EVP_sha1();
    case 2: return EVP_md5();
    case 3: return EVP_sha512();
    case 4: return EVP_sha224();
    default: return EVP_sha384();
    }
}

struct digester *digester_new(unsigned kinds)
{
    struct digester *d = calloc(1, sizeof *d);
    if (!d)
        log_fatal("base", "out of memory: digester");
    for (unsigned i = 0; i < KINDS; i++)
        if (kinds & 1u << i) {
            d->contexts[i] = EVP_MD_CTX_new();
            if (!d->contexts[i] || !EVP_DigestInit_ex(d->contexts[i], algorithm(i), NULL))
                log_fatal("base", "cannot initialize hash algorithm %u in libcrypto", i);
        }
    return d;
}

struct digester *digester_new_sized(unsigned kinds, int64_t size)
{
    struct digester *d = digester_new(kinds);

    if (kinds & DIGEST_GIT_BLOB) {
        char head[32];
        int length = snprintf(head, sizeof head, "blob %lld", (long long)(size < 0 ? 0 : size));
        check(EVP_DigestUpdate(d->contexts[GIT_BLOB_INDEX], head, (size_t)length + 1) == 1);
    }
    return d;
}

void digester_free(struct digester *d)
{
    if (!d)
        return;
    for (unsigned i = 0; i < KINDS; i++)
        EVP_MD_CTX_free(d->contexts[i]);
    free(d);
}

void digester_update(struct digester *d, const void *data, size_t size)
{
    for (unsigned i = 0; i < KINDS; i++)
        if (d->contexts[i])
            check(EVP_DigestUpdate(d->contexts[i], data, size) == 1);
}

void digester_sha256_so_far(const struct digester *d, unsigned char ret[32])
{
    EVP_MD_CTX *copy = EVP_MD_CTX_new();
    check(d->contexts[0] != NULL);
    if (!copy || !EVP_MD_CTX_copy_ex(copy, d->contexts[0]))
        log_fatal("base", "out of memory: digester");
    check(EVP_DigestFinal_ex(copy, ret, NULL) == 1);
    EVP_MD_CTX_free(copy);
}

void digester_final(struct digester *d, struct digest_values *ret)
{
    unsigned char *const out[KINDS] = { ret->sha256, ret->sha1,   ret->md5,     ret->sha512,
                                        ret->sha224, ret->sha384, ret->git_blob };
    ret->kinds = 0;
    for (unsigned i = 0; i < KINDS; i++)
        if (d->contexts[i]) {
            check(EVP_DigestFinal_ex(d->contexts[i], out[i], NULL) == 1);
            ret->kinds |= 1u << i;
        }
}

/* Every request hashes its token. EVP_Digest would look the algorithm up each time, under a lock. */
void sha256(const void *data, size_t size, unsigned char ret[32])
{
    SHA256_CTX c;

    check(SHA256_Init(&c) == 1 && SHA256_Update(&c, data, size) == 1 && SHA256_Final(ret, &c) == 1);
    explicit_bzero(&c, sizeof c);
}

/* --- digests that can be stored --- */

static void state_load(SHA256_CTX *c, const struct sha256_state *s)
{
    check(SHA256_Init(c) == 1);
    memcpy(c->h, s->chain, sizeof s->chain);
    c->Nl = (SHA_LONG)(s->size << 3);
    c->Nh = (SHA_LONG)(s->size >> 29);
    c->num = (unsigned)(s->size % 64);
    memcpy(c->data, s->rest, sizeof s->rest);
}

void sha256_begin(struct sha256_state *s)
{
    SHA256_CTX c;

    check(SHA256_Init(&c) == 1);
    *s = (struct sha256_state){ .size = 0 };
    memcpy(s->chain, c.h, sizeof s->chain);
}

void sha256_more(struct sha256_state *s, const void *data, size_t size)
{
    SHA256_CTX c;

    state_load(&c, s);
    check(SHA256_Update(&c, data, size) == 1);
    s->size += size;
    memcpy(s->chain, c.h, sizeof s->chain);
    memset(s->rest, 0, sizeof s->rest);
    memcpy(s->rest, c.data, s->size % 64);
}

void sha256_end(const struct sha256_state *s, unsigned char ret[32])
{
    SHA256_CTX c;

    state_load(&c, s);
    check(SHA256_Final(ret, &c) == 1);
}

char *sha256_save(const struct sha256_state *s, struct arena *a)
{
    unsigned char bytes[32 + 64];
    size_t rest = s->size % 64;

    for (unsigned i = 0; i < 8; i++)
        for (unsigned b = 0; b < 4; b++)
            bytes[4 * i + b] = (unsigned char)(s->chain[i] >> (24 - 8 * b));
    memcpy(bytes + 32, s->rest, rest);
    return base64url_encode(a, bytes, 32 + rest);
}

bool sha256_restore(struct sha256_state *s, struct arena *a, const char *text, uint64_t size)
{
    size_t length;
    const unsigned char *bytes = base64_decode(a, text, strlen(text), &length);

    if (!bytes || length != 32 + size % 64)
        return false;
    *s = (struct sha256_state){ .size = size };
    for (unsigned i = 0; i < 8; i++)
        for (unsigned b = 0; b < 4; b++)
            s->chain[i] = s->chain[i] << 8 | bytes[4 * i + b];
    memcpy(s->rest, bytes + 32, size % 64);
    return true;
}

/* From libsodium, because OpenSSL 3.0 has BLAKE2b only with 64 bytes. */
enum err blake2b_256_of_file(int fd, unsigned char ret[32])
{
    unsigned char block[1 << 16];
    crypto_generichash_blake2b_state state;
    ssize_t n;

    check(sodium_init() >= 0 && crypto_generichash_blake2b_init(&state, NULL, 0, 32) == 0);
    for (off_t at = 0; (n = pread(fd, block, sizeof block, at)) > 0; at += n)
        crypto_generichash_blake2b_update(&state, block, (size_t)n);
    crypto_generichash_blake2b_final(&state, ret, 32);
    return n < 0 ? ERR_IO : OK;
}

void hmac_sha256(const void *key, size_t key_size, const void *data, size_t size, unsigned char ret[32])
{
    unsigned length = 32;
    check(HMAC(EVP_sha256(), key, (int)key_size, data, size, ret, &length) != NULL);
}

void seal_key_new(struct seal_key *ret)
{
    random_hex(ret->id, 4);
    random_bytes(ret->key, sizeof ret->key);
    ret->next = NULL;
}

bool seal_key_read(const char *line, struct seal_key *ret)
{
    char hex[65];
    ret->next = NULL;
    return sscanf(line, "%8s %64s", ret->id, hex) == 2 && strlen(hex) == 64 && hex_decode(hex, 64, ret->key);
}

_Static_assert(SEAL_HEAD_BYTES == NONCE + TAG,
               "the encryption header must be the size of the nonce plus the tag");

void seal_in_place(const struct seal_key *key, const char *aad, unsigned char *head, size_t size)
{
    unsigned char *data = head + SEAL_HEAD_BYTES;
    int n;
    random_bytes(head, NONCE);
    EVP_CIPHER_CTX *c = EVP_CIPHER_CTX_new();
    check(c && EVP_EncryptInit_ex(c, EVP_aes_256_gcm(), NULL, key->key, head) == 1);
    check(EVP_EncryptUpdate(c, NULL, &n, (const unsigned char *)aad, (int)strlen(aad)) == 1);
    check(EVP_EncryptUpdate(c, data, &n, data, (int)size) == 1);
    check(EVP_EncryptFinal_ex(c, data + n, &n) == 1);
    check(EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_GCM_GET_TAG, TAG, head + NONCE) == 1);
    EVP_CIPHER_CTX_free(c);
}

bool unseal_in_place(const struct seal_key *key, const char *aad, unsigned char *head, size_t size)
{
    unsigned char *data = head + SEAL_HEAD_BYTES;
    int n, last;
    EVP_CIPHER_CTX *c = EVP_CIPHER_CTX_new();
    check(c && EVP_DecryptInit_ex(c, EVP_aes_256_gcm(), NULL, key->key, head) == 1);
    check(EVP_DecryptUpdate(c, NULL, &n, (const unsigned char *)aad, (int)strlen(aad)) == 1);
    check(EVP_DecryptUpdate(c, data, &n, data, (int)size) == 1);
    check(EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_GCM_SET_TAG, TAG, head + NONCE) == 1);
    bool good = EVP_DecryptFinal_ex(c, data + n, &last) == 1;
    EVP_CIPHER_CTX_free(c);
    return good;
}

const struct seal_key *seal_key_find(const struct seal_key *key, const char *id, size_t id_size)
{
    while (key && (id_size != strlen(key->id) || memcmp(id, key->id, id_size) != 0))
        key = key->next;
    return key;
}

char *seal(struct arena *a, const struct seal_key *key, const char *aad, const void *data, size_t size)
{
    unsigned char *out = arena_alloc(a, SEAL_HEAD_BYTES + size);
    if (size)
        memcpy(out + SEAL_HEAD_BYTES, data, size);
    seal_in_place(key, aad, out, size);
    return arena_printf(a, "s1.%s.%s", key->id, base64url_encode(a, out, SEAL_HEAD_BYTES + size));
}

enum err unseal(struct arena *a, const struct seal_key *key, const char *aad, const char *sealed, void **ret,
                size_t *ret_size, struct why *why)
{
    const char *text = strncmp(sealed, "s1.", 3) == 0 ? strchr(sealed + 3, '.') : NULL;
    size_t size;
    if (!text)
        return fail(why, ERR_BAD_REQUEST, "invalid encrypted value");
    key = seal_key_find(key, sealed + 3, (size_t)(text - sealed - 3));
    if (!key)
        return fail(why, ERR_FORBIDDEN, "encrypted with a different cluster key");
    unsigned char *raw = base64_decode(a, text + 1, strlen(text + 1), &size);
    /* Only one spelling is allowed, but base64_decode accepts two alphabets. */
    if (!raw || size < SEAL_HEAD_BYTES || strcmp(base64url_encode(a, raw, size), text + 1) != 0)
        return fail(why, ERR_BAD_REQUEST, "invalid encrypted value");
    size -= SEAL_HEAD_BYTES;
    if (!unseal_in_place(key, aad, raw, size))
        return fail(why, ERR_FORBIDDEN,
                    "cannot decrypt the value: it was tampered with or copied from another record");
    *ret = memcpy(arena_alloc(a, size + 1), raw + SEAL_HEAD_BYTES, size);
    *ret_size = size;
    return OK;
}

bool digests_differ(const struct digest_values *a, const struct digest_values *b)
{
    unsigned shared = a->kinds & b->kinds;

    return (shared & DIGEST_SHA256 && memcmp(a->sha256, b->sha256, sizeof a->sha256) != 0) ||
           (shared & DIGEST_SHA512 && memcmp(a->sha512, b->sha512, sizeof a->sha512) != 0) ||
           (shared & DIGEST_SHA1 && memcmp(a->sha1, b->sha1, sizeof a->sha1) != 0) ||
           (shared & DIGEST_MD5 && memcmp(a->md5, b->md5, sizeof a->md5) != 0);
}

struct digest_values digests_of_sha256(const char *hex)
{
    struct digest_values d = { 0 };

    if (strlen(hex) == 2 * sizeof d.sha256 && hex_decode(hex, 2 * sizeof d.sha256, d.sha256))
        d.kinds = DIGEST_SHA256;
    return d;
}
