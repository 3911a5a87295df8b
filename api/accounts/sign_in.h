/* SPDX-License-Identifier: Apache-2.0 */
/* Signing in with a provider, in a browser (sso.c) or with a password (sso_password.c).
 * During a sign-in, req->context points to a struct that begins with a struct sso_attempt. */
#ifndef API_SIGN_IN_H
#define API_SIGN_IN_H

#include "pantera/auth/sso.h"
#include "pantera/http.h"

struct sso_attempt {
    struct provider provider;
    const char *name;    /* for the log (typed_name_for_log), or "" */
    const char *refusal; /* the message for the client if the sign-in fails; the reason is only logged */
};
/* --- providers.c: a provider by its type, secrets decrypted; NOT_FOUND, also for `local` --- */
enum err provider_read(struct http_request *req, const char *type, struct provider *ret, struct why *why);
/* FORBIDDEN if the caller may not configure or test a provider of this type. */
enum err provider_type_covered(struct http_request *req, const char *type, struct why *why);
/* The same for a configuration; BAD_REQUEST if it is invalid. */
enum err provider_config_covered(struct http_request *req, const char *type, const json_t *config,
                                 struct why *why);
/* --- provider_trial.c: tries the provider, then sends `answer` (taken), with a warning if that failed --- */
void provider_saved(struct http_request *req, const char *type, int status, json_t *answer);
/* --- auth.c: auth_login has accepted the password; asks for the second factor and begins a session --- */
void password_accepted(struct http_request *req, const char *mfa_code);
/* --- sso.c --- */
/* The provider has identified `who`: creates or updates the user, sets roles and sends new tokens;
 * or refuses. */
void sso_finish(struct http_request *req, const struct sso_identity *who);
/* Logs the reason. The client gets 503 if this cluster is at fault, 409 if an administrator must
 * act, and the same 401 for everything else. */
void sso_fail(struct http_request *req, enum err e, const struct why *why);

/* --- sso_password.c: POST /auth/token of a user who is not local --- */
/* False: no OpenID provider is responsible for this name, so the caller must use auth_login. */
bool sso_password_try(struct http_request *req, const char *name, const char *password, const char *mfa_code);
/* True if a provider would be asked for the password of `name`, were it not the name of a local user. */
bool sso_password_possible(struct http_request *req, const char *name);

#endif
