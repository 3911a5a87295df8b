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

/* The table `token` does not show the ends, so queries use two views of migration 44. An older schema has
 * neither ends nor views. Each macro gives the text for both cases:
 *
 *     struct sql *q = token_query_read(r, ON_CURRENT_TOKENS("SELECT label", "WHERE user = ? AND id = ?")); */
#define ON_CURRENT_TOKENS(select, rest) select " FROM current_token " rest, select " FROM token " rest
#define ON_UNREVOKED_TOKENS(select, rest)                                                                    \
    select " FROM unrevoked_token " rest,                                                                    \
        select " FROM (SELECT iif(family GLOB 'trust/*', family, type) AS kind, user, id,"                   \
               " ifnull(expires_ms, 1 << 62) AS valid_until_ms FROM token WHERE revoked_ms IS NULL) " rest
struct sql *token_query_read(struct meta_reader *r, const char *text, const char *old_text);
struct sql *token_query_txn(struct txn *t, const char *text, const char *old_text);

#endif
