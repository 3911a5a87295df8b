/* SPDX-License-Identifier: Apache-2.0 */
/* Rows of `user` and `user_role`.
 * Not:     permissions (auth.h).
 * Threads: the reader's. Strings are the arena's.
 * Ops:     user.put {name, create, update: may the caller do that?, password?: argon2id, email?,
 *            roles?, provider?, must_change?, by?} → {created}
 *          user.service {name, create, update, roles?, description?, enabled?} → {created}: the same for a
 *            service account. CONFLICT: a person has the name
 *          user.register {name, email, full_name, password, roles}. CONFLICT: a user has the name or the
 *            email
 *          user.delete {name}
 *          user.enable {name, enabled}
 *          user.erase {name, after_ms} → {due_ms}: disables the user, and deletes it later, unless
 *            somebody enables it again
 *          user.password {name, password, old?: the old hash that was verified, session?}
 *          user.revoke {name} → {tokens_revoked}
 * A new password ends all tokens of the user. So that the caller stays signed in, `session` (in
 * user.password, mfa.confirm, mfa.remove) stores a new refresh token, which is already signed: {id,
 * family, expires_ms, epoch_ms}. The result is then {session: true}. */
#ifndef PANTERA_META_USER_H
#define PANTERA_META_USER_H

#include "pantera/meta.h"

struct user {
    const char *name, *password, *email, *provider; /* password: argon2id, or NULL */
    bool enabled, must_change;
    int64_t epoch_ms, version, created_ms, updated_ms;
};

enum err user_get(struct meta_reader *r, struct arena *a, const char *name, struct user *ret,
                  struct why *why);
/* The name of the user who signs in with this address: the only one who has it and a password. NULL: there is
 * no such user, or there are several. */
const char *user_by_email(struct meta_reader *r, struct arena *a, const char *email);
const char *user_full_name(struct meta_reader *r, struct arena *a, const char *name); /* or NULL */
/* Names, sorted, NULL-terminated. */
const char **user_roles(struct meta_reader *r, struct arena *a, const char *name, unsigned *ret_count);

enum user_sort { USER_BY_NAME, USER_BY_EMAIL, USER_BY_ENABLED, USER_BY_PROVIDER };
struct user_query {
    const char *q;    /* substring of name or email, any case; NULL: all */
    const char *role; /* only the users who have it; NULL: all */
    enum user_sort sort;
    bool descending;
    int64_t offset, limit;
};
/* The page and the total come from the same snapshot. */
void user_list(struct meta_reader *r, struct arena *a, const struct user_query *query, struct user **ret,
               unsigned *ret_count, int64_t *ret_total);

#endif
