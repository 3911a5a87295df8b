/* SPDX-License-Identifier: Apache-2.0 */
/* What users do with their own account: sign in, make and revoke tokens, change
 * the password. For the management API, and for formats whose clients do it too, like `npm login`.
 * Errors:  passed to the callback, which replies. NOT_CURRENT: this node cannot prove that its data
 *          is current.
 * Threads: the worker's loop. Callbacks run once, but not if the request has ended. Strings are
 *          borrowed from the request. */
#ifndef PANTERA_ACCOUNT_H
#define PANTERA_ACCOUNT_H

#include "pantera/auth.h"

typedef void account_done_cb(struct http_request *req, enum err e, const struct why *why);

/* Decides whether req->principal may propose `op`, if it changes an account (src/auth/account_change.c).
 * auth_propose calls it, so call it yourself only to refuse before costly or revealing work, such as
 * comparing a password. UNAUTHORIZED, FORBIDDEN, BAD_REQUEST (an unknown role), NOT_CURRENT. */
MUST_USE enum err account_change_check(struct http_request *req, const char *op, const json_t *args,
                                       struct why *why);
/* FORBIDDEN if one of the roles, an array of names, grants more than the caller has. BAD_REQUEST. */
enum err roles_covered(struct http_request *req, const json_t *roles, struct why *why);

enum { API_TOKEN_MAX_DAYS = 90 }; /* the default */

/* How long tokens live: the setting "auth_settings", otherwise the configuration. NOT_CURRENT. */
struct token_policy {
    int64_t access_s, refresh_s, api_max_days;
    bool permanent;
};
MUST_USE enum err token_policy_now(struct http_request *req, struct token_policy *ret, struct why *why);

/* Makes an API token for a name and a password. `code` is the second factor, or NULL. If it is
 * missing or wrong: UNAUTHORIZED with CAUSE_SECOND_FACTOR. */
enum { DAYS_LONGEST = 0, DAYS_FOR_EVER = -1 }; /* as long as the token policy allows; never expires */
struct account_sign_in {
    const char *name, *password, *code, *label;
    int64_t days; /* BAD_REQUEST if the policy does not allow so many */
    bool session; /* makes an access token instead, which can make API tokens; without label and days */
};
typedef void account_token_cb(struct http_request *req, enum err e, const struct why *why,
                              const struct token_order *token);
void account_sign_in(struct http_request *req, const struct account_sign_in *asked, account_token_cb *done);
/* The same for a user who has signed in. `scope`: see struct principal; NULL: none. FORBIDDEN: the request
 * itself has an API token. */
void account_token(struct http_request *req, const char *label, const char *scope, int64_t days,
                   account_token_cb *done);

/* The same with all choices. */
struct token_asked {
    const char *label, *scope;
    int64_t days;
    const char *service;  /* the service account that gets the token; NULL: the caller */
    const char *replaces; /* the id of a token that then expires after overlap_ms; or NULL */
    int64_t overlap_ms;
};
void account_token_make(struct http_request *req, const struct token_asked *asked, account_token_cb *done);
/* Reads {"libs": ["read", "write"]}, the only repositories that a token is for, as its scope. BAD_REQUEST. */
enum err token_scope_read(struct arena *a, const json_t *repositories, const char **ret, struct why *why);

/* The same as a random text instead of a signed one: `prefix` and SECRET_DIGITS digits, for clients that know
 * their tokens by the prefix. */
void account_secret(struct http_request *req, const char *prefix, const char *label, int64_t days,
                    account_token_cb *done);

/* Signing in on a device without a browser, as in RFC 8628. The device shows a short `code`; a person who has
 * signed in elsewhere allows it; the device asks again and again with its own long `secret`, until it gets a
 * token of that person. Codes expire after DEVICE_SECONDS. */
enum { DEVICE_SECONDS = 600, DEVICE_INTERVAL = 5 };
struct device_code {
    char secret[SECRET_DIGITS + 1], code[10];
};
/* What the device will get. A secret works only for the grant with which it began, and a page that asks about
 * a token can't allow a session. */
enum device_grant { DEVICE_TOKEN, DEVICE_SESSION };
/* The person will see the request's address, and then `client`. */
void account_device_begin(struct http_request *req, enum device_grant grant, const char *client,
                          void (*done)(struct http_request *req, enum err e, const struct why *why,
                                       const struct device_code *made));
/* OK: req->principal is the person who has allowed the device; this happens once. AGAIN: nobody has answered
 * yet; FORBIDDEN: denied; NOT_FOUND: unknown or expired. */
void account_device_ask(struct http_request *req, enum device_grant grant, const char *secret,
                        account_done_cb *done);
/* How the device with that code describes itself. NOT_FOUND, also if it asks for more than `most`. */
enum err account_device_client(struct http_request *req, enum device_grant most, const char *code,
                               const char **ret, struct why *why);
/* The caller's answer. NOT_FOUND; FORBIDDEN: the request has an API token, which can't make others. */
void account_device_answer(struct http_request *req, enum device_grant most, const char *code, bool allow,
                           account_done_cb *done);

/* Checks the second factor of req->principal after the password. UNAUTHORIZED, TOO_MANY. */
void account_second_factor(struct http_request *req, const char *code, account_done_cb *done);

/* The API tokens or sessions (TOKEN_REFRESH) of a user: [{id, label, created_at, expires_at and expired |
 * permanent}]. A new reference. */
enum err account_tokens(struct http_request *req, const char *user, enum token_type type, json_t **ret,
                        struct why *why);
void account_token_revoke(struct http_request *req, const char *id, account_done_cb *done);
/* {name, email: text or null, created_at, updated_at, second_factor, second_factor_pending}. A new
 * reference. */
enum err account_profile(struct http_request *req, json_t **ret, struct why *why);

/* Changes the caller's password. UNAUTHORIZED: `old` is wrong; BAD_REQUEST: `next` is too weak;
 * TOO_MANY. */
void account_password(struct http_request *req, const char *old, const char *next, account_done_cb *done);
/* Checks such a change, also of another user (`old` may be NULL then),
 * but leaves the proposal to `done`: `args` are those of the operation user.password, a new
 * reference; NULL on failure. */
typedef void password_change_cb(struct http_request *req, enum err e, const struct why *why, json_t *args,
                                void *arg);
void password_change(struct http_request *req, const char *name, const char *old, const char *next,
                     password_change_cb *done, void *arg);

/* --- a forgotten password --- */
bool email_valid(const char *text); /* a plain address that is safe in a mail's header */
/* Mails a token to the user who has this address. The result does not tell whether there is such a user.
 * FORBIDDEN: no mail server is configured. TOO_MANY. */
MUST_USE enum err account_recovery_begin(struct http_request *req, const char *email, struct why *why);
/* Sets a new password, which ends all sessions. A second factor stays. BAD_REQUEST: the token is wrong, used
 * or older than an hour, or the password is too weak. */
void account_recovery_finish(struct http_request *req, const char *token, const char *password,
                             account_done_cb *done);

/* BAD_REQUEST: the policy refuses this new password (password_policy). */
enum err password_check(struct http_request *req, const char *user, const char *password, struct why *why);
/* Hashes a password, or compares it with `encoded` unless that is NULL. If hash->err is set, too many
 * others wait. */
#define PASSWORDS_WAIT "the server is busy checking other passwords; try again"
typedef void password_hashed_cb(struct http_request *req, const struct password_hash *hash, void *arg);
void password_hash_for(struct http_request *req, const char *password, const char *encoded,
                       password_hashed_cb *done, void *arg);

#endif
