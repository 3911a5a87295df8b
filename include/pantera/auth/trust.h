/* SPDX-License-Identifier: Apache-2.0 */
/* Trusted publishing: a job shows the OpenID Connect token of its platform, and acts as a service account.
 * What:    a trust rule names an issuer, an audience and conditions on claims. A job whose token fits gets a
 *          short token that is limited to the rule's repositories. auth_guard also takes the job's own token.
 * Errors:  UNAUTHORIZED; the audit log has the condition that failed. UPSTREAM: the issuer's keys cannot be
 *          fetched. NOT_CURRENT.
 * Threads: the worker's loop. Callbacks run once, perhaps inside the call, but not if the request has
 *          ended. */
#ifndef PANTERA_AUTH_TRUST_H
#define PANTERA_AUTH_TRUST_H

#include "pantera/auth/account.h"

struct scrape;

struct trust_asked {
    const char *token; /* the job's; NULL: the request's Bearer token */
    const char *rule;  /* only this rule counts; NULL: all do */
    /* If several rules fit, one with this repository comes first, then one with this format. May be NULL. */
    const char *repository, *format;
    /* Some clients choose the audience themselves. Gives the host name in theirs; NULL: they do not. */
    const char *(*audience_host)(struct arena *a, const char *audience);
};
void trust_exchange(struct http_request *req, const struct trust_asked *asked, account_token_cb *done);
/* Ends a token that trust_exchange has made. `token` NULL: the request's Bearer token. FORBIDDEN: it is
 * another kind of token. */
void trust_end(struct http_request *req, const char *token, account_done_cb *done);
/* The audience for clients of this format that ask for one; NULL: no rule has such a repository. */
const char *trust_audience(struct http_request *req, const char *format);

/* Checks a rule that an administrator sends, and makes the arguments of trust.put without the name. The
 * result is the request's. Adds texts to `warnings`. BAD_REQUEST names the field. */
MUST_USE enum err trust_rule_read(struct http_request *req, const json_t *body, json_t **ret_args,
                                  json_t *warnings, struct why *why);
/* Jobs that this node has accepted and refused since its start. Any thread. */
void trust_metrics(struct scrape *s);

#endif
