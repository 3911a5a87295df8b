/* SPDX-License-Identifier: Apache-2.0 */
/* Warns an uploader whose package takes a name away from an upstream. Once a hosted member has a name, its
 * groups stop serving their proxies' versions (ownership.c), which breaks builds that depend on them. */
#include "pantera/registry/hiding.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/reply.h"
#include "src/registry/members.h"

/* --- the groups in which a repository can hide something --- */

struct group_search {
    struct registry *registry;
    struct repo_entry *hosted;
};

static void group_consider(const char *name, const char *type, void *arg)
{
    const struct group_search *s = arg;
    struct repo_entry *hosted = s->hosted;
    struct group_texts *found = &hosted->rules.mixing_groups;
    const char *format = hosted->pub.format;

    if (repo_kind_of(type) != REPO_GROUP || strncmp(type, format, strlen(format)) != 0)
        return;
    const struct repo *group = registry_repo(s->registry, name);
    const struct group_member *member =
        group ? group_member_find(registry_group(group), hosted->pub.id) : NULL;
    if (!member || member->is_third_party || group_proxy_count(registry_group(group)) == 0)
        return;
    found->list = arena_grow(&hosted->arena, found->list, found->count, sizeof *found->list);
    found->list[found->count++] = arena_strdup(&hosted->arena, name);
}

/* The result lasts as long as the entry, which is dropped when any repository changes. */
static struct group_texts mixing_groups_of(struct registry *r, const struct repo *repo)
{
    struct repo_entry *hosted = repo_entry_of(repo);

    if (!hosted->rules.knows_mixing_groups)
        registry_each(r, group_consider, &(struct group_search){ r, hosted });
    hosted->rules.knows_mixing_groups = true;
    return hosted->rules.mixing_groups;
}

/* --- one name --- */

/* A proxy's rows have no names for images, so only their folder shows them. */
static bool has_image(struct meta_reader *r, struct arena *a, int64_t proxy_id, const char *image)
{
    return artifact_has_folder(r, proxy_id, arena_printf(a, "%s/_manifests", image));
}

static bool proxy_has(struct meta_reader *r, struct arena *a, int64_t proxy_id, const char *type,
                      const char *package)
{
    if (!*type_versions(type))
        return repository_holds_name(r, a, proxy_id, type, package);
    /* What a group serves as "nginx" is cached as "library/nginx". */
    const char *full_name = strchr(package, '/') ? NULL : package_synonym(a, type, package);
    return has_image(r, a, proxy_id, package) || (full_name && has_image(r, a, proxy_id, full_name));
}

static bool any_proxy_has(struct meta_reader *r, struct arena *a, const struct repo *repo,
                          const char *package)
{
    const struct group *group = registry_group(repo);

    for (unsigned i = 0; i < group->member_count; i++)
        if (group->members[i].proxy && proxy_has(r, a, group->members[i].id, repo->type, package))
            return true;
    return false;
}

static bool any_hosted_member_has(struct meta_reader *r, struct arena *a, const struct repo *repo,
                                  const char *package)
{
    const struct group *group = registry_group(repo);

    for (unsigned i = 0; i < group->member_count; i++)
        if (!group->members[i].is_third_party &&
            repository_holds_name(r, a, group->members[i].id, repo->type, package))
            return true;
    return false;
}

static bool group_will_hide(struct meta_reader *r, struct arena *a, const struct repo *group,
                            const char *package)
{
    return group_name_rule(registry_group(group), package_key(a, group->type, package)) ==
               NAME_OURS_IF_HOSTED &&
           any_proxy_has(r, a, group, package) && !any_hosted_member_has(r, a, group, package);
}

static void warn_once(struct http_request *req, const char *group, const char *package)
{
    const char *text = arena_printf(&req->arena,
                                    "the group '%s' now hides the upstream's versions of %s. To serve them "
                                    "too, add the name to allow_upstream: `pantera repo edit %s "
                                    "--allow-upstream %s`",
                                    group, package, group, shell_quote(&req->arena, package));

    if (!json_has_text(req->warnings, text))
        reply_warn(req, "%s", text);
}

void registry_warn_if_hiding(struct http_request *req, const struct repo *repo, const char *path,
                             const char *name)
{
    struct worker *w = worker_of(req);
    const struct group_texts groups = mixing_groups_of(w->registry, repo);

    if (groups.count == 0)
        return;
    const char *package = stored_file_package(&req->arena, repo->type, path, name);
    if (repository_holds_name(w->reader, &req->arena, repo->id, repo->type, package))
        return;
    for (unsigned i = 0; i < groups.count; i++) {
        const struct repo *group =
            may_see(req->principal, groups.list[i]) ? registry_repo(w->registry, groups.list[i]) : NULL;
        if (group && group_will_hide(w->reader, &req->arena, group, package))
            warn_once(req, group->name, package);
    }
}
