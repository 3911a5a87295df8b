/* SPDX-License-Identifier: Apache-2.0 */
/* The input of a request to the management API after the dispatcher has checked it (api/input/). All members
 * live as long as the request. */
#ifndef PANTERA_HTTP_CALL_H
#define PANTERA_HTTP_CALL_H

#include <jansson.h>

#include "pantera/http.h"

struct api_call {
    const json_t *description; /* of the route: openapi_input */
    json_t *query, *body;      /* objects with known members of the right types */
    const char *field;         /* the member that an error is about, or NULL */
    bool is_dry_run;
    json_t *assumed;   /* {kind: {name: type}}: the objects that a dry run treats as existing */
    json_t *preview;   /* more fields for the response to a dry run, or NULL */
    json_t *object;    /* the argument `_object` for the first operation (meta/config_object.h), or NULL */
    const char *owner; /* the source of the object, unless the request comes from it; "": hidden; or NULL */
    struct meta_draft *draft; /* in a step of a plan: takes the operation instead of the cluster; or NULL */
};

/* True in a dry run whose caller is about to create that object. */
static inline bool call_assumes(const struct http_request *req, const char *kind, const char *name)
{
    return req->call && json_object_get(json_object_get(req->call->assumed, kind), name);
}

#endif
