/* SPDX-License-Identifier: Apache-2.0 */
/* What happens to grants when a repository gets a name (pantera/meta/accounts/name_uses.h). */
#ifndef API_REPOSITORIES_GRANTS_H
#define API_REPOSITORIES_GRANTS_H

#include "pantera/api.h"

/* Replaces each item of `uses` that the caller may not list with null, and returns `uses`. */
json_t *uses_hide(const struct http_request *req, json_t *uses);
/* Describes `uses` as far as the caller may know them: "the role 'ci', 2 tokens". NULL: there are none. */
const char *uses_text(struct http_request *req, json_t *uses);

/* Warns of the grants that an earlier repository with this name has left, if `name` does not exist yet. */
void advise_earlier_grants(struct http_request *req, const char *name);
/* The deleted repository whose grants `name` can get, or 0. */
int64_t revivable_id(struct http_request *req, const char *name);
/* True if a configuration source creates a name again that it had managed, and the caller may revive. */
bool source_revives(struct http_request *req, const char *name);
/* FORBIDDEN: the caller may not give the repository `name` the dormant grants of its deleted namesake. */
enum err revival_check(struct http_request *req, const char *name, struct why *why);
/* After that check, makes the arguments of repo.put revive them, and says which ones they are. */
void revival_add(struct http_request *req, json_t *put_args);

#endif
