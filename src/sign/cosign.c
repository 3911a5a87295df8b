/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies both of cosign's formats. In the older one, the layer is the signed payload, and an annotation has
 * the signature. In the newer one, the layer is a Sigstore bundle with an in-toto statement in a DSSE
 * envelope. Pure. */
#include "pantera/sign/cosign.h"

#include <ctype.h>
#include <openssl/decoder.h>
#include <openssl/evp.h>
#include <sodium.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"

#define KEYS_FIELD "trusted_keys"
#define PEM_BEGIN "-----BEGIN PUBLIC KEY-----"
#define PEM_END "-----END PUBLIC KEY-----"
#define SPACES " \t\r\n"
#define TYPE_PAYLOAD "application/vnd.dev.cosign.simplesigning.v1+json"
#define TYPE_BUNDLE "application/vnd.dev.sigstore.bundle"
#define TYPE_STATEMENT "application/vnd.in-toto+json"
#define PREDICATE_OF_SIGNATURE "https://sigstore.dev/cosign/sign/v1"
enum { KEYS_MAX = 16, KEY_TEXT_MAX = 4096, RSA_BITS_MIN = 2048, ENVELOPE_SIGNATURES_MAX = 4 };

/* --- keys --- */

static EVP_PKEY *key_decode(const unsigned char *der, size_t size)
{
    EVP_PKEY *key = NULL;
    OSSL_DECODER_CTX *decoder = OSSL_DECODER_CTX_new_for_pkey(&key, "DER", "SubjectPublicKeyInfo", NULL,
                                                              EVP_PKEY_PUBLIC_KEY, NULL, NULL);

    if (decoder)
        OSSL_DECODER_from_data(decoder, &der, &size);
    OSSL_DECODER_CTX_free(decoder);
    return key;
}

/* Reads the PEM block at *at, and moves *at to the next one. Line breaks are optional, because a form's text
 * field drops them. NULL: there is no valid key. */
static EVP_PKEY *key_next(struct arena *a, const char **at)
{
    const char *begin = *at + strspn(*at, SPACES), *end = strstr(begin, PEM_END);
    char text[KEY_TEXT_MAX];
    size_t length = 0, size;

    if (!end || end - begin > KEY_TEXT_MAX || strncmp(begin, PEM_BEGIN, strlen(PEM_BEGIN)) != 0)
        return NULL;
    for (const char *c = begin + strlen(PEM_BEGIN); c < end; c++)
        if (!isspace((unsigned char)*c))
            text[length++] = *c;
    end += strlen(PEM_END);
    *at = end + strspn(end, SPACES);
    const unsigned char *der = length ? base64_decode(a, text, length, &size) : NULL;
    return der ? key_decode(der, size) : NULL;
}

static bool key_is_supported(const EVP_PKEY *key)
{
    return EVP_PKEY_is_a(key, "ED25519") || (EVP_PKEY_is_a(key, "EC") && EVP_PKEY_get_bits(key) >= 256) ||
           (EVP_PKEY_is_a(key, "RSA") && EVP_PKEY_get_bits(key) >= RSA_BITS_MIN);
}

const char *trusted_keys_of(const json_t *repo)
{
    return json_string_at(repo, KEYS_FIELD);
}

static enum err keys_check(struct arena *a, const char *keys, struct why *why)
{
    if (strstr(keys, "PRIVATE KEY"))
        return fail_input(why, KEYS_FIELD,
                          "'" KEYS_FIELD "' contains a private key; use the public key (cosign.pub)");
    for (unsigned number = 1; number == 1 || *keys; number++) {
        if (number > KEYS_MAX)
            return fail_input(why, KEYS_FIELD, "'" KEYS_FIELD "' can have at most %d keys", KEYS_MAX);
        EVP_PKEY *key = key_next(a, &keys);
        if (!key)
            return fail_input(why, KEYS_FIELD,
                              "'" KEYS_FIELD "': key %u is not a valid PEM public key. Use the contents of "
                              "cosign.pub, from " PEM_BEGIN " to " PEM_END,
                              number);
        bool is_supported = key_is_supported(key);
        EVP_PKEY_free(key);
        if (!is_supported)
            return fail_input(why, KEYS_FIELD,
                              "'" KEYS_FIELD "': key %u is not supported. Use ECDSA with at least 256 bits, "
                              "Ed25519, or RSA with at least %d bits",
                              number, RSA_BITS_MIN);
    }
    return OK;
}

enum err trusted_keys_check(const json_t *repo, struct why *why)
{
    const char *keys = trusted_keys_of(repo);
    struct arena a;

    if (!keys)
        return OK;
    arena_init(&a);
    enum err e = keys_check(&a, keys, why);
    arena_release(&a);
    return e;
}

/* --- signatures --- */

struct bytes {
    const void *data; /* NULL: missing or invalid */
    size_t size;
};

static struct bytes decoded(struct arena *a, const char *text)
{
    struct bytes bytes = { 0 };

    if (*text)
        bytes.data = base64_decode(a, text, strlen(text), &bytes.size);
    return bytes;
}

static bool verifies_with(EVP_PKEY *key, const EVP_MD *hash, struct bytes message, struct bytes signature)
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    bool is_valid =
        context && EVP_DigestVerifyInit(context, NULL, hash, NULL, key) == 1 &&
        EVP_DigestVerify(context, signature.data, signature.size, message.data, message.size) == 1;

    EVP_MD_CTX_free(context);
    return is_valid;
}

/* From libsodium, because OpenSSL 3.0 has no Ed25519ph. */
static bool verifies_prehashed(const EVP_PKEY *key, struct bytes message, struct bytes signature)
{
    unsigned char raw[crypto_sign_ed25519_PUBLICKEYBYTES];
    size_t size = sizeof raw;
    crypto_sign_ed25519ph_state state;

    return signature.size == crypto_sign_ed25519_BYTES && EVP_PKEY_get_raw_public_key(key, raw, &size) == 1 &&
           sodium_init() >= 0 && crypto_sign_ed25519ph_init(&state) == 0 &&
           crypto_sign_ed25519ph_update(&state, message.data, message.size) == 0 &&
           crypto_sign_ed25519ph_final_verify(&state, signature.data, raw) == 0;
}

/* A signature does not say how it was hashed. That depends on cosign's version, or on the key management
 * service that holds the key. */
static bool key_verifies(EVP_PKEY *key, struct bytes message, struct bytes signature)
{
    if (EVP_PKEY_is_a(key, "ED25519"))
        return verifies_with(key, NULL, message, signature) || verifies_prehashed(key, message, signature);
    if (verifies_with(key, EVP_sha256(), message, signature))
        return true;
    return EVP_PKEY_get_bits(key) > 256 && (verifies_with(key, EVP_sha384(), message, signature) ||
                                            verifies_with(key, EVP_sha512(), message, signature));
}

static bool is_trusted(struct arena *a, const char *keys, struct bytes message, struct bytes signature)
{
    bool is_valid = false;
    EVP_PKEY *key;

    while (signature.data && !is_valid && (key = key_next(a, &keys))) {
        is_valid = key_verifies(key, message, signature);
        EVP_PKEY_free(key);
    }
    return is_valid;
}

static const json_t *json_of(struct arena *a, struct bytes text)
{
    return text.data ? json_in(a, json_read(text.data, text.size, 0, NULL)) : NULL;
}

/* --- the formats --- */

static enum cosign_verdict payload_verify(struct arena *a, const char *keys, const char *digest,
                                          const struct cosign_layer *layer, struct bytes payload)
{
    struct bytes signature =
        decoded(a, json_get_text(layer->annotations, "dev.cosignproject.cosign/signature"));
    const json_t *critical = json_object_get(json_of(a, payload), "critical");
    const char *named = json_get_text(json_object_get(critical, "image"), "docker-manifest-digest");

    if (!signature.data || strcmp(json_get_text(critical, "type"), "cosign container image signature") != 0)
        return COSIGN_DAMAGED;
    if (!is_trusted(a, keys, payload, signature))
        return COSIGN_OTHER_KEY;
    return strcmp(named, digest) == 0 ? COSIGN_TRUSTED : COSIGN_OTHER_DIGEST;
}

/* DSSE signs "DSSEv1 LENGTH TYPE LENGTH PAYLOAD". */
static struct bytes envelope_message(struct arena *a, struct bytes payload)
{
    const char *head =
        arena_printf(a, "DSSEv1 %zu " TYPE_STATEMENT " %zu ", strlen(TYPE_STATEMENT), payload.size);
    size_t length = strlen(head);
    char *message = arena_alloc(a, length + payload.size + 1);

    memcpy(message, head, length + 1);
    memcpy(message + length, payload.data, payload.size);
    return (struct bytes){ message, length + payload.size };
}

static bool statement_names(struct arena *a, const json_t *statement, const char *digest)
{
    size_t colon = strcspn(digest, ":"), i;
    const char *algorithm = arena_strndup(a, digest, colon);
    const json_t *subject;

    json_array_foreach (json_object_get(statement, "subject"), i, subject) {
        const char *hex = json_string_at(json_object_get(subject, "digest"), algorithm);
        if (hex && digest[colon] && strcmp(hex, digest + colon + 1) == 0)
            return true;
    }
    return false;
}

static enum cosign_verdict bundle_verify(struct arena *a, const char *keys, const char *digest,
                                         struct bytes bundle)
{
    const json_t *envelope = json_object_get(json_of(a, bundle), "dsseEnvelope");
    const json_t *signatures = json_object_get(envelope, "signatures");
    struct bytes payload = decoded(a, json_get_text(envelope, "payload"));
    const json_t *statement = json_of(a, payload);

    if (!statement || strcmp(json_get_text(envelope, "payloadType"), TYPE_STATEMENT) != 0)
        return COSIGN_DAMAGED;
    if (strcmp(json_get_text(statement, "predicateType"), PREDICATE_OF_SIGNATURE) != 0)
        return COSIGN_ATTESTATION;
    struct bytes message = envelope_message(a, payload);
    for (size_t i = 0; i < json_array_size(signatures) && i < ENVELOPE_SIGNATURES_MAX; i++)
        if (is_trusted(a, keys, message, decoded(a, json_get_text(json_array_get(signatures, i), "sig"))))
            return statement_names(a, statement, digest) ? COSIGN_TRUSTED : COSIGN_OTHER_DIGEST;
    return COSIGN_OTHER_KEY;
}

bool cosign_reads_type(const char *media_type)
{
    return strcmp(media_type, TYPE_PAYLOAD) == 0 ||
           strncmp(media_type, TYPE_BUNDLE, strlen(TYPE_BUNDLE)) == 0;
}

enum cosign_verdict cosign_verify(const char *keys, const char *digest, const struct cosign_layer *layer)
{
    struct bytes bytes = { layer->data, layer->size };
    struct arena a;

    arena_init(&a);
    enum cosign_verdict verdict = strcmp(layer->media_type, TYPE_PAYLOAD) == 0
                                      ? payload_verify(&a, keys, digest, layer, bytes)
                                      : bundle_verify(&a, keys, digest, bytes);
    arena_release(&a);
    return verdict;
}
