/* SPDX-License-Identifier: Apache-2.0 */
/* If-Match on requests that delete (RFC 9110 13.1.1).
 * What:    the condition holds if a file that goes has one of its entity tags. Folders, and whatever else
 * goes
 *          in several steps, have no entity tag, so no condition holds for them.
 * Threads: the worker's loop. */
#ifndef PANTERA_REGISTRY_IF_MATCH_H
#define PANTERA_REGISTRY_IF_MATCH_H

#include "pantera/registry/stage.h"

/* The entity tags that a DELETE demands; NULL: any. */
const char *if_match_of(const struct http_request *req);
/* PRECONDITION, unless `tags` is NULL or names this digest. `sha256` is NULL if there is no single file. */
enum err if_match_check(const char *tags, const unsigned char *sha256, struct why *why);
/* For a deletion of several files. False: the request has a condition, and `failed` has been called. */
bool if_match_admits_many(struct http_request *req, registry_done_cb *failed);
/* Makes the commit fail with PRECONDITION unless `tags` (or NULL) holds for a deletion that it has so far. */
void commit_if_match(struct commit *c, const char *tags);

#endif
