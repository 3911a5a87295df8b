/* SPDX-License-Identifier: Apache-2.0 */
/* src/registry/members.c: the members of a resolved group that answer for a package. */
#include <string.h>

#include "pantera/meta/repositories/read_only.h"
#include "pantera/reply/explain.h"
#include "src/registry/members.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/policy/notation.h"

const struct repo *member_repo(struct registry *r, const struct group_member *m)
{
    const struct repo *repo = registry_repo(r, m->name);

    return repo && repo->id == m->id ? repo : NULL;
}

unsigned members_position(const struct members *m, int64_t id)
{
    unsigned position = 0;

    while (position < m->count && m->list[position].id != id)
        position++;
    return position;
}

bool member_has_file(struct registry *r, const struct group_member *m, const char *path)
{
    struct warm_entry *entry;

    if (entry_get(r, m->id, path, &entry) != OK)
        return false;
    warm_release(entry);
    return true;
}

bool member_denies(struct registry *r, struct arena *a, const struct group_member *m, const char *package)
{
    const struct repo *proxy = m->proxy && package ? member_repo(r, m) : NULL;

    return proxy && !registry_asks_upstream(r, a, proxy, package, NULL);
}

void members_of(struct registry *r, struct arena *a, const struct repo *repo, const char *package,
                package_owns *owns, struct members *ret)
{
    const struct group *group = &repo_entry_of(repo)->rules.group;

    *ret = (struct members){ .list = arena_alloc(a, (group->member_count + 1) * sizeof *ret->list),
                             .ours = repository_kind(repo) == REPO_GROUP &&
                                     !registry_asks_upstream(r, a, repo, package, owns) };
    for (unsigned i = 0; i < group->member_count; i++) {
        const struct group_member *m = &group->members[i];
        if ((m->is_third_party && ret->ours) || member_denies(r, a, m, package))
            continue;
        ret->list[ret->count++] =
            (struct group_member){ m->id, arena_strdup(a, m->name), m->proxy, m->is_third_party };
    }
}

const struct group *registry_group(const struct repo *repo)
{
    return &repo_entry_of(repo)->rules.group;
}

bool members_may_conceal(const struct repo *repo)
{
    const struct repo_rules *rules = &repo_entry_of(repo)->rules;

    for (unsigned i = 0; i < rules->remote_count; i++)
        if (rules->remotes[i].refuses_unknown)
            return true;
    return rules->kind == REPO_GROUP || type_conceals_names(repo->type);
}

static bool is_beyond_limit(struct arena *a, const struct repo *proxy, const char *package)
{
    const struct group *names = registry_group(proxy);

    return names->only.count > 0 && !proxy_limit_includes(names, package_key(a, proxy->type, package));
}

bool member_is_responsible(struct arena *a, const struct repo *proxy, const char *package)
{
    return proxy && package && registry_group(proxy)->only.count > 0 && !is_beyond_limit(a, proxy, package);
}

void members_note_unapproved(struct registry *r, struct arena *a, const struct repo *repo,
                             const char *package, struct why *why)
{
    if (!repo || !package || why_cause(why))
        return;
    /* The last proxy is the public one. An earlier one with a limit has private names, and no allowlist. */
    const struct repo *last = NULL;
    const struct group *group = registry_group(repo);
    for (unsigned i = group->member_count; !last && i-- > 0;)
        if (group->members[i].proxy)
            last = member_repo(r, &group->members[i]);
    if (last && is_beyond_limit(a, last, package))
        fail_because(why, ERR_NOT_FOUND, CAUSE_NOT_APPROVED,
                     "'%.100s' not found. The proxy '%s' serves only approved names; an administrator can "
                     "add this one to its only_upstream",
                     package, last->name);
}

void members_explain(struct http_request *req, const struct repo *repo, const struct members *m,
                     const char *package)
{
    const struct group *group = registry_group(repo);

    if (!req->explanation)
        return;
    struct registry *r = worker_of(req)->registry;
    for (unsigned i = 0; i < group->member_count; i++) {
        const struct group_member *member = &group->members[i];
        if (!member_denies(r, &req->arena, member, package))
            continue;
        if (is_beyond_limit(&req->arena, member_repo(r, member), package))
            explain(req, "ownership", member->name, EXPLAIN_SKIPPED,
                    "the name '%.100s' is not in this proxy's only_upstream", package);
        else
            explain(req, "ownership", member->name, EXPLAIN_SKIPPED,
                    "the name '%.100s' matches this proxy's deny_upstream", package);
    }
    if (repository_kind(repo) != REPO_GROUP)
        return;
    if (m->ours)
        explain(req, "ownership", repo->name, EXPLAIN_PASSED,
                "the name '%.100s' belongs to your organization, so it is never requested from an upstream",
                package);
    else if (package)
        explain(req, "ownership", repo->name, EXPLAIN_PASSED,
                "no hosted member owns the name '%.100s', so the group's proxies can be queried", package);
    for (unsigned i = 0; i < m->count; i++)
        explain(req, "member", m->list[i].name, EXPLAIN_PASSED, "position %u in the lookup order", i + 1);
}

static const struct repo **repos_of(struct registry *r, struct arena *a, const struct members *all,
                                    enum repo_kind kind)
{
    const struct repo **list = arena_alloc(a, (all->count + 1) * sizeof *list);
    unsigned n = 0;

    for (unsigned i = 0; i < all->count; i++) {
        const struct repo *member = member_repo(r, &all->list[i]);
        if (member && (kind == REPO_GROUP || repository_kind(member) == kind))
            list[n++] = member;
    }
    return list;
}

const struct repo **registry_members(struct registry *r, struct arena *a, const struct repo *repo,
                                     enum repo_kind kind)
{
    struct members all;

    members_of(r, a, repo, NULL, NULL, &all);
    return repos_of(r, a, &all, kind);
}

static bool has_files(struct registry *r, struct arena *a, const struct repo *repo, const char *package)
{
    const char *version = NULL;
    struct package_file_row file;

    return package_files(r->worker->reader, a, repo->id, repo->type, &package, &version, 1, &file);
}

const struct repo **registry_package_members(struct registry *r, struct arena *a, const struct repo *repo,
                                             const char *package)
{
    struct members all;

    /* Generic files have no notation, and their paths are their names. */
    members_of(r, a, repo, package, package_rules(a, repo->type, package)->notation ? has_files : NULL, &all);
    return repos_of(r, a, &all, REPO_GROUP);
}

const struct repo *registry_upload_target(struct registry *r, const struct repo *repo)
{
    const char *name = repo_entry_of(repo)->rules.upload_to;
    const struct repo *member = name ? registry_repo(r, name) : NULL;

    /* Early releases stored the key without checking it. */
    return member && repository_kind(member) == REPO_LOCAL && types_fit(repo->type, member->type) ? member
                                                                                                  : repo;
}

enum err registry_group_writable(struct registry *r, const struct repo *group, struct why *why)
{
    return read_only_check(r->worker->reader, group->id, why);
}
