/* SPDX-License-Identifier: Apache-2.0 */
/* Rows of `token`: refresh and API tokens, and revoked access tokens.
 * Not:     signatures (auth.h). Signed tokens are not stored, only their ids.
 * Secrets: a token can have a random text instead of a signature. Then `id` is the SHA-256 of the
 *          text, and `secret` is the text, sealed (aad from token_aad), or "" if it is not kept.
 * Threads: the reader's. Strings are the arena's.
 * Ops:     token.add {user, id, type, label?, family?, expires_ms?, epoch_ms, secret?, scope?}. NOT_FOUND:
 *            `user` is COMPONENT_OWNER and the name of a component that does not exist.
 *            With {replaces: an id, overlap_ms}, that API token expires after the overlap.
 *          token.refresh {user, id, new_id, expires_ms, epoch_ms} → {reused}: replaces the token
 *            `id` by `new_id`. reused: `id` was used before, so its whole family is revoked and
 *            there is no new token.
 *          token.revoke {user, id, type}: an access token gets a row for that (expires_ms).
 *          token.connect {user, id, client, address}: a client has used the token. Only the first time
 *            counts.
 *          token.use {user, id}: notes the time, unless the last one is less than TOKEN_USE_STEP_MS ago.
 *          token.sweep {} → {more}: deletes rows that expired two weeks ago, by the settled time, and
 *            those of deleted users. */
#ifndef PANTERA_META_TOKEN_H
#define PANTERA_META_TOKEN_H

#include "pantera/meta.h"

struct token {
    const char *id, *type, *label, *family;
    int64_t created_ms;
    int64_t expires_ms; /* 0: permanent */
    bool revoked;
    const char *user, *secret; /* only from token_find and token_each */
};
/* Before the name of a component (component.h), in place of a user's name: the owner of its keys. */
#define COMPONENT_OWNER ":component/"
/* Before the name of a project (project.h): the owner of the tokens with which its pods pull and push. */
#define PROJECT_OWNER ":project/"

enum err token_get(struct meta_reader *r, struct arena *a, const char *user, const char *id,
                   struct token *ret, struct why *why);
/* The user or component that owns the token `id`, or NULL. It looks at every user, so call it on the pool. */
const char *token_owner_find(struct meta_reader *r, struct arena *a, const char *id);
/* The user's tokens of that type ("api", "refresh") without revoked ones and those of jobs, newest
 * first. */
void token_list(struct meta_reader *r, struct arena *a, const char *user, const char *type,
                struct token **ret, unsigned *ret_count);
#define TOKEN_USE_STEP_MS (10ll * 60 * 1000)
#define SCOPE_PACKAGES "packages" /* in a row, not in a token: struct principal, is_for_packages */
struct token_use {
    const char *scope; /* "": not limited; NULL: not known */
    int64_t used_ms;   /* 0: no use is recorded */
};
/* False: there is no such token, or the schema does not have these columns yet. `a` may be NULL if the caller
 * does not read the scope. */
bool token_use_get(struct meta_reader *r, struct arena *a, const char *user, const char *id,
                   struct token_use *ret);
/* True if the session `family` has refresh tokens, and all of them are used up or revoked. */
bool token_family_ended(struct meta_reader *r, const char *user, const char *family);
/* The token whose secret has the hash `id`, also if it is revoked. */
enum err token_find(struct meta_reader *r, struct arena *a, const char *id, struct token *ret,
                    struct why *why);
/* Tokens of `user` that have a secret, newest first, also revoked ones. NULL: of all components. Returns how
 * many there are without `offset` and `limit`. */
int64_t token_each(struct meta_reader *r, struct arena *a, const char *user, int64_t offset, int64_t limit,
                   void (*each)(const struct token *t, void *arg), void *arg);
bool token_awaits_client(struct meta_reader *r, const char *user, const char *id); /* no token.connect yet */
const char *token_aad(struct arena *a, const char *id);
/* True if there are rows that token.sweep would delete, also users (meta/accounts/user.h, user.erase). */
bool token_sweep_due(struct meta_reader *r, int64_t settled_ms);

#endif
