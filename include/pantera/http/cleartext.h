/* SPDX-License-Identifier: Apache-2.0 */
/* Notices passwords and tokens that have crossed a network without TLS, so that `pantera status` can say so.
 * Threads: any. */
#ifndef PANTERA_HTTP_CLEARTEXT_H
#define PANTERA_HTTP_CLEARTEXT_H

#include <stdint.h>

struct http_request;

/* Call it for each request whose password or token is valid. */
void cleartext_note(struct http_request *req);
/* The Unix time of the last such request to this process, or 0. dashboard.flush stores it. */
int64_t cleartext_last_seconds(void);

#endif
