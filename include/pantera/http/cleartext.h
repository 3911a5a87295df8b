/* SPDX-License-Identifier: Apache-2.0 */
/* Notices passwords and tokens that have crossed a network without TLS, so that `pantera status` can say so.
 * Threads: any. */
#ifndef PANTERA_HTTP_CLEARTEXT_H
#define PANTERA_HTTP_CLEARTEXT_H

#include <stdint.h>

struct http_request;

/* Call it after the headers of trusted proxies have been applied. */
void cleartext_note(const struct http_request *req);
/* The Unix time of the last such request, or 0. */
int64_t cleartext_last_seconds(void);

#endif
