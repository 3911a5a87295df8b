/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the audit log: lists rows by filters, newest first, with an index and
 * in bounded steps; and verifies the chain of hashes row by row. */
#include "pantera/meta/audit/audit.h"

#include <string.h>

#include "pantera/meta/audit/trail.h"
#include "pantera/meta/repositories/repository.h"
#include "storage/meta/audit/audit_change.h"
#include "storage/meta/sql.h"

#define COLUMNS                                                                                              \
    "seq, time_ms, actor, address, request_id, action, resource_type, resource, "                            \
    "old_value, new_value, hash"

static const char *token_id_read(struct meta_reader *r, struct arena *a, int64_t seq)
{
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

enum { STEP_ENTRIES = 20000, COUNTED_MATCHES = 20000, COUNTED_STEPS = 50 };

/* query_bind gives every statement below the same parameters:
 *
 *     ?1 actor   ?2 action   ?3 resource   ?4 type   ?5 token id   ?6 repository   ?7 packages
 *     ?8, ?9 the range of seq   ?10 the members of the repository   ?11 the most entries to read
 *
 * A source walks the index of one filter backwards, and MATCHES applies all filters to what it finds. Each
 * entry that was read gives a row, which says whether it matches, so a step knows where it has ended. The
 * outer query has no ORDER BY, because that would sort every row that was read. */
#define SEQS(table, condition)                                                                               \
    "SELECT DISTINCT seq FROM " table " WHERE " condition " AND seq BETWEEN ?8 AND ?9"
#define IS_RANGE "version GLOB '*[*<>|]*'" /* A block of a range is shown for every version. */
#define IS_WANTED_PACKAGE                                                                                    \
    "package_key IN (SELECT key FROM json_each(?7)) AND EXISTS (SELECT 1 FROM json_each(?7) "                \
    "WHERE key = package_key AND (value IS NULL OR value = version_key OR " IS_RANGE "))"
#define IS_WANTED_CHANGE                                                                                     \
    "(?2 IS NULL OR ?2 IN (a.action, c.effect)) AND (?3 IS NULL OR ?3 IN (a.resource, c.resource)) "         \
    "AND (?6 IS NULL OR ?6 = +repository OR +repository IN (SELECT value FROM json_each(?10))) "             \
    "AND (?7 IS NULL OR " IS_WANTED_PACKAGE ")"
#define MATCHES                                                                                              \
    "EXISTS (SELECT 1 FROM audit a WHERE a.seq = found.seq AND (?1 IS NULL OR actor = ?1) "                  \
    "AND (?4 IS NULL OR resource_type = ?4) "                                                                \
    "AND ((ifnull(?2, action) = action AND ifnull(?3, resource) = resource AND ifnull(?6, ?7) IS NULL) "     \
    "OR EXISTS (SELECT 1 FROM audit_change c WHERE c.seq = a.seq AND " IS_WANTED_CHANGE ")))"
#define NEWEST(seqs, test) "SELECT seq, " test " FROM (" seqs " ORDER BY seq DESC LIMIT ?11) found"
#define SOURCE(seqs)                                                                                         \
    {                                                                                                        \
        (NEWEST(seqs, "true")), (NEWEST(seqs, MATCHES))                                                      \
    }

enum source { BY_TOKEN, BY_RESOURCE, BY_PACKAGE, BY_ACTOR, BY_ACTION, BY_REPOSITORY, BY_SEQ };
static const struct {
    const char *unfiltered, *filtered;
} sources[] = {
    [BY_TOKEN] = SOURCE(SEQS("audit_token", "token_id = ?5")),
    [BY_RESOURCE] = SOURCE(SEQS("audit", "resource = ?3") " UNION " SEQS("audit_change", "resource = ?3")),
    [BY_PACKAGE] = SOURCE(SEQS("audit_change INDEXED BY audit_change_by_package", IS_WANTED_PACKAGE)),
    [BY_ACTOR] = SOURCE(SEQS("audit", "actor = ?1")),
    [BY_ACTION] = SOURCE(SEQS("audit", "action = ?2") " UNION " SEQS("audit_change", "effect = ?2")),
    [BY_REPOSITORY] = SOURCE(SEQS("audit_change", "repository = ?6")),
    [BY_SEQ] = SOURCE(SEQS("audit", "true")),
};

static const char *statement_choose(const struct audit_query *u)
{
    const char *const filters[BY_SEQ] = {
        [BY_TOKEN] = u->token_id, [BY_RESOURCE] = u->resource, [BY_PACKAGE] = u->packages,
        [BY_ACTOR] = u->actor,    [BY_ACTION] = u->action,     [BY_REPOSITORY] = u->repository,
    };
    unsigned source = 0;
    bool has_other_filters = u->type != NULL || u->members != NULL;

    while (source < BY_SEQ && !filters[source])
        source++;
    if (source == BY_REPOSITORY &&
        u->members) /* The index has the entries of only one repository in order. */
        source = BY_SEQ;
    for (unsigned other = source + 1; other < BY_SEQ; other++)
        has_other_filters |= filters[other] != NULL;
    return has_other_filters ? sources[source].filtered : sources[source].unfiltered;
}

static void query_bind(struct sql *q, const struct audit_query *u, int64_t from, int64_t to, int64_t limit)
{
    sql_bind(q, "sssssssiisi", u->actor, u->action, u->resource, u->type, u->token_id, u->repository,
             u->packages, from, to, u->members, limit);
}

static void changes_read(struct meta_reader *r, struct arena *a, const struct audit_query *query,
                         struct audit_row *row)
{
    enum { CHANGES_MAX = 100 };

    struct sql *q = sql_read(r, "SELECT ifnull(effect, action), ifnull(c.resource, a.resource), repository, "
                                "package, version, tag FROM audit a CROSS JOIN audit_change c USING (seq) "
                                "WHERE a.seq = ?8 AND " IS_WANTED_CHANGE " ORDER BY position LIMIT ?11");
    query_bind(q, query, row->seq, row->seq, CHANGES_MAX + 1);
    while (row->change_count < CHANGES_MAX && sql_row(q)) {
        row->changes = arena_grow(a, row->changes, row->change_count, sizeof *row->changes);
        row->changes[row->change_count++] =
            (struct audit_change){ sql_str(q, 0, a), sql_str(q, 1, a), sql_str(q, 2, a),
                                   sql_str(q, 3, a), sql_str(q, 4, a), sql_str(q, 5, a) };
    }
    row->has_more_changes = row->change_count == CHANGES_MAX && sql_row(q);
    sql_end(q);
}

static bool row_get(struct meta_reader *r, struct arena *a, int64_t seq, struct audit_row *ret)
{
    struct sql *q = sql_read(r, "SELECT " COLUMNS " FROM audit WHERE seq = ?");

    sql_bind(q, "i", seq);
    bool found = sql_row(q);
    if (found)
        row_read(r, q, a, ret);
    sql_end(q);
    return found;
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

int64_t audit_seq_at(struct meta_reader *r, int64_t time_ms)
{
    int64_t first, last;

    bounds(r, &first, &last);
    return seq_at(r, first, last, time_ms);
}

static void search_begin(struct meta_reader *r, struct arena *a, struct audit_search *s)
{
    const struct audit_query *query = &s->query;
    int64_t first, last;

    bounds(r, &first, &last);
    s->first_seq = query->from_ms ? seq_at(r, first, last, query->from_ms) : first;
    s->last_seq = query->to_ms ? seq_at(r, first, last, query->to_ms + 1) - 1 : last;
    s->rows = arena_alloc(a, (size_t)(query->limit + 1) * sizeof *s->rows);
}

static void match_add(struct meta_reader *r, struct arena *a, struct audit_search *s, int64_t seq)
{
    bool is_on_page = s->total >= s->query.offset && s->count < s->query.limit;

    if (is_on_page && row_get(r, a, seq, &s->rows[s->count]))
        changes_read(r, a, &s->query, &s->rows[s->count++]);
    s->total++;
}

void audit_search_step(struct meta_reader *r, struct arena *a, struct audit_search *s)
{
    const char *statement = statement_choose(&s->query);
    unsigned read = 0;

    sql_snapshot_begin(r);
    if (s->steps++ == 0)
        search_begin(r, a, s);
    struct sql *q = sql_read(r, statement);
    query_bind(q, &s->query, s->first_seq, s->last_seq, STEP_ENTRIES);
    for (; sql_row(q); read++) {
        s->last_seq = sql_int(q, 0) - 1;
        if (sql_int(q, 1))
            match_add(r, a, s, sql_int(q, 0));
    }
    sql_end(q);
    sql_snapshot_end(r);

    bool has_next_page = s->total > s->query.offset + s->query.limit;
    bool has_counted_enough = s->total >= COUNTED_MATCHES || s->steps >= COUNTED_STEPS;
    s->is_total_exact = read < STEP_ENTRIES;
    s->is_done = s->is_total_exact || (has_next_page && has_counted_enough);
}

bool audit_has_action(struct meta_reader *r, const char *action)
{
    return sql_exists(r, "SELECT 1 FROM audit WHERE action = ?", action) ||
           sql_exists(r, "SELECT 1 FROM audit_change WHERE effect = ?", action);
}

bool audit_has_actor(struct meta_reader *r, const char *actor)
{
    return sql_exists(r, "SELECT 1 FROM audit WHERE actor = ?", actor);
}

/* Entries outlive their accounts, whose names are usually in lower case. */
const char *audit_actor_respelled(struct meta_reader *r, struct arena *a, const char *actor)
{
    return sql_text(r, a,
                    "SELECT name FROM (SELECT name FROM user WHERE name = ?1 COLLATE NOCASE UNION ALL "
                    "SELECT lower(?1)) WHERE name <> ?1 AND EXISTS (SELECT 1 FROM audit WHERE actor = name)",
                    actor);
}

bool audit_lacks_changes(struct meta_reader *r, int64_t from_ms)
{
    struct sql *q =
        sql_read(r, "SELECT time_ms >= ? FROM audit WHERE seq = (SELECT max(seq) FROM audit "
                    "INDEXED BY audit_by_action WHERE action IN ('artifact.commit', 'artifact.put', "
                    "'artifact.delete', 'artifact.delete_tree', 'import.put') "
                    "AND seq < ifnull((SELECT min(seq) FROM audit_change), 1 << 62))");
    sql_bind(q, "i", from_ms);
    bool lacks = sql_row(q) && sql_int(q, 0) != 0;
    sql_end(q);
    return lacks;
}

void audit_after(struct meta_reader *r, struct arena *a, int64_t seq, unsigned limit, struct audit_row **ret,
                 unsigned *ret_count)
{
    struct audit_row *rows = arena_alloc(a, (limit + 1) * sizeof *rows);
    struct sql *q = sql_read(r, "SELECT " COLUMNS " FROM audit WHERE seq > ? ORDER BY seq LIMIT ?");
    unsigned n = 0;
    sql_bind(q, "ii", seq, (int64_t)limit);
    for (; n < limit && sql_row(q); n++) {
        row_read(r, q, a, &rows[n]);
        changes_read(r, a, &(struct audit_query){ 0 }, &rows[n]);
    }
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
