/* SPDX-License-Identifier: Apache-2.0 */
/* One end of a WebSocket (RFC 6455), without I/O: bytes in, messages out, and the reverse.
 * Flow:      pass what the connection has received to websocket_input. After that call, and after each
 *            call that queues something, send what websocket_output returns. Pings and close frames are
 *            answered automatically.
 * Memory:    the output queue has no limit. Stop producing while websocket_backlog is large. */
#ifndef PANTERA_WEBSOCKET_H
#define PANTERA_WEBSOCKET_H

#include <stdbool.h>
#include <stddef.h>

#include "pantera/base/arena.h"

enum { WEBSOCKET_MESSAGE_BYTES = 256 << 10 }; /* a larger message from the peer closes the WebSocket */

enum websocket_role { WEBSOCKET_CLIENT, WEBSOCKET_SERVER };
enum websocket_type { WEBSOCKET_TEXT, WEBSOCKET_BINARY };

struct websocket;
/* `data` is borrowed. The callback may queue messages, but must not free the WebSocket. */
typedef void websocket_message_cb(void *arg, enum websocket_type type, const char *data, size_t size);

/* The value of Sec-WebSocket-Accept for a Sec-WebSocket-Key. NULL: the key is missing or malformed. */
const char *websocket_accept(struct arena *a, const char *key);

struct websocket *websocket_new(enum websocket_role role, websocket_message_cb *on_message, void *arg);
void websocket_free(struct websocket *ws); /* NULL is allowed */

/* Calls on_message for each complete message. False: the peer has closed the WebSocket or has broken the
 * protocol, and further input is ignored. */
bool websocket_input(struct websocket *ws, const void *data, size_t size);

/* These three only queue a frame, and do nothing after a close frame. */
void websocket_send(struct websocket *ws, enum websocket_type type, const void *data, size_t size);
void websocket_ping(struct websocket *ws);
void websocket_close(struct websocket *ws); /* the close frame follows the messages that are queued */

/* Moves up to `room` bytes from the queue to `ret`, and returns their number. */
size_t websocket_output(struct websocket *ws, void *ret, size_t room);
size_t websocket_backlog(const struct websocket *ws); /* the approximate memory of the queue, in bytes */

#endif
