/* SPDX-License-Identifier: Apache-2.0 */
/* Helpers of the endpoints below /api/v1/repositories. */
#ifndef API_REPOSITORIES_H
#define API_REPOSITORIES_H

#include "pantera/api.h"
#include "pantera/meta/repositories/repository.h"

/* Finds a repository that the caller may read. False: there is none; the error response has been sent. */
bool api_repository(struct http_request *req, const char *name, struct repository_row *ret);
/* Checks the rights for repositories_put, and prepares req->context for it. False: the error has been
 * sent. */
bool repositories_put_admits(struct http_request *req);

struct format;
/* The format that the key "format" of a request names, in upper or lower case. BAD_REQUEST lists them. */
enum err api_format_of(struct arena *a, const json_t *body, const struct format **ret, struct why *why);
/* Removes the members that the caller may not read from a group's configuration. */
void members_show(const struct principal *p, json_t *repo);
/* access.c: adds a role's first `users`, and its `user_count`, to `item`. */
void role_users_add(struct http_request *req, json_t *item, const char *role);

/* presets.c: the presets that the formats declare, as a new array. */
json_t *presets_built_in(void);
/* The saved preset with this name, or else a built-in one, preferably for `format`; the arena's. Or NULL. */
json_t *preset_find(struct http_request *req, const char *name, const char *format);

/* Checks {"repo": ...} by the rules of its format, and gives its values their usual spelling. */
enum err repository_body_check(struct arena *a, const json_t *body, const char **ret_type, struct why *why);
/* deletions.c: the same for undoing and purging. */
bool deletions_undo_admits(struct http_request *req);
bool deletions_purge_admits(struct http_request *req);
/* BAD_REQUEST: a remote has a `public_key` that the format cannot use. */
enum err public_keys_check(const struct format *format, const json_t *remotes, struct why *why);

#endif
