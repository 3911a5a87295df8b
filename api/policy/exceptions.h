/* SPDX-License-Identifier: Apache-2.0 */
/* The kinds of exceptions, for the routes that treat them as one (allow.c and exception_list.c).
 * Threads: the request's loop. */
#ifndef API_POLICY_EXCEPTIONS_H
#define API_POLICY_EXCEPTIONS_H

#include "api/internal.h"

/* The functions that create an exception read the request's body as their own route describes it. They check
 * the caller's rights, and either send an error response or call `then`. */
typedef void exception_created_fn(struct http_request *req, json_t *result);

enum override_limit { OVERRIDES_ALL_BLOCKS, OVERRIDES_NO_MALWARE, OVERRIDES_NO_BLOCK };
void release_create(struct http_request *req, const char *repo, enum override_limit limit,
                    exception_created_fn *then);
void exemption_create(struct http_request *req, exception_created_fn *then);
void waiver_create(struct http_request *req, exception_created_fn *then);

struct version_block {
    int64_t id, created_ms;
    const char *reason;
    bool is_malware;
};
/* The blocks of packages that apply to a version now, in the request's memory. Returns their number. */
unsigned version_blocks(struct http_request *req, const struct repo *repo, const char *key,
                        const char *version, struct version_block **ret);

#endif
