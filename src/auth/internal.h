/* SPDX-License-Identifier: Apache-2.0 */
/* src/auth/internal.h: functions that several files of auth use. Each worker owns a `struct auth`
 * with its caches. The whole process shares the throttle and the queue of password hashes, which
 * have locks. */
#ifndef AUTH_INTERNAL_H
#define AUTH_INTERNAL_H

#include <openssl/evp.h>

#include "pantera/auth.h"
#include "pantera/meta/accounts/provider.h"
#include "pantera/meta/accounts/user.h"
#include "src/auth/passwords/remote.h"

/* --- keys.c: the keys that sign tokens, parsed once --- */
enum { KEYRING_KEYS = 64 };
struct keyring {
    uint64_t stamp; /* GEN_POLICY + 1 when the keys were read; 0: never */
    unsigned count;
    struct keyring_key {
        char kid[64];
        EVP_PKEY *public;
        bool kept;
    } keys[KEYRING_KEYS];
    char kid[64]; /* of the key that signs new tokens, or "" */
    char *private_pem;
};
void keyring_free(struct keyring *k);
enum err keyring_add(struct keyring *k, const char *kid, const char *public_pem, struct why *why);
void keyring_sign_with(struct keyring *k, const char *kid, const char *private_pem);
EVP_PKEY *keyring_find(const struct keyring *k, const char *kid);
/* Reads the keys from the replica again if they may have changed. */
void keyring_refresh(struct keyring *k, struct meta_reader *r, const struct seal_key *seal);

/* --- jwt.c: tokens as text --- */
#define INVALID_TOKEN "Invalid token"
struct claims {
    const char *user, *context, *id, *kid;
    enum token_type type;
    int64_t epoch_ms, issued_ms, expires_ms; /* expires_ms 0: never */
    const char *scope;                       /* or NULL */
    bool is_for_packages;
};
/* The text looks like a token: "eyJ" and two dots. Tells tokens from passwords in Basic credentials. */
bool token_shaped(const char *text, size_t length);
/* Checks signature and form, but neither expiry nor revocation. Strings are in the arena. */
enum err token_parse(const struct keyring *k, struct arena *a, const char *text, size_t length,
                     struct claims *ret, struct why *why);
/* *ret_text is malloc'ed. Takes about a millisecond, so call it on the thread pool. */
enum err token_build(const struct claims *c, const char *private_pem, char **ret_text);
const char *token_type_name(enum token_type t);

/* --- credentials.c: what a client sent to say who it is --- */
/* token is NULL with a password, and password is NULL with a token; both: the client sent nothing. */
struct credentials {
    const char *user; /* only with Basic */
    const char *password, *token;
    enum key_form form; /* 0: Basic, Bearer or a cookie */
    bool remembered;    /* a browser may have added them by itself: origin_check */
};
/* `keys`: also looks for an API token in the ways of enum key_form, if there are neither Basic nor
 * Bearer credentials. UNAUTHORIZED: Authorization has something else. */
enum err credentials_of(struct http_request *req, bool keys, struct credentials *ret, struct why *why);

/* --- origin.c: requests that a page of another site made a browser send --- */
/* Call this for requests with credentials that a browser adds by itself. FORBIDDEN: the request may change
 * something, and comes from a page whose site is neither `base_url` (may be NULL) nor the requested host. */
enum err origin_check(const struct http_request *req, const char *base_url, struct why *why);

/* --- grants.c --- */
struct grants *grants_new(void);
struct grants *grants_ref(struct grants *g);
void grants_unref(struct grants *g);
/* Adds the permissions in a role's canonical JSON. Logs a warning and adds nothing if it is not an
 * object. */
void grants_add(struct grants *g, const char *text);
/* The same for the role `anonymous`: adds only its permissions to read. */
void grants_add_reading(struct grants *g, const char *text);
bool grants_empty(const struct grants *g);
bool grants_name_images(const struct grants *g, const char *repo); /* has a right on one of its images */
void grants_seal(struct grants *g); /* sorts the list for lookups; after it, the grants must not change */

/* --- component.c: pantera/auth/component.h --- */
/* Adds what the component's keys may read. False: there is no such component. */
bool component_grant(struct meta_reader *r, const char *name, struct grants *g);
void components_grant_public(struct meta_reader *r, struct grants *g);

/* --- scope.c --- */
bool scope_covers(const char *scope, const char *type, const char *name, const char *action);
/* True if `outer` allows every action of `scope`. */
bool scope_within(struct arena *a, const char *scope, const char *outer);
/* A scope of images for a token that is made from one with the scope `outer`: it remembers the repositories
 * to which `outer` is limited. */
const char *scope_with_limits(struct arena *a, const char *scope, const char *outer);
/* True if the token, or the one that it was made from, is limited to other repositories. */
bool scope_hides(const struct principal *p, const char *repo);

/* --- derive.c --- */
/* What a principal has shown in this request, from weak to strong. */
enum proof {
    PROOF_LIMITED,   /* nothing, a token with a scope, a subscription key or a signed URL */
    PROOF_API_TOKEN, /* or any token that is only for packages */
    PROOF_SESSION,
    PROOF_PASSWORD, /* or a provider has just vouched for the user */
    PROOF_NEVER,    /* for rules that no principal meets */
};
enum proof principal_proof(const struct principal *p);
/* Completes the orders with id, type, scope and times, so that they have at most the authority of `parent`.
 * FORBIDDEN or UNAUTHORIZED: `parent` may not make them. */
MUST_USE enum err authority_derive(struct auth *a, struct http_request *req, const struct principal *parent,
                                   struct token_order *orders, unsigned count, struct why *why);

/* --- propose.c: auth_propose without account_change_check, for a request that has proved its right to the
 *     account without signing in --- */
void propose_proven(struct http_request *req, const char *op, json_t *args, auth_proposed_cb *done,
                    void *arg);

/* --- permissions.c: permission types and actions in roles --- */
enum registry_action { REGISTRY_BASE = 1, REGISTRY_CATALOG = 2 };
unsigned image_actions_parse(const char *word); /* IMAGE_* bits */
unsigned registry_actions_parse(const char *word);
const char *permission_domain(const char *type); /* resolves synonyms; NULL: unknown type */
enum permission permission_find(const char *domain, const char *action); /* PERM_UNSET: not found */
const char *permission_domain_of(enum permission p);
const char *permission_action_of(enum permission p);

/* --- identity.c: a user's row and permissions, read from the replica --- */
struct identity {
    unsigned refs;
    uint64_t user_stamp, policy_stamp;
    struct identity *account; /* of a project: its service account, which need not exist */
    bool exists, enabled, must_change, second_factor, anonymous;
    int64_t epoch_ms;
    struct sign_in_deadline sign_in;
    char *name, *password, *provider;
    json_t *login_names; /* folded; NULL: the user is not from the directory */
    struct grants *grants;
};
/* The identity of requests without credentials; no user can have this name. It exists while the role
 * `anonymous` is enabled and grants something. */
#define ANONYMOUS ":anonymous"
struct identity *identity_get(struct auth *a, const char *name); /* a new reference; never NULL */
void identity_unref(struct identity *i);
bool identity_stands(const struct identity *i); /* still up to date */

/* A service account as if it had signed in, to make its tokens. Valid until the request ends. NOT_FOUND:
 * there is no such account, or it is disabled. */
enum err service_principal(struct http_request *req, const char *name, struct principal *ret,
                           struct why *why);

/* --- credential.c: a cache of checked proofs --- */
/* A proof (a valid signature, a password that matched) and its principal, which is valid while
 * identity_stands. */
struct credential {
    unsigned refs;
    unsigned char key[32];
    uint64_t used;              /* auth.clock at the last use, for eviction */
    struct principal principal; /* name, context and token_id point to `text` */
    const char *pinned_scope;   /* as it was issued (meta/accounts/token_limit.h); in `text` */
    char *resolved_scope;       /* the same with today's names, for the principal */
    struct identity *identity;
    char kid[64];
    int64_t expires_ms;
    char *encoded;              /* the argon2id hash that the password matched, or NULL */
    struct remote_proof remote; /* of a password that another server has accepted */
    bool secret;                /* a token with a secret instead of a signature (meta/accounts/token.h) */
    uint64_t chosen_for;        /* of a job that fits several trust rules: the need that chose the rule */
    bool has_connected;         /* audit_first_use has nothing more to do */
    int64_t use_due_ms;         /* until then audit_token_use has nothing to do */
    char text[];
};
struct credential *credential_new(const char *user, const char *context, const char *token_id,
                                  const char *scope);
void credential_resolve_scope(struct auth *a, struct credential *c);
void credential_unref(struct credential *c);
enum { CREDENTIAL_SETS = 2048, CREDENTIAL_WAYS = 4, IDENTITY_SETS = 1024, IDENTITY_WAYS = 4 };
enum { RECENT_TOKENS = 512, RECENT_TOKEN_BYTES = 1024 };
struct recent_token {
    size_t length; /* an empty slot has the length 0 */
    unsigned char key[32];
    char text[RECENT_TOKEN_BYTES];
};
/* This function computes the SHA-256 of a signed token, which is the key of its cached credential. */
void credential_key(struct auth *a, const char *token, size_t length, unsigned char ret[32]);
struct credential *credential_find(struct auth *a, const unsigned char key[32]);
void credential_keep(struct auth *a, struct credential *c); /* adds a reference of its own */
void credential_drop(struct auth *a, struct credential *c);

/* --- validity.c --- */
struct revocable principal_revocable(const struct principal *p);
/* False if the token has been revoked or has expired. Updates what its row and its user can change: its
 * purpose, and when it expires and is suspended. The credential must have its identity, and no request may
 * use it yet. */
bool token_stands(struct auth *a, struct credential *c);
enum err suspension_check(const struct principal *p, struct why *why);
/* Always UNAUTHORIZED, with the reason for which a genuine token is no longer valid. */
enum err token_ended(const struct principal *p, struct why *why);

/* --- rejections.c --- */
/* Tells the access log whose token the request has sent. The token is genuine, but no longer valid. */
void token_owner_record(struct http_request *req, const struct principal *p);
/* The same, and makes `why` the text of the request's 401, and counts the use for administrators. */
void token_rejection_record(struct auth *a, struct http_request *req, const struct principal *p,
                            const struct why *why);

/* --- audit.c: for http_on_end. Records the first successful request with a token that is limited to
 *     repositories, so that the console can confirm the setup of a client --- */
void audit_first_use(void *request);
/* Records the last use of an API token. It writes at most once in TOKEN_USE_STEP_MS. */
void audit_token_use(struct auth *a, struct credential *c);

/* --- throttle.c: limits failed sign-ins --- */
struct throttle;
/* One token bucket: `capacity` attempts; used up, they come back within `window_ms`. */
struct share {
    char key[800];
    float capacity;
    uint32_t window_ms;
};
struct throttle *throttle_new(uint64_t (*now_ms)(void));
/* Attempts per minute: for a user from one address, for an address, for a user (0: no limit). */
struct throttle *throttle_new_of(uint64_t (*now_ms)(void), unsigned per_pair, unsigned per_address,
                                 unsigned per_user);
void throttle_free(struct throttle *t);
/* Counts an attempt. 0: it is allowed; otherwise the ms to wait. */
uint64_t throttle_take(struct throttle *t, const char *user, const char *address);
void throttle_give_back(struct throttle *t, const char *user, const char *address); /* after a success */
/* The reserve, for an attempt that throttle_take has refused. */
struct attempt_origin {
    const char *user, *address;
    const char *forwarded_for; /* what an untrusted proxy says of the client, or "" */
    const char *guess;         /* a digest of the password, or NULL */
};
bool throttle_take_reserve(struct throttle *t, const struct attempt_origin *origin);
void throttle_give_back_reserve(struct throttle *t, const struct attempt_origin *origin);
struct throttle *throttle_shared(void); /* that of the process */
/* The same with a single bucket; *ret_left: what is left in it. */
uint64_t throttle_take_share(struct throttle *t, const struct share *share, float *ret_left);
/* The client's network, "2001:db8::/56". For IPv4 the address itself, because a client has only one. */
void network_key(const char *address, unsigned bits, char *ret, size_t size);

/* --- guard.c --- */
/* True if a text of that length has the form of a token without a signature: [PREFIX_] and SECRET_DIGITS
 * digits. */
bool is_secret(const char *text, size_t length);
/* Checks a signed token of ours. `user`: the name in Basic credentials, or NULL. The cache owns *ret. */
enum err signed_token_check(struct auth *a, struct http_request *req, const char *user, const char *text,
                            struct credential **ret, struct why *why);
struct issuer;
struct login;
struct sso;
enum { SIGN_INS_SEEN = 512 };
struct auth {
    struct auth_options o;
    struct keyring keyring;
    struct credential *credentials[CREDENTIAL_SETS][CREDENTIAL_WAYS];
    struct recent_token recent[RECENT_TOKENS];
    struct identity *identities[IDENTITY_SETS][IDENTITY_WAYS];
    uint64_t clock;               /* counts uses of the caches, for eviction */
    struct credential *anonymous; /* for requests without credentials; NULL before the first one */
    unsigned char secret[32];     /* random; key of the HMAC by which passwords are cached */
    struct login *logins;         /* password checks that are running */
    unsigned login_count;
    uint64_t seen[SIGN_INS_SEEN]; /* sign-ins by cached password that this hour's audit log has */
    struct sso *sso;              /* documents of OpenID providers; NULL: none yet */
    struct issuer *issuers;       /* keys for trust rules */
};

/* --- maintenance.c --- */
/* A new credential without any permission if `token` is the node's maintenance token; otherwise NULL. */
struct credential *maintenance_credential(struct auth *a, const char *token);

/* --- key_pair.c --- */
struct key_pair {
    char kid[37];
    char *private_pem, *public_pem;
};
enum err key_pair_make(struct key_pair *ret, struct why *why); /* takes some 100 ms */
/* `public_path`: to be compared; or NULL. */
enum err key_pair_read(struct key_pair *ret, const char *private_path, const char *public_path,
                       struct why *why);
/* {kid, private (sealed), public}, as the operations want it. */
json_t *key_pair_row(const struct key_pair *k, const struct seal_key *key);
void key_pair_free(struct key_pair *k);

#endif
