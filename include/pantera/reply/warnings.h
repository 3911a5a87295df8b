/* SPDX-License-Identifier: Apache-2.0 */
/* Sends a request's warnings (reply_warn) with a successful response that is not JSON, or to a client that
 * prints only a header of its own.
 * Threads: the worker's loop. */
#ifndef PANTERA_REPLY_WARNINGS_H
#define PANTERA_REPLY_WARNINGS_H

#include "pantera/http.h"

void reply_set_warnings(struct http_request *req); /* in Pantera-Warning, percent-encoded */
/* In a header that the client prints as it is, such as npm-notice. */
void reply_set_notices(struct http_request *req, const char *header);
/* Responds with `text`, which can be empty, and a line for each warning. Also calls reply_set_warnings. */
void reply_text(struct http_request *req, int status, const char *text);

#endif
