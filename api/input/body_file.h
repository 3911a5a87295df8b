/* SPDX-License-Identifier: Apache-2.0 */
/* Request bodies that are too large to wait in memory. */
#ifndef API_BODY_FILE_H
#define API_BODY_FILE_H

#include "pantera/http.h"

/* Takes `fd`, a file without a name. */
typedef void body_file_cb(struct http_request *req, int fd, size_t size);
/* Reads the body up to the route's limit. If that fails, it replies itself and does not call `done`. */
void body_file_receive(struct http_request *req, body_file_cb *done);

#endif
