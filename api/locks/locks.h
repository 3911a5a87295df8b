/* SPDX-License-Identifier: Apache-2.0 */
/* What the routes about lock files share. An *entry* is an item of the request's `versions`, and a *verdict*
 * is the item of the response for it (api/schemas/locks.json). Threads: the request's loop. Verdicts are new
 * references. */
#ifndef API_LOCKS_LOCKS_H
#define API_LOCKS_LOCKS_H

#include "api/internal.h"

/* --- check.c --- */
/* Checks the body's `repositories`. False: the error has been sent. */
bool lock_repositories_check(struct http_request *req);
/* The one among them that has the entry's format, or NULL. */
const struct repo *lock_repository(struct http_request *req, const json_t *entry);

/* --- verdict.c --- */
json_t *verdict_unchecked(const char *cause, const char *reason);
/* The verdict if the entry does not come from `repo`, which can be NULL. Otherwise NULL. */
json_t *verdict_if_foreign(struct http_request *req, const struct repo *repo, const json_t *entry);
/* The target of the request to rehearse. NULL: no request would help. */
const char *verdict_target(struct arena *a, const struct repo *repo, const json_t *entry);
/* `rehearsal` has been answered with `status`, which is 0 if there was no target. */
json_t *verdict_of_rehearsal(struct http_request *rehearsal, const struct repo *repo, const json_t *entry,
                             int status);

#endif
