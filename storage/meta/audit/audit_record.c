/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the audit log, on the leader and in the transaction of the
 * change, so that neither exists without the other. audit.def says which operations are
 * recorded. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/buf.h"
#include "pantera/base/digest.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/build_cache.h"
#include "storage/meta/audit/audit_change.h"
#include "storage/meta/internal.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

#define VALUE_MOST KIB(64) /* for one state; a larger one is recorded as its digest */

static const struct rule {
    const char *op, *type;
    const struct audit_family *family;
    bool silent, asked;
} rules[] = {
#define AUDIT(op, type, family) { op, type, &audit_family_##family, false, false },
#define ASKED(op, type, family) { op, type, &audit_family_##family, false, true },
#define SILENT(op) { op, NULL, NULL, true, false },
#include "storage/meta/audit/audit.def"
#undef AUDIT
#undef ASKED
#undef SILENT
};

static const struct rule *rule_of(const char *op)
{
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++)
        if (strcmp(rules[i].op, op) == 0)
            return &rules[i];
    return NULL;
}

bool audit_ruled(const char *op)
{
    return rule_of(op) != NULL;
}

/* The resource type of "thing.verb" is "thing". */
static const char *type_of(struct txn *t, const char *op)
{
    return arena_strndup(txn_arena(t), op, strcspn(op, "."));
}

static const char *name_of(const json_t *args)
{
    static const char *const keys[] = { "name", "path", "id", "key" };
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        if (arg_text(args, keys[i]))
            return arg_text(args, keys[i]);
    return "";
}

/* The entries of a build cache would flood the log, and with it events and webhooks. */
static bool is_cache_upload(struct txn *t, const char *op, const json_t *args)
{
    return (strcmp(op, "artifact.put") == 0 || strcmp(op, "import.put") == 0) &&
           repository_is_build_cache(txn_reader(t), arg_int(args, "repo_id", 0));
}

void audit_begin(struct txn *t, const char *op, json_t *args, struct audit_trace *ret)
{
    const struct rule *rule = rule_of(op);
    *ret = (struct audit_trace){ .op = op, .envelope = json_incref(json_object_get(args, "_audit")) };
    json_object_del(args, "_audit");
    ret->outer = t->trace;
    t->trace = ret;
    ret->wanted = rule ? !rule->silent && (!rule->asked || ret->envelope) : ret->envelope != NULL;
    if (!ret->wanted)
        return;
    ret->family = rule ? rule->family : NULL;
    ret->type = rule ? rule->type : type_of(t, op);
    if (is_cache_upload(t, op, args)) { /* The checks of a request still need its type. */
        ret->wanted = false;
        return;
    }
    ret->name = ret->family ? ret->family->name(t, args) : arena_strdup(txn_arena(t), name_of(args));
    ret->before = ret->family ? ret->family->read(t, args, false) : NULL;
}

/* Two token operations are logged under another name, depending on arguments and result. */
static const char *action_of(const struct audit_trace *trace, const json_t *args, const json_t *result)
{
    const char *type = arg_text(args, "type");
    if (strcmp(trace->op, "token.add") == 0 && type && strcmp(type, "refresh") == 0)
        return "login";
    if (strcmp(trace->op, "token.refresh") == 0 && json_is_true(json_object_get(result, "reused")))
        return "token.reuse";
    return trace->op;
}

void audit_end(struct txn *t, const json_t *args, const json_t *result, bool changed,
               struct audit_trace *trace)
{
    /* A repeated upload changes only the row that reserved its key. */
    bool repeated = json_is_true(json_object_get(result, "already"));
    /* The first step of a request has written the row for all of them. */
    bool is_continued = json_is_true(json_object_get(args, "continued"));
    /* The file that a receipt is about has a row of its own. */
    bool is_receipt = json_is_true(json_object_get(result, "receipt"));
    if (trace->wanted && changed && !repeated && !is_continued && !is_receipt) {
        const char *action = action_of(trace, args, result);
        const char *actor = arg_text(trace->envelope, "actor");
        if (!actor && trace->envelope)
            actor = arg_text(args, "user"); /* a login: the request was not signed in yet */
        json_t *after = trace->family ? trace->family->read(t, args, true) : NULL;
        struct audit_entry e = {
            .actor = actor ? actor : "system",
            .address = arg_text(trace->envelope, "address"),
            .request_id = arg_text(trace->envelope, "request_id"),
            .token_id = arg_text(trace->envelope, "token_id"),
            .action = action,
            .type = trace->type,
            .resource = trace->name,
            .before = trace->before,
            .after = after,
            .changes = trace->changes,
            .change_count = trace->change_count,
        };
        audit_append(t, &e);
        if (e.token_id && strcmp(trace->type, "artifact") == 0)
            trust_audit_publication(t, &e);
        json_decref(after);
    }
    if (changed && is_continued)
        audit_changes_continue(t, trace);
    json_decref(trace->envelope);
    json_decref(trace->before);
    t->trace = trace->outer;
}

static const char *envelope_text(const struct txn *t, const char *key)
{
    return t->trace ? arg_text(t->trace->envelope, key) : NULL;
}

const char *audit_actor(struct txn *t)
{
    const char *actor = envelope_text(t, "actor");

    return actor ? actor : "system";
}

void audit_append_own(struct txn *t, const char *action, const char *type, const char *resource,
                      const json_t *after)
{
    audit_append(t, &(struct audit_entry){ .actor = audit_actor(t),
                                           .address = envelope_text(t, "address"),
                                           .request_id = envelope_text(t, "request_id"),
                                           .token_id = envelope_text(t, "token_id"),
                                           .action = action,
                                           .type = type,
                                           .resource = resource,
                                           .after = after });
}

void audit_append_file(struct txn *t, const char *action, int64_t repo_id, const char *path,
                       const json_t *before, const json_t *after)
{
    json_t *file = json_pack("{s:I, s:s}", "repo_id", (json_int_t)repo_id, "path", path);
    const struct audit_entry e = { .actor = audit_actor(t),
                                   .address = envelope_text(t, "address"),
                                   .request_id = envelope_text(t, "request_id"),
                                   .token_id = envelope_text(t, "token_id"),
                                   .action = action,
                                   .type = "artifact",
                                   .resource = audit_family_artifact.name(t, file),
                                   .before = before,
                                   .after = after };

    if (!t->trace || !t->trace->wanted || strcmp(t->trace->name, e.resource) != 0)
        audit_append(t, &e);
    json_decref(file);
}

/* --- the chain --- */

static void add_text(struct buf *b, const char *text)
{
    if (text)
        buf_blob(b, text, strlen(text));
    else
        buf_u32(b, UINT32_MAX); /* NULL and "" have different hashes */
}

/* Hashes "pantera audit 1", the previous hash, seq and time as 64 bits little-endian, then each
 * text in the order of the columns, with its length as 32 bits in front (all ones: NULL). The
 * token id comes last, and only if the row has one. */
void audit_hash(const struct audit_row *row, const unsigned char prev[32], unsigned char ret[32])
{
    struct buf b;
    buf_init(&b, 4 * VALUE_MOST);
    (void)buf_puts(&b, "pantera audit 1");
    (void)buf_add(&b, prev, 32);
    buf_u64(&b, (uint64_t)row->seq);
    buf_u64(&b, (uint64_t)row->time_ms);
    add_text(&b, row->actor);
    add_text(&b, row->address);
    add_text(&b, row->request_id);
    add_text(&b, row->action);
    add_text(&b, row->type);
    add_text(&b, row->resource);
    add_text(&b, row->before);
    add_text(&b, row->after);
    if (row->token_id)
        add_text(&b, row->token_id);
    if (buf_err(&b))
        memset(ret, 0, 32); /* longer than any row that we write: matches no hash */
    else
        sha256(b.data, b.length, ret);
    buf_free(&b);
}

/* The end of the chain: the newest row, otherwise the anchor that a sweep left, otherwise zeros. */
static void head_read(struct txn *t, struct audit_row *ret)
{
    static const char *const where[] = {
        "SELECT seq, time_ms, hash FROM audit ORDER BY seq DESC LIMIT 1",
        "SELECT seq, time_ms, hash FROM audit_anchor WHERE id = 1",
    };
    *ret = (struct audit_row){ 0 };
    for (unsigned i = 0; i < 2 && !ret->seq; i++) {
        struct sql *q = sql_txn(t, where[i]);
        size_t size;
        if (sql_row(q)) {
            const void *hash = sql_blob(q, 2, &size);
            ret->seq = sql_int(q, 0);
            ret->time_ms = sql_int(q, 1);
            if (hash && size == 32)
                memcpy(ret->hash, hash, 32);
        }
        sql_end(q);
    }
}

static const char *value_text(struct arena *a, const json_t *value)
{
    char *text = value ? json_dumps(value, JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY) : NULL;
    const char *kept = NULL;
    size_t size = text ? strlen(text) : 0;
    unsigned char digest[32];
    char hex[65];
    if (size > VALUE_MOST) {
        sha256(text, size, digest);
        hex_encode(digest, 32, hex);
        kept = arena_printf(a, "{\"bytes\":%zu,\"sha256\":\"%s\",\"too_long\":true}", size, hex);
    } else if (text) {
        kept = arena_strdup(a, text);
    }
    free(text);
    return kept;
}

static const char *or_empty(const char *text)
{
    return text ? text : "";
}

static void row_append(struct txn *t, const struct audit_entry *e, int64_t least_seq)
{
    struct audit_row head, row = {
        .actor = or_empty(e->actor),
        .address = or_empty(e->address),
        .request_id = or_empty(e->request_id),
        .action = or_empty(e->action),
        .type = or_empty(e->type),
        .resource = or_empty(e->resource),
        .before = value_text(txn_arena(t), e->before),
        .after = value_text(txn_arena(t), e->after),
        .token_id = e->token_id,
    };
    head_read(t, &head);
    row.seq = head.seq < least_seq ? least_seq : head.seq + 1;
    row.time_ms = txn_now(t) > head.time_ms ? txn_now(t) : head.time_ms;
    audit_hash(&row, head.hash, row.hash);
    check(!sql_do(t,
                  "INSERT INTO audit (seq, time_ms, actor, address, request_id, action,"
                  " resource_type, resource, old_value, new_value, prev, hash)"
                  " VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
                  "iissssssssbb", row.seq, row.time_ms, row.actor, row.address, row.request_id, row.action,
                  row.type, row.resource, row.before, row.after, (const void *)head.hash, (size_t)32,
                  (const void *)row.hash, (size_t)32));
    if (row.token_id)
        check(sql_do(t, "INSERT INTO audit_token (seq, token_id) VALUES (?, ?)", "is", row.seq,
                     row.token_id) == OK);
    audit_changes_write(t, &row, e);
}

void audit_append(struct txn *t, const struct audit_entry *e)
{
    row_append(t, e, 0);
}

/* A backup does not know the last number of its cluster, or of clusters that were restored from it before.
 * The time in microseconds is above them all, since no cluster writes a million rows a second. It stays below
 * 2^53, so JavaScript reads it exactly. */
void audit_append_restore(struct txn *t)
{
    struct audit_row head;

    head_read(t, &head);
    json_t *detail = json_pack("{s:I}", "last_kept_id", (json_int_t)head.seq);
    struct audit_entry e = { .actor = "system", .action = AUDIT_RESTORE, .type = "cluster", .after = detail };
    row_append(t, &e, txn_now(t) * 1000);
    json_decref(detail);
}

/* --- operations --- */

/* Records an event that no other operation records, such as a failed sign-in. */
enum err op_audit_note(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    struct audit_entry e = {
        .actor = arg_text(args, "actor"),
        .address = arg_text(args, "address"),
        .request_id = arg_text(args, "request_id"),
        .token_id = arg_text(args, "token_id"),
        .action = arg_text(args, "action"),
        .type = arg_text(args, "type"),
        .resource = arg_text(args, "resource"),
        .after = json_object_get(args, "detail"),
    };
    (void)ret_result;
    if (!e.actor || !e.action || !e.type)
        return fail(why, ERR_BAD_REQUEST, "audit.note: bad arguments");
    audit_append(t, &e);
    return OK;
}

static void anchor_set(struct txn *t, const struct audit_row *last)
{
    check(!sql_do(t,
                  "INSERT INTO audit_anchor (id, seq, time_ms, hash) VALUES (1, ?, ?, ?)"
                  " ON CONFLICT (id) DO UPDATE SET seq = excluded.seq,"
                  " time_ms = excluded.time_ms, hash = excluded.hash",
                  "iib", last->seq, last->time_ms, (const void *)last->hash, (size_t)32));
}

/* Deletes rows older than `before_ms` from the start of the chain. Stores the hash of the last deleted row as
 * anchor, so that the rest can still be verified. Never deletes the newest row. */
enum err op_audit_sweep(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    int64_t before = arg_int(args, "before_ms", 0), first = 0, deleted = 0;
    struct audit_row head, last = { 0 };
    bool is_spent = false;
    head_read(t, &head);
    struct sql *q = sql_txn(t, "SELECT seq, time_ms, hash FROM audit ORDER BY seq");
    for (; !is_spent && sql_row(q) && sql_int(q, 1) < before && sql_int(q, 0) < head.seq; deleted++) {
        if ((is_spent = audit_changes_forget(t, sql_int(q, 0))))
            break;
        last.seq = sql_int(q, 0);
        last.time_ms = sql_int(q, 1);
        sql_digest(q, 2, last.hash, sizeof last.hash);
        first = first ? first : last.seq;
        check(!sql_do(t, "DELETE FROM audit WHERE seq = ?", "i", last.seq));
        check(sql_do(t, "DELETE FROM audit_token WHERE seq = ?", "i", last.seq) == OK);
        is_spent = txn_spent(t);
    }
    sql_end(q);
    *ret_result = json_pack("{s:I, s:b}", "deleted", (json_int_t)deleted, "more", is_spent);
    if (!first)
        return OK;
    anchor_set(t, &last);
    json_t *detail = json_pack("{s:I, s:I}", "from_seq", (json_int_t)first, "to_seq", (json_int_t)last.seq);
    struct audit_entry e = { .actor = "system", .action = "audit.sweep", .type = "audit", .after = detail };
    audit_append(t, &e);
    json_decref(detail);
    return OK;
}
