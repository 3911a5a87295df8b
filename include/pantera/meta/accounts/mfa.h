/* SPDX-License-Identifier: Apache-2.0 */
/* Rows with the second factors of users.
 * Not:     how a code is computed (totp.h).
 * Threads: the reader's. Strings are the arena's.
 * Ops:     mfa.enrol {user, secret: sealed, codes?: hashes}. CONFLICT: the user has a confirmed factor.
 *          mfa.confirm {user, created_ms, step, codes?, session?}: from now on the user
 *            needs the new factor to sign in.
 *          mfa.use {user, created_ms, step}. UNAUTHORIZED: the code of that step or of a later one
 *            was used.
 *          mfa.backup {user, hash}: uses a backup code. UNAUTHORIZED: unknown or used.
 *          mfa.codes {user, codes}: replaces the backup codes.
 *          mfa.remove {user, session?}
 * mfa.confirm and mfa.remove end all tokens of the user; `session`: see meta/accounts/user.h. */
#ifndef PANTERA_META_MFA_H
#define PANTERA_META_MFA_H

#include "pantera/meta.h"

enum { MFA_CODES = 10 };

struct mfa {
    const char *secret; /* sealed */
    bool confirmed;
    int64_t last_step, created_ms, codes_left;
};

enum err mfa_get(struct meta_reader *r, struct arena *a, const char *user, struct mfa *ret);
bool mfa_required(struct meta_reader *r, const char *user); /* the user has a confirmed one */
const char *mfa_aad(struct arena *a, const char *user);     /* for seal and unseal of the secret */

#endif
