/* SPDX-License-Identifier: Apache-2.0 */
/* Communication with OpenID providers. Each sign-in is a `struct flow`.
 * flow_next (oidc.c) requests what is still missing; each response is stored in the flow, and
 * flow_next is called again:
 *
 *     discovery → start: the URL for the browser
 *     discovery → [password: a session or an id_token at once] → token endpoint → keys → id_token
 *                 → (if its key is unknown: keys, once more) → (if claims are missing: userinfo)
 *                 → the user's identity
 *
 * A flow ends in flow_fail or with its result, which both free it. */
#ifndef AUTH_OIDC_FLOW_H
#define AUTH_OIDC_FLOW_H

#include "pantera/base/buf.h"
#include "pantera/http/tether.h"
#include "src/auth/oidc/oidc.h"

/* --- oidc_fetched.c: endpoints and keys that providers publish; each worker keeps them for an
 *     hour --- */

/* The documents of one provider. If issuer or ca-file change in its configuration, that is a new
 * entry. */
struct fetched {
    struct fetched *next;
    char *issuer, *ca_file, *iss, *authorize_url, *token_url, *keys_url;
    char *userinfo_url;         /* or NULL */
    bool post_secret;           /* the provider wants the client secret in the body: RFC 6749 §2.3.1 */
    enum client_near near;      /* how near the provider's network is: see guard_of */
    uint64_t found_ms, keys_ms; /* 0: never */
    struct jwks keys;
};
/* The entry of this provider, a new one if necessary. Valid until the next call. */
struct fetched *fetched_get(struct auth *a, const struct provider *p);
bool fetched_fresh(uint64_t then_ms);

/* --- a flow: oidc_flow.c --- */

enum { FLOW_FACTORS = 4 };
struct flow {
    struct auth *auth;
    struct client *client;
    struct http_request *req; /* NULL: the client has gone */
    struct arena arena;
    struct provider provider;
    struct client_request call;
    struct buf answer;
    void (*on_answer)(struct flow *f, json_t *body);
    /* Gets a call that had no response. NULL: such a call fails the flow. */
    void (*on_no_answer)(struct flow *f, const struct why *why);
    sso_start_cb *started; /* either this one or the next is set */
    sso_exchange_cb *exchanged;
    const char *callback, *code, *state, *verifier, *nonce, *id_token, *access_token;
    const json_t *claims; /* of the id_token, once it is verified */
    bool keys_again, by_password;
    struct sso_password given; /* if by_password; the rest is for Okta only: */
    const char *session, *state_token, *factors[FLOW_FACTORS];
    unsigned factor_count, factor_at;
};

struct flow *flow_new(struct auth *a, struct client *c, struct http_request *req, const struct provider *p,
                      const char *callback);
void flow_free(struct flow *f); /* without calling back */
void flow_fail(struct flow *f, enum err e, const struct why *why);
/* Sends a request to the provider. `on_answer` gets every response, so it must check it with
 * flow_good or look at the status itself. body NULL: not JSON. All arguments must live until then. */
void flow_call(struct flow *f, const char *method, const char *url, const char *const *headers,
               const char *body, void (*on_answer)(struct flow *f, json_t *body));
/* True: status 200 with JSON. Otherwise it has ended the flow with UPSTREAM. */
bool flow_good(struct flow *f, const json_t *body);

/* --- oidc.c --- */
void flow_next(struct flow *f);
/* Makes a new state, nonce and PKCE verifier, and returns the URL of the provider's sign-in page
 * with them. */
const char *flow_authorize_url(struct flow *f, const struct fetched *d);
/* Sends a POST with our client credentials to the token endpoint. flow_token reads the id_token of
 * the response. */
void flow_token_call(struct flow *f, const struct fetched *d, const char *body,
                     void (*on_answer)(struct flow *f, json_t *body));
void flow_token(struct flow *f, json_t *body);

/* --- oidc_password.c: the next request of a sign-in by password --- */
void flow_password(struct flow *f, const struct fetched *d);

/* --- oidc_userinfo.c: completes `claims`, and ends the flow with the user's identity --- */
void flow_userinfo(struct flow *f, const struct fetched *d);

/* --- oidc_fetched.c --- */
void flow_discover(struct flow *f);
void flow_keys(struct flow *f, const struct fetched *d);

#endif
