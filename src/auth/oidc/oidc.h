/* SPDX-License-Identifier: Apache-2.0 */
/* OpenID Connect: a provider's keys and id_tokens (pure, oidc_token.c). */
#ifndef AUTH_OIDC_H
#define AUTH_OIDC_H

#include <openssl/evp.h>

#include "pantera/auth/sso.h"

enum { JWKS_KEYS = 32, OIDC_SKEW_S = 60, OIDC_ID_TOKEN = 32 << 10 };

/* --- oidc_token.c --- */
struct jws_algorithm;

struct jwks {
    unsigned count;
    struct jwk {
        char kid[128];                         /* "": the key has no id */
        const char *kind;                      /* "RSA", or the name of the curve */
        const struct jws_algorithm *algorithm; /* NULL: any algorithm for this kind of key */
        EVP_PKEY *key;
    } keys[JWKS_KEYS];
};
/* RFC 7517. Leaves out keys that are too weak, for encryption, or of another kind. BAD_REQUEST: not
 * a key set. */
enum err jwks_parse(const char *text, size_t size, struct jwks *ret, struct why *why);
void jwks_free(struct jwks *k);

/* The values that the token must have: OIDC Core §3.1.3.7. */
struct id_token_rules {
    const char *issuer;
    const char *client_id; /* NULL: the caller checks the audience */
    const char *nonce;     /* NULL: the password grant, which has none */
    int64_t now_s;
};
/* NOT_FOUND: `keys` lacks the token's key, and may be outdated. UNAUTHORIZED: the token is invalid. */
enum err id_token_verify(const struct jwks *keys, const char *text, const struct id_token_rules *rules,
                         json_t **ret_claims, struct why *why);

/* --- oidc_claims.c --- */
struct claim_sources {
    const json_t *token;    /* of the verified id_token */
    const json_t *userinfo; /* about the same subject, or NULL */
};
enum claims_lack {
    CLAIMS_LACK_NOTHING,
    CLAIMS_LACK_EMAIL,     /* a sign-in works without the address */
    CLAIMS_LACK_ESSENTIAL, /* the user's name, admission or roles depend on a missing claim */
};
enum claims_lack claims_lacking(const struct provider *p, const json_t *token);
/* True if the token only points to the groups (OIDC Core §5.6.2), as Entra's does for more than 200. */
bool claims_groups_withheld(const struct provider *p, const json_t *token);
/* The result borrows from all arguments. */
struct sso_identity claims_identity(struct arena *a, const struct provider *p,
                                    const struct claim_sources *claims);

/* --- providers.c --- */
bool provider_address_good(const struct provider *p, const char *url); /* https, or http if allowed */

/* --- oidc_fetched.c --- */
struct sso; /* a worker's cache of the documents that providers publish */
void sso_free(struct sso *s);

#endif
