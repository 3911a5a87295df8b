/* SPDX-License-Identifier: Apache-2.0 */
/* Ends many tokens with constant work, and lets queries see those ends. Only for this folder. */
#ifndef STORAGE_META_TOKEN_END_H
#define STORAGE_META_TOKEN_END_H

#include "storage/meta/sql.h"

/* Revokes the tokens that a user has now: those of a trust rule's family, or all for "". */
void tokens_end(struct txn *t, const char *user, const char *family);
void tokens_forget(struct txn *t, const char *user); /* the user was deleted */
/* Call it for each new token, so that earlier ends do not apply to it. */
void token_set_generation(struct txn *t, const char *user, const char *id);
/* Counts the user's tokens of one kind that are valid now. The kind is "api", "refresh", or the family of a
 * trust rule. */
int64_t tokens_count_valid(struct txn *t, const char *user, const char *kind);

/* The table `token` does not show the ends, so queries use the views current_token and unrevoked_token. */

#endif
