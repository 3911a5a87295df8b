/* SPDX-License-Identifier: Apache-2.0 */
/* What dialects do with users. */
#ifndef API_USERS_H
#define API_USERS_H

#include "pantera/api.h"

/* What PUT /users/NAME does with `body`, which is borrowed until the request ends. `only_new`: FORBIDDEN
 * if the user exists. Calls `then` only on success. */
void user_put(struct http_request *req, const char *name, json_t *body, bool only_new,
              void (*then)(struct http_request *req, json_t *result));
/* Deletes a user, but not one with permissions that the caller lacks. Calls `then` only on success. */
void user_delete(struct http_request *req, const char *name,
                 void (*then)(struct http_request *req, json_t *result));
json_t *user_roles_json(struct http_request *req, const char *user); /* their names; a new array */

#endif
