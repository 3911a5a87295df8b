/* SPDX-License-Identifier: Apache-2.0 */
/* Decides from rows who may supply a name. The first rule that applies gives the claim:
 *
 *   1. A hosted repository that has left the group has or had the package.
 *   2. A private proxy has supplied the package. It may have left the group, or share the name with others.
 *   3. A hosted member has published to the package's scope.
 *   4. Nothing is known yet.
 *
 * claim_standing then says what that means for each member. */
#include "pantera/meta/repositories/name_source.h"

#include <string.h>

#include "pantera/base/query_path.h"
#include "pantera/base/text.h"
#include "pantera/meta/addition.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/attachment.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/image_type.h"
#include "storage/meta/ops.h"
#include "storage/meta/repositories/name_records.h"

/* --- names --- */

/* Generic files have no notation, and their folders are their names. */
static bool is_generic(const char *type)
{
    return !type_rules(type) || !type_rules(type)->notation;
}

const char *package_scope(struct arena *a, const char *type, const char *package)
{
    const char *slash = strchr(package, '/');

    if (!type_rules(type) || !type_rules(type)->has_scopes || *package != '@' || !slash)
        return NULL;
    return arena_printf(a, "%.*s/*", (int)(slash - package), package);
}

const char *stored_file_package(struct arena *a, const char *type, const char *path, const char *name)
{
    if (is_generic(type)) { /* A file at the top is its own name. */
        const char *plain = file_path_without_query(a, path), *slash = strrchr(plain, '/');
        return slash ? arena_strndup(a, plain, (size_t)(slash - plain)) : plain;
    }
    const char *parent = package_parent(a, type, name ? name : path).name;
    return parent ? parent : package_title(a, type, name ? name : path, path);
}

static bool on_any_file(const struct artifact_label *file, void *found)
{
    *(bool *)found = true;
    return false;
}

bool repository_holds_name(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *type,
                           const char *package)
{
    struct package_file_row file;
    struct artifact_row row;
    const char *version = NULL;
    bool has_folder = false;

    if (artifact_retired(r, repo_id, package_key(a, type, package)))
        return true;
    if (!is_generic(type))
        return package_files(r, a, repo_id, type, &package, &version, 1, &file) > 0 &&
               !image_has_only_attachments(r, repo_id, package);
    artifact_labels(r, repo_id, package, false, on_any_file, &has_folder);
    return has_folder || artifact_get(r, a, repo_id, package, &row) == OK ||
           artifact_retired_folder(r, a, repo_id, package);
}

/* --- the claim --- */

struct claim_search {
    struct meta_reader *reader;
    struct arena *arena;
    const struct group *group;
    const char *type, *package;
    struct name_claim claim;
};

static bool claim_set(struct claim_search *s, enum claim_kind kind, int64_t holder_id)
{
    s->claim.kind = kind;
    s->claim.holder_id = holder_id;
    return true;
}

bool claim_has_source(const struct name_claim *claim, int64_t member_id)
{
    for (unsigned i = 0; i < claim->source_count; i++)
        if (claim->sources[i] == member_id)
            return true;
    return false;
}

struct suppliers {
    int64_t holder_id; /* a present member that was private then, and has not given its names up; or 0 */
    int64_t former_id; /* likewise a former one */
    bool has_public_row;
};

/* Adds the present members that have supplied `name` to the claim. */
static void suppliers_read(struct claim_search *s, int64_t group_id, const char *name, struct suppliers *ret)
{
    struct sql *q =
        sql_query(s->reader, "SELECT member_id, was_private FROM name_source WHERE group_id = ? AND name = ?",
                  group_id, name);

    while (s->claim.source_count < CLAIM_SOURCES_MAX && sql_row(q)) {
        int64_t id = sql_int(q, 0);
        const struct group_member *member = group_member_find(s->group, id);
        if (member && !claim_has_source(&s->claim, id))
            s->claim.sources[s->claim.source_count++] = id;
        if (member && (member->is_private || (sql_int(q, 1) && !member->is_declared_public)))
            ret->holder_id = id;
        if (group_former_find(s->group, id))
            ret->former_id = id;
        ret->has_public_row |= id == 0;
    }
    sql_end(q);
}

static bool former_hosted_claims(struct claim_search *s)
{
    for (unsigned i = 0; i < s->group->former_count; i++) {
        const struct former_member *m = &s->group->formers[i];
        if (!m->proxy && repository_holds_name(s->reader, s->arena, m->id, s->type, s->package))
            return claim_set(s, CLAIM_FORMER_HOSTED, m->id);
    }
    return false;
}

/* A proxy's tags and manifests have no name in their rows. */
static bool proxy_has_cached(const struct claim_search *s, int64_t proxy_id)
{
    if (type_has_images(s->type))
        return artifact_has_folder(s->reader, proxy_id, s->package);
    return repository_holds_name(s->reader, s->arena, proxy_id, s->type, s->package);
}

/* Until the adoption has made the records, the proxies' caches show who has supplied the name. Before that,
 * nodes of 0.8.0 may be running, which merge all proxies, and no operator can set `private`. */
static bool caches_share(struct claim_search *s)
{
    bool is_first = true;

    if (!meta_op_available(s->reader, "owner.adopt"))
        return claim_set(s, CLAIM_OPEN, 0);
    for (unsigned i = 0; i < s->group->member_count; i++) {
        const struct group_member *m = &s->group->members[i];
        if (!m->proxy)
            continue;
        if (!is_first && proxy_has_cached(s, m->id))
            return claim_set(s, CLAIM_OPEN, 0);
        is_first = false;
    }
    return false;
}

/* An inner group's records count if the group has none of its own. */
static bool proxy_claims(struct claim_search *s)
{
    const char *name = package_key(s->arena, s->type, s->package);
    struct suppliers found = { 0 };

    for (unsigned i = 0; i < s->group->id_count && !found.holder_id && !found.former_id; i++)
        suppliers_read(s, s->group->ids[i], name, &found);
    if (found.holder_id)
        return claim_set(s, s->claim.source_count > 1 ? CLAIM_SHARED : CLAIM_PROXY, found.holder_id);
    return found.former_id && claim_set(s, CLAIM_FORMER_PROXY, found.former_id);
}

/* A hosted repository keeps its scopes among its retired names. */
static int64_t scope_publisher(const struct claim_search *s, const char *scope)
{
    const struct group *group = s->group;

    for (unsigned i = 0; i < group->member_count; i++)
        if (!group->members[i].is_third_party && artifact_retired(s->reader, group->members[i].id, scope))
            return group->members[i].id;
    for (unsigned i = 0; i < group->former_count; i++)
        if (!group->formers[i].proxy && artifact_retired(s->reader, group->formers[i].id, scope))
            return group->formers[i].id;
    return 0;
}

static bool scope_claims(struct claim_search *s)
{
    const char *scope = package_scope(s->arena, s->type, s->package);

    if (!scope || s->group->is_adopting)
        return false;
    struct claim_search of_scope = *s;
    struct suppliers found = { 0 };
    for (unsigned i = 0; i < s->group->id_count; i++)
        suppliers_read(&of_scope, s->group->ids[i], scope, &found);
    s->claim.is_scope_public = found.has_public_row;
    int64_t publisher_id = found.has_public_row ? 0 : scope_publisher(s, scope);
    if (publisher_id)
        s->claim = of_scope.claim;
    return publisher_id && claim_set(s, CLAIM_SCOPE, publisher_id);
}

struct name_claim name_claim_of(struct meta_reader *r, struct arena *a, const struct group *group,
                                const char *type, const char *package)
{
    struct claim_search s = { r, a, group, type, package };

    bool is_claimed = former_hosted_claims(&s) || (group->is_adopting && caches_share(&s)) ||
                      proxy_claims(&s) || scope_claims(&s);
    if (!is_claimed)
        s.claim.kind = CLAIM_NONE_YET;
    return s.claim;
}

bool claim_is_per_suite(const struct name_claim *claim, const char *type)
{
    return (claim->kind == CLAIM_PROXY || claim->kind == CLAIM_SHARED) && type_rules(type) &&
           type_rules(type)->searches_stored_indexes;
}

/* Its only_upstream matches, so an operator has said that the name comes from there. */
static bool is_named(const struct group_member *member)
{
    return member->is_private && member->is_limited;
}

/* A distribution's updates can come from another private upstream than its release. */
bool claimant_displaces(const struct group_member *claimant, const struct group_member *later,
                        bool is_distribution)
{
    if (!later->proxy)
        return false;
    return is_named(claimant) ||
           !(later->standing == STANDING_INCUMBENT || (is_distribution && later->is_private));
}

static enum name_standing rival_standing(const struct name_claim *claim, const struct group *group,
                                         const struct group_member *member)
{
    const struct group_member *holder = group_member_find(group, claim->holder_id);

    if (is_named(member) && !is_named(holder))
        return STANDING_CLAIMANT;
    return claimant_displaces(holder, member, group->is_distribution) ? STANDING_STAND_IN : STANDING_ORDINARY;
}

static bool is_successor(const struct name_claim *claim, const struct group *group,
                         const struct group_member *member)
{
    return member->is_private && member->id > group_former_find(group, claim->holder_id)->newest_peer_id;
}

enum name_standing claim_standing(const struct name_claim *claim, const struct group *group,
                                  const struct group_member *member)
{
    enum name_standing as_usual = member->is_private ? STANDING_CLAIMANT : STANDING_ORDINARY;
    bool has_supplied = claim_has_source(claim, member->id);

    if (!member->proxy)
        return member->is_third_party && claim->kind == CLAIM_FORMER_HOSTED ? STANDING_EXCLUDED
                                                                            : STANDING_ORDINARY;
    switch (claim->kind) {
    case CLAIM_OPEN: return STANDING_ORDINARY;
    case CLAIM_NONE_YET: return has_supplied ? STANDING_INCUMBENT : as_usual;
    case CLAIM_PROXY: return has_supplied ? STANDING_CLAIMANT : rival_standing(claim, group, member);
    case CLAIM_SHARED: return has_supplied ? STANDING_ORDINARY : rival_standing(claim, group, member);
    case CLAIM_SCOPE: return has_supplied || is_named(member) ? as_usual : STANDING_EXCLUDED;
    case CLAIM_FORMER_PROXY:
        if (has_supplied)
            return STANDING_INCUMBENT;
        return is_named(member) || is_successor(claim, group, member) ? STANDING_CLAIMANT : STANDING_EXCLUDED;
    case CLAIM_FORMER_HOSTED: break;
    }
    return is_named(member) ? STANDING_CLAIMANT : STANDING_EXCLUDED;
}

/* --- reading the records --- */

bool name_source_exists(struct meta_reader *r, int64_t group_id, const char *name, int64_t member_id)
{
    return sql_exists(r, "SELECT 1 FROM name_source WHERE group_id = ? AND name = ? AND member_id = ?",
                      group_id, name, member_id);
}

static void names_each(struct sql *q, name_cb *each, void *arg)
{
    while (sql_row(q))
        each(sql_str(q, 0, NULL), arg);
    sql_end(q);
}

void claimed_names_each(struct meta_reader *r, const struct group *group, name_cb *each, void *arg)
{
    for (unsigned i = 0; i < group->id_count; i++)
        names_each(sql_query(r, "SELECT DISTINCT name FROM name_source WHERE group_id = ?", group->ids[i]),
                   each, arg);
    for (unsigned i = 0; i < group->former_count; i++) {
        int64_t id = group->formers[i].id;
        if (group->formers[i].proxy)
            continue;
        artifact_retired_each(r, id, each, arg);
        names_each(
            sql_query(r, "SELECT DISTINCT name FROM artifact WHERE repo_id = ? AND doc IS NOT NULL", id),
            each, arg);
    }
}

unsigned shared_names_list(struct meta_reader *r, struct arena *a, const struct group *group,
                           const char *type, unsigned limit, const char **ret)
{
    enum { CHECKS_MAX = 1000 };
    struct sql *q = sql_query(r, "SELECT name FROM shared_name WHERE group_id = ? ORDER BY name", group->id);
    unsigned count = 0;

    for (unsigned checks = 0; count < limit && checks < CHECKS_MAX && sql_row(q);) {
        const char *name = sql_str(q, 0, NULL);
        if (group_name_rule(group, name) != NAME_OURS_IF_HOSTED)
            continue;
        checks++;
        if (name_claim_of(r, a, group, type, name).kind == CLAIM_SHARED)
            ret[count++] = arena_strdup(a, name);
    }
    sql_end(q);
    return count;
}

/* --- writing them --- */

static void source_add(struct txn *t, int64_t group_id, const char *name, int64_t member_id, bool is_private)
{
    check(
        sql_run(
            t,
            "INSERT OR IGNORE INTO name_source (group_id, name, member_id, was_private) VALUES (?, ?, ?, ?)",
            group_id, name, member_id, (int64_t)is_private) == OK);
}

void name_source_add(struct txn *t, int64_t group_id, const char *name, int64_t member_id, bool is_private)
{
    source_add(t, group_id, name, member_id, is_private);
    check(sql_run(t,
                  "INSERT OR IGNORE INTO shared_name (group_id, name) SELECT group_id, name FROM name_source "
                  "WHERE group_id = ? AND name = ? GROUP BY name HAVING count(*) > 1",
                  group_id, name) == OK);
}

void scope_source_add(struct txn *t, int64_t group_id, const char *scope, int64_t member_id, bool is_private)
{
    source_add(t, group_id, scope, is_private ? member_id : 0, is_private);
}

static void name_forget(struct txn *t, int64_t group_id, const char *name)
{
    check(sql_run(t, "DELETE FROM name_source WHERE group_id = ? AND name = ?", group_id, name) == OK);
    check(sql_run(t, "DELETE FROM shared_name WHERE group_id = ? AND name = ?", group_id, name) == OK);
}

/* It replaces an earlier private source. It shares the name with an incumbent, unless it is named. */
static void claimant_record(struct txn *t, int64_t group_id, const char *name,
                            const struct group_member *claimant)
{
    if (is_named(claimant))
        name_forget(t, group_id, name);
    check(sql_run(t, "DELETE FROM name_source WHERE group_id = ? AND name = ? AND was_private", group_id,
                  name) == OK);
    name_source_add(t, group_id, name, claimant->id, true);
}

enum err op_name_record(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    int64_t group_id = arg_int(args, "repo_id", 0), member_id = arg_int(args, "member_id", 0);
    const char *name = arg_text(args, "name");
    struct group_member member;

    if (!name)
        return fail(why, ERR_BAD_REQUEST, "name.record: bad arguments");
    if (!sql_exists(t, "SELECT 1 FROM repository WHERE id = ?", group_id) ||
        (member_id && !member_read(txn_reader(t), txn_arena(t), member_id, &member)))
        return fail(why, ERR_NOT_FOUND, "the group or its member was deleted");
    if (text_has_suffix(name, "/*"))
        scope_source_add(t, group_id, name, member_id, member_id != 0);
    else if (member_id && !name_source_exists(txn_reader(t), group_id, name, member_id))
        claimant_record(t, group_id, name, &member);
    return OK;
}

/* A wildcard spares scopes and the names of former members, because their rows do not come back. */
bool name_sources_forget_matching(struct txn *t, int64_t group_id, const char *pattern, int64_t *count)
{
    const char *prefix = arena_strndup(txn_arena(t), pattern, strcspn(pattern, "*?["));
    struct sql *q = sql_query(t,
                              "SELECT name FROM name_source s WHERE group_id = ?1 AND name >= ?2 "
                              "AND name < ?2 || char(1114111) AND name GLOB ?3 AND (name = ?3 OR "
                              "(name NOT LIKE '%/*' AND NOT EXISTS "
                              "(SELECT 1 FROM former_member WHERE member_id = s.member_id)))",
                              group_id, prefix, pattern);
    bool more = sql_row(q);

    for (; more && (*count == 0 || !txn_spent(t)); more = sql_row(q)) {
        name_forget(t, group_id, sql_str(q, 0, txn_arena(t)));
        ++*count;
    }
    sql_end(q);
    return more;
}

void name_source_forget_sole(struct txn *t, int64_t group_id, const char *name)
{
    check(sql_run(t,
                  "DELETE FROM name_source AS s WHERE group_id = ?1 AND name = ?2 AND was_private "
                  "AND NOT EXISTS (SELECT 1 FROM shared_name WHERE group_id = ?1 AND name = ?2) "
                  "AND NOT EXISTS (SELECT 1 FROM former_member WHERE member_id = s.member_id)",
                  group_id, name) == OK);
}

#define DELETE_FIRST(column)                                                                                 \
    "DELETE FROM name_source WHERE (group_id, name, member_id) = "                                           \
    "(SELECT group_id, name, member_id FROM name_source WHERE " column " = ?)"

bool name_sources_forget(struct txn *t, int64_t repo_id)
{
    return sql_run_repeatedly(t,
                              "DELETE FROM shared_name WHERE group_id = ?1 AND name = "
                              "(SELECT name FROM shared_name WHERE group_id = ?1)",
                              repo_id) ||
           sql_run_repeatedly(t, DELETE_FIRST("group_id"), repo_id) ||
           (!is_former_member(t, repo_id) && sql_run_repeatedly(t, DELETE_FIRST("member_id"), repo_id));
}
