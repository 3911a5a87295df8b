/* SPDX-License-Identifier: Apache-2.0 */
/* Versions that are in cooldown, and when those without a release date were first seen.
 * cooldown_rule.c interprets the configuration; the registry decides whether to serve a version
 * (cooldown_decide). */
#include "pantera/meta/policy/cooldown.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/meta/policy/block.h"
#include "pantera/meta/policy/notation.h"
#include "storage/meta/artifacts/copies.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"

#define TOO_YOUNG "TOO_YOUNG"
#define UNKNOWN_AGE "UNKNOWN_AGE"
#define FROZEN "FROZEN"
#define VERSION_MOST 255
#define VERSIONS_MOST 1000

/* --- reading --- */

/* True if the block is due to the version's age. */
static bool is_age(const char *reason)
{
    return strcmp(reason, TOO_YOUNG) == 0 || strcmp(reason, FROZEN) == 0 || strcmp(reason, UNKNOWN_AGE) == 0;
}

#define ROWS(of_exceptions, of_blocks)                                                                       \
    "SELECT version, NULL, created_ms, until_ms, subject FROM exception "                                    \
    "WHERE kind = 'version' AND repo_id = ?1" of_exceptions " UNION ALL "                                    \
    "SELECT version, reason, released_ms, until_ms, key FROM cooldown_block WHERE repo_id = ?1" of_blocks

void cooldown_rows(struct meta_reader *r, int64_t repo_id, const char *key,
                   void (*each)(const struct cooldown_row_of *row, void *arg), void *arg)
{
    struct sql *q = *key ? sql_query(r, ROWS(" AND subject = ?2", " AND key = ?2"), repo_id, key)
                         : sql_query(r, ROWS("", ""), repo_id);
    struct arena a;

    arena_init(&a);
    while (sql_row(q)) {
        const char *version = sql_str(q, 0, NULL);
        struct cooldown_row_of row = { .version = version,
                                       .reason = sql_str(q, 1, NULL),
                                       .released_ms = sql_int(q, 2),
                                       .until_ms = sql_int(q, 3) };
        if (!*key)
            row.version = arena_printf(&a, "%s %s", sql_str(q, 4, NULL), version);
        row.allowed = !row.reason;
        row.by_age = row.reason && is_age(row.reason);
        bool has_ended = row.allowed && row.until_ms && row.until_ms <= clock_wall_ms();
        if (!has_ended)
            each(&row, arg);
    }
    sql_end(q);
    arena_release(&a);
}

void cooldown_seen(struct meta_reader *r, int64_t repo_id, const char *key,
                   void (*each)(const char *version, int64_t seen_ms, void *arg), void *arg)
{
    struct sql *q = sql_query(r, "SELECT version, seen_ms FROM cooldown_seen WHERE repo_id = ? AND key = ?",
                              repo_id, key);

    while (sql_row(q))
        each(sql_str(q, 0, NULL), sql_int(q, 1), arg);
    sql_end(q);
}

/* The paths of indexes begin with '.', which sorts before '/'. */
bool cooldown_lacks_dates(struct meta_reader *r, int64_t repo_id)
{
    return sql_exists(
        r,
        "SELECT 1 WHERE (SELECT max(released_ms) FROM (SELECT path, released_ms FROM upstream "
        "WHERE repo_id = ?1 AND path > '/' LIMIT 200) u CROSS JOIN artifact a "
        "ON a.repo_id = ?1 AND a.path = u.path WHERE a.version NOT NULL AND a.doc NOT NULL) <= 0",
        repo_id);
}

/* The '+' stops SQLite from using an index for the filter: it walks the index of the ORDER BY
 * instead, and reads only one page. */
#define WHERE                                                                                                \
    " WHERE b.until_ms > ?1 AND (?2 IS NULL OR "                                                             \
    "b.repo_id IN (SELECT value FROM json_each(?2))) AND (?3 IS NULL OR b.package LIKE ?3 ESCAPE '\\' "      \
    "OR b.version LIKE ?3 ESCAPE '\\' OR r.name LIKE ?3 ESCAPE '\\')"
#define ORDERED                                                                                              \
    " WHERE +b.until_ms > ?1 AND (?2 IS NULL OR "                                                            \
    "+b.repo_id IN (SELECT value FROM json_each(?2))) AND (?3 IS NULL OR b.package LIKE ?3 ESCAPE '\\' "     \
    "OR b.version LIKE ?3 ESCAPE '\\' OR r.name LIKE ?3 ESCAPE '\\')"
#define BLOCKS " FROM cooldown_block b CROSS JOIN repository r ON r.id = b.repo_id"
#define REPOS " FROM repository r CROSS JOIN cooldown_block b ON b.repo_id = r.id"
/* Blocks of packages, files and upstreams (meta/policy/block.h) stand in the same list, as of the repository
 * "*". SQLite merges the two by their indexes. By repository, a block stands where its format would. */
#define PAGE(from, order)                                                                                    \
    "SELECT b.package AS package, b.version AS version, r.name, r.type, b.reason, b.blocked_ms AS since, "   \
    "b.until_ms AS until, r.name AS place, b.key AS key, b.version AS nth" from ORDERED                      \
    " UNION ALL SELECT k.package, k.versions, '*', k.kind, k.reason, k.created_ms, k.until_ms, k.kind, "     \
    "k.key, k.id FROM block k" OF_ALL(+) " ORDER BY " order " LIMIT ?4 OFFSET ?5"
#define OF_ALL(plus)                                                                                         \
    " WHERE " NOT_OF_FEED " AND " NOT_A_PART " AND " #plus                                                   \
    "k.until_ms > ?1 AND (?3 IS NULL OR k.package LIKE ?3 ESCAPE '\\' OR k.versions LIKE "                   \
    "?3 ESCAPE '\\')"
#define BOTH(q, from, up, down) ((q)->descending ? PAGE(from, down) : PAGE(from, up))

const char *cooldown_list_sql(const struct cooldown_query *q)
{
    switch (q->sort) {
    case COOLDOWN_BY_UNTIL: return BOTH(q, BLOCKS, "until", "until DESC");
    case COOLDOWN_BY_PACKAGE: return BOTH(q, BLOCKS, "package, version", "package DESC, version DESC");
    case COOLDOWN_BY_VERSION: return BOTH(q, BLOCKS, "version", "version DESC");
    case COOLDOWN_BY_REPO: return BOTH(q, REPOS, "place, key, nth", "place DESC, key DESC, nth DESC");
    case COOLDOWN_BY_DATE: break;
    }
    return BOTH(q, BLOCKS, "since", "since DESC");
}

void cooldown_list(struct meta_reader *r, struct arena *a, const struct cooldown_query *query,
                   struct cooldown_row **ret, unsigned *ret_count, int64_t *ret_total)
{
    const char *like = sql_like(a, query->search);
    char *ids = query->repo_ids ? json_dumps(query->repo_ids, JSON_COMPACT) : NULL;
    struct cooldown_row *rows = arena_alloc(a, (size_t)(query->limit + 1) * sizeof *rows);
    unsigned n = 0;

    *ret = rows;
    *ret_count = 0;
    sql_snapshot_begin(r);
    struct sql *q =
        sql_read(r, "SELECT (SELECT count(*)" BLOCKS WHERE ") + (SELECT count(*) FROM block k" OF_ALL() ")");
    sql_bind(q, "iss", query->now_ms, ids, like);
    *ret_total = sql_row(q) ? sql_int(q, 0) : 0;
    sql_end(q);
    q = sql_read(r, cooldown_list_sql(query));
    sql_bind(q, "issii", query->now_ms, ids, like, query->limit, query->offset);
    while (n < query->limit && sql_row(q)) {
        struct cooldown_row *row = &rows[n++];
        row->package = sql_str(q, 0, a);
        row->version = sql_str(q, 1, a);
        row->repo = sql_str(q, 2, a);
        row->type = sql_str(q, 3, a);
        row->reason = sql_str(q, 4, a);
        row->blocked_ms = sql_int(q, 5);
        row->until_ms = sql_int(q, 6);
    }
    sql_end(q);
    sql_snapshot_end(r);
    free(ids);
    *ret_count = n;
}

/* --- operations --- */

static enum err names_check(const char *package, const char *version, struct why *why)
{
    if (!package || !*package || strlen(package) > LIMIT_PATH || !version || !*version ||
        strlen(version) > VERSION_MOST)
        return fail_input(why, "artifact", "'artifact' and 'version' are required and must be strings");
    return OK;
}

struct reviewed_block {
    int64_t repo_id, released_ms, until_ms;
    const char *key, *version, *reason;
};

/* Gives a block the end and reason that cooldown_rule_judge would give it now, or deletes it if the rule no
 * longer wants it. Its age counts from released_ms. */
static void block_review(struct txn *t, const struct reviewed_block *b, struct cooldown_rule rule)
{
    bool is_unknown = strcmp(b->reason, UNKNOWN_AGE) == 0;

    if (!is_age(b->reason))
        return;
    if (!rule.enabled || (is_unknown && rule.unknown == COOLDOWN_ALLOW)) {
        check(!sql_do(t, "DELETE FROM cooldown_block WHERE repo_id = ? AND key = ? AND version = ?", "iss",
                      b->repo_id, b->key, b->version));
        return;
    }
    if (!is_unknown && b->released_ms <= 0)
        return;
    /* COOLDOWN_BLOCK has no end: treat every release as later than the freeze. */
    int64_t frozen_ms = is_unknown && rule.unknown == COOLDOWN_BLOCK ? 1 : rule.frozen_ms;
    bool is_frozen = frozen_ms && b->released_ms > frozen_ms;
    int64_t until_ms = is_frozen ? COOLDOWN_FOREVER_MS : b->released_ms + rule.age_ms;
    const char *reason = is_frozen ? FROZEN : TOO_YOUNG;
    if (is_unknown)
        reason = UNKNOWN_AGE;
    if (until_ms == b->until_ms && strcmp(reason, b->reason) == 0)
        return;
    check(!sql_do(t,
                  "UPDATE cooldown_block SET until_ms = ?, reason = ? "
                  "WHERE repo_id = ? AND key = ? AND version = ?",
                  "isiss", until_ms, reason, b->repo_id, b->key, b->version));
}

struct cooldown_rule cooldown_rule_of(struct txn *t, int64_t repo_id)
{
    struct arena *a = txn_arena(t);
    struct cooldown_rule rule = { .enabled = false };
    struct sql *q = sql_txn(t, "SELECT type, config FROM repository WHERE id = ?");

    sql_bind(q, "i", repo_id);
    if (sql_row(q))
        rule = cooldown_rule(json_in(a, setting_of(t, COOLDOWN_SETTING)), sql_str(q, 0, a),
                             json_in(a, json_loads(sql_str(q, 1, NULL), 0, NULL)));
    sql_end(q);
    return rule;
}

/* Reviews the blocks of the repositories from `first_id` to `last_id`, behind the position `after`. Returns
 * {more, after}. */
static json_t *blocks_review(struct txn *t, int64_t first_id, int64_t last_id, const json_t *after)
{
    struct arena *a = txn_arena(t);
    struct reviewed_block b = { .repo_id = 0 };
    struct cooldown_rule rule = { .enabled = false };
    bool is_spent = false;
    struct sql *q =
        sql_txn(t, "SELECT repo_id, key, version, reason, released_ms, until_ms FROM cooldown_block "
                   "WHERE (repo_id, key, version) > (?, ?, ?) AND repo_id <= ? "
                   "ORDER BY repo_id, key, version");

    sql_bind(q, "issi", arg_int(after, "repo_id", first_id), json_get_text(after, "key"),
             json_get_text(after, "version"), last_id);
    while (!is_spent && sql_row(q)) {
        if (sql_int(q, 0) != b.repo_id)
            rule = cooldown_rule_of(t, sql_int(q, 0));
        b = (struct reviewed_block){ .repo_id = sql_int(q, 0),
                                     .key = sql_str(q, 1, a),
                                     .version = sql_str(q, 2, a),
                                     .reason = sql_str(q, 3, a),
                                     .released_ms = sql_int(q, 4),
                                     .until_ms = sql_int(q, 5) };
        block_review(t, &b, rule);
        is_spent = txn_spent(t);
    }
    sql_end(q);
    if (!is_spent)
        return json_pack("{s:b}", "more", false);
    return json_pack("{s:b, s:{s:I, s:s, s:s}}", "more", true, "after", "repo_id", (json_int_t)b.repo_id,
                     "key", b.key, "version", b.version);
}

static enum err config_patch(struct txn *t, const json_t *args, struct why *why)
{
    json_t *patch = json_object_get(args, "patch"), *config, *put, *result = NULL;
    enum err e;

    if ((e = cooldown_config_check(patch, why)))
        return e;
    config = setting_of(t, COOLDOWN_SETTING);
    if (!json_is_object(config)) {
        json_decref(config);
        config = json_object();
    }
    check(!json_object_update(config, patch));
    put =
        json_pack("{s:s, s:o, s:s?}", "name", COOLDOWN_SETTING, "value", config, "by", arg_text(args, "by"));
    e = op_setting_put(t, put, &result, why);
    json_decref(result);
    json_decref(put);
    return e;
}

enum err op_cooldown_config(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    /* A later step must not undo a change that another request has made since the first. */
    enum err e = json_flag_at(args, "continued") ? OK : config_patch(t, args, why);

    if (!e)
        *ret_result = blocks_review(t, 0, INT64_MAX, json_object_get(args, "after"));
    return e;
}

json_t *cooldown_review(struct txn *t, int64_t repo_id)
{
    return blocks_review(t, repo_id, repo_id, NULL);
}

enum err op_cooldown_review(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    int64_t repo_id = arg_int(args, "repo_id", 0);

    *ret_result = blocks_review(t, repo_id, repo_id, json_object_get(args, "after"));
    return OK;
}

enum err op_cooldown_block(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *package = arg_text(args, "package"), *version = arg_text(args, "version"), *key;
    const char *reason = arg_text(args, "reason"), *type = NULL;
    int64_t repo_id = arg_int(args, "repo_id", 0), until = arg_int(args, "until_ms", 0);
    int64_t released = arg_int(args, "released_ms", 0);
    struct sql *q;
    bool allowed;
    enum err e;

    if ((e = names_check(package, version, why)))
        return e;
    if (!reason || until < 0)
        return fail(why, ERR_BAD_REQUEST, "cooldown.block: bad arguments");
    if (!until)
        until = COOLDOWN_FOREVER_MS;
    if (released <= 0 && strcmp(reason, UNKNOWN_AGE) == 0)
        released = txn_now(t);
    q = sql_txn(t, "SELECT type FROM repository WHERE id = ?");
    sql_bind(q, "i", repo_id);
    if (sql_row(q))
        type = sql_str(q, 0, txn_arena(t));
    sql_end(q);
    if (!type)
        return fail(why, ERR_NOT_FOUND, "the repository no longer exists");
    key = package_key(txn_arena(t), type, package);
    allowed = sql_exists(t,
                         "SELECT 1 FROM exception WHERE kind = 'version' AND repo_id = ? AND subject = ? "
                         "AND version = ? AND (until_ms = 0 OR until_ms > ?)",
                         repo_id, key, version, txn_now(t));
    if (!allowed)
        check(!sql_do(t,
                      "INSERT INTO cooldown_block (repo_id, key, version, package, reason, "
                      "released_ms, blocked_ms, until_ms) VALUES (?, ?, ?, ?, ?, ?, ?, ?) "
                      "ON CONFLICT (repo_id, key, version) DO UPDATE SET reason = excluded.reason, "
                      "released_ms = excluded.released_ms, until_ms = excluded.until_ms",
                      "issssiii", repo_id, key, version, package, reason, released, txn_now(t), until));
    sql_repeat(t,
               "DELETE FROM cooldown_block WHERE (repo_id, key, version) = "
               "(SELECT repo_id, key, version FROM cooldown_block WHERE until_ms <= ?)",
               "i", txn_settled(t));
    *ret_result = json_pack("{s:b}", "blocked", !allowed);
    return OK;
}

enum err op_cooldown_seen(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *versions = json_object_get(args, "versions"), *version;
    const char *package = arg_text(args, "package"), *type = NULL, *key;
    int64_t repo_id = arg_int(args, "repo_id", 0);
    struct sql *q;
    size_t i;

    (void)ret_result;
    if (!package || !*package || strlen(package) > LIMIT_PATH || json_array_size(versions) > VERSIONS_MOST)
        return fail(why, ERR_BAD_REQUEST, "cooldown.seen: bad arguments");
    q = sql_txn(t, "SELECT type FROM repository WHERE id = ?");
    sql_bind(q, "i", repo_id);
    if (sql_row(q))
        type = sql_str(q, 0, txn_arena(t));
    sql_end(q);
    if (!type)
        return fail(why, ERR_NOT_FOUND, "the repository no longer exists");
    key = package_key(txn_arena(t), type, package);
    json_array_foreach ((json_t *)versions, i, version) {
        const char *text = json_string_value(version);
        if (text && *text && strlen(text) <= VERSION_MOST)
            check(!sql_do(t,
                          "INSERT INTO cooldown_seen (repo_id, key, version, seen_ms) VALUES (?, ?, ?, ?) "
                          "ON CONFLICT DO NOTHING",
                          "issi", repo_id, key, text, txn_now(t)));
    }
    return OK;
}

bool cooldown_forget(struct txn *t, int64_t repo_id)
{
    return sql_repeat(t,
                      "DELETE FROM cooldown_block WHERE (repo_id, key, version) = "
                      "(SELECT repo_id, key, version FROM cooldown_block WHERE repo_id = ?)",
                      "i", repo_id) ||
           sql_repeat(t,
                      "DELETE FROM cooldown_seen WHERE (repo_id, key, version) = "
                      "(SELECT repo_id, key, version FROM cooldown_seen WHERE repo_id = ?)",
                      "i", repo_id) ||
           exceptions_forget(t, repo_id);
}
