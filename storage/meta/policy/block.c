/* SPDX-License-Identifier: Apache-2.0 */
/* What the cluster serves to nobody. The registry asks for it with every decision
 * about a version (src/registry/policy/policy.c). */
#include "pantera/meta/policy/block.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/gen.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/meta/policy/block_part.h"
#include "pantera/meta/policy/cooldown.h"
#include "pantera/meta/policy/notation.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/audit/audit_change.h"
#include "storage/meta/ops.h"
#include "storage/meta/policy/campaign.h"

enum { RANGE_MOST = 4000, REASON_MOST = 500, EXEMPT_MOST = 100 };
#define KEPT_MS (30ll * 24 * 3600 * 1000) /* a block that has ended is listed for so long */

/* --- reading --- */

#define FEED "feed:"
#define QUARANTINE FEED "QUARANTINE-" /* and "REPO_ID-REMOTE-PACKAGE" */

static bool is_quarantine(const struct block *b)
{
    return b->by && strncmp(b->by, QUARANTINE, strlen(QUARANTINE)) == 0;
}

uint32_t block_quarantine_remote(const struct block *b)
{
    const char *dash = is_quarantine(b) ? strchr(b->by + strlen(QUARANTINE), '-') : NULL;

    return dash ? (uint32_t)strtoul(dash + 1, NULL, 16) : 0;
}

bool block_exempts(const struct block *b, int64_t repo_id)
{
    char id[32];

    if (is_quarantine(b) && strtoll(b->by + strlen(QUARANTINE), NULL, 10) != repo_id)
        return true;
    snprintf(id, sizeof id, ",%lld,", (long long)repo_id);
    return strstr(b->exempt, id) != NULL;
}

bool block_is_from_feed(const struct block *b)
{
    return b->by && strncmp(b->by, FEED, strlen(FEED)) == 0;
}

bool block_applies(const struct block *b, int64_t repo_id, bool is_third_party)
{
    return !block_exempts(b, repo_id) && (is_third_party || !block_is_from_feed(b));
}

/* The blocks of a stem, a synonym or a source package have another key, so a package that can have one
 * follows the whole kind. */
uint64_t blocks_hash(struct arena *a, const char *type, const char *key)
{
    bool has_other_key =
        package_stem(a, type, key).name || package_synonym(a, type, key) || block_source_kind(a, type);

    return gen_block_hash(type_family(a, type), has_other_key ? "" : key);
}

enum err block_check(struct arena *a, const struct block *b, struct why *why)
{
    struct written w;
    enum err e = package_read(a, b->kind, b->package, NULL, &w, why);

    if (!e && strcmp(package_key(a, b->kind, w.name), package_key(a, b->kind, b->key)) != 0)
        e = fail_input(why, b->package, "'%.100s' is not a valid package name", b->package);
    return e ? e : range_check(a, package_rules(a, b->kind, b->key), b->versions, why);
}

bool blocks_exist(struct meta_reader *r, const char *kind)
{
    struct sql *q = sql_read(r, "SELECT 1 FROM block WHERE kind = ? LIMIT 1");

    sql_bind(q, "s", kind);
    bool found = sql_row(q);
    sql_end(q);
    return found;
}

bool blocks_may_match_upstream(struct meta_reader *r, int64_t repo_id, const char *package, unsigned limit)
{
    return sql_exists(
        r,
        "SELECT 1 FROM (SELECT path FROM artifact INDEXED BY artifact_by_name "
        "WHERE repo_id = ?1 AND name = ?2 AND doc IS NOT NULL ORDER BY created_ms DESC LIMIT ?3) a "
        "CROSS JOIN upstream u ON u.repo_id = ?1 AND u.path = a.path CROSS JOIN block b "
        "WHERE b.kind = ?4 AND (instr(url_unseal(u.remote) || '/', b.key) "
        "OR instr(url_unseal(u.url) || '/', b.key))",
        repo_id, package, (int64_t)limit, BLOCK_UPSTREAM);
}

#define COLUMNS "id, kind, key, package, versions, reason, exempt, until_ms, created_ms, created_by"

static struct block row_read(struct sql *q, struct arena *a)
{
    return (struct block){
        .id = sql_int(q, 0),
        .kind = sql_str(q, 1, a),
        .key = sql_str(q, 2, a),
        .package = sql_str(q, 3, a),
        .versions = sql_str(q, 4, a),
        .reason = sql_str(q, 5, a),
        .exempt = sql_str(q, 6, a),
        .until_ms = sql_int(q, 7),
        .created_ms = sql_int(q, 8),
        .by = sql_str(q, 9, a),
    };
}

void blocks_with_exemptions(struct meta_reader *r, void (*each)(const struct block *b, void *arg), void *arg)
{
    struct sql *q = sql_read(r, "SELECT " COLUMNS " FROM block WHERE " NOT_OF_FEED " AND " NOT_A_PART
                                " AND length(exempt) > 1 ORDER BY created_ms");
    while (sql_row(q)) {
        struct block b = row_read(q, NULL);
        each(&b, arg);
    }
    sql_end(q);
}

void blocks_of(struct meta_reader *r, const char *kind, const char *key,
               void (*each)(const struct block *b, void *arg), void *arg)
{
    struct sql *q = key ? sql_query(r, "SELECT " COLUMNS " FROM block WHERE kind = ? AND key = ?", kind, key)
                        : sql_query(r, "SELECT " COLUMNS " FROM block WHERE kind = ?", kind);
    bool is_digest = strcmp(kind, BLOCK_DIGEST) == 0;
    struct arena a;

    for (arena_init(&a); sql_row(q); arena_reset(&a)) {
        struct block b = row_read(q, NULL);
        if (is_digest && b.by && strncmp(b.by, BLOCK_PART, strlen(BLOCK_PART)) == 0)
            b.exempt = block_part_exempt(r, &a, &b);
        each(&b, arg);
    }
    sql_end(q);
    arena_release(&a);
}

void blocks_of_package(struct meta_reader *r, const char *type, const char *key, bool is_third_party,
                       void (*each)(const struct block *b, void *arg), void *arg)
{
    struct arena a;

    arena_init(&a);
    const char *family = type_family(&a, type), *stem = package_stem(&a, type, key).name;
    const char *synonym = is_third_party ? package_synonym(&a, type, key) : NULL;
    if (stem)
        blocks_of(r, family, stem, each, arg);
    blocks_of(r, family, key, each, arg);
    if (synonym)
        blocks_of(r, family, synonym, each, arg);
    arena_release(&a);
}

#define BY_ID " WHERE id = ?3 AND " NOT_A_PART
#define BY_TEXT                                                                                              \
    " WHERE id IN (SELECT id FROM block INDEXED BY block_by_date WHERE " NOT_OF_FEED " AND " NOT_A_PART      \
    " AND "                                                                                                  \
    "(package LIKE ?4 ESCAPE '\\' OR versions LIKE ?4 ESCAPE '\\' OR reason LIKE ?4 ESCAPE '\\') "           \
    "UNION ALL SELECT id FROM block WHERE " OF_FEED " AND package = ?5 "                                     \
    "UNION ALL SELECT id FROM block WHERE created_by = '" FEED "' || ?5)"
#define WITHOUT_FEEDS                                                                                        \
    " WHERE id IN (SELECT id FROM block INDEXED BY block_by_date WHERE " NOT_OF_FEED " AND " NOT_A_PART ")"
#define PARTS " FROM block WHERE created_by GLOB '" BLOCK_PART "*'"
#define COUNT(where) "SELECT count(*), ?5 FROM block" where /* ?5: so that all take the same parameters */
#define PAGE(where)                                                                                          \
    "SELECT " COLUMNS ", (SELECT json_group_array(r.name) FROM repository r WHERE b.exempt <> '' AND "       \
    "instr(b.exempt, ',' || r.id || ',')), ?5 FROM block b" where " ORDER BY id DESC LIMIT ?1 OFFSET ?2"

struct list_queries {
    const char *count, *page;
};

static struct list_queries list_queries_for(bool by_id, bool by_text, bool feeds)
{
    if (by_id)
        return (struct list_queries){ COUNT(BY_ID), PAGE(BY_ID) };
    if (by_text && feeds)
        return (struct list_queries){ COUNT(BY_TEXT), PAGE(BY_TEXT) };
    if (by_text)
        return (struct list_queries){ COUNT(BY_TEXT " AND " NOT_OF_FEED), PAGE(BY_TEXT " AND " NOT_OF_FEED) };
    if (!feeds)
        return (struct list_queries){ COUNT(WITHOUT_FEEDS), PAGE(WITHOUT_FEEDS) };
    return (struct list_queries){ "SELECT (SELECT count(*) FROM block) - count(*), ?5" PARTS,
                                  PAGE(" WHERE " NOT_A_PART) };
}

void block_list(struct meta_reader *r, struct arena *a, int64_t id, const char *search, bool feeds,
                int64_t offset, int64_t limit, struct block_row **ret, unsigned *ret_count,
                int64_t *ret_total)
{
    const char *like = sql_like(a, search && *search ? search : NULL);
    struct list_queries queries = list_queries_for(id != 0, like != NULL, feeds);
    struct block_row *rows = arena_alloc(a, (size_t)(limit + 1) * sizeof *rows);
    unsigned n = 0;

    *ret = rows;
    *ret_count = 0;
    *ret_total = 0;
    sql_snapshot_begin(r);
    struct sql *q = sql_read(r, queries.count);
    sql_bind(q, "iiiss", limit, offset, id, like, search);
    if (sql_row(q))
        *ret_total = sql_int(q, 0);
    sql_end(q);
    q = sql_read(r, queries.page);
    sql_bind(q, "iiiss", limit, offset, id, like, search);
    while (n < limit && sql_row(q)) {
        rows[n].block = row_read(q, a);
        rows[n].campaigns = block_campaigns_read(r, a, rows[n].block.id);
        rows[n++].exempt = json_loads(sql_str(q, 10, NULL), 0, NULL);
    }
    sql_end(q);
    sql_snapshot_end(r);
    *ret_count = n;
}

/* --- operations --- */

static enum err digest_read(struct arena *a, const char *text, struct block_subject *ret, struct why *why)
{
    unsigned char digest[32];

    if (strncmp(text, "sha256:", 7) == 0)
        text += 7;
    if (strlen(text) != 64 || !hex_decode(text, 64, digest))
        return fail_input(why, "digest", "'digest' must be a SHA-256 in hex, as in \"sha256:9f86d0...\"");
    ret->key = text_lower(a, text);
    ret->package = arena_printf(a, "sha256:%s", ret->key);
    return OK;
}

static enum err upstream_read(const char *url, struct block_subject *ret, struct why *why)
{
    if (!url_is_web(url) || !*url_after_scheme(url) || strlen(url) > LIMIT_PATH || strpbrk(url, " \t\r\n"))
        return fail_input(why, "upstream",
                          "'upstream' must be the URL prefix to block, such as \"https://evil.example/\"");
    ret->key = ret->package = url;
    return OK;
}

static enum err format_check(const char *format, struct why *why)
{
    if (!format || !type_exists(format) || format[type_format_length(format)])
        return fail_input(why, format ? format : "", "unknown package format '%.40s'", format ? format : "");
    return OK;
}

/* `plain`: the name and the range come from a feed, which does not use the notation of a client. */
static enum err named_read(struct arena *a, const json_t *args, bool plain, struct block_subject *ret,
                           struct why *why)
{
    const char *format = arg_text(args, "format"), *package = arg_text(args, "package");
    const char *versions = arg_text(args, "versions");
    struct written w = { package, versions ? versions : "*" };
    enum err e = format_check(format, why);

    if (e)
        return e;
    if (!package || !*package || strlen(package) > LIMIT_PATH)
        return fail_missing(why, "package", "'package' is required and must be a package name");
    if (versions && strlen(versions) > RANGE_MOST)
        return fail_input(why, "versions", "'versions' is longer than %d bytes", RANGE_MOST);
    if (!plain && (e = package_read(a, format, package, versions, &w, why)))
        return e;
    *ret =
        (struct block_subject){ type_family(a, format), pattern_read(a, format, PATTERN_OF_BLOCK, w.name).key,
                                w.name, w.versions, NULL };
    return OK;
}

enum err block_subject_read(struct arena *a, const json_t *args, struct block_subject *ret, struct why *why)
{
    const char *digest = arg_text(args, "digest"), *upstream = arg_text(args, "upstream");

    *ret = (struct block_subject){ .kind = digest ? BLOCK_DIGEST : BLOCK_UPSTREAM, .versions = "*" };
    if ((digest != NULL) + (upstream != NULL) + (arg_text(args, "package") != NULL) != 1)
        return fail_input(why, "package", "exactly one of 'package', 'digest' and 'upstream' is required");
    return digest     ? digest_read(a, digest, ret, why)
           : upstream ? upstream_read(upstream, ret, why)
                      : named_read(a, args, false, ret, why);
}

static enum err reason_check(const char *reason, struct why *why)
{
    if (!reason || !*reason || strlen(reason) > REASON_MOST || strpbrk(reason, "\r\n"))
        return fail_missing(why, "reason", "'reason' is required and must be one line of at most %d bytes",
                            REASON_MOST);
    return OK;
}

/* The column `exempt` for a list of names. */
static enum err exempt_read(struct txn *t, const json_t *names, const char **ret, struct why *why)
{
    struct strbuf ids = strbuf_in(txn_arena(t));
    const json_t *name;
    size_t i;

    if (json_array_size(names) > EXEMPT_MOST)
        return fail(why, ERR_BAD_REQUEST, "at most %d repositories can be exempt", EXEMPT_MOST);
    json_array_foreach ((json_t *)names, i, name) {
        struct sql *q = sql_txn(t, "SELECT id FROM repository WHERE name = ?");
        sql_bind(q, "s", json_string_value(name));
        bool found = sql_row(q);
        if (found)
            strbuf_printf(&ids, "%s%lld,", ids.length ? "" : ",", (long long)sql_int(q, 0));
        sql_end(q);
        if (!found)
            return fail(why, ERR_NOT_FOUND, "Repository '%.200s' not found", json_string_value(name));
    }
    *ret = ids.text;
    return OK;
}

static enum err until_check(struct txn *t, int64_t *until, struct why *why)
{
    if (!*until)
        *until = COOLDOWN_FOREVER_MS;
    return *until > txn_now(t) ? OK : fail_input(why, "expires", "'expires' is in the past");
}

/* The id of the block that `source` has for this subject, or 0. source NULL: any user. */
static int64_t same_block(struct txn *t, const struct block_subject *s, const char *source)
{
    struct sql *q = sql_txn(t, "SELECT id FROM block WHERE kind = ? AND key = ? AND +versions = ? AND "
                               "iif(instr(created_by, ':'), created_by, NULL) IS ?");
    sql_bind(q, "ssss", s->kind, s->key, s->versions, source);
    int64_t id = sql_row(q) ? sql_int(q, 0) : 0;

    sql_end(q);
    return id;
}

static struct block_subject subject_of(struct block b)
{
    return (struct block_subject){ b.kind, b.key, b.package, b.versions, NULL };
}

static bool is_of_user(const struct block *b)
{
    return !b->by || !strchr(b->by, ':');
}

/* Runs and ends `q`, whose one parameter is `number`. */
static bool block_find(struct txn *t, struct sql *q, int64_t number, struct block *ret)
{
    sql_bind(q, "i", number);
    bool found = sql_row(q);
    if (found)
        *ret = row_read(q, txn_arena(t));
    sql_end(q);
    return found;
}

/* Reads the block that an operation is about, and names its package in the audit log. */
static enum err block_open(struct txn *t, int64_t id, struct block *ret, struct why *why)
{
    if (!block_find(t, sql_txn(t, "SELECT " COLUMNS " FROM block WHERE id = ? AND " NOT_A_PART), id, ret))
        return fail(why, ERR_NOT_FOUND, "block %lld not found", (long long)id);
    audit_note_package(t, ret->kind, ret->package, ret->versions);
    return OK;
}

static void ended_blocks_delete(struct txn *t)
{
    static const char ended[] =
        "SELECT " COLUMNS " FROM block WHERE " NOT_OF_FEED " AND " NOT_A_PART " AND until_ms <= ?";
    int64_t before_ms = txn_settled(t) - KEPT_MS;
    struct block b;

    while (block_find(t, sql_txn(t, ended), before_ms, &b)) {
        const struct block_subject subject = subject_of(b);
        if (is_of_user(&b))
            block_parts_delete(t, &b);
        campaign_labels_keep(t, &subject);
        check(sql_do(t, "DELETE FROM block WHERE id = ?", "i", b.id) == OK);
        if (txn_spent(t))
            return;
    }
}

/* Returns the labels for a new block. Feeds select the blocks that have a label, so a block of a campaign's
 * member gets one even if the request names no campaign. */
static json_t *labels_wanted(struct txn *t, const json_t *args, int64_t id)
{
    json_t *names = json_in(txn_arena(t), json_array());

    json_array_extend(names, json_object_get(args, "campaigns"));
    if (arg_text(args, "campaign"))
        json_array_append(names, json_object_get(args, "campaign"));
    if (json_array_size(names) == 0)
        json_array_append(names, json_array_get(block_campaigns(t, txn_arena(t), id), 0));
    return names;
}

/* A block that exists gets the new reason, end and exemptions, so that a client can repeat its request. */
enum err op_block_add(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *reason = arg_text(args, "reason"), *exempt;
    int64_t until = arg_int(args, "until_ms", 0), id;
    struct block_subject s;
    enum err e;

    if ((e = block_subject_read(txn_arena(t), args, &s, why)) || (e = reason_check(reason, why)) ||
        (e = exempt_read(t, json_object_get(args, "exempt"), &exempt, why)) ||
        (e = until_check(t, &until, why)))
        return e;
    ended_blocks_delete(t);
    id = same_block(t, &s, NULL);
    bool replaces = id != 0;
    if (!replaces)
        id = counter_next(t, "block");
    const struct block b = {
        .id = id, .kind = s.kind, .key = s.key, .package = s.package, .versions = s.versions, .exempt = exempt
    };
    const struct block_parts parts = block_parts_if_added(txn_reader(t), txn_arena(t), &b, txn_now(t));
    int64_t created_ms = block_date_if_added(t, &b, parts);
    check(!sql_do(
        t,
        "INSERT INTO block (" COLUMNS ") VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?) ON CONFLICT DO UPDATE "
        "SET package = ?4, reason = ?6, exempt = ?7, until_ms = ?8, created_ms = ?9, created_by = ?10",
        "issssssiis", id, s.kind, s.key, s.package, s.versions, reason, exempt, until, created_ms,
        arg_text(args, "by")));
    if ((e = block_campaigns_add(t, id, &s, labels_wanted(t, args, id), why)))
        return e;
    block_parts_add(t, &b, parts);
    audit_note_package(t, s.kind, s.package, s.versions);
    *ret_result = json_pack("{s:I, s:b}", "id", (json_int_t)id, "replaced", replaces);
    return OK;
}

static enum err campaigns_replace(struct txn *t, const struct block *b, const json_t *names, struct why *why)
{
    const struct block_subject subject = subject_of(*b);

    if (!is_of_user(b))
        return fail_input(why, "campaigns",
                          "this block comes from a feed or an indicator; to put its subject in a campaign, "
                          "add a block of your own");
    block_campaigns_clear(t, b->id, &subject);
    return block_campaigns_add(t, b->id, &subject, names, why);
}

/* An allowed version overrides only older blocks. If someone allowed it while this block did not apply, they
 * have not confirmed that, so the block counts as new once it does apply. `before`: the unchanged block. */
static void block_date_renew(struct txn *t, const struct block *before)
{
    check(!sql_do(
        t,
        "UPDATE block SET created_ms = ?1 WHERE id = ?2 AND until_ms > ?1 AND EXISTS ("
        "SELECT 1 FROM repository r CROSS JOIN exception e ON e.kind = 'version' AND e.repo_id = r.id "
        "WHERE e.subject >= block.key AND e.subject < block.key || '0' "
        "AND substr(e.subject, length(block.key) + 1, 1) IN ('', '/') " /* the package, or a part */
        "AND e.created_ms >= block.created_ms AND NOT instr(block.exempt, ',' || r.id || ',') "
        "AND (instr(?3, ',' || r.id || ',') OR e.created_ms >= ?4))",
        "iisi", txn_now(t), before->id, before->exempt, before->until_ms));
}

enum err op_block_change(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *reason = arg_text(args, "reason"), *exempt = NULL;
    int64_t until = arg_int(args, "until_ms", 0), id = arg_int(args, "id", 0);
    const json_t *campaigns = json_object_get(args, "campaigns");
    struct block b = { 0 };
    enum err e = OK;

    if (reason)
        e = reason_check(reason, why);
    if (!e && json_object_get(args, "exempt"))
        e = exempt_read(t, json_object_get(args, "exempt"), &exempt, why);
    if (!e && json_object_get(args, "until_ms"))
        e = until_check(t, &until, why);
    if (!e)
        e = block_open(t, id, &b, why);
    if (!e && json_flag_at(args, "widen") && !is_of_user(&b))
        e = fail_input(why, "widen",
                       "this block comes from a feed or an indicator; to widen it, add a block of your own");
    if (e)
        return e;
    check(!sql_do(t,
                  "UPDATE block SET reason = ifnull(?, reason), exempt = ifnull(?, exempt), "
                  "until_ms = iif(?3, ?3, until_ms) WHERE id = ?4",
                  "ssii", reason, exempt, until, id));
    block_date_renew(t, &b);
    if (json_flag_at(args, "widen"))
        block_parts_add(t, &b, block_parts_widened(txn_reader(t), txn_arena(t), &b));
    else if (is_of_user(&b))
        block_parts_update(t, &b);
    return json_is_array(campaigns) ? campaigns_replace(t, &b, campaigns, why) : OK;
}

enum err op_block_remove(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    int64_t id = arg_int(args, "id", 0);
    struct block b = { 0 };
    enum err e = block_open(t, id, &b, why);

    if (e != OK)
        return e;
    const struct block_subject subject = subject_of(b);
    if (is_of_user(&b)) {
        block_campaigns_clear(t, id, &subject);
        block_parts_delete(t, &b);
    }
    threat_block_removed(t, id);
    check(!sql_do(t, "DELETE FROM block WHERE id = ?", "i", id));
    return OK;
}

/* --- blocks that follow an indicator or a feed --- */

/* A block that stays keeps its date and its exemptions, so the decisions of people about it stay valid. */
void blocks_replace(struct txn *t, const char *source, const char *reason,
                    const struct block_subject *subjects, size_t count, struct block_changes *changes)
{
    json_t *kept = json_array();

    for (size_t i = 0; i < count; i++) {
        const struct block_subject *s = &subjects[i];
        int64_t id = same_block(t, s, source);
        if (id) {
            check(
                !sql_do(t, "UPDATE block SET reason = ?1 WHERE id = ?2 AND reason <> ?1", "si", reason, id));
        } else {
            id = counter_next(t, "block");
            check(!sql_do(t, "INSERT INTO block (" COLUMNS ") VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
                          "issssssiis", id, s->kind, s->key, s->package, s->versions, reason,
                          s->exempt ? s->exempt : "", (int64_t)COOLDOWN_FOREVER_MS, txn_now(t), source));
            changes->added++;
        }
        json_array_append_new(kept, json_integer(id));
    }
    check(!sql_do(t, "DELETE FROM block WHERE created_by = ? AND id NOT IN (SELECT value FROM json_each(?))",
                  "ss", source, json_text(txn_arena(t), kept)));
    changes->removed += (int)sql_changes(t);
}

/* The audit log, and thus the event stream, show this like the change of any other block. */
void quarantine_follow(struct txn *t, int64_t repo_id, const json_t *quarantine)
{
    const char *package = arg_text(quarantine, "package");
    struct arena *a = txn_arena(t);
    struct block_changes changes = { 0 };

    if (!package)
        return;
    bool is_on = json_flag_at(quarantine, "on");
    const char *type = sql_text(t, a, "SELECT type FROM repository WHERE id = ?", repo_id);
    const char *name = sql_text(t, a, "SELECT name FROM repository WHERE id = ?", repo_id);
    const struct block_subject subject = { type_family(a, type), package_key(a, type, package), package, "*",
                                           NULL };
    const char *prefix = arena_printf(a, QUARANTINE "%lld-", (long long)repo_id);
    const char *source =
        arena_printf(a, "%s%08x-%s", prefix, (unsigned)arg_int(quarantine, "remote", 0), subject.key);
    const char *reason = arena_printf(a, "QUARANTINED by the upstream of '%.100s' as possible malware", name);

    /* The proxy asks another remote only if it no longer has the one that reported the quarantine. */
    check(sql_run(t,
                  "UPDATE block SET created_by = ?1 WHERE kind = ?2 AND key = ?3 AND created_by <> ?1 "
                  "AND instr(created_by, ?4) = 1",
                  source, subject.kind, subject.key, prefix) == OK);
    blocks_replace(t, source, reason, &subject, is_on ? 1 : 0, &changes);
    if (changes.added || changes.removed)
        audit_append(t, &(struct audit_entry){ .actor = source,
                                               .action = is_on ? "block.add" : "block.remove",
                                               .type = "block",
                                               .resource = package });
}

/* For a block about one registry: the proxies of its format that have no remote on that host. */
static const char *other_proxies(struct txn *t, const char *format, const char *registry)
{
    struct arena *a = txn_arena(t);
    struct strbuf ids = strbuf_in(a);
    const char *host = url_parts(a, registry).authority;

    if (!*host)
        return NULL;
    struct sql *q =
        sql_txn(t, "SELECT r.id, r.type FROM repository r WHERE NOT EXISTS (SELECT 1 FROM "
                   "json_each(r.config, '$.repo.remotes') j WHERE instr(lower(j.value), lower(?)))");
    sql_bind(q, "s", arena_printf(a, "//%s", host));
    while (sql_row(q))
        if (type_is_proxy(sql_str(q, 1, NULL)) && types_fit(format, sql_str(q, 1, NULL)))
            strbuf_printf(&ids, "%s%lld,", ids.length ? "" : ",", (long long)sql_int(q, 0));
    sql_end(q);
    return ids.text;
}

enum err feed_subject_read(struct txn *t, const json_t *package, struct block_subject *ret)
{
    return named_read(txn_arena(t), package, true, ret, NULL);
}

enum err feed_blocks_replace(struct txn *t, const json_t *record, struct block_changes *changes,
                             struct why *why)
{
    struct arena *a = txn_arena(t);
    const json_t *blocks = json_object_get(record, "blocks"), *block;
    const char *reason = arg_text(record, "reason");
    struct block_subject *subjects = arena_alloc(a, (json_array_size(blocks) + 1) * sizeof *subjects);
    size_t i, count = 0;
    enum err e = reason_check(reason, why);

    if (e != OK)
        return e;
    json_array_foreach (blocks, i, block) {
        if (feed_subject_read(t, block, &subjects[count]) != OK)
            continue;
        subjects[count++].exempt = other_proxies(t, arg_text(block, "format"), arg_text(block, "registry"));
    }
    blocks_replace(t, arena_printf(a, FEED "%s", arg_text(record, "id")), reason, subjects, count, changes);
    return OK;
}
