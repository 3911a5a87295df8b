/* SPDX-License-Identifier: Apache-2.0 */
/* Revokes a user's tokens, for operations that change how the user signs
 * in. */
#ifndef STORAGE_META_SESSIONS_H
#define STORAGE_META_SESSIONS_H

#include <jansson.h>

#include "pantera/meta.h"

/* Revokes all refresh, API and access tokens of `user`, and sets a new epoch. */
enum err sessions_end(struct txn *t, const char *user, struct why *why);
/* The same, after a change of password or second factor. `args` may have a `session`: a refresh
 * token that the caller's node has just signed, {id, family, expires_ms, epoch_ms}. That token then
 * becomes the user's only one, and *ret_result is {"session": true}. AGAIN: the user was changed
 * after the token was signed. */
enum err sessions_replace(struct txn *t, const char *user, const json_t *args, json_t **ret_result,
                          struct why *why);

/* --- trust.c --- */
bool is_service_account(struct txn *t, const char *name);
int64_t job_tokens_count_valid(struct txn *t, const char *account);
/* Deletes the rules of a deleted account, because its name may later belong to another one. */
void trust_rules_forget(struct txn *t, const char *account);

#endif
