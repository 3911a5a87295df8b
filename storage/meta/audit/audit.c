/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the audit log: lists rows by filters, newest first, with an index and
 * a limit for each query; and verifies the chain of hashes row by row. */
#include "pantera/meta/audit/audit.h"

#include <string.h>

#include "pantera/meta/repositories/repository.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/sql.h"

#define COLUMNS                                                                                              \
    "seq, time_ms, actor, address, request_id, action, resource_type, resource, "                            \
    "old_value, new_value, hash"

static const char *token_id_read(struct meta_reader *r, struct arena *a, int64_t seq)
{
    if (!reader_has(r, "audit_token"))
        return NULL;
    struct sql *q = sql_read(r, "SELECT token_id FROM audit_token WHERE seq = ?");
    sql_bind(q, "i", seq);
    const char *token_id = sql_row(q) ? sql_str(q, 0, a) : NULL;
    sql_end(q);
    return token_id;
}

static void row_read(struct meta_reader *r, struct sql *q, struct arena *a, struct audit_row *ret)
{
    size_t size;
    const void *hash = sql_blob(q, 10, &size);
    *ret = (struct audit_row){
        .seq = sql_int(q, 0),
        .time_ms = sql_int(q, 1),
        .actor = sql_str(q, 2, a),
        .address = sql_str(q, 3, a),
        .request_id = sql_str(q, 4, a),
        .action = sql_str(q, 5, a),
        .type = sql_str(q, 6, a),
        .resource = sql_str(q, 7, a),
        .before = sql_str(q, 8, a),
        .after = sql_str(q, 9, a),
        .token_id = token_id_read(r, a, sql_int(q, 0)),
    };
    if (hash && size == 32)
        memcpy(ret->hash, hash, 32);
}

/* --- lists --- */

/* ?1..?4: actor, action, resource and type (NULL: any), ?5..?6: range of seq, ?7: most rows to read, ?8: the
 * token id. The inner query walks an index backwards, the outer one filters. The outer query has no ORDER BY,
 * because that would sort every row that was read. */
#define INNER(index, where)                                                                                  \
    "(SELECT * FROM audit " index " WHERE " where " seq BETWEEN ?5 AND ?6 ORDER BY seq DESC LIMIT ?7)"
#define PICK                                                                                                 \
    " WHERE (?1 IS NULL OR actor = ?1) AND (?2 IS NULL OR action = ?2)"                                      \
    " AND (?3 IS NULL OR resource = ?3) AND (?4 IS NULL OR resource_type = ?4)"
#define LIST(inner) "SELECT " COLUMNS " FROM " inner PICK " LIMIT ?9 OFFSET ?10"
#define COUNT(inner) "SELECT count(*) FROM " inner PICK
#define BY_RESOURCE INNER("INDEXED BY audit_by_resource", "resource = ?3 AND")
#define BY_ACTOR INNER("INDEXED BY audit_by_actor", "actor = ?1 AND")
#define BY_ACTION INNER("INDEXED BY audit_by_action", "action = ?2 AND")
#define BY_SEQ INNER("NOT INDEXED", "")
#define BY_TOKEN                                                                                             \
    "(SELECT audit.* FROM audit_token t INDEXED BY audit_token_by_id CROSS JOIN audit USING (seq)"           \
    " WHERE token_id = ?8 AND t.seq BETWEEN ?5 AND ?6 ORDER BY t.seq DESC LIMIT ?7)"

static struct sql *list_statement(struct meta_reader *r, const struct audit_query *u)
{
    if (u->token_id)
        return sql_read(r, LIST(BY_TOKEN));
    return u->resource ? sql_read(r, LIST(BY_RESOURCE))
           : u->actor  ? sql_read(r, LIST(BY_ACTOR))
           : u->action ? sql_read(r, LIST(BY_ACTION))
                       : sql_read(r, LIST(BY_SEQ));
}

/* A single filter is counted in its index alone; several filters need the rows. */
#define INDEXED(index, where)                                                                                \
    "SELECT count(*) FROM (SELECT 1 FROM audit INDEXED BY " index " WHERE " where                            \
    " AND seq BETWEEN ?5 AND ?6 LIMIT ?7)"

static struct sql *count_statement(struct meta_reader *r, const struct audit_query *u)
{
    bool alone = !u->type && !!u->actor + !!u->action + !!u->resource == 1;
    if (u->token_id)
        return sql_read(r, COUNT(BY_TOKEN));
    if (u->resource)
        return alone ? sql_read(r, INDEXED("audit_by_resource", "resource = ?3"))
                     : sql_read(r, COUNT(BY_RESOURCE));
    if (u->actor)
        return alone ? sql_read(r, INDEXED("audit_by_actor", "actor = ?1")) : sql_read(r, COUNT(BY_ACTOR));
    if (u->action)
        return alone ? sql_read(r, INDEXED("audit_by_action", "action = ?2")) : sql_read(r, COUNT(BY_ACTION));
    return sql_read(r, COUNT(BY_SEQ));
}

static int64_t count(struct meta_reader *r, const struct audit_query *u, int64_t from, int64_t to)
{
    int64_t n = to - from + 1;
    bool may_have_gap = audit_last_restore(r) > from;
    if (may_have_gap || u->actor || u->action || u->resource || u->type || u->token_id) {
        struct sql *q = count_statement(r, u);
        if (u->token_id)
            sql_bind(q, "ssssiiis", u->actor, u->action, u->resource, u->type, from, to,
                     (int64_t)AUDIT_LOOK_AT, u->token_id);
        else
            sql_bind(q, "ssssiii", u->actor, u->action, u->resource, u->type, from, to,
                     (int64_t)AUDIT_LOOK_AT);
        n = sql_row(q) ? sql_int(q, 0) : 0;
        sql_end(q);
    }
    return n < 0 ? 0 : n < AUDIT_LOOK_AT ? n : AUDIT_LOOK_AT;
}

static void bounds(struct meta_reader *r, int64_t *ret_first, int64_t *ret_last)
{
    struct sql *q = sql_read(r, "SELECT ifnull((SELECT min(seq) FROM audit), 1),"
                                " ifnull((SELECT max(seq) FROM audit), 0)");
    *ret_first = 1;
    *ret_last = 0;
    if (sql_row(q)) {
        *ret_first = sql_int(q, 0);
        *ret_last = sql_int(q, 1);
    }
    sql_end(q);
}

/* The first seq in `first`..`last` with a time >= `time_ms`, or last + 1. Times never decrease. */
static int64_t seq_at(struct meta_reader *r, int64_t first, int64_t last, int64_t time_ms)
{
    int64_t low = first, high = last + 1;
    while (low < high) {
        int64_t middle = low + (high - low) / 2;
        struct sql *q = sql_read(r, "SELECT time_ms FROM audit WHERE seq >= ? ORDER BY seq LIMIT 1");
        sql_bind(q, "i", middle);
        bool before = sql_row(q) && sql_int(q, 0) < time_ms;
        sql_end(q);
        if (before)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

void audit_list(struct meta_reader *r, struct arena *a, const struct audit_query *query,
                struct audit_row **ret, unsigned *ret_count, int64_t *ret_total)
{
    int64_t first, last;
    unsigned n = 0;
    struct audit_row *rows = arena_alloc(a, (size_t)(query->limit + 1) * sizeof *rows);
    *ret = rows;
    *ret_count = 0;
    *ret_total = 0;
    if (query->token_id && !reader_has(r, "audit_token"))
        return;
    sql_snapshot_begin(r);
    bounds(r, &first, &last);
    int64_t from = query->from_ms ? seq_at(r, first, last, query->from_ms) : first;
    int64_t to = query->to_ms ? seq_at(r, first, last, query->to_ms + 1) - 1 : last;
    *ret_total = count(r, query, from, to);
    struct sql *q = list_statement(r, query);
    sql_bind(q, "ssssiiisii", query->actor, query->action, query->resource, query->type, from, to,
             (int64_t)AUDIT_LOOK_AT, query->token_id, query->limit, query->offset);
    while (n < query->limit && sql_row(q))
        row_read(r, q, a, &rows[n++]);
    sql_end(q);
    sql_snapshot_end(r);
    *ret_count = n;
}

void audit_after(struct meta_reader *r, struct arena *a, int64_t seq, unsigned limit, struct audit_row **ret,
                 unsigned *ret_count)
{
    struct audit_row *rows = arena_alloc(a, (limit + 1) * sizeof *rows);
    struct sql *q = sql_read(r, "SELECT " COLUMNS " FROM audit WHERE seq > ? ORDER BY seq LIMIT ?");
    unsigned n = 0;
    sql_bind(q, "ii", seq, (int64_t)limit);
    while (n < limit && sql_row(q))
        row_read(r, q, a, &rows[n++]);
    sql_end(q);
    *ret = rows;
    *ret_count = n;
}

/* Follows `name` from the row `seq` on, including that row. NULL: the repository was deleted. */
static const char *name_follow(struct meta_reader *r, struct arena *a, const char *name, int64_t seq)
{
    for (bool ended = true; name && ended; seq++) {
        struct sql *q = sql_read(r, "SELECT seq, iif(action = 'repo.move', new_value ->> 'name', NULL)"
                                    " FROM audit INDEXED BY audit_by_resource WHERE resource = ? AND seq >= ?"
                                    " AND action IN ('repo.move', 'repo.delete') ORDER BY seq LIMIT 1");
        sql_bind(q, "si", name, seq);
        if ((ended = sql_row(q))) {
            seq = sql_int(q, 0);
            name = sql_str(q, 1, a);
        }
        sql_end(q);
    }
    return name;
}

const char *audit_repository_now(struct meta_reader *r, struct arena *a, const char *name, int64_t seq,
                                 int64_t *ret_id)
{
    struct repository_row row;

    sql_snapshot_begin(r);
    name = name_follow(r, a, name, seq);
    bool found = name && repository_get(r, a, name, &row) == OK;
    sql_snapshot_end(r);
    if (!found)
        return NULL;
    *ret_id = row.id;
    return name;
}

int64_t audit_last(struct meta_reader *r)
{
    int64_t first, last;
    bounds(r, &first, &last);
    return last;
}

int64_t audit_last_restore(struct meta_reader *r)
{
    struct sql *q = sql_read(
        r, "SELECT max(seq) FROM audit INDEXED BY audit_by_action WHERE action = '" AUDIT_RESTORE "'");
    int64_t seq = sql_row(q) ? sql_int(q, 0) : 0;
    sql_end(q);
    return seq;
}

/* --- the chain --- */

static void anchor_read(struct meta_reader *r, struct audit_check *c)
{
    struct sql *q = sql_read(r, "SELECT seq, time_ms, hash FROM audit_anchor WHERE id = 1");
    size_t size;
    c->next_seq = 1;
    c->time_ms = 0;
    memset(c->hash, 0, 32);
    if (sql_row(q)) {
        const void *hash = sql_blob(q, 2, &size);
        c->next_seq = sql_int(q, 0) + 1;
        c->time_ms = sql_int(q, 1);
        if (hash && size == 32)
            memcpy(c->hash, hash, 32);
    }
    sql_end(q);
}

void audit_check_begin(struct meta_reader *r, struct audit_check *c)
{
    *c = (struct audit_check){ .ok = true };
    anchor_read(r, c);
    c->first_seq = c->next_seq;
}

static void bad(struct audit_check *c, int64_t seq, const char *reason)
{
    c->ok = false;
    c->done = true;
    c->bad_seq = seq;
    c->reason = reason;
}

/* Verifies that `row` follows the row before it. */
static void row_check(struct audit_check *c, const struct audit_row *row, const void *prev, size_t prev_size)
{
    unsigned char hash[32];
    bool skips_numbers = row->seq > c->next_seq && strcmp(row->action, AUDIT_RESTORE) == 0;
    if (row->seq != c->next_seq && !skips_numbers) {
        bad(c, c->next_seq, "the audit log entry is missing");
        return;
    }
    if (prev_size != 32 || memcmp(prev, c->hash, 32) != 0) {
        bad(c, row->seq, "the audit log entry is not linked to the previous one");
        return;
    }
    audit_hash(row, c->hash, hash);
    if (memcmp(hash, row->hash, 32) != 0) {
        bad(c, row->seq, "the audit log entry was modified after it was written");
        return;
    }
    if (row->time_ms < c->time_ms) {
        bad(c, row->seq, "the audit log entry has an earlier timestamp than the previous one");
        return;
    }
    memcpy(c->hash, row->hash, 32);
    c->time_ms = row->time_ms;
    c->next_seq = row->seq + 1;
    if (c->count++ == 0)
        c->first_seq = row->seq;
}

void audit_check_step(struct meta_reader *r, struct audit_check *c, unsigned limit)
{
    struct audit_check anchor;
    struct arena a;
    unsigned n = 0;
    arena_init(&a);
    sql_snapshot_begin(r);
    anchor_read(r, &anchor);
    if (anchor.next_seq > c->next_seq) { /* a sweep deleted unread rows: start after them */
        *c = (struct audit_check){
            .ok = true, .next_seq = anchor.next_seq, .time_ms = anchor.time_ms, .first_seq = anchor.next_seq
        };
        memcpy(c->hash, anchor.hash, 32);
    }
    /* The first step reads from the lowest seq, to find rows forged before the anchor. */
    struct sql *q = c->count ? sql_read(r, "SELECT " COLUMNS ", prev FROM audit WHERE seq >= ?"
                                           " ORDER BY seq LIMIT ?")
                             : sql_read(r, "SELECT " COLUMNS ", prev FROM audit"
                                           " WHERE seq >= ? - 9223372036854775807"
                                           " ORDER BY seq LIMIT ?");
    sql_bind(q, "ii", c->next_seq, (int64_t)limit);
    while (!c->done && sql_row(q)) {
        struct audit_row row;
        size_t size;
        n++;
        row_read(r, q, &a, &row);
        const void *prev = sql_blob(q, 11, &size);
        row_check(c, &row, prev, prev ? size : 0);
        arena_reset(&a);
    }
    sql_end(q);
    sql_snapshot_end(r);
    arena_release(&a);
    if (n < limit)
        c->done = true;
}

bool audit_sweep_due(struct meta_reader *r, int64_t before_ms)
{
    struct sql *q = sql_read(r, "SELECT time_ms < ? FROM audit ORDER BY seq LIMIT 1");
    sql_bind(q, "i", before_ms);
    bool due = sql_row(q) && sql_int(q, 0) != 0;
    sql_end(q);
    return due;
}
