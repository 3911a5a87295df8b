/* SPDX-License-Identifier: Apache-2.0 */
/* Lets the limits of a token follow its repositories.
 *
 * A scope names repositories, and its signature fixes those names. So the table `former_name` numbers every
 * rename and deletion, and a new token's scope gets a *pin*: the entry "names:NUMBER:*", with the latest
 * number. A name then means the first repository that has had it since. A scope without a pin is older than
 * all rows.
 * Threads: the reader's. scope_pin and scope_resolve return NULL for NULL. */
#ifndef PANTERA_META_TOKEN_LIMIT_H
#define PANTERA_META_TOKEN_LIMIT_H

#include "pantera/meta.h"

/* Adds the pin to a scope that has today's names. A scope that has a pin keeps it. */
const char *scope_pin(struct meta_reader *r, struct arena *a, const char *scope);
/* Returns the scope with today's names, and without its pin. A deleted repository becomes "NAME#deleted",
 * which is not a valid name. */
const char *scope_resolve(struct meta_reader *r, struct arena *a, const char *pinned);
/* The pinned scope of a stored token, for another token that is to mean the same repositories. */
const char *token_pinned_scope(struct meta_reader *r, struct arena *a, const char *user, const char *id);
/* The ids of the renamed or deleted repositories that valid API tokens are limited to; the arena's. */
json_t *token_limits_moved(struct meta_reader *r, struct arena *a, int64_t now_ms);
/* The valid API tokens that are limited to the repository, which has or last had `name`. The arena owns the
 * result: [{"user", "id", "label"}]. */
json_t *tokens_limited_to(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *name,
                          int64_t now_ms);

#endif
