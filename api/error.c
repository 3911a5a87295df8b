/* SPDX-License-Identifier: Apache-2.0 */
/* The form of errors of the management API. */
#include <string.h>

#include "api/input/input.h"

void api_error(struct http_request *req, struct reply_error *e)
{
    json_t *message = reply_error_message(e);
    const char *field = req->call ? req->call->field : NULL;
    if (req->call && !field && e->status == 400 && e->culprit && *e->culprit)
        field = input_field_of(&req->arena, req->call, e->culprit, e->cause);
    json_t *path = field ? json_text_foreign(field, strlen(field)) : NULL;
    if (strncmp(req->target, "/api/v1/search", 14) == 0)
        reply_error_body(req, e,
                         json_pack("{s:i, s:o, s:o*}", "code", e->status, "message", message, "field", path));
    else
        reply_error_body(req, e,
                         json_pack("{s:s, s:o, s:i, s:o*, s:s*}", "error", err_code(e->err), "message",
                                   message, "status", e->status, "field", path, "cause",
                                   e->cause ? cause_name(e->cause) : NULL));
    if (e->status != 401)
        return;
    /* Without Basic, because a browser would then open its own sign-in dialog. */
    e->challenged = true;
    http_set_header(req, "WWW-Authenticate", "Bearer realm=\"pantera\"");
}
