/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies an upstream's OpenPGP signatures (pantera/sign/verify.h). Section numbers refer to RFC 4880. */
#include "pantera/sign/verify.h"

#include <openssl/core_names.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>
#include <string.h>

#include "src/sign/openpgp.h"
#include "src/sign/openpgp_reader.h"

enum { ALGORITHM_RSA = 1, ALGORITHM_RSA_SIGN = 3, ALGORITHM_EDDSA = 22, HASH_SHA1 = 2 };
enum { KEYS_MAX = 64, SIGNATURES_MAX = 16, ED25519_BYTES = 32, RSA_BYTES_MAX = 2048 };

#define KEY_BEGIN "-----BEGIN PGP PUBLIC KEY BLOCK-----"
#define MESSAGE_BEGIN "-----BEGIN PGP SIGNED MESSAGE-----"
#define SIGNATURE_BEGIN "-----BEGIN PGP SIGNATURE-----"
#define SIGNATURE_END "-----END PGP SIGNATURE-----"

/* --- keys --- */

struct keyring {
    EVP_PKEY *keys[KEYS_MAX];
    unsigned count;
};

static EVP_PKEY *rsa_read(struct reader *r)
{
    BIGNUM *modulus = take_bignum(r), *exponent = take_bignum(r);
    OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    EVP_PKEY_CTX *maker = EVP_PKEY_CTX_new_from_name(NULL, "RSA", NULL);
    OSSL_PARAM *params = NULL;
    EVP_PKEY *key = NULL;

    check(builder && maker);
    if (modulus && exponent && BN_num_bits(modulus) >= RSA_BITS_LEAST &&
        OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_N, modulus) == 1 &&
        OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_E, exponent) == 1)
        params = OSSL_PARAM_BLD_to_param(builder);
    if (params && EVP_PKEY_fromdata_init(maker) == 1)
        (void)EVP_PKEY_fromdata(maker, &key, EVP_PKEY_PUBLIC_KEY, params);
    OSSL_PARAM_free(params);
    EVP_PKEY_CTX_free(maker);
    OSSL_PARAM_BLD_free(builder);
    BN_free(exponent);
    BN_free(modulus);
    return key;
}

/* RFC 9580 §5.5.5.5: the curve's OID, the length of the point in bits, and the point with a prefix. */
static EVP_PKEY *ed25519_read(struct reader *r)
{
    static const unsigned char start[] = { 9, 0x2b, 6, 1, 4, 1, 0xda, 0x47, 0x0f, 1, 1, 7, 0x40 };
    const unsigned char *at = take(r, sizeof start + ED25519_BYTES);

    if (!at || memcmp(at, start, sizeof start) != 0)
        return NULL;
    return EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, at + sizeof start, ED25519_BYTES);
}

/* §5.5.2. NULL: the key has another version or algorithm, or is too weak. */
static EVP_PKEY *key_read(struct reader *r)
{
    size_t version = take_number(r, 1);

    (void)take_number(r, 4); /* its creation time */
    size_t algorithm = take_number(r, 1);
    if (version != 4)
        return NULL;
    if (algorithm == ALGORITHM_RSA || algorithm == ALGORITHM_RSA_SIGN)
        return rsa_read(r);
    return algorithm == ALGORITHM_EDDSA ? ed25519_read(r) : NULL;
}

static void keyring_release(void *keyring)
{
    struct keyring *k = keyring;

    while (k->count)
        EVP_PKEY_free(k->keys[--k->count]);
}

/* The operator has chosen this text, so every key and subkey in it is trusted as it is. */
static const struct keyring *keyring_read(struct arena *a, const char *text)
{
    struct keyring *k = arena_alloc(a, sizeof *k);
    struct packet packet;
    size_t size;

    arena_on_release(a, keyring_release, k);
    for (; (text = strstr(text, KEY_BEGIN)); text += strlen(KEY_BEGIN)) {
        const unsigned char *bytes = dearmour(a, text, &size);
        struct reader r = { bytes, bytes ? bytes + size : NULL, false };
        while (k->count < KEYS_MAX && take_packet(&r, &packet))
            if ((packet.tag == TAG_PUBLIC_KEY || packet.tag == TAG_PUBLIC_SUBKEY) &&
                (k->keys[k->count] = key_read(&packet.body)))
                k->count++;
    }
    return k;
}

enum err openpgp_keys_check(const char *keys, struct why *why)
{
    struct arena a;

    arena_init(&a);
    unsigned count = keyring_read(&a, keys)->count;
    arena_release(&a);
    if (count == 0)
        return fail(why, ERR_BAD_REQUEST,
                    "it contains no usable key. Provide the output of `gpg --export --armor` for an Ed25519 "
                    "key or an RSA key of at least %d bits",
                    RSA_BITS_LEAST);
    return OK;
}

/* --- signatures --- */

struct signature {
    const EVP_MD *hash;
    unsigned char digest[EVP_MAX_MD_SIZE];
    unsigned digest_size;
    bool is_rsa;
    struct reader numbers;
};

/* Reads a number into a field of fixed size. OpenPGP omits its leading zeros. */
static bool take_padded(struct reader *r, unsigned char *ret, size_t size)
{
    size_t length = (take_number(r, 2) + 7) / 8;
    const unsigned char *at = take(r, length);

    if (!at || length > size)
        return false;
    memset(ret, 0, size - length);
    memcpy(ret + size - length, at, length);
    return true;
}

static bool rsa_verifies(EVP_PKEY *key, struct signature s)
{
    unsigned char value[RSA_BYTES_MAX];
    size_t size = (size_t)EVP_PKEY_get_size(key);
    EVP_PKEY_CTX *c = EVP_PKEY_CTX_new_from_pkey(NULL, key, NULL);
    bool is_valid = c && size <= sizeof value && take_padded(&s.numbers, value, size) &&
                    EVP_PKEY_verify_init(c) == 1 && EVP_PKEY_CTX_set_rsa_padding(c, RSA_PKCS1_PADDING) == 1 &&
                    EVP_PKEY_CTX_set_signature_md(c, s.hash) == 1 &&
                    EVP_PKEY_verify(c, value, size, s.digest, s.digest_size) == 1;

    EVP_PKEY_CTX_free(c);
    return is_valid;
}

static bool ed25519_verifies(EVP_PKEY *key, struct signature s)
{
    unsigned char value[2 * ED25519_BYTES];
    EVP_MD_CTX *c = EVP_MD_CTX_new();
    bool is_valid = c && take_padded(&s.numbers, value, ED25519_BYTES) &&
                    take_padded(&s.numbers, value + ED25519_BYTES, ED25519_BYTES) &&
                    EVP_DigestVerifyInit(c, NULL, NULL, NULL, key) == 1 &&
                    EVP_DigestVerify(c, value, sizeof value, s.digest, s.digest_size) == 1;

    EVP_MD_CTX_free(c);
    return is_valid;
}

/* §5.2.1: a signature of text sees every line end as CRLF. */
static void text_digest(EVP_MD_CTX *c, const char *at, const char *end)
{
    for (const char *feed; (feed = memchr(at, '\n', (size_t)(end - at))); at = feed + 1) {
        check(EVP_DigestUpdate(c, at, (size_t)(feed - at) - (feed > at && feed[-1] == '\r')) == 1);
        check(EVP_DigestUpdate(c, "\r\n", 2) == 1);
    }
    check(EVP_DigestUpdate(c, at, (size_t)(end - at)) == 1);
}

/* §5.2.3 and §5.2.4. False: it is no signature of a document that can be verified here. */
static bool signature_read(struct reader r, const char *data, size_t size, struct signature *ret)
{
    const unsigned char *start = r.at;
    size_t version = take_number(&r, 1), type = take_number(&r, 1), algorithm = take_number(&r, 1);
    size_t hash = take_number(&r, 1);

    (void)take(&r, take_number(&r, 2)); /* the hashed subpackets */
    size_t n = (size_t)(r.at - start);
    const unsigned char trailer[] = {
        4, 0xff, 0, (unsigned char)(n >> 16), (unsigned char)(n >> 8), (unsigned char)n
    };
    (void)take(&r, take_number(&r, 2) + 2); /* the other subpackets, and the beginning of the digest */
    *ret = (struct signature){ .hash = hash_of(hash), .is_rsa = algorithm != ALGORITHM_EDDSA, .numbers = r };
    if (r.bad || version != 4 || type > SIGNATURE_TEXT || !ret->hash || hash == HASH_SHA1)
        return false;
    EVP_MD_CTX *c = EVP_MD_CTX_new();
    check(c && EVP_DigestInit_ex(c, ret->hash, NULL) == 1);
    if (type == SIGNATURE_TEXT)
        text_digest(c, data, data + size);
    else
        check(EVP_DigestUpdate(c, data, size) == 1);
    check(EVP_DigestUpdate(c, start, n) == 1 && EVP_DigestUpdate(c, trailer, sizeof trailer) == 1);
    check(EVP_DigestFinal_ex(c, ret->digest, &ret->digest_size) == 1);
    EVP_MD_CTX_free(c);
    return true;
}

static bool some_key_verifies(const struct keyring *k, const struct signature *s)
{
    for (unsigned i = 0; i < k->count; i++)
        if (EVP_PKEY_is_a(k->keys[i], "RSA") ? s->is_rsa && rsa_verifies(k->keys[i], *s)
                                             : !s->is_rsa && ed25519_verifies(k->keys[i], *s))
            return true;
    return false;
}

enum err openpgp_verify_detached(const char *keys, const char *data, size_t size, const char *signatures,
                                 size_t signatures_size, struct why *why)
{
    struct signature signature;
    struct packet packet;
    struct arena a;
    unsigned readable = 0, blocks = 0;
    bool is_valid = false;

    arena_init(&a);
    const struct keyring *keyring = keyring_read(&a, keys);
    const char *armored = strstr(arena_strndup(&a, signatures, signatures_size), SIGNATURE_BEGIN);
    do { /* Each signer may have appended an armored block. */
        const unsigned char *bytes =
            armored ? dearmour(&a, armored, &signatures_size) : (const void *)signatures;
        struct reader r = { bytes, bytes ? bytes + signatures_size : NULL, false };
        while (!is_valid && readable < SIGNATURES_MAX && take_packet(&r, &packet))
            if (packet.tag == TAG_SIGNATURE && signature_read(packet.body, data, size, &signature)) {
                readable++;
                is_valid = some_key_verifies(keyring, &signature);
            }
    } while (armored && ++blocks < SIGNATURES_MAX && (armored = strstr(armored + 1, SIGNATURE_BEGIN)));
    arena_release(&a);
    if (is_valid)
        return OK;
    return fail(why, ERR_UPSTREAM, "%s",
                readable ? "it was changed after signing, or was signed with another key"
                         : "it has no OpenPGP signature with SHA-256 or a stronger hash");
}

/* --- §7: the cleartext signature framework --- */

bool openpgp_is_clearsigned(const char *data)
{
    return strncmp(data, MESSAGE_BEGIN, strlen(MESSAGE_BEGIN)) == 0;
}

static const char *line_after(const char *line)
{
    return line + strcspn(line, "\n") + (strchr(line, '\n') != NULL);
}

static bool is_blank(const char *line)
{
    return line[strspn(line, "\r")] == '\n';
}

/* Parsers read the whole file, so it must have no unsigned field in its headers, or in or after its
 * signature. Without a colon, nothing in the signature can be a field. */
static bool framework_read(const char *data, const char **ret_text, const char **ret_signature)
{
    const char *line = line_after(data);

    while (strncmp(line, "Hash: ", strlen("Hash: ")) == 0)
        line = line_after(line);
    const char *signature = strstr(line, "\n" SIGNATURE_BEGIN);
    if (!is_blank(line) || !signature || signature < line_after(line))
        return false;
    *ret_text = line_after(line);
    *ret_signature = signature + 1;
    for (line = line_after(*ret_signature); strncmp(line, "Version: ", strlen("Version: ")) == 0 ||
                                            strncmp(line, "Comment: ", strlen("Comment: ")) == 0;)
        line = line_after(line);
    const char *end = strstr(line, SIGNATURE_END);
    return end && !strchr(line, ':') && line_after(end)[strspn(line_after(end), " \t\r\n")] == '\0';
}

enum err openpgp_verify_clearsigned(const char *keys, const char *data, size_t size, struct why *why)
{
    const char *text, *signature;
    struct buf unescaped, canonical;

    if (strlen(data) != size || !framework_read(data, &text, &signature))
        return fail(why, ERR_UPSTREAM, "it contains text outside its signed section");
    buf_init(&unescaped, size + 1);
    buf_init(&canonical, 2 * size + 1);
    for (const char *line = text; line < signature; line = line_after(line)) {
        /* Any line may be escaped, but that would hide a signed field from parsers. */
        const char *start = strncmp(line, "- -", 3) == 0 ? line + 2 : line;
        (void)buf_add(&unescaped, start, (size_t)(line_after(line) - start));
    }
    openpgp_canonical(unescaped.data, unescaped.length, &canonical);
    enum err e = openpgp_verify_detached(keys, canonical.data ? canonical.data : "", canonical.length,
                                         signature, strlen(signature), why);
    buf_free(&canonical);
    buf_free(&unescaped);
    return e;
}
