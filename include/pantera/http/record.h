/* SPDX-License-Identifier: Apache-2.0 */
/* A request's record: why it ended, who answered, and where it waited. The access log prints it.
 * The server, reply_fail and the registry write it, so formats and routes need not.
 * Ownership: texts are copied, without the credentials and queries of their URLs.
 * Threads:   the request's loop. */
#ifndef PANTERA_HTTP_RECORD_H
#define PANTERA_HTTP_RECORD_H

#include "pantera/http.h"

enum wait_place { WAIT_NONE, WAIT_LEASE, WAIT_UPSTREAM, WAIT_STORE, WAIT_SANDBOX, WAIT_COMMIT, WAIT_PLACES };

struct http_waits {
    uint64_t us[WAIT_PLACES];
    enum wait_place place;
    uint64_t since_us;
};

/* A request waits in one place at a time: until the next call, or until it sends a part of its reply.
 * `req` may be NULL, as in a job whose client has gone. */
void record_wait(const struct http_request *req, enum wait_place place);
/* Keeps the first failure, because later ones are its consequences. `e` is OK if there is no code. */
void record_failure(struct http_request *req, enum err e, const char *reason);
/* `member` and `cache` replace earlier values, and may be NULL. `cache` is static text. */
void record_member(struct http_request *req, const char *member, const char *cache);
void record_upstream(struct http_request *req, const char *url); /* NULL: does nothing */
/* The 32 digits of the trace id in a valid traceparent header, not terminated; or NULL. */
const char *record_trace_id(const struct http_request *req);

#endif
