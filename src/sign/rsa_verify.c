/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies an upstream's plain RSA signatures (pantera/sign/verify.h). */
#include "pantera/sign/verify.h"

#include <openssl/pem.h>
#include <openssl/rsa.h>

#include "src/sign/openpgp.h"

/* The next key in `pem` that is strong enough, or NULL. */
static EVP_PKEY *key_next(BIO *pem)
{
    EVP_PKEY *key;

    while ((key = PEM_read_bio_PUBKEY(pem, NULL, NULL, NULL)) &&
           (!EVP_PKEY_is_a(key, "RSA") || EVP_PKEY_get_bits(key) < RSA_BITS_LEAST))
        EVP_PKEY_free(key);
    return key;
}

static BIO *keys_open(const char *keys)
{
    BIO *pem = BIO_new_mem_buf(keys, -1);

    check(pem != NULL);
    return pem;
}

enum err rsa_keys_check(const char *keys, struct why *why)
{
    BIO *pem = keys_open(keys);
    EVP_PKEY *key = key_next(pem);
    bool is_usable = key != NULL;

    EVP_PKEY_free(key);
    BIO_free(pem);
    if (!is_usable)
        return fail(why, ERR_BAD_REQUEST, "expected an RSA public key in PEM, with at least %d bits",
                    RSA_BITS_LEAST);
    return OK;
}

static bool key_verifies(EVP_PKEY *key, const struct digest_values *digest, const void *signature,
                         size_t size)
{
    const EVP_MD *hash = EVP_sha512();
    const unsigned char *value = digest->sha512;

    if (digest->kinds & DIGEST_SHA1) {
        hash = EVP_sha1();
        value = digest->sha1;
    } else if (digest->kinds & DIGEST_SHA256) {
        hash = EVP_sha256();
        value = digest->sha256;
    }
    EVP_PKEY_CTX *verifier = EVP_PKEY_CTX_new(key, NULL);
    bool is_good = verifier && EVP_PKEY_verify_init(verifier) == 1 &&
                   EVP_PKEY_CTX_set_rsa_padding(verifier, RSA_PKCS1_PADDING) == 1 &&
                   EVP_PKEY_CTX_set_signature_md(verifier, hash) == 1 &&
                   EVP_PKEY_verify(verifier, signature, size, value, (size_t)EVP_MD_get_size(hash)) == 1;
    EVP_PKEY_CTX_free(verifier);
    return is_good;
}

bool rsa_verify(const char *keys, const struct digest_values *digest, const void *signature, size_t size)
{
    BIO *pem = keys_open(keys);
    bool is_good = false;

    for (EVP_PKEY *key; !is_good && (key = key_next(pem)); EVP_PKEY_free(key))
        is_good = key_verifies(key, digest, signature, size);
    BIO_free(pem);
    return is_good;
}
