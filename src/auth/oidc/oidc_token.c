/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies id_tokens: pure functions without network or clock. All algorithms use public keys, and a
 * key is used only with algorithms of its kind, or with the one that the provider names for it: the token's
 * header selects a key, but cannot turn it into another kind of key. */
#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/ecdsa.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/text.h"
#include "src/auth/oidc/oidc.h"

enum { COORDINATE_BYTES_MOST = 66, RSA_BITS_LEAST = 2048, RSA_BITS_MOST = 8192 };

/* --- algorithms: RFC 7518 §3, RFC 8037 §3.1 --- */

static const struct jws_algorithm {
    const char *name, *key_kind, *digest;
    size_t coordinate_bytes; /* ECDSA only */
    bool pss;
} algorithms[] = {
    { "RS256", "RSA", "SHA256", 0, false },    { "RS384", "RSA", "SHA384", 0, false },
    { "RS512", "RSA", "SHA512", 0, false },    { "PS256", "RSA", "SHA256", 0, true },
    { "PS384", "RSA", "SHA384", 0, true },     { "PS512", "RSA", "SHA512", 0, true },
    { "ES256", "P-256", "SHA256", 32, false }, { "ES384", "P-384", "SHA384", 48, false },
    { "ES512", "P-521", "SHA512", 66, false }, { "EdDSA", "Ed25519", NULL, 0, false },
    { "Ed25519", "Ed25519", NULL, 0, false },
};

static const struct jws_algorithm *algorithm_named(const char *name)
{
    for (size_t i = 0; name && i < sizeof algorithms / sizeof *algorithms; i++)
        if (strcmp(algorithms[i].name, name) == 0)
            return &algorithms[i];
    return NULL;
}

/* The first algorithm for a kind of key, or NULL. */
static const struct jws_algorithm *algorithm_for(const char *key_kind)
{
    for (size_t i = 0; key_kind && i < sizeof algorithms / sizeof *algorithms; i++)
        if (strcmp(algorithms[i].key_kind, key_kind) == 0)
            return &algorithms[i];
    return NULL;
}

/* --- keys: RFC 7517, RFC 7518 §6 --- */

static const void *member_bytes(struct arena *a, const json_t *jwk, const char *name, size_t *ret_size)
{
    const char *text = json_string_value(json_object_get(jwk, name));
    return text ? base64_decode(a, text, strlen(text), ret_size) : NULL;
}

static EVP_PKEY *key_from(const char *kind, OSSL_PARAM *params)
{
    EVP_PKEY *key = NULL;
    EVP_PKEY_CTX *c = params ? EVP_PKEY_CTX_new_from_name(NULL, kind, NULL) : NULL;
    if (!c || EVP_PKEY_fromdata_init(c) != 1 || EVP_PKEY_fromdata(c, &key, EVP_PKEY_PUBLIC_KEY, params) != 1)
        key = NULL;
    EVP_PKEY_CTX_free(c);
    OSSL_PARAM_free(params);
    return key;
}

static EVP_PKEY *rsa_key(struct arena *a, const json_t *jwk)
{
    size_t n_size = 0, e_size = 0;
    const void *n = member_bytes(a, jwk, "n", &n_size), *e = member_bytes(a, jwk, "e", &e_size);
    if (!n || !e || n_size > RSA_BITS_MOST / 8 || e_size > 8)
        return NULL;
    BIGNUM *bn_n = BN_bin2bn(n, (int)n_size, NULL), *bn_e = BN_bin2bn(e, (int)e_size, NULL);
    OSSL_PARAM_BLD *build = OSSL_PARAM_BLD_new();
    OSSL_PARAM *params = NULL;
    if (bn_n && bn_e && build && OSSL_PARAM_BLD_push_BN(build, OSSL_PKEY_PARAM_RSA_N, bn_n) &&
        OSSL_PARAM_BLD_push_BN(build, OSSL_PKEY_PARAM_RSA_E, bn_e))
        params = OSSL_PARAM_BLD_to_param(build);
    EVP_PKEY *key = key_from("RSA", params);
    OSSL_PARAM_BLD_free(build);
    BN_free(bn_n);
    BN_free(bn_e);
    if (key && EVP_PKEY_bits(key) < RSA_BITS_LEAST) {
        EVP_PKEY_free(key);
        key = NULL;
    }
    return key;
}

static EVP_PKEY *ec_key(struct arena *a, const json_t *jwk, const struct jws_algorithm *curve)
{
    size_t x_size = 0, y_size = 0, size = curve->coordinate_bytes;
    const void *x = member_bytes(a, jwk, "x", &x_size), *y = member_bytes(a, jwk, "y", &y_size);
    unsigned char point[1 + 2 * COORDINATE_BYTES_MOST] = { 4 }; /* uncompressed */
    if (!x || !y || x_size != size || y_size != size)
        return NULL;
    memcpy(point + 1, x, size);
    memcpy(point + 1 + size, y, size);
    OSSL_PARAM_BLD *build = OSSL_PARAM_BLD_new();
    OSSL_PARAM *params = NULL;
    if (build && OSSL_PARAM_BLD_push_utf8_string(build, OSSL_PKEY_PARAM_GROUP_NAME, curve->key_kind, 0) &&
        OSSL_PARAM_BLD_push_octet_string(build, OSSL_PKEY_PARAM_PUB_KEY, point, 1 + 2 * size))
        params = OSSL_PARAM_BLD_to_param(build);
    EVP_PKEY *key = key_from("EC", params); /* refuses a point that is not on the curve */
    OSSL_PARAM_BLD_free(build);
    return key;
}

static EVP_PKEY *ed25519_key(struct arena *a, const json_t *jwk)
{
    size_t size = 0;
    const void *x = member_bytes(a, jwk, "x", &size);
    return x ? EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, x, size) : NULL;
}

static void jwks_add(struct jwks *set, struct arena *a, const json_t *jwk)
{
    const char *kty = json_string_value(json_object_get(jwk, "kty"));
    const char *use = json_string_value(json_object_get(jwk, "use"));
    const char *kid = json_string_value(json_object_get(jwk, "kid"));
    const json_t *alg = json_object_get(jwk, "alg");
    struct jwk *slot = &set->keys[set->count];
    if (!kty || (use && strcmp(use, "sig") != 0) || (kid && strlen(kid) >= sizeof slot->kid))
        return;
    bool rsa = strcmp(kty, "RSA") == 0;
    const struct jws_algorithm *usual =
        algorithm_for(rsa ? kty : json_string_value(json_object_get(jwk, "crv")));
    const struct jws_algorithm *named = algorithm_named(json_string_value(alg));
    if (!usual || (alg && (!named || strcmp(named->key_kind, usual->key_kind) != 0)))
        return;
    *slot = (struct jwk){ .kind = usual->key_kind, .algorithm = named };
    if (rsa)
        slot->key = rsa_key(a, jwk);
    else if (strcmp(kty, "EC") == 0 && usual->coordinate_bytes)
        slot->key = ec_key(a, jwk, usual);
    else if (strcmp(kty, "OKP") == 0 && strcmp(usual->key_kind, "Ed25519") == 0)
        slot->key = ed25519_key(a, jwk);
    snprintf(slot->kid, sizeof slot->kid, "%s", kid ? kid : "");
    set->count += slot->key != NULL;
}

enum err jwks_parse(const char *text, size_t size, struct jwks *ret, struct why *why)
{
    struct arena a;
    size_t i;
    const json_t *jwk;
    json_t *doc = json_loadb(text, size, JSON_REJECT_DUPLICATES, NULL);
    const json_t *keys = json_object_get(doc, "keys");
    enum err e = OK;
    memset(ret, 0, sizeof *ret);
    arena_init(&a);
    if (!json_is_array(keys))
        e = fail(why, ERR_BAD_REQUEST, "the provider's key set is invalid");
    json_array_foreach (keys, i, jwk) {
        if (ret->count < JWKS_KEYS)
            jwks_add(ret, &a, jwk);
    }
    arena_release(&a);
    json_decref(doc);
    return e;
}

void jwks_free(struct jwks *k)
{
    for (unsigned i = 0; i < k->count; i++)
        EVP_PKEY_free(k->keys[i].key);
    k->count = 0;
}

/* --- signatures --- */

/* RFC 7518 §3.4: r and s, each half of the signature; OpenSSL wants them as DER. */
static unsigned char *ecdsa_der(const unsigned char *raw, size_t size, int *ret_size)
{
    unsigned char *der = NULL;
    int half = (int)(size / 2);
    ECDSA_SIG *sig = ECDSA_SIG_new();
    BIGNUM *r = BN_bin2bn(raw, half, NULL), *s = BN_bin2bn(raw + half, half, NULL);
    if (sig && r && s && ECDSA_SIG_set0(sig, r, s)) {
        *ret_size = i2d_ECDSA_SIG(sig, &der);
        r = s = NULL;
    }
    BN_free(r);
    BN_free(s);
    ECDSA_SIG_free(sig);
    return der;
}

static bool signature_good(const struct jwk *k, const struct jws_algorithm *alg, const char *text,
                           size_t length, const unsigned char *signature, size_t size)
{
    unsigned char *der = NULL;
    int der_size = 0;
    if (alg->coordinate_bytes) {
        if (size != 2 * alg->coordinate_bytes || !(der = ecdsa_der(signature, size, &der_size)) ||
            der_size <= 0)
            return false;
        signature = der;
        size = (size_t)der_size;
    }
    EVP_MD_CTX *c = EVP_MD_CTX_new();
    EVP_PKEY_CTX *options = NULL;
    bool good = c && EVP_DigestVerifyInit_ex(c, &options, alg->digest, NULL, NULL, k->key, NULL) == 1 &&
                (!alg->pss || (EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) == 1 &&
                               EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_AUTO) == 1)) &&
                EVP_DigestVerify(c, signature, size, (const unsigned char *)text, length) == 1;
    EVP_MD_CTX_free(c);
    OPENSSL_free(der);
    return good;
}

/* The key with the header's kid. Without a kid there must be only one key of the algorithm (OIDC
 * Core §10.1). */
static const struct jwk *key_find(const struct jwks *keys, const struct jws_algorithm *alg, const char *kid)
{
    const struct jwk *found = NULL;
    for (unsigned i = 0; i < keys->count; i++) {
        const struct jwk *k = &keys->keys[i];
        bool fits = k->algorithm ? k->algorithm == alg : strcmp(k->kind, alg->key_kind) == 0;
        if (!fits || (kid && strcmp(k->kid, kid) != 0))
            continue;
        if (found)
            return NULL;
        found = k;
    }
    return found;
}

/* --- claims: OIDC Core §3.1.3.7 --- */

static const char *claim(const json_t *claims, const char *name)
{
    return json_string_value(json_object_get(claims, name));
}

static bool claim_is(const json_t *claims, const char *name, const char *wanted)
{
    const char *text = claim(claims, name);
    return text && strcmp(text, wanted) == 0;
}

/* The token must be for us (aud). If it is also for others, it must have been issued to us (azp). */
static bool audience_good(const json_t *claims, const char *client_id)
{
    const json_t *aud = json_object_get(claims, "aud"), *item;
    bool ours = claim_is(claims, "aud", client_id);
    size_t i;
    json_array_foreach (aud, i, item)
        ours = ours || (json_is_string(item) && strcmp(json_string_value(item), client_id) == 0);
    if (json_object_get(claims, "azp") || json_array_size(aud) > 1)
        return ours && claim_is(claims, "azp", client_id);
    return ours;
}

static bool claim_time(const json_t *claims, const char *name, int64_t *ret)
{
    const json_t *v = json_object_get(claims, name);
    double d = json_number_value(v);
    if (!json_is_number(v) || !(d >= 0 && d < 1e12))
        return false;
    *ret = (int64_t)d;
    return true;
}

static enum err claims_check(const json_t *claims, const struct id_token_rules *r, struct why *why)
{
    int64_t exp, iat, nbf = 0;
    const char *nonce = claim(claims, "nonce"), *sub = claim(claims, "sub");
    if (!claim_is(claims, "iss", r->issuer))
        return fail(why, ERR_UNAUTHORIZED, "id_token: the issuer does not match the provider");
    if (r->client_id && !audience_good(claims, r->client_id))
        return fail(why, ERR_UNAUTHORIZED, "id_token: the audience does not match the client ID");
    if (!claim_time(claims, "exp", &exp) || !claim_time(claims, "iat", &iat) ||
        (json_object_get(claims, "nbf") && !claim_time(claims, "nbf", &nbf)))
        return fail(why, ERR_UNAUTHORIZED, "id_token: exp, iat or nbf is not a valid timestamp");
    if (exp <= r->now_s - OIDC_SKEW_S)
        return fail(why, ERR_UNAUTHORIZED, "id_token: expired");
    if (nbf > r->now_s + OIDC_SKEW_S || iat > r->now_s + OIDC_SKEW_S)
        return fail(why, ERR_UNAUTHORIZED, "id_token: not valid yet");
    if (r->nonce &&
        (!nonce || strlen(nonce) != strlen(r->nonce) || !equal_constant_time(nonce, r->nonce, strlen(nonce))))
        return fail(why, ERR_UNAUTHORIZED, "id_token: the nonce does not match this sign-in");
    if (!sub || !*sub || strlen(sub) > 255)
        return fail(why, ERR_UNAUTHORIZED, "id_token: the subject is missing");
    return OK;
}

static json_t *part_json(struct arena *a, const char *text, size_t length)
{
    size_t size;
    const char *raw = base64_decode(a, text, length, &size);
    return raw ? json_loadb(raw, size, JSON_REJECT_DUPLICATES, NULL) : NULL;
}

static enum err header_check(const json_t *header, const struct jws_algorithm *alg, const struct jwks *keys,
                             const struct jwk **ret, struct why *why)
{
    const json_t *kid = json_object_get(header, "kid");
    if (!alg)
        return fail(
            why, ERR_UNAUTHORIZED,
            "id_token: the algorithm is not supported; use RS, PS or ES with 256, 384 or 512, or EdDSA");
    if (json_object_get(header, "crit") || (kid && !json_is_string(kid)))
        return fail(why, ERR_UNAUTHORIZED, "id_token: unsupported header parameter");
    *ret = key_find(keys, alg, json_string_value(kid));
    return *ret ? OK
                : fail(why, ERR_NOT_FOUND,
                       "id_token: signed with a key that is not in the provider's key set");
}

enum err id_token_verify(const struct jwks *keys, const char *text, const struct id_token_rules *rules,
                         json_t **ret_claims, struct why *why)
{
    struct arena a;
    json_t *header = NULL, *claims = NULL;
    const struct jwk *key = NULL;
    size_t length = strlen(text), size;
    const char *dot = strchr(text, '.'), *last = strrchr(text, '.');
    enum err e = OK;
    if (length > OIDC_ID_TOKEN || !dot || last == dot || memchr(dot + 1, '.', (size_t)(last - dot - 1)))
        return fail(why, ERR_UNAUTHORIZED, "id_token: not a signed token");
    arena_init(&a);
    header = part_json(&a, text, (size_t)(dot - text));
    const struct jws_algorithm *alg = algorithm_named(json_string_value(json_object_get(header, "alg")));
    if ((e = header_check(header, alg, keys, &key, why)))
        goto out;
    const unsigned char *signature = base64_decode(&a, last + 1, strlen(last + 1), &size);
    if (!signature || !signature_good(key, alg, text, (size_t)(last - text), signature, size)) {
        e = fail(why, ERR_UNAUTHORIZED, "id_token: invalid signature");
        goto out;
    }
    claims = part_json(&a, dot + 1, (size_t)(last - dot - 1));
    e = json_is_object(claims) ? claims_check(claims, rules, why)
                               : fail(why, ERR_UNAUTHORIZED, "id_token: malformed");
    if (!e)
        *ret_claims = json_incref(claims);
out:
    json_decref(header);
    json_decref(claims);
    arena_release(&a);
    return e;
}
