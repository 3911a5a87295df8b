/* SPDX-License-Identifier: Apache-2.0 */
/* Tells what the job `retention` would do in a repository now.
 * What:    the job's own verdicts, page by page. Nothing is deleted, and any node can answer.
 * Threads: call it on a worker's loop. The work has a thread of its own, because it waits for the stores.
 * Errors:  UNAVAILABLE: too many previews are running on this node. */
#ifndef PANTERA_RETENTION_PREVIEW_H
#define PANTERA_RETENTION_PREVIEW_H

#include <jansson.h>

#include "pantera/http.h"

struct retention_page {       /* borrowed until the callback returns */
    const char *going, *kept; /* JSON objects of the schema RetentionVerdict, with commas between them */
    json_t *warnings;    /* an array with a text for each suspended rule, and for parts that cannot be read */
    const char *last;    /* `after` for the next page; NULL: this is the last page */
    int64_t freed_bytes; /* this page's share of the bytes that would leave the storage */
};
typedef void retention_page_cb(struct http_request *req, enum err e, const struct why *why,
                               const struct retention_page *page);
/* Judges the packages after the name `after` (""). `kept` has the versions that stay although a rule fits
 * them, or with `all_kept` every version that stays. Calls `done` once, unless the request ends first.
 * `draft`: rules to judge by in place of the stored ones, or NULL. */
void retention_preview(struct http_request *req, const char *repo, const json_t *draft, const char *after,
                       bool all_kept, retention_page_cb *done);

#endif
