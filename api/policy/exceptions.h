/* SPDX-License-Identifier: Apache-2.0 */
/* What the routes that list exceptions (exceptions.c) and make them (allow.c) share.
 * Threads: the request's loop. Results are in the request's memory. */
#ifndef API_POLICY_EXCEPTIONS_H
#define API_POLICY_EXCEPTIONS_H

#include "api/internal.h"
#include "pantera/meta/policy/exception.h"

/* The ID that users see, such as "p3". It begins with the first letter of the kind. */
const char *exception_id(struct arena *a, const struct exception *e);

/* Sends a new exception, with the pins that still keep its versions out of the index. Takes `exception`. */
void exception_reply(struct http_request *req, json_t *exception);

/* Returns the arguments that all kinds of exceptions have, from the body's `repo`, `reason` and `expires`.
 * NULL: an error has been sent. */
json_t *exception_args(struct http_request *req);

struct version_block {
    int64_t id, created_ms;
    const char *reason;
    bool is_malware;
};
/* Finds the blocks of packages that apply to a version now, and returns their number. */
unsigned version_blocks(struct http_request *req, const struct repo *repo, const char *key,
                        const char *version, struct version_block **ret);

#endif
