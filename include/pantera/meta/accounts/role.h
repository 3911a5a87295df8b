/* SPDX-License-Identifier: Apache-2.0 */
/* Rows of `role`.
 * Not:     what permissions mean (auth.h).
 * Threads: the reader's. Strings are the arena's.
 * Ops:     role.put {name, permissions: canonical JSON object, create, update: may the caller do
 *            that?} → {created}
 *          role.delete {name}
 *          role.enable {name, enabled} */
#ifndef PANTERA_META_ROLE_H
#define PANTERA_META_ROLE_H

#include "pantera/meta.h"

/* This role applies to requests without credentials and also to every user. Disabled until
 * somebody enables it. */
#define ROLE_ANONYMOUS "anonymous"
/* SQL condition: `column` is ROLE_ANONYMOUS and the role applies to everybody. Before migration
 * 14, operators could have made a role of that name for some users only. The migration disables
 * such a role; until then it must not apply to everybody. */
#define ROLE_IS_EVERYBODYS(column)                                                                           \
    "(" column " = '" ROLE_ANONYMOUS "' AND (SELECT value FROM local_state WHERE name = 'schema') >= 14)"

struct role {
    const char *name, *permissions; /* canonical JSON text */
    bool enabled;
};

enum err role_get(struct meta_reader *r, struct arena *a, const char *name, struct role *ret,
                  struct why *why);
/* Gives ROLE_ANONYMOUS if it is enabled. False: all requests need credentials. */
bool role_get_anonymous(struct meta_reader *r, struct arena *a, struct role *ret);
/* The enabled roles of a user, including default/<provider> and ROLE_ANONYMOUS, which every user
 * has. */
void role_list_of_user(struct meta_reader *r, struct arena *a, const char *user, const char *provider,
                       struct role **ret, unsigned *ret_count);

/* The names of the local users, enabled or not, to whom a role grants everything; a new array. */
json_t *local_admins(struct meta_reader *r);

struct role_query {
    const char *q; /* substring of the name, any case; NULL: all */
    bool by_enabled, descending;
    int64_t offset, limit;
};
void role_list(struct meta_reader *r, struct arena *a, const struct role_query *query, struct role **ret,
               unsigned *ret_count, int64_t *ret_total);

#endif
