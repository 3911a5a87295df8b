/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the repository that an install command names. Clients are usually configured for a group: their
 * token belongs to its address, and only the group has a package's public dependencies. */
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/internal.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/registry/document.h"

struct source_search {
    struct http_request *req;
    const struct repo *member;
    const char *path, *package; /* each may be NULL */
    bool (*accepts)(const struct source_search *s, const struct repo *group);
    const struct repo *best;
    unsigned best_rank;
};

static bool has_file(const struct source_search *s, const struct repo *repo)
{
    struct artifact_row row;

    return s->path && artifact_get(worker_of(s->req)->reader, &s->req->arena, repo->id, s->path, &row) == OK;
}

static bool group_has_member(const struct source_search *s, const struct repo *group)
{
    const struct repo **members =
        registry_members(worker_of(s->req)->registry, &s->req->arena, group, REPO_GROUP);

    while (*members && (*members)->id != s->member->id)
        members++;
    return *members != NULL;
}

/* False if the group could answer with another package of the same name. For a hosted package, that includes
 * every group that asks its proxies for the name, because a stranger could publish it upstream. */
static bool group_serves_package(const struct source_search *s, const struct repo *group)
{
    struct registry *registry = worker_of(s->req)->registry;
    struct arena *a = &s->req->arena;
    const struct repo **members = s->package ? registry_package_members(registry, a, group, s->package)
                                             : registry_members(registry, a, group, REPO_GROUP);
    bool is_hosted = repository_kind(s->member) == REPO_LOCAL, is_found = false;

    for (; *members; members++) {
        if ((*members)->id == s->member->id) {
            is_found = true;
            continue;
        }
        if (!is_found && has_file(s, *members))
            return false;
        /* A plain file has no name that could be ours, so only the order of the members protects it. */
        if (is_hosted && repository_kind(*members) == REPO_PROXY && (s->package || !is_found))
            return false;
    }
    return is_found;
}

static bool group_adds_proxy(const struct source_search *s, const struct repo *group)
{
    return group_has_member(s, group) &&
           *registry_members(worker_of(s->req)->registry, &s->req->arena, group, REPO_PROXY) != NULL;
}

/* Public dependencies matter most. Next comes the group through which the package was probably published. */
static unsigned group_rank(const struct source_search *s, const struct repo *group)
{
    struct registry *registry = worker_of(s->req)->registry;
    bool has_proxy = *registry_members(registry, &s->req->arena, group, REPO_PROXY) != NULL;
    bool takes_uploads = registry_upload_target(registry, group)->id == s->member->id;

    return 1 + (has_proxy ? 2 : 0) + (takes_uploads ? 1 : 0);
}

static void group_consider(const char *name, const char *type, void *arg)
{
    struct source_search *s = arg;

    if (!text_has_suffix(type, "-group") || !types_fit(type, s->member->type) ||
        !may_repo(principal_of(s->req), name, REPO_READ))
        return;
    const struct repo *group = registry_repo(worker_of(s->req)->registry, name);
    unsigned rank = group ? group_rank(s, group) : 0;
    if (rank > s->best_rank && s->accepts(s, group)) {
        s->best = group;
        s->best_rank = rank;
    }
}

const struct repo *install_source(struct http_request *req, const struct repo *repo, const char *path,
                                  const char *package)
{
    struct source_search search = {
        .req = req, .member = repo, .path = path, .accepts = group_serves_package, .best = repo
    };
    struct file_identity identity = { .package = package };

    if (repository_kind(repo) == REPO_GROUP)
        return repo;
    if (!package && format_rules(repo->format))
        format_rules(repo->format)->identify(&req->arena, path, &identity);
    search.package = identity.package && *identity.package ? identity.package : NULL;
    registry_each(worker_of(req)->registry, group_consider, &search);
    return search.best;
}

const struct repo *install_group(struct http_request *req, const struct repo *hosted, const char *preferred)
{
    struct source_search search = { .req = req, .member = hosted, .accepts = group_adds_proxy };
    const struct repo *group = preferred ? registry_repo(worker_of(req)->registry, preferred) : NULL;

    if (group)
        group_consider(group->name, group->type, &search);
    if (!search.best)
        registry_each(worker_of(req)->registry, group_consider, &search);
    return search.best;
}
