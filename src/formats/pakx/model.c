/* SPDX-License-Identifier: Apache-2.0 */
/* How pakx repositories store their packages, and rebuild a lost index (pantera/packages/model.h).
 *
 * A package has two documents: its list of releases, and its registration in .pakx/PACKAGE.json. Of a lost
 * registration, only the owner can be rebuilt. */
#include "pantera/packages/rebuild.h"

#include <string.h>

#include "pantera/base/json.h"
#include "src/formats/common/clients.h"
#include "src/formats/pakx/pakx.h"

static const char *registered_package(struct rebuild *r)
{
    return rebuild_between(r, ".pakx/", ".json");
}

static bool plan(struct rebuild *r)
{
    const char *package = registered_package(r);

    if (!package)
        return rebuild_plan_releases(r);
    r->plan =
        (struct rebuild_plan){ package, { NULL }, "the package's registered kind, description and sponsors" };
    return true;
}

/* The owner is known, because users register packages only under their own name. */
static json_t *registration_bare(struct arena *a, const char *package)
{
    return json_in(a, json_pack("{s:s%}", "publisher", package, strcspn(package, "/")));
}

static enum err finish(struct rebuild *r, struct buf *document, struct why *why)
{
    const char *package = registered_package(r);

    (void)why;
    return package ? json_write(document, registration_bare(&r->arena, package), 0) : OK;
}

const struct package_model pakx_model = {
    RELEASE_LIST,
    .publish = &pakx_publish,
    .loses = "deprecations, and each version's original kind, description and sponsors",
    .plan = plan,
    .finish = finish,
};

/* A change that leaves the document as it is, for which ERR_AGAIN stands. */
static enum err keep_unchanged(struct upload *u, const char *data, size_t size, struct buf *ret,
                               struct why *why)
{
    (void)u, (void)data, (void)size, (void)ret, (void)why;
    return ERR_AGAIN;
}

/* Every change rebuilds its document if that is lost, also a change that leaves it as it is. */
void pakx_registration_mend(struct http_request *req, const struct repo *repo, const char *path,
                            registry_done_cb *done)
{
    static const struct package_document unchanged = { "application/json", KIB(64), keep_unchanged };
    struct upload *u = package_change(req, repo, done);

    u->document = arena_strdup(&u->arena, path);
    package_change_run(u, &unchanged);
}
