/* SPDX-License-Identifier: Apache-2.0 */
/* The conditions of requests that upload or delete (RFC 9110 13.1). The commit checks them again.
 * What:    the If-Match of a DELETE holds if one of the deleted files has one of its entity tags. Folders,
 *          and whatever else is deleted in several steps, have no entity tag, so no condition holds for them.
 * Threads: the worker's loop. */
#ifndef PANTERA_REGISTRY_IF_MATCH_H
#define PANTERA_REGISTRY_IF_MATCH_H

#include "pantera/registry/stage.h"

/* What a PUT demands of the file that it would replace. All zero: nothing. */
struct put_condition {
    bool if_absent;        /* If-None-Match: * */
    const char *if_sha256; /* If-Match, with one of our entity tags; or NULL */
};
/* Fails if the request has another kind of condition. The arena owns the result. */
enum err put_condition_read(const struct http_request *req, struct arena *a, struct put_condition *ret,
                            struct why *why);
/* PRECONDITION unless the condition holds for the file `path`, as this node sees it. */
enum err put_condition_check(struct put_condition condition, struct worker *w, const struct repo *repo,
                             const char *path, struct why *why);
/* Makes the commit fail with PRECONDITION unless the condition holds. Call it before you add the file. */
void commit_put_condition(struct commit *c, const char *path, struct put_condition condition);

/* The entity tags that a DELETE demands; NULL: any. */
const char *if_match_of(const struct http_request *req);
/* PRECONDITION, unless `tags` is NULL or names this digest. `sha256` is NULL if there is no single file. */
enum err if_match_check(const char *tags, const unsigned char *sha256, struct why *why);
/* For a deletion of several files. False: the request has a condition, and `failed` has been called. */
bool if_match_admits_many(struct http_request *req, registry_done_cb *failed);
/* Makes the commit fail with PRECONDITION unless `tags` (or NULL) holds for a deletion that it has so far. */
void commit_if_match(struct commit *c, const char *tags);

#endif
