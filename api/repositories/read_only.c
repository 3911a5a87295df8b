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

/* The path may name a repository; without one it is about all of them. */
void read_only_put(struct http_request *req)
{
    api_propose(
        req, "read_only.put",
        api_with_body(req, json_pack("{s:s*, s:s}", "name", req->params[0], "by", principal_of(req)->name)),
        api_done_204);
}

void read_only_delete(struct http_request *req)
{
    api_propose(req, "read_only.delete", json_pack("{s:s*}", "name", req->params[0]), api_done_204);
}
