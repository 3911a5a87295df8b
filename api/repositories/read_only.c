/* SPDX-License-Identifier: Apache-2.0 */
/* Read-only mode of one repository, or of all. The leader enforces it for every format
 * (pantera/meta/repositories/read_only.h). */
#include "pantera/meta/repositories/read_only.h"

#include <string.h>

#include "api/internal.h"
#include "api/repositories/repositories.h"
#include "pantera/base/clock.h"

void read_only_get(struct http_request *req)
{
    json_t *items = json_array();
    struct read_only_row *rows;
    unsigned count;
    char since[32];

    read_only_list(worker_of(req)->reader, &req->arena, &rows, &count);
    for (unsigned i = 0; i < count; i++)
        if (!rows[i].repo || may_repo(principal_of(req), rows[i].repo, REPO_READ))
            json_array_append_new(items, json_pack("{s:s?, s:s, s:s?, s:s}", "repository", rows[i].repo,
                                                   "reason", rows[i].reason, "by", rows[i].by, "since",
                                                   clock_rfc3339(rows[i].since_ms, since)));
    reply_json(req, 200, json_pack("{s:o}", "items", items));
}

static void begin(struct http_request *req, json_t *body)
{
    bool bad = false;
    const char *reason = api_string(body, "reason", &bad);

    if (bad || (reason && strlen(reason) > 200))
        reply_fail_text(req, ERR_BAD_REQUEST, "reason: expected a text of at most 200 bytes");
    else
        api_propose(req, "read_only.put",
                    json_pack("{s:s*, s:s*, s:s}", "name", req->params[0], "reason", reason, "by",
                              principal_of(req)->name),
                    api_done_204);
}

/* The request may name a repository; without one it is about all of them. */
static bool may_change(struct http_request *req)
{
    struct repository_row row;

    return !req->params[0] || api_repository(req, req->params[0], &row);
}

void read_only_put(struct http_request *req)
{
    if (may_change(req))
        api_body(req, begin);
}

void read_only_delete(struct http_request *req)
{
    if (may_change(req))
        api_propose(req, "read_only.delete", json_pack("{s:s*}", "name", req->params[0]), api_done_204);
}
