/* SPDX-License-Identifier: Apache-2.0 */
/* One guess at a secret, as the throttle counts it. */
#ifndef AUTH_ATTEMPT_H
#define AUTH_ATTEMPT_H

#include "src/auth/internal.h"

/* It has copies of its texts, because a password check can outlive its request. */
struct sign_in_attempt {
    char user[LIMIT_NAME + 1], address[64], forwarded_for[64];
    char guess[65];  /* a digest of the password, or "" */
    bool is_reserve; /* The address is over its limit, and this attempt was taken from the reserve. */
};

/* Counts an attempt. `password` may be NULL. TOO_MANY: do not check it. If ret->is_reserve is set, that
 * refusal and a wrong password must look alike: see auth_attempt. */
enum err attempt_begin(struct auth *a, struct http_request *req, const char *name, const char *password,
                       struct sign_in_attempt *ret, struct why *why);
void attempt_give_back(const struct sign_in_attempt *attempt); /* It was not a wrong guess. */

#endif
