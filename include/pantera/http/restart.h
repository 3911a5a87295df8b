/* SPDX-License-Identifier: Apache-2.0 */
/* Handles a request a second time, without its client noticing.
 * What:    to the first handler, a restart looks like a client that has left: its hooks run (http_on_end),
 *          and its replies do nothing. The request and the reply's headers go back to the checkpoint.
 * Not:     whether it is safe to repeat the request, and when (api/gate.c).
 * Threads: the loop of the request. */
#ifndef PANTERA_HTTP_RESTART_H
#define PANTERA_HTTP_RESTART_H

#include "pantera/http.h"

void http_checkpoint(struct http_request *req, void (*on_restart)(struct http_request *req));
/* Takes the place of a reply. `on_restart` runs after the handler has returned. False: there is no
 * checkpoint, or it is too late, because a handler has begun to read the body or to reply. */
MUST_USE bool http_restart(struct http_request *req);

#endif
