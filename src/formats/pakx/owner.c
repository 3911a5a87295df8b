/* SPDX-License-Identifier: Apache-2.0 */
/* Decides who may change a package. The first rule that applies decides:
 *
 *   1. Anyone may change a package without a slash in its name, and a user who may delete a package may
 *      also change it.
 *   2. A registered package belongs to the user who registered it.
 *   3. An unregistered package USER/NAME can be changed by its namesake, the user USER.
 *   4. Otherwise it belongs to the user who published its oldest version, if that user is known.
 *
 * Access to the repository itself is checked before. */
#include <string.h>

#include "pantera/registry/reach.h"
#include "src/formats/pakx/pakx.h"

enum { VERSIONS_MAX = 200 }; /* any of them was published by somebody who was allowed to */

/* Who uploaded the oldest version. NULL: there is no version, or its publisher is not known. */
static const char *first_publisher(struct http_request *req, const struct repo *repo, const char *package)
{
    struct registry *r = worker_of(req)->registry;
    struct arena *a = &req->arena;
    struct registry_stat oldest = { .created_ms = INT64_MAX };
    struct registry_entry *versions;
    unsigned count;
    bool more;

    if (registry_list(r, a, repo, package, NULL, VERSIONS_MAX, &versions, &count, &more))
        return NULL;
    for (unsigned i = 0; i < count; i++) {
        struct registry_stat stat;
        if (!registry_stat(r, a, repo, pakx_file(a, package, versions[i].name), &stat) &&
            stat.created_ms < oldest.created_ms)
            oldest = stat;
    }
    return oldest.owner && *oldest.owner ? oldest.owner : NULL;
}

enum err pakx_may_change(struct http_request *req, const struct repo *repo, const char *package,
                         const json_t *registration, struct why *why)
{
    const char *owner = json_string_value(json_object_get(registration, "publisher"));
    const char *user = req->user ? req->user : "";
    size_t length = strlen(user);
    bool is_namesake = strncmp(package, user, length) == 0 && package[length] == '/';

    if (!strchr(package, '/') ||
        reach_has(reach_of(&req->arena, req->principal, repo->name, repo->type, REPO_DELETE), NULL, package))
        return OK;
    if (!owner && !is_namesake)
        owner = first_publisher(req, repo, package);
    if (!owner || strcmp(owner, user) == 0)
        return OK;
    return fail(why, ERR_FORBIDDEN, "'%.100s' belongs to another user", package);
}
