/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of managing one's own second factor, which dialects share with our API. Each function
 * sends the error response itself, and continues only on success. */
#ifndef API_MFA_H
#define API_MFA_H

#include "api/internal.h"
#include "pantera/auth/totp.h"

/* Checks the caller's password again, and `code` if the caller has a second factor, so that a stolen token is
 * not enough for a change of the account. Refuses API tokens. */
void account_prove(struct http_request *req, const char *password, const char *code,
                   void (*then)(struct http_request *req));

struct backup_codes { /* arrays that the request owns */
    json_t *shown, *hashes;
};
struct backup_codes mfa_codes_make(struct http_request *req);

/* Makes a secret, which counts after mfa_confirm. Give the `hashes` of backup codes to one of the two
 * functions, and NULL to the other. Both keep req->context. */
void mfa_enrol(struct http_request *req, const char *password, json_t *hashes,
               void (*then)(struct http_request *req, const struct totp_secret *secret));
/* Ends all sessions of the caller; `done` gets a new one. */
void mfa_confirm(struct http_request *req, const char *code, json_t *hashes, session_replaced_cb *done);

#endif
