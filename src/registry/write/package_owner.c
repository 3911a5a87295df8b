/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a package's owner on the node that has the request (pantera/registry/package_owner.h). */
#include "pantera/registry/package_owner.h"

#include "pantera/meta/artifacts/package_owner.h"
#include "pantera/registry/reach.h"
#include "pantera/worker.h"

enum err registry_owner_check(struct http_request *req, const struct repo *repo, const char *package,
                              struct why *why)
{
    if (!package ||
        reach_has(reach_of(&req->arena, req->principal, repo->name, repo->type, REPO_DELETE), NULL, package))
        return OK;
    return package_owner_check(worker_of(req)->reader, &req->arena, repo->id, package,
                               req->user ? req->user : "", why);
}
