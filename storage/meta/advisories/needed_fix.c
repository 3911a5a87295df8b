/* SPDX-License-Identifier: Apache-2.0 */
/* Compares advisories with the download history, to find the fixes that users need. */
#include "pantera/meta/advisories/needed_fix.h"

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/meta/policy/notation.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/ops.h"

enum { NAMES_MAX = 20 }; /* of advisories and of versions, for one fix */

json_t *fixable_keys(struct meta_reader *r, struct arena *a, const struct advisory_rule *proxy)
{
    json_t *keys = json_in(a, json_array());
    struct sql *q = sql_query(r,
                              "SELECT DISTINCT key FROM downloaded_version d "
                              "WHERE family = ? AND repo_id = ? AND EXISTS (SELECT 1 FROM advisory_package p "
                              "WHERE p.family = d.family AND p.key = d.key AND p.fixes <> '')",
                              type_family(a, proxy->type), proxy->repo_id);

    while (sql_row(q))
        json_array_append_new(keys, json_string(sql_str(q, 0, NULL)));
    sql_end(q);
    return keys;
}

static void name_add(json_t *names, const char *name)
{
    if (json_array_size(names) < NAMES_MAX && !json_has_text(names, name))
        json_array_append_new(names, json_string(name));
}

/* Findings arrive in the order of their severity, so the first one of a fix is its worst. */
static struct needed_fix *fix_find_or_add(struct arena *a, struct needed_fixes *all, const struct finding *f,
                                          const char *version)
{
    for (unsigned i = 0; i < all->count; i++)
        if (version_is(package_rules(a, f->family, f->key), all->items[i].version, version))
            return &all->items[i];
    all->items = arena_grow(a, all->items, all->count, sizeof *all->items);
    all->items[all->count] = (struct needed_fix){ .package = f->package,
                                                  .version = version,
                                                  .severity = f->severity,
                                                  .advisories = json_in(a, json_array()),
                                                  .downloaded = json_in(a, json_array()) };
    return &all->items[all->count++];
}

static void finding_fixes_add(struct meta_reader *r, struct arena *a, const struct advisory_rule *proxy,
                              const struct finding *f, struct needed_fixes *all)
{
    struct sql *q =
        sql_query(r, "SELECT version FROM downloaded_version WHERE family = ? AND key = ? AND repo_id = ?",
                  f->family, f->key, proxy->repo_id);

    while (sql_row(q)) {
        const char *downloaded = sql_str(q, 0, NULL);
        bool is_affected = finding_covers(a, f, downloaded);
        if (!is_affected && !advisory_rule_matches(proxy, f))
            continue;
        const char *version = finding_first_fix(a, f, downloaded);
        if (!version)
            continue;
        struct needed_fix *fix = fix_find_or_add(a, all, f, version);
        name_add(fix->advisories, f->id);
        if (is_affected)
            name_add(fix->downloaded, downloaded);
    }
    sql_end(q);
}

struct needed_fixes fixes_needed(struct meta_reader *r, struct arena *a, const struct advisory_rule *proxy,
                                 const char *key)
{
    struct findings found = findings_of_package(r, a, proxy->type, key);
    struct needed_fixes all = { 0 };

    for (unsigned i = 0; i < found.count; i++) {
        const struct finding *f = &found.items[i];
        if (*f->fixes && !f->is_informational && finding_applies(r, f, proxy->repo_id, proxy->type) &&
            !finding_waived_until(r, f, proxy->repo_id))
            finding_fixes_add(r, a, proxy, f, &all);
    }
    return all;
}

unsigned fixes_marked(struct meta_reader *r, struct arena *a, struct marked_fix **ret)
{
    unsigned count = 0;

    *ret = NULL;
    struct sql *q = sql_query(r,
                              "SELECT r.name, b.key, b.version FROM cooldown_block b "
                              "CROSS JOIN repository r ON r.id = b.repo_id "
                              "WHERE b.until_ms > ? AND b.is_fix ORDER BY +b.blocked_ms DESC",
                              clock_wall_ms());
    while (sql_row(q)) {
        *ret = arena_grow(a, *ret, count, sizeof **ret);
        (*ret)[count++] = (struct marked_fix){ sql_str(q, 0, a), sql_str(q, 1, a), sql_str(q, 2, a) };
    }
    sql_end(q);
    return count;
}

enum err op_cooldown_fix(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    struct arena *a = txn_arena(t);
    const char *package = arg_text(args, "package"), *version = arg_text(args, "version");
    int64_t repo_id = arg_int(args, "repo_id", 0);
    enum err e = op_cooldown_block(t, args, ret_result, why);

    if (e != OK)
        return e;
    const char *type = sql_text(t, a, "SELECT type FROM repository WHERE id = ?", repo_id);
    check(sql_run(t,
                  "UPDATE cooldown_block SET is_fix = 1 "
                  "WHERE repo_id = ? AND key = ? AND version = ? AND is_fix IS NULL",
                  repo_id, package_key(a, type, package), version) == OK);
    if (sql_changes(t) == 0)
        return OK;
    const char *repo = sql_text(t, a, "SELECT name FROM repository WHERE id = ?", repo_id);
    audit_append(t, &(struct audit_entry){ .actor = "system",
                                           .action = "cooldown.fix",
                                           .type = "cooldown",
                                           .resource = arena_printf(a, "%s/%s@%s", repo, package, version),
                                           .after = json_object_get(args, "data") });
    return OK;
}
