/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which package names a group asks upstream about. Anybody can
 * publish upstream. So a group never asks there for a name that is ours; otherwise a build could
 * take a stranger's package (dependency confusion). The first rule that fits decides:
 *
 *   1. deny_upstream of the group, or of a group inside it, has the name: ours
 *   2. allow_upstream of the group has the name: not ours
 *   3. a hosted member has the package, or had it until its last file was deleted: ours. Attachments of
 *      images do not count, and neither do third-party members, which are skipped like proxies.
 *   4. the group's records say which proxies may supply it (pantera/meta/repositories/name_source.h)
 *
 * A proxy has only the first rule. Its deny_upstream excludes that proxy, and leaves the other members of a
 * group alone (members_of). So does a name that its only_upstream lacks, but that name is no secret. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/shared_cache.h"
#include "pantera/meta/artifacts/attachment.h"
#include "pantera/meta/policy/cooldown.h"
#include "pantera/registry/denied.h"
#include "src/registry/members.h"

/* --- what a decision depends on --- */

enum { TRACE_MOST = 2048 };

struct ownership_trace { /* also the value in the cache, by group and package */
    package_owns *owns;
    uint64_t group_stamp, sum;
    unsigned count; /* above TRACE_MOST, the decision is not kept */
    struct name_decision decision;
    uint16_t counters[TRACE_MOST];
};

static void trace_add(struct ownership_trace *trace, enum gen_kind kind, uint64_t hash)
{
    if (!trace || trace->count++ >= TRACE_MOST)
        return;
    trace->counters[trace->count - 1] = gen_number(kind, hash);
    trace->sum += gen_get(kind, hash);
}

void ownership_depends_on(struct registry *r, int64_t repo_id, const char *folder)
{
    if (*folder)
        trace_add(r->trace, GEN_FOLDER, gen_artifact_hash(repo_id, folder));
    else
        trace_add(r->trace, GEN_PACKAGE, gen_package_hash(repo_id, ""));
}

/* --- the decision --- */

static bool has_folder(struct registry *r, struct arena *a, const struct repo *repo, const char *package)
{
    struct artifact_row row;

    ownership_depends_on(r, repo->id, package);
    trace_add(r->trace, GEN_ARTIFACT, gen_artifact_hash(repo->id, package));
    return artifact_get(r->worker->reader, a, repo->id, package, &row) == OK ||
           artifact_has_folder(r->worker->reader, repo->id, package);
}

static bool member_hosts(struct registry *r, struct arena *a, const struct repo *repo, const char *package,
                         const char *name, package_owns *owns)
{
    trace_add(r->trace, GEN_FOLDER, gen_artifact_hash(repo->id, name));
    if (artifact_retired(r->worker->reader, repo->id, name))
        return true;
    if (!owns)
        return has_folder(r, a, repo, package) ||
               artifact_retired_folder(r->worker->reader, a, repo->id, package);
    unsigned traced = r->trace ? r->trace->count : 0;
    bool is_owned = owns(r, a, repo, package);
    if (r->trace && r->trace->count == traced) /* it has read no folder, so its sources are unknown */
        r->trace->count = TRACE_MOST + 1;
    if (!is_owned || !type_rules(repo->type)->versions) /* only images have a folder of tags */
        return is_owned;
    ownership_depends_on(r, repo->id, package);
    return !image_has_only_attachments(r->worker->reader, repo->id, package);
}

static bool is_hosted(struct registry *r, struct arena *a, const struct members *m, const char *package,
                      const char *name, package_owns *owns)
{
    for (unsigned i = 0; i < m->count; i++) {
        const struct repo *repo = m->list[i].is_third_party ? NULL : member_repo(r, &m->list[i]);
        if (repo && member_hosts(r, a, repo, package, name, owns))
            return true;
    }
    return false;
}

/* The rows that name_claim_of reads. */
static void claim_trace(struct ownership_trace *trace, const struct group *group, const char *name,
                        const char *scope)
{
    for (unsigned i = 0; i < group->id_count; i++) {
        trace_add(trace, GEN_FOLDER, gen_artifact_hash(group->ids[i], name));
        if (scope)
            trace_add(trace, GEN_FOLDER, gen_artifact_hash(group->ids[i], scope));
    }
    for (unsigned i = 0; i < group->former_count; i++)
        trace_add(trace, GEN_PACKAGE, gen_package_hash(group->formers[i].id, ""));
    for (unsigned i = 0; i < group->member_count; i++) {
        const struct group_member *m = &group->members[i];
        if (scope && !m->is_third_party)
            trace_add(trace, GEN_FOLDER, gen_artifact_hash(m->id, scope));
        if (group->is_adopting && m->proxy)
            trace_add(trace, GEN_PACKAGE, gen_package_hash(m->id, ""));
    }
}

static struct name_decision rows_decide(struct registry *r, struct arena *a, const struct repo *repo,
                                        const char *package, const char *name, package_owns *owns)
{
    const struct group *group = registry_group(repo);
    const struct members all = { .list = group->members, .count = group->member_count };
    struct name_decision decision = { .is_ours = is_hosted(r, a, &all, package, name, owns) };

    if (!decision.is_ours && group_has_claims(group, repo->type)) {
        claim_trace(r->trace, group, name, package_scope(a, repo->type, package));
        decision.claim = name_claim_of(r->worker->reader, a, group, repo->type, package);
    }
    return decision;
}

static struct name_decision group_decide(struct registry *r, struct arena *a, const struct repo *repo,
                                         const char *package, const char *name, package_owns *owns)
{
    struct cache_key key = cache_key_of_text(repo->id, package);
    uint64_t group_stamp = repo_entry_of(repo)->stamp;
    struct ownership_trace trace;

    if (shared_cache_get(CACHE_OWNERS, key, &trace, sizeof trace) && trace.owns == owns &&
        trace.group_stamp == group_stamp && trace.sum == gen_sum(trace.counters, trace.count))
        return trace.decision;
    trace.owns = owns;
    trace.group_stamp = group_stamp;
    trace.sum = 0;
    trace.count = 0;
    r->trace = &trace;
    trace.decision = rows_decide(r, a, repo, package, name, owns);
    r->trace = NULL;
    if (trace.count > 0 && trace.count <= TRACE_MOST)
        shared_cache_put(CACHE_OWNERS, key, &trace,
                         offsetof(struct ownership_trace, counters) + trace.count * sizeof *trace.counters);
    return trace.decision;
}

bool registry_denies_names(const struct repo *proxy)
{
    return registry_group(proxy)->denied.count > 0 || registry_group(proxy)->only.count > 0;
}

struct name_decision name_decide(struct registry *r, struct arena *a, const struct repo *repo,
                                 const char *package, package_owns *owns)
{
    if (!package || repository_kind(repo) != REPO_GROUP)
        return (struct name_decision){ .claim.kind = CLAIM_OPEN };
    const char *name = package_key(a, repo->type, package);
    enum name_rule rule = group_name_rule(registry_group(repo), name);

    if (rule == NAME_OURS_IF_HOSTED)
        return group_decide(r, a, repo, package, name, owns);
    return (struct name_decision){ .is_ours = rule == NAME_OURS, .claim.kind = CLAIM_OPEN };
}

enum name_standing decision_standing(const struct name_decision *d, const struct group *group,
                                     const struct group_member *member)
{
    return d->is_ours && member->is_third_party ? STANDING_EXCLUDED
                                                : claim_standing(&d->claim, group, member);
}

static bool group_asks_any_proxy(const struct group *group, const struct name_decision *d)
{
    for (unsigned i = 0; i < group->member_count; i++)
        if (group->members[i].proxy && decision_standing(d, group, &group->members[i]) < STANDING_STAND_IN)
            return true;
    return !d->is_ours && d->claim.kind != CLAIM_FORMER_HOSTED && group_proxy_count(group) == 0;
}

bool registry_asks_upstream(struct registry *r, struct arena *a, const struct repo *repo, const char *package,
                            package_owns *owns)
{
    const struct group *rules = registry_group(repo);

    if (package && repository_kind(repo) == REPO_GROUP) {
        const struct name_decision decision = name_decide(r, a, repo, package, owns);
        return group_asks_any_proxy(rules, &decision);
    }
    if (!package || !registry_denies_names(repo))
        return true;
    const char *name = package_key(a, repo->type, package);
    return group_name_rule(rules, name) != NAME_OURS && proxy_limit_includes(rules, name);
}

bool registry_name_has_source(struct registry *r, struct arena *a, const struct repo *repo,
                              const char *package, package_owns *owns)
{
    return name_decide(r, a, repo, package, owns).claim.holder_id != 0;
}

bool registry_may_reveal_name(struct registry *r, struct arena *a, const struct repo *repo,
                              const char *package, package_owns *owns)
{
    const char *name = package_key(a, repo->type, package);

    for (const struct repo **proxy = registry_members(r, a, repo, REPO_PROXY); *proxy; proxy++)
        if (group_name_rule(registry_group(*proxy), name) == NAME_OURS)
            return false;
    return repository_kind(repo) != REPO_GROUP || registry_asks_upstream(r, a, repo, package, owns);
}

/* --- lists of packages that a client uses: may upstream learn of them? --- */

enum { JUDGE_MS = 5 };

/* All repositories of the format count, also those that the client can't read. npm signs in to
 * each registry separately, so it may audit a project with private packages through a proxy
 * without credentials. */
struct neighbours {
    struct registry *r;
    struct arena *a;
    const char *format;
    struct members asked, hosted;
    const struct repo **groups; /* that share a proxy with `asked` */
    unsigned group_count, room;
};

static void count_one(const char *name, const char *type, void *arg)
{
    struct neighbours *n = arg;

    (void)name;
    n->room += strncmp(type, n->format, strlen(n->format)) == 0;
}

static bool has_member(const struct members *m, int64_t id)
{
    for (unsigned i = 0; i < m->count; i++)
        if (m->list[i].id == id)
            return true;
    return false;
}

static void add_one(const char *name, const char *type, void *arg)
{
    struct neighbours *n = arg;
    const struct repo *repo =
        strncmp(type, n->format, strlen(n->format)) != 0 ? NULL : registry_repo(n->r, name);
    bool shares_proxy = false;
    struct members m;

    if (!repo || strcmp(repo->format, n->format) != 0)
        return;
    members_of(n->r, n->a, repo, NULL, NULL, &m);
    for (unsigned i = 0; i < m.count; i++)
        if (m.list[i].proxy)
            shares_proxy = shares_proxy || has_member(&n->asked, m.list[i].id);
        else if (m.list[i].id == repo->id && n->hosted.count < n->room)
            n->hosted.list[n->hosted.count++] = m.list[i];
    if (shares_proxy && repository_kind(repo) == REPO_GROUP && n->group_count < n->room)
        n->groups[n->group_count++] = repo;
}

static void neighbours_find(struct registry *r, struct arena *a, const struct repo *repo,
                            struct neighbours *ret)
{
    *ret = (struct neighbours){ .r = r, .a = a, .format = repo->format };
    members_of(r, a, repo, NULL, NULL, &ret->asked);
    registry_each(r, count_one, ret);
    ret->hosted.list = arena_alloc(a, (ret->room + 1) * sizeof *ret->hosted.list);
    ret->groups = arena_alloc(a, (ret->room + 1) * sizeof(struct repo *));
    registry_each(r, add_one, ret);
}

static bool is_neighbours(struct neighbours *n, const char *package, const char *name)
{
    for (unsigned i = 0; i < n->group_count; i++)
        if (group_name_rule(registry_group(n->groups[i]), name) == NAME_OURS)
            return true;
    return is_hosted(n->r, n->a, &n->hosted, package, name, NULL);
}

/* An allowlist does not count here, because an audit must also cover the packages that it keeps out. */
static bool any_proxy_may_learn(struct neighbours *n, const struct repo *repo, const char *package)
{
    if (repository_kind(repo) == REPO_GROUP && !registry_asks_upstream(n->r, n->a, repo, package, NULL))
        return false;
    for (const struct repo **proxy = registry_members(n->r, n->a, repo, REPO_PROXY); *proxy; proxy++)
        if (registry_may_reveal_name(n->r, n->a, *proxy, package, NULL))
            return true;
    return false;
}

static bool is_private(struct neighbours *n, const struct repo *repo, const char *package)
{
    const char *name = package_key(n->a, repo->type, package);

    if (!any_proxy_may_learn(n, repo, package))
        return true;
    if (group_name_rule(registry_group(repo), name) == NAME_OPEN || !is_neighbours(n, package, name))
        return false;
    /* Upstream has a package of that name, and has given it to us: the name is no secret. */
    for (unsigned i = 0; i < n->asked.count; i++) {
        const struct repo *proxy = n->asked.list[i].proxy ? member_repo(n->r, &n->asked.list[i]) : NULL;
        if (proxy && has_folder(n->r, n->a, proxy, package))
            return false;
    }
    return true;
}

unsigned registry_private_names(struct registry *r, const struct repo *repo, const char *const *names,
                                unsigned count, bool *ret)
{
    uint64_t end = clock_mono_ms() + JUDGE_MS;
    struct neighbours n;
    struct arena a;
    unsigned done = 0;

    arena_init(&a);
    neighbours_find(r, &a, repo, &n);
    while (done < count && (!done || clock_mono_ms() < end)) {
        ret[done] = is_private(&n, repo, names[done]);
        done++;
    }
    arena_release(&a);
    return done;
}
