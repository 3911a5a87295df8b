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

/* Revokes the tokens of all users and projects. Subscription keys stay valid. */
void sessions_end_all(struct txn *t);

/* --- revocation.c --- */
/* UNAUTHORIZED if the credential in an operation's argument `_audit` has been revoked. */
enum err revocation_refuses(struct txn *t, const json_t *envelope, struct why *why);

/* --- sign_in.c --- */
/* SQL: true if the row `u` of `user` is a person whom that provider has created or can sign in. */
#define IS_LINKED_TO(type)                                                                                   \
    "(u.provider <> 'service' AND (u.provider = " type                                                       \
    " OR EXISTS (SELECT 1 FROM user_link WHERE user = u.name AND provider = " type ")))"
/* Records a sign-in, and enables or disables the account as the person's SCIM records say. */
void sign_in_record(struct txn *t, const char *user, const char *provider, const char *external_id);
void sign_ins_forget(struct txn *t, const char *user); /* the user was deleted */
/* Call it before deleting a provider, so that its users keep their deadlines. Revokes suspended tokens. */
void sign_in_deadlines_keep(struct txn *t, const char *provider);

/* --- trust.c --- */
bool is_service_account(struct txn *t, const char *name);
int64_t job_tokens_count_valid(struct txn *t, const char *account);
/* Deletes the rules of a deleted account, because its name may later belong to another one. */
void trust_rules_forget(struct txn *t, const char *account);

#endif
