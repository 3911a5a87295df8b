/* SPDX-License-Identifier: Apache-2.0 */
/* A connection without HTTP, for protocols that libcurl does not speak. */
#ifndef PANTERA_CLIENT_STREAM_H
#define PANTERA_CLIENT_STREAM_H

#include "pantera/client.h"

/* Like client_submit, but only connects to the URL's host, with TLS for https. It then sends what `read_body`
 * returns, and passes all received bytes to `on_data`. Call client_resume when `read_body` has more, or after
 * `on_data` has paused. A silent peer has no timeout, except `head_timeout_ms` for its first byte.
 * on_done has OK if the peer closed the connection. Use client_cancel to close it yourself. */
MUST_USE enum err client_stream_submit(struct client *c, struct client_request *r, struct why *why);

#endif
