/* SPDX-License-Identifier: Apache-2.0 */
/* The internal interface of trusted publishing (pantera/auth/trust.h), for this folder and for auth_guard. */
#ifndef AUTH_TRUST_H
#define AUTH_TRUST_H

#include "pantera/auth/trust.h"
#include "pantera/meta/accounts/trust.h"
#include "src/auth/internal.h"
#include "src/auth/oidc/oidc.h"

#define JOB_TOKEN_MOST LIMIT_HEADERS /* bytes; GitLab lists up to 200 groups in a token */

/* --- need.c --- */
struct trust_need {
    const char *repository; /* NULL: unknown */
    const char *format;     /* counts if the repository is unknown; may be NULL */
    const char *action;     /* read, write or delete */
};
struct trust_need need_of_request(struct http_request *req);
uint64_t need_hash(const struct trust_need *need); /* never 0 */
/* The higher, the better the rule serves the need. 0: the rule has neither the repository nor the format. */
unsigned need_rank(struct http_request *req, const struct trust_need *need, const struct trust_rule *rule);
/* True if `c` is the cached token of a job, and another rule may serve this request better. */
bool trust_must_choose(struct http_request *req, const struct credential *c);

/* --- exchange.c --- */
/* Ends auth_guard for a token that is not one of ours. False: it names no issuer; nothing has happened. */
bool trust_guard(struct http_request *req, const char *token, enum permission need, auth_guard_cb *done,
                 void *arg);

/* --- conditions.c. `conditions` is {claim: [pattern]} --- */
/* A claim as text, also a number, or one inside an object: "kubernetes.io.namespace". NULL: it is missing. */
const char *claim_text(struct arena *a, const json_t *claims, const char *name);
/* The number of conditions that fail. `why` describes the first one. */
unsigned conditions_failing(struct arena *a, const json_t *conditions, const json_t *claims, struct why *why);
/* BAD_REQUEST: no token of this issuer can fit one of the patterns. */
enum err conditions_check(const char *issuer, const json_t *conditions, struct why *why);
enum owner_named { OWNER_MISSING, OWNER_BY_NAME, OWNER_BY_ID };
enum owner_named conditions_owner(const json_t *conditions);
/* {issuer, subject, repository?, commit?, ref?, workflow?, run?}, whatever the platform calls them. */
json_t *claims_origin(struct arena *a, const json_t *claims);

/* --- issuer.c --- */
enum { ISSUER_MAX = 500 }; /* bytes */
/* The keys that this worker has, or NULL; valid until control returns to the loop. *ret_may_fetch: it has not
 * asked the issuer just now. *ret_old: the keys should be fetched again before they are used. */
const struct jwks *issuer_keys(struct auth *a, const char *issuer, bool *ret_may_fetch, bool *ret_old);
/* Why the last fetch failed; "": it did not. */
const char *issuer_problem(struct auth *a, const char *issuer);
/* Calls `then` when the keys have been fetched or that has failed, unless the request ends first. */
void issuer_fetch(struct http_request *req, const char *issuer,
                  void (*then)(struct http_request *req, void *arg), void *arg);
bool issuer_address_good(struct arena *a, const char *url); /* https, or http on this machine */
void issuers_free(struct issuer *first);

/* rule.c: the scope of the tokens that a rule gives. */
enum err rule_scope_read(struct arena *a, const json_t *config, const char **ret, struct why *why);

#endif
