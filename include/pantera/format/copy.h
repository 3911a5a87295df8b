/* SPDX-License-Identifier: Apache-2.0 */
/* Copies or moves a version, an image, a file or a folder between repositories, for the management API and
 * the dialects. packages/copy.h describes the order, the result and the errors.
 *
 *     format_copy(req, &(struct copy_order){ .from = "stage", .to = "live", .path = "a/b" }, on_copied); */
#ifndef PANTERA_FORMAT_COPY_H
#define PANTERA_FORMAT_COPY_H

#include "pantera/packages/copy.h"

/* Checks the order, and the rights of req->principal: read in the source, write in the target, and for a move
 * delete in the source. `path` must be normalised, and works in formats without documents (file, maven).
 * Calls `done` once, possibly inside this call, unless the client goes away. */
void format_copy(struct http_request *req, const struct copy_order *order, copy_cb *done);

#endif
