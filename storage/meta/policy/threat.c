/* SPDX-License-Identifier: Apache-2.0 */
/* Threat indicators, their reports, and the rule that turns them into blocks
 * (pantera/meta/policy/threat.h). Every operation ends with `settle`, which alone applies the rule. */
#include "pantera/meta/policy/threat.h"

#include <arpa/inet.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/policy/threat_label.h"
#include "pantera/meta/time.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/ops.h"
#include "storage/meta/policy/campaign.h"

enum { CATEGORY_MOST = 60, DETAILS_MOST = 2000, VALUE_MOST = 2000 };
#define KEPT_MS (90ll * 24 * 3600 * 1000)
#define SOURCE "indicator:" /* and the id: the creator of an indicator's block */

/* --- subjects --- */

const char *threat_address_read(struct arena *a, const char *text)
{
    int family = strchr(text, ':') ? AF_INET6 : AF_INET;
    struct in6_addr address;
    char spelled[INET6_ADDRSTRLEN];

    if (inet_pton(family, text, &address) != 1 || !inet_ntop(family, &address, spelled, sizeof spelled))
        return NULL;
    return arena_strdup(a, spelled);
}

enum err indicator_subject_read(struct arena *a, const json_t *args, struct block_subject *ret,
                                struct why *why)
{
    const char *ip = arg_text(args, THREAT_IP);

    if (!ip)
        return block_subject_read(a, args, ret, why);
    ip = threat_address_read(a, ip);
    *ret = (struct block_subject){ .kind = THREAT_IP, .key = ip, .package = ip, .versions = "*" };
    return ip ? OK : fail_input(why, THREAT_IP, "'ip' must be an IPv4 or IPv6 address");
}

static bool is_address(const struct block_subject *subject)
{
    return strcmp(subject->kind, THREAT_IP) == 0;
}

/* --- reading --- */

#define COLUMNS                                                                                              \
    "id, kind, key, package, versions, value, category, verdict, status, reporters, risk, first_ms, last_ms"
#define BY_ID "SELECT " COLUMNS " FROM indicator WHERE id = ?"
#define BY_SUBJECT "SELECT " COLUMNS " FROM indicator WHERE kind = ? AND key = ? AND versions = ?"

static struct indicator row_read(struct sql *q, struct arena *a)
{
    return (struct indicator){
        .id = sql_int(q, 0),
        .subject = { sql_str(q, 1, a), sql_str(q, 2, a), sql_str(q, 3, a), sql_str(q, 4, a), NULL },
        .value = sql_str(q, 5, a),
        .category = sql_str(q, 6, a),
        .verdict = sql_str(q, 7, a),
        .status = sql_str(q, 8, a),
        .reporters = sql_int(q, 9),
        .risk = sql_int(q, 10),
        .first_ms = sql_int(q, 11),
        .last_ms = sql_int(q, 12),
    };
}

/* Runs and ends `q`, which is BY_SUBJECT, or BY_ID if `subject` is NULL. */
static bool find(struct sql *q, struct arena *a, const struct block_subject *subject, int64_t id,
                 struct indicator *ret)
{
    if (subject)
        sql_bind(q, "sss", subject->kind, subject->key, subject->versions);
    else
        sql_bind(q, "i", id);
    bool found = sql_row(q);
    if (found)
        *ret = row_read(q, a);
    sql_end(q);
    return found;
}

enum err indicator_get(struct meta_reader *r, struct arena *a, const struct block_subject *subject,
                       int64_t id, struct indicator *ret)
{
    return find(sql_read(r, subject ? BY_SUBJECT : BY_ID), a, subject, id, ret) ? OK : ERR_NOT_FOUND;
}

#define OF_KIND                                                                                              \
    "(?6 IS NULL OR ?6 = iif(kind IN ('" BLOCK_DIGEST "', '" BLOCK_UPSTREAM "', '" THREAT_IP                 \
    "'), kind, 'package')) "
/* These rows have the columns of an indicator, with no value. Their ids are negative to keep them apart. */
#define CAMPAIGN_BLOCKS                                                                                      \
    "UNION ALL SELECT -id, kind, key, package, versions, NULL, 'malware', 'malicious', 'blocked', 0, 0, "    \
    "created_ms, created_ms FROM block b INDEXED BY block_by_date WHERE " NOT_OF_FEED                        \
    " AND created_ms >= ?2 AND " OF_KIND                                                                     \
    "AND campaign NOT NULL AND until_ms > ?7 AND NOT EXISTS (SELECT 1 FROM indicator WHERE kind = b.kind "   \
    "AND key = b.key AND versions = b.versions AND +status = 'blocked') "
#define INDICATORS(condition, blocks)                                                                        \
    "SELECT * FROM (SELECT " COLUMNS " FROM indicator WHERE " condition " AND last_ms >= ?2 " blocks ") "    \
    "WHERE reporters >= ?3 AND risk >= ?4 AND (?5 IS NULL OR category = ?5) AND " OF_KIND                    \
    "ORDER BY last_ms DESC, id DESC"

int64_t indicator_each(struct meta_reader *r, struct arena *a, const struct indicator_query *query,
                       void (*each)(const struct indicator *i, void *arg), void *arg)
{
    bool has_blocks = query->blocks_at_ms != 0;
    const char *text = query->status ? INDICATORS("status = ?1", "") : INDICATORS("true", "");
    struct sql *q = sql_read(r, has_blocks ? INDICATORS("status = ?1", CAMPAIGN_BLOCKS) : text);
    int64_t total = 0;

    sql_bind(q, has_blocks ? "siiissi" : "siiiss", query->status, query->since_ms, query->least_reporters,
             query->least_risk, query->category, query->kind, query->blocks_at_ms);
    for (; sql_row(q); total++)
        if (total >= query->offset && total < query->offset + query->limit) {
            struct indicator i = row_read(q, a);
            each(&i, arg);
        }
    sql_end(q);
    return total;
}

#define REPORTS(condition)                                                                                   \
    "SELECT (SELECT value FROM indicator WHERE id = indicator), reporter, details, indicator, risk, "        \
    "created_ms FROM threat_report WHERE " condition " AND created_ms >= ?3 "                                \
    "ORDER BY created_ms DESC LIMIT ?4"

int64_t threat_report_each(struct meta_reader *r, const struct report_query *query,
                           void (*each)(const struct threat_report *report, void *arg), void *arg)
{
    struct sql *q = sql_read(r, query->indicator  ? REPORTS("indicator = ?1")
                                : query->reporter ? REPORTS("reporter = ?2")
                                                  : REPORTS("true"));
    int64_t total = 0;

    sql_bind(q, "isii", query->indicator, query->reporter, query->since_ms, (int64_t)THREAT_LOOK_AT);
    for (; sql_row(q); total++)
        if (total >= query->offset && total < query->offset + query->limit)
            each(&(struct threat_report){ sql_str(q, 0, NULL), sql_str(q, 1, NULL), sql_str(q, 2, NULL),
                                          sql_int(q, 3), sql_int(q, 4), sql_int(q, 5) },
                 arg);
    sql_end(q);
    return total;
}

/* --- the rule --- */

/* Why the indicator is blocked, for the clients that are refused. NULL: it is not blocked. */
static const char *block_reason(struct arena *a, const struct indicator *i)
{
    if (strcmp(i->verdict, "malicious") == 0)
        return arena_printf(a, "MALICIOUS (%s): confirmed by an administrator", i->category);
    if (*i->verdict || is_address(&i->subject) || i->reporters < THREAT_REPORTERS || i->risk < THREAT_RISK)
        return NULL;
    return arena_printf(a, "MALICIOUS (%s): %lld reporters, average risk %lld", i->category,
                        (long long)i->reporters, (long long)i->risk);
}

/* Makes the indicator's block, or removes it if `reason` is NULL. The audit log, and thus the event stream,
 * show that like the change of any other block. */
static void block_set(struct txn *t, const struct indicator *i, const char *reason)
{
    const char *source = arena_printf(txn_arena(t), SOURCE "%lld", (long long)i->id);
    struct block_changes changes = { 0 };

    blocks_replace(t, source, reason, &i->subject, reason ? 1 : 0, &changes);
    if (changes.added || changes.removed)
        audit_append(t, &(struct audit_entry){ .actor = source,
                                               .action = reason ? "block.add" : "block.remove",
                                               .type = "block",
                                               .resource = i->subject.package });
}

/* Counts the reports again and stores the indicator. True: it is blocked. */
static bool settle(struct txn *t, struct indicator *i)
{
    struct sql *q =
        sql_txn(t, "SELECT count(*), sum(risk) / count(*) FROM threat_report WHERE indicator = ?");

    sql_bind(q, "i", i->id);
    check(sql_row(q));
    i->reporters = sql_int(q, 0);
    i->risk = sql_int(q, 1);
    sql_end(q);
    const char *reason = block_reason(txn_arena(t), i);
    check(!sql_do(t,
                  "UPDATE indicator SET category = ?, verdict = ?, status = ?, reporters = ?, risk = ?, "
                  "last_ms = ? WHERE id = ?",
                  "sssiiii", i->category, i->verdict,
                  reason        ? "blocked"
                  : *i->verdict ? "cleared"
                                : "reported",
                  i->reporters, i->risk, txn_date(t), i->id));
    if (!is_address(&i->subject))
        block_set(t, i, reason);
    return reason != NULL;
}

/* --- operations --- */

static void rows_delete(struct txn *t, int64_t id)
{
    check(!sql_do(t, "DELETE FROM threat_report WHERE indicator = ?", "i", id));
    check(!sql_do(t, "DELETE FROM indicator WHERE id = ?", "i", id));
}

/* Each new indicator deletes one that has expired, so that reports cannot fill the table over the years. */
static void expire_one(struct txn *t)
{
    struct sql *q = sql_txn(t, "SELECT id FROM indicator WHERE status = 'reported' AND last_ms < ? LIMIT 1");

    sql_bind(q, "i", txn_settled(t) - KEPT_MS);
    int64_t id = sql_row(q) ? sql_int(q, 0) : 0;
    sql_end(q);
    struct indicator expired;
    if (!find(sql_txn(t, BY_ID), txn_arena(t), NULL, id, &expired))
        return;
    campaign_labels_keep(t, &expired.subject);
    rows_delete(t, id);
}

/* Clients print the category as a part of the reason, some from a status line. */
static bool category_valid(const char *text)
{
    size_t n = strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-_");

    return n > 0 && n <= CATEGORY_MOST && !text[n];
}

/* Finds the indicator that `args` name, or creates it. */
static enum err indicator_open(struct txn *t, const json_t *args, struct indicator *ret, struct why *why)
{
    const char *value = arg_text(args, "value"), *category = arg_text(args, "category");
    struct block_subject s;
    enum err e;

    if ((e = indicator_subject_read(txn_arena(t), args, &s, why)))
        return e;
    if (!value || strlen(value) > VALUE_MOST || strpbrk(value, "\r\n"))
        return fail_input(why, "value", "'value' must be one line of at most %d bytes", VALUE_MOST);
    if (category && !category_valid(category))
        return fail_input(why, "category", "'category' must be a lowercase word, such as \"typosquat\"");
    campaign_labels_keep(t, &s);
    if (find(sql_txn(t, BY_SUBJECT), txn_arena(t), &s, 0, ret))
        return OK;
    expire_one(t);
    *ret = (struct indicator){ .id = counter_next(t, "indicator"),
                               .subject = s,
                               .category = category ? category : "malware",
                               .verdict = "" };
    return sql_do(t, "INSERT INTO indicator (" COLUMNS ") VALUES (?, ?, ?, ?, ?, ?, '', '', '', 0, 0, ?, 0)",
                  "isssssi", ret->id, s.kind, s.key, s.package, s.versions, value, txn_date(t));
}

static enum err report_add(struct txn *t, const char *reporter, const json_t *report, struct indicator *ret,
                           struct why *why)
{
    const char *details = arg_text(report, "details");
    int64_t risk = arg_int(report, "risk", -1);

    if (risk < 0 || risk > 100)
        return fail_input(why, "risk", "'risk' must be an integer from 0 to 100");
    if (details && strlen(details) > DETAILS_MOST)
        return fail_input(why, "details", "'details' must be at most %d bytes", DETAILS_MOST);
    json_t *labels;
    enum err e;
    if ((e = threat_labels_read(txn_arena(t), report, &labels, why)) ||
        (e = indicator_open(t, report, ret, why)))
        return e;
    e = sql_do(
        t,
        "INSERT INTO threat_report (indicator, reporter, risk, details, created_ms) "
        "VALUES (?1, ?2, ?3, ?4, ?5) ON CONFLICT DO UPDATE SET risk = ?3, details = ?4, created_ms = ?5",
        "isisi", ret->id, reporter, risk, details ? details : "", txn_date(t));
    if (e)
        return e;
    return sql_do(t, "UPDATE threat_report SET labels = ? WHERE indicator = ? AND reporter = ?", "sis",
                  json_text(txn_arena(t), json_incref(labels)), ret->id, reporter);
}

enum err op_threat_report(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *reporter = arg_text(args, "reporter");
    const json_t *report;
    int blocked = 0;
    size_t n;

    if (!reporter)
        return fail(why, ERR_BAD_REQUEST, "threat.report: 'reporter' is required");
    json_t *ids = json_in(txn_arena(t), json_array());
    json_array_foreach (json_object_get(args, "reports"), n, report) {
        struct indicator i = { 0 };
        enum err e = report_add(t, reporter, report, &i, why);
        if (e)
            return e;
        blocked += settle(t, &i);
        json_array_append_new(ids, json_integer(i.id));
    }
    *ret_result = json_pack("{s:O, s:i}", "ids", ids, "blocked", blocked);
    return OK;
}

/* An empty name removes the labels of all verdicts. */
static enum err campaign_set(struct txn *t, const struct indicator *i, const char *name, struct why *why)
{
    enum err e = campaign_name_read(txn_arena(t), *name ? name : NULL, &name, why);

    if (e)
        return e;
    if (!name)
        campaign_labels_forget(t, &i->subject, "verdict");
    return sql_do(t, "UPDATE indicator SET campaign = ? WHERE id = ?", "si", name, i->id);
}

enum err op_threat_judge(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *verdict = arg_text(args, "verdict"), *category = arg_text(args, "category");
    struct indicator i = { 0 };

    if (!verdict || (*verdict && strcmp(verdict, "malicious") != 0 && strcmp(verdict, "benign") != 0))
        return fail_input(why, "verdict",
                          "'verdict' must be \"malicious\", \"benign\", or \"\" to let the reports decide");
    enum err e = indicator_open(t, args, &i, why);
    if (!e && arg_text(args, "campaign"))
        e = campaign_set(t, &i, arg_text(args, "campaign"), why);
    if (e)
        return e;
    i.verdict = verdict;
    i.category = category ? category : i.category;
    settle(t, &i);
    *ret_result = json_pack("{s:I}", "id", (json_int_t)i.id);
    return OK;
}

enum err op_threat_remove(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    struct indicator i;

    if (!find(sql_txn(t, BY_ID), txn_arena(t), NULL, arg_int(args, "id", 0), &i))
        return fail(why, ERR_NOT_FOUND, "indicator not found");
    block_set(t, &i, NULL);
    campaign_labels_forget(t, &i.subject, "verdict");
    campaign_labels_forget(t, &i.subject, "report");
    rows_delete(t, i.id);
    return OK;
}

void threat_block_removed(struct txn *t, int64_t block_id)
{
    check(!sql_do(t,
                  "UPDATE indicator SET verdict = 'benign', status = 'cleared' "
                  "WHERE (kind, key, versions) = (SELECT kind, key, versions FROM block "
                  "WHERE id = ? AND created_by GLOB '" SOURCE "*')",
                  "i", block_id));
}

void threat_reporter_forget(struct txn *t, const char *user)
{
    check(!sql_do(t, "UPDATE threat_report SET reporter = 'deleted:' || ?, details = '' WHERE reporter = ?",
                  "is", counter_next(t, "deleted user"), user));
}
