/* SPDX-License-Identifier: Apache-2.0 */
/* api/input/input.h: checks the query and the body of a request to a row of api/routes.def. */
#ifndef API_INPUT_H
#define API_INPUT_H

#include "api/internal.h"
#include "pantera/base/schema.h"

struct input_check {
    struct schema_check check;
    struct http_request *req;
    bool is_query;
};

/* input.c: fills req->call and calls the route's handler, or answers with the mistake. */
void input_dispatch(struct http_request *req, const json_t *description);
/* admit.c: false if the caller lacks a right that depends on the path; the error has been sent. */
bool input_admit(struct http_request *req);
/* unknown.c: `may_ignore` of an input_check. */
bool input_may_ignore(struct schema_check *c, const struct schema_member *member);
/* field.c: the path in the request of the culprit of an error (struct why), or NULL. */
const char *input_field_of(struct arena *a, const struct api_call *call, const char *culprit,
                           enum cause cause);

#endif
