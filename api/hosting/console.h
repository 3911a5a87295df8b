/* SPDX-License-Identifier: Apache-2.0 */
/* Between console.c, which decides who gets a shell, and relay.c, which runs the session. */
#ifndef API_HOSTING_CONSOLE_H
#define API_HOSTING_CONSOLE_H

#include "api/hosting/hosting.h"

enum { TERMINAL_COLUMNS_MAX = 1000, TERMINAL_ROWS_MAX = 500 };

/* Checks a ticket's `signature` against this node's replica: its user and token must still be valid, and the
 * user must still be an operator of the project. Sets req->principal.
 * UNAUTHORIZED, FORBIDDEN, NOT_CURRENT. */
enum err console_authorize(struct http_request *req, const json_t *ticket, struct why *why);

/* Responds to an authorized WebSocket request, and relays it to a shell in the ticket's pod. `ticket` is
 * borrowed, and `accept` is the value of Sec-WebSocket-Accept. */
void relay_start(struct http_request *req, const json_t *ticket, const char *accept);

#endif
