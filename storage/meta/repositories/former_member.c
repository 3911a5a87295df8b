/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers the private members that have left a group, so that their names stay ours. The row is written for
 * the innermost group that has lost the member, and counts for every group around it. A deleted repository
 * keeps its names for as long as such a row exists (repository.c). */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/repositories/format.h"
#include "storage/meta/artifacts/deletion.h"
#include "storage/meta/repositories/name_records.h"

/* --- reading --- */

bool member_read(struct meta_reader *r, struct arena *a, int64_t id, struct group_member *ret)
{
    struct sql *q = sql_query(r, "SELECT name, type, config FROM repository WHERE id = ?", id);
    bool found = sql_row(q);

    if (found)
        *ret = group_member_of(id, sql_str(q, 0, a), sql_str(q, 1, NULL),
                               json_in(a, json_loads(sql_str(q, 2, NULL), 0, NULL)));
    sql_end(q);
    return found;
}

/* A repository that still exists gives up its names with `third_party`, or with `private: false`. */
static bool is_still_private(struct meta_reader *r, struct arena *a, const struct former_member *former)
{
    struct group_member now;

    if (!member_read(r, a, former->id, &now))
        return true;
    return now.proxy == former->proxy && (now.proxy ? !now.is_declared_public : now.is_private);
}

static void formers_add(struct meta_reader *r, struct arena *a, struct sql *rows, struct group *group)
{
    while (sql_row(rows)) {
        const struct former_member former = { .id = sql_int(rows, 0),
                                              .name = sql_str(rows, 1, a),
                                              .proxy = sql_int(rows, 2),
                                              .newest_peer_id = sql_int(rows, 3),
                                              .group_name = sql_str(rows, 4, a) };
        if (group_member_find(group, former.id) || group_former_find(group, former.id) ||
            !is_still_private(r, a, &former))
            continue;
        group->formers = arena_grow(a, group->formers, group->former_count, sizeof *group->formers);
        group->formers[group->former_count++] = former;
    }
    sql_end(rows);
}

static void history_add(struct meta_reader *r, struct arena *a, int64_t id, struct group *group)
{
    group->ids = arena_grow(a, group->ids, group->id_count, sizeof *group->ids);
    group->ids[group->id_count++] = id;
    group->has_name_records |= sql_exists(r, "SELECT 1 FROM name_source WHERE group_id = ?", id);
    formers_add(
        r, a,
        sql_query(r,
                  "SELECT f.member_id, f.name, f.is_proxy, f.newest_peer_id, g.name FROM repository g "
                  "CROSS JOIN former_member f ON f.group_id = g.id WHERE g.id = ?",
                  id),
        group);
}

void group_recall(struct meta_reader *r, struct arena *a, int64_t id, struct group *group)
{
    group->id = id;
    group->is_adopting = sql_exists(r, "SELECT 1 FROM adoption WHERE group_id = ? AND is_upgrade", id);
    history_add(r, a, id, group);
    for (unsigned i = 0; i < group->names.count; i++) {
        int64_t inner_id = sql_number(r, "SELECT id FROM repository WHERE name = ? AND type LIKE '%-group'",
                                      group->names.list[i]);
        if (inner_id)
            history_add(r, a, inner_id, group);
    }
}

bool group_has_claims(const struct group *group, const char *type)
{
    return group_has_private_proxy(group) || group->has_name_records || group->former_count > 0 ||
           (type_rules(type) && type_rules(type)->has_scopes);
}

bool member_has_names(struct meta_reader *r, const struct group_member *member)
{
    if (member->proxy)
        return member->is_private &&
               sql_exists(r, "SELECT 1 FROM name_source WHERE member_id = ?", member->id);
    return member->is_private && sql_exists(r,
                                            "SELECT 1 FROM artifact WHERE repo_id = ?1 AND doc IS NOT NULL "
                                            "UNION ALL SELECT 1 FROM retired_name WHERE repo_id = ?1",
                                            member->id);
}

bool is_former_member(struct txn *t, int64_t repo_id)
{
    return sql_exists(t, "SELECT 1 FROM former_member WHERE member_id = ?", repo_id);
}

/* --- changes of members --- */

bool group_read(struct txn *t, int64_t id, struct group *ret, const char **ret_type)
{
    struct arena *a = txn_arena(t);
    struct sql *q =
        sql_query(t, "SELECT type, config FROM repository WHERE id = ? AND type LIKE '%-group'", id);
    bool found = sql_row(q);
    const char *type = found ? sql_str(q, 0, a) : NULL;
    const json_t *config = found ? json_in(a, json_loads(sql_str(q, 1, NULL), 0, NULL)) : NULL;

    sql_end(q);
    if (!found)
        return false;
    *ret = group_resolve_in(t, type, config);
    group_recall(txn_reader(t), a, id, ret);
    if (ret_type)
        *ret_type = type;
    return true;
}

static void watch_add(struct txn *t, struct group_watch *watch, int64_t id)
{
    struct group group;

    for (unsigned i = 0; i < watch->count; i++)
        if (watch->groups[i].id == id)
            return;
    if (!group_read(t, id, &group, NULL))
        return;
    watch->groups = arena_grow(txn_arena(t), watch->groups, watch->count, sizeof *watch->groups);
    watch->groups[watch->count++] = group;
}

static void parents_add(struct txn *t, struct group_watch *watch, int64_t id)
{
    struct sql *q =
        sql_query(t,
                  "SELECT g.id FROM repository m CROSS JOIN repository g "
                  "WHERE m.id = ? AND g.type LIKE '%-group' AND instr(g.config, json_quote(m.name)) "
                  "AND m.name IN (SELECT value FROM json_each(g.config, '$.repo.members'))",
                  id);

    while (sql_row(q))
        watch_add(t, watch, sql_int(q, 0));
    sql_end(q);
}

struct group_watch group_watch_begin(struct txn *t, int64_t id)
{
    struct group_watch watch = { 0 };

    watch_add(t, &watch, id);
    unsigned next = watch.count;
    parents_add(t, &watch, id);
    for (; next < watch.count; next++)
        parents_add(t, &watch, watch.groups[next].id);
    return watch;
}

static void leaver_note(struct txn *t, const struct group *now, const struct former_member *m)
{
    if (!group_member_find(now, m->id) && !group_former_find(now, m->id))
        check(
            sql_run(
                t,
                "INSERT OR REPLACE INTO former_member (group_id, member_id, name, is_proxy, newest_peer_id) "
                "VALUES (?, ?, ?, ?, ?)",
                now->id, m->id, m->name, (int64_t)m->proxy, m->newest_peer_id) == OK);
}

static int64_t newest_member_id(const struct group *group)
{
    int64_t newest = 0;

    for (unsigned i = 0; i < group->member_count; i++)
        if (group->members[i].id > newest)
            newest = group->members[i].id;
    return newest;
}

/* A group with one proxy records no owners, so a second proxy could replace what the first has supplied. */
static bool needs_adoption(const struct group *before, const struct group *now, const struct group_member *m)
{
    return m->proxy && group_member_find(now, m->id) && group_proxy_count(before) == 1 &&
           group_proxy_count(now) > 1;
}

void group_watch_end(struct txn *t, const struct group_watch *watch)
{
    for (unsigned g = 0; g < watch->count; g++) {
        const struct group *before = &watch->groups[g];
        struct group now;
        if (!group_read(t, before->id, &now, NULL))
            continue;
        for (unsigned i = 0; i < before->former_count; i++) /* Those of an inner group that has left. */
            leaver_note(t, &now, &before->formers[i]);
        for (unsigned i = 0; i < before->member_count; i++) {
            const struct group_member *m = &before->members[i];
            if (m->is_private)
                leaver_note(t, &now,
                            &(struct former_member){ m->id, m->name, m->proxy, newest_member_id(before) });
            if (needs_adoption(before, &now, m))
                adoption_order(t, now.id, m->id);
        }
    }
}

/* --- giving names up --- */

/* A repository that is gone for good is swept once more, now with its names. */
static void former_member_delete(struct txn *t, int64_t group_id, int64_t member_id)
{
    check(sql_run(t, "DELETE FROM former_member WHERE group_id = ? AND member_id = ?", group_id, member_id) ==
          OK);
    if (!sql_exists(t,
                    "SELECT 1 FROM repository WHERE id = ?1 UNION ALL "
                    "SELECT 1 FROM deleted_repository WHERE repo_id = ?1 UNION ALL "
                    "SELECT 1 FROM repo_sweep WHERE repo_id = ?1",
                    member_id))
        repository_discard(t, member_id);
}

enum err former_member_free(struct txn *t, int64_t group_id, const char *name, struct why *why)
{
    enum err e = fail(why, ERR_NOT_FOUND, "the group keeps no names of a former member '%.100s'", name);

    for (int64_t id;
         (id = sql_number(t, "SELECT member_id FROM former_member WHERE group_id = ? AND name = ?", group_id,
                          name));
         e = OK)
        former_member_delete(t, group_id, id);
    return e;
}

bool former_members_forget(struct txn *t, int64_t group_id)
{
    for (int64_t id;
         (id = sql_number(t, "SELECT member_id FROM former_member WHERE group_id = ?", group_id));) {
        former_member_delete(t, group_id, id);
        if (txn_spent(t))
            return true;
    }
    return false;
}
