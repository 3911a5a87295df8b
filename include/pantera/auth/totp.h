/* SPDX-License-Identifier: Apache-2.0 */
/* Time-based one-time passwords (RFC 6238: SHA-1, 6 digits, 30 s) and backup codes.
 * Not:     which codes were used already (meta/accounts/mfa.h). Threads: any. */
#ifndef PANTERA_TOTP_H
#define PANTERA_TOTP_H

#include "pantera/base/arena.h"
#include "pantera/base/digest.h"
#include "pantera/base/err.h"

enum { TOTP_SECRET = 20, TOTP_PERIOD_S = 30, TOTP_DIGITS = 6, TOTP_DRIFT = 1 };

/* The code of one time step: RFC 4226 §5.3. */
unsigned totp_code(const unsigned char *secret, size_t size, int64_t step);
/* The time step of a six-digit code, within TOTP_DRIFT steps of `now_ms`; 0: the code is wrong. */
int64_t totp_step(const unsigned char *secret, size_t size, const char *code, int64_t now_ms);
char *base32_encode(struct arena *a, const unsigned char *data, size_t size); /* no padding */

/* A new secret: sealed for storage, and as text and URL for the user's device. */
struct totp_secret {
    const char *sealed, *text, *url;
};
void totp_secret_new(struct arena *a, const struct seal_key *key, const char *user, struct totp_secret *ret);
/* Checks a code against a sealed secret. *ret_step: as totp_step. */
enum err totp_check(struct arena *a, const struct seal_key *key, const char *user, const char *sealed,
                    const char *code, int64_t *ret_step, struct why *why);
/* Backup codes have 80 random bits: "k5tq-2m7a-…". Only their hash is stored. Blanks, dashes and
 * case are ignored. */
char *backup_code_new(struct arena *a);
bool backup_code_shaped(const char *code);
char *backup_code_hash(struct arena *a, const char *user, const char *code);

#endif
