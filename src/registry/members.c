/* SPDX-License-Identifier: Apache-2.0 */
/* src/registry/members.c: the members of a resolved group that answer for a package. */
#include <string.h>

#include "pantera/meta/repositories/read_only.h"
#include "src/registry/members.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/policy/notation.h"
#include "src/registry/proxy/quarantine.h"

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

void members_with_stand_ins(struct registry *r, struct arena *a, const struct repo *repo, const char *package,
                            package_owns *owns, struct members *ret)
{
    const struct group *group = &repo_entry_of(repo)->rules.group;
    const struct name_decision name = name_decide(r, a, repo, package, owns);

    *ret = (struct members){ .list = arena_alloc(a, (group->member_count + 1) * sizeof *ret->list),
                             .ours = name.is_ours,
                             .claim = name.claim };
    for (unsigned i = 0; i < group->member_count; i++) {
        struct group_member m = group->members[i];
        m.standing = decision_standing(&name, group, &m);
        ret->withholds |= m.proxy && m.standing >= STANDING_STAND_IN;
        if (m.standing == STANDING_EXCLUDED || member_denies(r, a, &m, package))
            continue;
        m.name = arena_strdup(a, m.name);
        ret->list[ret->count++] = m;
    }
    quarantine_drop_mirrors(r, repo, package, ret);
}

void members_drop_stand_ins(struct members *m)
{
    unsigned kept = 0;

    for (unsigned i = 0; i < m->count; i++)
        if (m->list[i].standing != STANDING_STAND_IN)
            m->list[kept++] = m->list[i];
    m->count = kept;
}

void members_of(struct registry *r, struct arena *a, const struct repo *repo, const char *package,
                package_owns *owns, struct members *ret)
{
    members_with_stand_ins(r, a, repo, package, owns, ret);
    members_drop_stand_ins(ret);
}

struct members members_copy(struct arena *a, const struct members *m)
{
    struct members copy = *m;

    copy.list = arena_alloc(a, (m->count + 1) * sizeof *copy.list);
    for (unsigned i = 0; i < m->count; i++) {
        copy.list[i] = m->list[i];
        copy.list[i].name = arena_strdup(a, m->list[i].name);
    }
    return copy;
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
