/* SPDX-License-Identifier: Apache-2.0 */
/* Blocked versions, and those that an administrator allowed.
 * cooldown_rule.c interprets the configuration; the registry decides whether to serve a version
 * (cooldown_decide). */
#include "pantera/meta/policy/cooldown.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/meta/policy/block.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/policy/released.h"
#include "pantera/meta/policy/third_party.h"
#include "pantera/meta/repositories/settings.h"
#include "storage/meta/artifacts/copies.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"

#define TOO_YOUNG "TOO_YOUNG"
#define UNKNOWN_AGE "UNKNOWN_AGE"
#define FROZEN "FROZEN"
#define VERSION_MOST 255

/* --- reading --- */

/* True if the block is due to the version's age. */
static bool is_age(const char *reason)
{
    return strcmp(reason, TOO_YOUNG) == 0 || strcmp(reason, FROZEN) == 0 || strcmp(reason, UNKNOWN_AGE) == 0;
}

void cooldown_state(struct meta_reader *r, int64_t repo_id, const char *key, const char *version,
                    int64_t now_ms, struct cooldown_state *ret)
{
    struct sql *q = sql_read(r, "SELECT 1 FROM cooldown_decision WHERE repo_id = ? AND key = ? AND "
                                "version = ? AND decision = 'allow'");

    *ret = (struct cooldown_state){ 0 };
    sql_bind(q, "iss", repo_id, key, version);
    ret->allowed = sql_row(q);
    sql_end(q);
    q = sql_read(r, "SELECT reason, released_ms, until_ms FROM cooldown_block "
                    "WHERE repo_id = ? AND key = ? AND version = ?");
    sql_bind(q, "iss", repo_id, key, version);
    if (sql_row(q)) {
        snprintf(ret->reason, sizeof ret->reason, "%s", sql_str(q, 0, NULL));
        ret->by_age = is_age(ret->reason);
        ret->released_ms = sql_int(q, 1);
        ret->until_ms = sql_int(q, 2);
        ret->blocked = ret->until_ms > now_ms;
    }
    sql_end(q);
}

#define ROWS(package)                                                                                        \
    "SELECT version, NULL, decided_ms, until_ms, key FROM cooldown_decision WHERE repo_id = ?1" package      \
    " UNION ALL SELECT version, reason, released_ms, until_ms, key FROM cooldown_block WHERE repo_id = "     \
    "?1" package

void cooldown_rows(struct meta_reader *r, int64_t repo_id, const char *key,
                   void (*each)(const struct cooldown_row_of *row, void *arg), void *arg)
{
    struct sql *q =
        *key ? sql_query(r, ROWS(" AND key = ?2"), repo_id, key) : sql_query(r, ROWS(""), repo_id);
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

#define RELEASED(where)                                                                                      \
    "SELECT r.id, r.name, r.type, d.key, d.version, d.decided_ms, d.decided_by, d.reason, d.until_ms "       \
    "FROM repository r CROSS JOIN cooldown_decision d ON d.repo_id = r.id WHERE " where                      \
    " ORDER BY d.decided_ms DESC"

void released_each(struct meta_reader *r, const char *key,
                   void (*each)(const struct released *release, void *arg), void *arg)
{
    struct sql *q = sql_read(r, key ? RELEASED("d.key = ?") : RELEASED("? IS NULL"));

    sql_bind(q, "s", key);
    while (sql_row(q)) {
        const struct released release = { .repo_id = sql_int(q, 0),
                                          .repo = sql_str(q, 1, NULL),
                                          .type = sql_str(q, 2, NULL),
                                          .key = sql_str(q, 3, NULL),
                                          .version = sql_str(q, 4, NULL),
                                          .created_ms = sql_int(q, 5),
                                          .by = sql_str(q, 6, NULL),
                                          .reason = sql_str(q, 7, NULL),
                                          .until_ms = sql_int(q, 8) };
        each(&release, arg);
    }
    sql_end(q);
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
    " WHERE " NOT_OF_FEED " AND " #plus                                                                      \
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

static bool repo_by_name(struct txn *t, const char *name, int64_t *ret_id, const char **ret_type)
{
    struct sql *q = sql_txn(t, "SELECT id, type FROM repository WHERE name = ?");
    bool found;

    sql_bind(q, "s", name);
    if ((found = sql_row(q))) {
        *ret_id = sql_int(q, 0);
        *ret_type = sql_str(q, 1, txn_arena(t));
    }
    sql_end(q);
    return found;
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

#define ONE_DECISION " FROM cooldown_decision WHERE repo_id = ? AND key = ? AND version = ?"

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
    q = sql_txn(t, "SELECT until_ms" ONE_DECISION);
    sql_bind(q, "iss", repo_id, key, version);
    allowed = sql_row(q) && (sql_null(q, 0) || sql_int(q, 0) > txn_now(t));
    sql_end(q);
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

struct release_terms {
    const char *by, *reason;
    int64_t until_ms; /* 0: no end */
};

static void allow(struct txn *t, int64_t repo_id, const char *key, const char *version,
                  struct release_terms terms)
{
    check(!sql_do(t,
                  "INSERT INTO cooldown_decision (repo_id, key, version, decision, decided_ms, "
                  "decided_by) VALUES (?, ?, ?, 'allow', ?, ?) ON CONFLICT (repo_id, key, version) "
                  "DO UPDATE SET decided_ms = excluded.decided_ms, decided_by = excluded.decided_by",
                  "issis", repo_id, key, version, txn_now(t), terms.by));
    check(!sql_do(t,
                  "UPDATE cooldown_decision SET reason = ?, until_ms = nullif(?, 0) "
                  "WHERE repo_id = ? AND key = ? AND version = ?",
                  "siiss", terms.reason, terms.until_ms, repo_id, key, version));
    check(!sql_do(t, "DELETE FROM cooldown_block WHERE repo_id = ? AND key = ? AND version = ?", "iss",
                  repo_id, key, version));
}

/* Rows have a version as the index spells it. Allows the known spellings of `w`, and returns their number. */
static size_t spellings_allow(struct txn *t, int64_t repo_id, const char *type, struct written w,
                              struct release_terms terms)
{
    struct arena *a = txn_arena(t);
    const char *key = package_key(a, type, w.name), **found = NULL;
    size_t count = 0;
    struct sql *q = sql_txn(t, "SELECT version FROM cooldown_block WHERE repo_id = ?1 AND key = ?2 UNION "
                               "SELECT version FROM cooldown_decision WHERE repo_id = ?1 AND key = ?2 UNION "
                               "SELECT version FROM cooldown_seen WHERE repo_id = ?1 AND key = ?2 UNION "
                               "SELECT version FROM artifact INDEXED BY artifact_by_name "
                               "WHERE repo_id = ?1 AND name IN (?2, ?3) AND doc IS NOT NULL");

    sql_bind(q, "iss", repo_id, key, w.name);
    while (sql_row(q))
        if (*sql_str(q, 0, NULL) && version_is(type_rules(type), sql_str(q, 0, NULL), w.versions)) {
            found = arena_grow(a, found, count, sizeof *found);
            found[count++] = sql_str(q, 0, a);
        }
    sql_end(q);
    for (size_t i = 0; i < count; i++)
        allow(t, repo_id, key, found[i], terms);
    return count;
}

/* Reads one version of one package, in the forms that a block accepts. Upstream can have versions outside
 * its format's grammar, so only text that means several versions is refused. */
static enum err decided_read(struct arena *a, const char *type, const json_t *args, struct written *ret,
                             struct why *why)
{
    const char *package = arg_text(args, "package"), *version = arg_text(args, "version"), *plain;
    struct written w = package_split(a, type, package ? package : "");

    if (version && w.versions)
        return fail_input(why, package, "'%.80s' already includes a version; specify the version only once",
                          package);
    w.versions = version ? version : w.versions;
    enum err e = names_check(w.name, w.versions, why);
    if (e)
        return e;
    const struct meta_format *rules = package_rules(a, type, w.name);
    if (type_rules(type) && rules != type_rules(type))
        return fail_input(why, package, "'%.80s' matches several packages; specify a single one, such as %s",
                          package, type_rules(type)->notation->name_example);
    const char *single = version_single(a, rules, w.versions);
    if (!single && !range_read(a, rules, w.versions, &plain, NULL))
        return fail_input(why, w.versions,
                          "'%.80s' matches several versions; unblock a single version, or add an exemption",
                          w.versions);
    *ret = (struct written){ w.name, single ? single : w.versions };
    return OK;
}

enum err unblock_make_plain(struct arena *a, const char *type, json_t *args, struct why *why)
{
    const char *version = arg_text(args, "version");
    struct written w = { "", "" };
    enum err e = decided_read(a, type, args, &w, why);

    if (e)
        return e;
    if (version && version_read(a, package_rules(a, type, w.name), version))
        w.versions = version; /* it may be the spelling of the index */
    json_object_update_new(args, json_pack("{s:s, s:s}", "package", w.name, "version", w.versions));
    return OK;
}

enum err op_cooldown_unblock(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *repo = arg_text(args, "repo"), *version = arg_text(args, "version"), *type;
    struct arena *a = txn_arena(t);
    struct written w = { "", "" };
    int64_t id;
    enum err e = OK;

    (void)ret_result;
    if (!repo || !repo_by_name(t, repo, &id, &type))
        return fail(why, ERR_NOT_FOUND, "Repository '%.200s' not found", repo ? repo : "");
    if ((e = decided_read(a, type, args, &w, why)))
        return e;
    struct release_terms terms = { arg_text(args, "by"), arg_text(args, "reason"),
                                   arg_int(args, "until_ms", 0) };
    if (spellings_allow(t, id, type, w, terms))
        return OK;
    /* The version is not known yet, so upstream may spell it in either way. */
    allow(t, id, package_key(a, type, w.name), w.versions, terms);
    if (version && version_read(a, package_rules(a, type, w.name), version))
        allow(t, id, package_key(a, type, w.name), version, terms);
    return OK;
}

/* Deletes the decisions about all spellings of the version. Returns their number. */
static size_t decisions_delete(struct txn *t, int64_t repo_id, const char *type, const char *key,
                               const char *version)
{
    struct arena *a = txn_arena(t);
    const char **found = NULL;
    size_t count = 0;
    struct sql *q = sql_txn(t, "SELECT version FROM cooldown_decision WHERE repo_id = ? AND key = ?");

    sql_bind(q, "is", repo_id, key);
    while (sql_row(q))
        if (version_is(type_rules(type), sql_str(q, 0, NULL), version)) {
            found = arena_grow(a, found, count, sizeof *found);
            found[count++] = sql_str(q, 0, a);
        }
    sql_end(q);
    for (size_t i = 0; i < count; i++)
        check(!sql_do(t, "DELETE" ONE_DECISION, "iss", repo_id, key, found[i]));
    return count;
}

enum err op_cooldown_unrelease(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *repo = arg_text(args, "repo"), *type;
    struct arena *a = txn_arena(t);
    struct written w = { "", "" };
    int64_t id;

    if (!repo || !repo_by_name(t, repo, &id, &type))
        return fail(why, ERR_NOT_FOUND, "Repository '%.200s' not found", repo ? repo : "");
    enum err e = decided_read(a, type, args, &w, why);
    if (e != OK)
        return e;
    const char *key = package_key(a, type, w.name), *synonym = package_synonym(a, type, key);
    size_t count = decisions_delete(t, id, type, key, w.versions);
    if (synonym && config_is_third_party(type, repo_settings_get(t, id)))
        count += decisions_delete(t, id, type, synonym, w.versions);
    return count ? OK
                 : fail(why, ERR_NOT_FOUND, "no exception was found for %.100s %.60s", w.name, w.versions);
}

enum err op_cooldown_unblock_all(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *repo = arg_text(args, "repo"), *type;
    int64_t id, before = arg_int(args, "before_ms", txn_now(t)), n = 0;
    bool is_spent = false;
    struct sql *q;

    if (!repo || !repo_by_name(t, repo, &id, &type))
        return fail(why, ERR_NOT_FOUND, "Repository '%.200s' not found", repo ? repo : "");
    /* Leaves out blocks that are newer than the first step: the caller has not seen them. */
    q = sql_txn(t, "SELECT key, version FROM cooldown_block WHERE repo_id = ? AND blocked_ms <= ?");
    sql_bind(q, "ii", id, before);
    for (; !is_spent && sql_row(q); n++) {
        allow(t, id, sql_str(q, 0, txn_arena(t)), sql_str(q, 1, txn_arena(t)),
              (struct release_terms){ .by = arg_text(args, "by") });
        is_spent = txn_spent(t);
    }
    sql_end(q);
    *ret_result = json_pack("{s:I, s:b, s:I}", "unblocked", (json_int_t)n, "more", is_spent, "before_ms",
                            (json_int_t)before);
    return OK;
}

bool cooldown_forget(struct txn *t, int64_t repo_id)
{
    check(!sql_do(t, "DELETE FROM waiver WHERE repo_id = ?", "i", repo_id));
    return sql_repeat(t,
                      "DELETE FROM cooldown_block WHERE (repo_id, key, version) = "
                      "(SELECT repo_id, key, version FROM cooldown_block WHERE repo_id = ?)",
                      "i", repo_id) ||
           sql_repeat(t,
                      "DELETE FROM cooldown_decision WHERE (repo_id, key, version) = "
                      "(SELECT repo_id, key, version FROM cooldown_decision WHERE repo_id = ?)",
                      "i", repo_id) ||
           cooldown_exemptions_forget(t, repo_id);
}
