/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a handler continue a connection in another protocol (RFC 9110 §7.8).
 * Flow: after http_upgrade, both directions work like streamed bodies without framing. Send with
 *       http_reply_write, and close the connection with http_reply_end or http_reply_abort. Slow the client
 *       down with http_body_pause. A silent client has no timeout, but a client that stops reading has. */
#ifndef PANTERA_HTTP_UPGRADE_H
#define PANTERA_HTTP_UPGRADE_H

#include "pantera/http.h"

/* True if the request has no body and asks for `protocol` in its Upgrade header. */
bool http_wants_upgrade(const struct http_request *req, const char *protocol);
/* Replies with 101 and the headers of http_set_header. `on_input` then gets the client's bytes. Its last
 * call, which can come during a pause, has size 0 and an error: CLOSED if the client is gone, or UNAVAILABLE
 * if the server drains. After UNAVAILABLE, say goodbye and end the reply. */
void http_upgrade(struct http_request *req, const char *protocol, http_chunk_cb *on_input, void *arg);

#endif
