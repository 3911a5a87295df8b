/* SPDX-License-Identifier: Apache-2.0 */
/* Signing in with an OpenID provider: authorization code flow with PKCE, state and
 * nonce.
 * What:    one implementation of OpenID Connect. The provider types okta, keycloak and oidc differ
 *          only in their configuration. The type ldap (directory.h) shares the configuration and the roles.
 * Not:     rows (meta/accounts/provider.h), HTTP bodies (api/accounts/providers.c).
 * Threads: the worker's loop. Callbacks may run inside the call, and do not run if the request has
 *          ended. Their strings are valid until they return.
 * Errors:  log `why` of sso_exchange, but tell the client only that the sign-in failed. */
#ifndef PANTERA_SSO_H
#define PANTERA_SSO_H

#include "pantera/auth.h"
#include "pantera/base/release.h"
#include "pantera/client.h"
#include "pantera/meta/accounts/provider.h"

/* A provider's configuration with decrypted secrets. All strings are the arena's. */
struct provider {
    const char *type, *issuer, *client_id, *client_secret, *scope; /* client_secret NULL: a public client */
    const char *groups_claim, *username_claim, *default_role, *ca_file;
    const char *redirect_uri; /* or NULL */
    const char *authn_url;    /* Okta's authentication API */
    const json_t *config;     /* callbacks, groups, domains */
    int64_t id;
    bool enabled, plain_http, password_login, userinfo;
};

/* Checks a configuration that a client sends. Refuses unknown members, wrong types and URLs
 * without https. */
enum err provider_config_check(const char *type, const json_t *config, struct why *why);
bool provider_type_known(const char *type);
/* The names of all roles that a sign-in can give according to `config`: an array, a new
 * reference. */
json_t *provider_config_roles(const json_t *config);
enum err provider_open(struct arena *a, const struct seal_key *key, const struct provider_row *row,
                       struct provider *ret, struct why *why);
bool provider_uses_groups(const struct provider *p); /* it has group-roles or allowed-groups */
bool provider_allows_callback(const struct provider *p, const char *url);

/* TOO_MANY, with Retry-After, if this address has begun or completed too many sign-ins. */
enum err sso_attempt(struct http_request *req, const char *provider, struct why *why);
/* The URL to which the browser is sent, and the arguments for the operation sso.begin (verifier
 * sealed). */
struct sso_start {
    const char *url, *state;
    json_t *operation; /* the callback takes the reference */
};
typedef void sso_start_cb(struct http_request *req, enum err e, const struct why *why,
                          const struct sso_start *start);
void sso_start(struct auth *a, struct client *c, struct http_request *req, const struct provider *p,
               const char *callback, sso_start_cb *done);
/* The hash by which sso.begin and sso.take store and find a state. */
const char *sso_state_hash(struct arena *a, const char *state);

/* The user that the provider has authenticated. groups NULL: the token has no groups, and the
 * configuration uses none. email NULL: there is no address, or the provider calls it unverified. */
struct sso_identity {
    const char *issuer, *subject, *name, *email;
    const char *external_id; /* what an OpenID Connect provider calls this person in SCIM; otherwise NULL */
    const json_t *groups;    /* an array of strings */
    bool name_unverified;    /* the configuration relies on the name, which is an unverified address */
};
typedef void sso_exchange_cb(struct http_request *req, enum err e, const struct why *why,
                             const struct sso_identity *identity);
/* Exchanges the code for an id_token, verifies it and reads the identity. `taken`: the result of
 * sso.take. */
void sso_exchange(struct auth *a, struct client *c, struct http_request *req, const struct provider *p,
                  const json_t *taken, const char *code, sso_exchange_cb *done);
/* Signs in with a password that the provider checks. UNAUTHORIZED: wrong password. FORBIDDEN:
 * the password was right, but more is needed; `why` is for the client. Other errors: the
 * provider could not be asked. */
struct sso_password {
    const char *name, *password, *mfa_code; /* mfa_code: or NULL */
};
bool provider_takes_passwords(const struct provider *p);
bool provider_takes_name(const struct provider *p, const char *name); /* user-domains */
void sso_password(struct auth *a, struct client *c, struct http_request *req, const struct provider *p,
                  const struct sso_password *given, sso_exchange_cb *done);
/* Decides whether this identity may sign in, and with which roles. *ret_roles: a new reference,
 * or NULL: the user keeps the present roles. If the roles come from groups, a refused user gets an
 * empty list, because the user's earlier tokens must lose their rights. */
enum err sso_admit(const struct provider *p, const struct sso_identity *who, json_t **ret_roles,
                   struct why *why);
/* sso_admit, with the arguments for the operation sso.sign_in as its result: a new reference. They are set
 * after a refusal too if the user must lose roles; otherwise they are NULL then. */
enum err sso_sign_in_args(const struct provider *p, const struct sso_identity *who, json_t **ret_args,
                          struct why *why);
/* Logs the roles that sso.sign_in has skipped. `result` may be NULL. */
void sso_skipped_warn(const char *type, const json_t *result);
/* The principal of a user whom the provider `context` has just authenticated. Lives as long as
 * the request. */
enum err auth_vouched(struct auth *a, struct http_request *req, const char *name, const char *context,
                      const struct principal **ret, struct why *why);

#endif
