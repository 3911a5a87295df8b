/* SPDX-License-Identifier: Apache-2.0 */
/* api/dialects/packyard/packyard.h: what the files of this folder share. */
#ifndef API_PACKYARD_H
#define API_PACKYARD_H

#include "api/dialects/dialect.h"
#include "pantera/auth/component.h"

#define ROUTE(method, pattern, permission, handler, ...) void handler(struct http_request *req);
#include "api/dialects/packyard/routes.def"
#undef ROUTE

/* An error with a code of packyard's own; reply_fail sends the others. Takes `more`: further members, or
 * NULL. 503 instead if this node is not current. */
void packyard_refuse(struct http_request *req, int status, const char *code, json_t *more, const char *fmt,
                     ...) PRINTF_LIKE(5, 6);
/* Returns the component with this name, or NULL if it does not exist. The result is valid until the next
 * call. */
const json_t *packyard_component(struct http_request *req, const char *name);

#endif
