/* SPDX-License-Identifier: Apache-2.0 */
/* Each member of a group enforces the policy for itself, so an exception for a group is made for its members.
 * A configuration document is taken literally instead, because its next comparison must find what it names.
 * Threads: the request's loop. */
#ifndef API_POLICY_EXCEPTION_TARGETS_H
#define API_POLICY_EXCEPTION_TARGETS_H

#include "api/internal.h"
#include "pantera/registry/document.h"

/* True if the exception would have an effect in `repo`, which is the group or one of its members. */
typedef bool exception_needed_fn(struct http_request *req, const struct repo *repo, const json_t *args);
exception_needed_fn exception_needs_cooldown; /* true for the proxies of a format with a cooldown */
/* The group `name`, if it stands for its members in this request. Otherwise NULL. */
const struct repo *exception_group(struct http_request *req, const char *name);
/* The members that it would take `package` from, or all if that is NULL. The list ends with NULL. */
const struct repo **exception_members(struct http_request *req, const struct repo *group,
                                      const char *package);

struct exception_scope {
    exception_needed_fn *is_needed;
    const char *package; /* for exception_members */
};

/* The names that stand for `name`, in the request's memory. That is `name` alone unless it is a group in
 * which some repository needs the exception. NULL: the error response has been sent. */
json_t *exception_targets(struct http_request *req, const char *name, struct exception_scope scope,
                          const json_t *args);

/* `made` has an object {repo?, id?} for each exception. */
typedef void exception_made_fn(struct http_request *req, json_t *made);
/* Like api_propose, but once for each target of args["repo"], which may be missing. `args` must be in the
 * request's memory. */
void exception_propose(struct http_request *req, const char *op, json_t *args, struct exception_scope scope,
                       exception_made_fn *then);

#endif
