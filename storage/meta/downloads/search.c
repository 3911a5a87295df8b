/* SPDX-License-Identifier: Apache-2.0 */
/* Walks through the history one downloader at a time, and combines its batches, its sets and its rows from
 * earlier releases. */
#include "pantera/meta/downloads/search.h"

#include <stdlib.h>
#include <sys/param.h>

#include "pantera/base/json.h"
#include "storage/meta/downloads/internal.h"

/* --- walking --- */

enum { COLUMN_FIRST, COLUMN_LAST, COLUMN_VERSIONS, COLUMN_DOWNLOADER, COLUMN_VERSION_ID, COLUMN_COUNT };
#define ROWS "SELECT first_ms, last_ms, NULL, downloader_id, version_id, count FROM download_record "
#define BATCHES "UNION ALL SELECT first_ms, last_ms, versions, downloader_id, NULL, NULL FROM download_batch "
#define SETS                                                                                                 \
    "UNION ALL SELECT first_ms, last_ms, versions, downloader_id, NULL, NULL "                               \
    "FROM download_set s CROSS JOIN download_list l ON l.id = s.list_id "
#define NOT_ERASED "NOT EXISTS (SELECT 1 FROM download_erasure e WHERE e.user = d.user AND e.last_id >= d.id)"

struct walk {
    struct sql *query; /* ordered by downloader */
    const struct version_filter *filter;
    bool has_row;
    int64_t downloader_id;
    struct version_set versions; /* of that downloader, each once */
};

static struct walk walk_begin(struct arena *a, struct sql *query, const struct version_filter *filter)
{
    return (struct walk){ .query = query, .filter = filter, .has_row = sql_row(query), .versions.arena = a };
}

/* Moves to the next downloader. After the last one, it ends the query and returns false. */
static bool walk_next(struct walk *w)
{
    struct sql *q = w->query;
    size_t rows = 0, combined = 0;

    if (!w->has_row) {
        sql_end(q);
        return false;
    }
    w->downloader_id = sql_int(q, COLUMN_DOWNLOADER);
    w->versions.count = 0;
    for (bool is_last = false; !is_last;) {
        if (sql_null(q, COLUMN_VERSIONS))
            version_set_add(&w->versions, (struct version_use){ .version_id = sql_int(q, COLUMN_VERSION_ID),
                                                                .first_ms = sql_int(q, COLUMN_FIRST),
                                                                .last_ms = sql_int(q, COLUMN_LAST),
                                                                .count = sql_int(q, COLUMN_COUNT) });
        else
            download_versions_read(q, &w->versions, w->filter);
        w->has_row = sql_row(q);
        is_last = !w->has_row || sql_int(q, COLUMN_DOWNLOADER) != w->downloader_id;
        /* A busy downloader has many sets with the same versions, which must not pile up. */
        if (++rows > 1 && (is_last || w->versions.count > 2 * combined)) {
            version_set_combine(&w->versions);
            combined = w->versions.count;
        }
    }
    return true;
}

/* The record's strings are valid until the caller ends the returned query. */
static struct sql *downloader_read(struct meta_reader *r, int64_t id, bool with_address,
                                   struct download_record *ret)
{
    struct sql *q = sql_query(r,
                              "SELECT user, nullif(token, ''), label, origin, nullif(address, '') "
                              "FROM downloader d WHERE id = ? AND " NOT_ERASED,
                              id);

    *ret = (struct download_record){ 0 };
    if (sql_row(q)) {
        ret->user = sql_str(q, 0, NULL);
        ret->token = sql_str(q, 1, NULL);
        ret->token_label = sql_str(q, 2, NULL);
        ret->job = sql_str(q, 3, NULL);
        ret->address = with_address ? sql_str(q, 4, NULL) : NULL;
    }
    return q;
}

/* --- by version --- */

struct wanted {
    int64_t version_id;
    void *label;
};

struct download_search {
    struct meta_reader *reader;
    struct arena *arena;
    struct wanted *wanted;
    size_t count;
    struct version_filter filter;
    struct walk walk;
};

struct download_search *download_search_new(struct meta_reader *r, struct arena *a)
{
    const struct download_search s = { .reader = r, .arena = a };

    return arena_memdup(a, &s, sizeof s);
}

void download_search_add(struct download_search *s, int64_t version_id, void *label)
{
    s->wanted = arena_grow(s->arena, s->wanted, s->count, sizeof *s->wanted);
    s->wanted[s->count++] = (struct wanted){ version_id, label };
}

/* For ids, and for structs that begin with one. */
static int id_compare(const void *left, const void *right)
{
    const int64_t *a = left, *b = right;

    return (*a > *b) - (*a < *b);
}

bool download_search_has(const struct download_search *s, int64_t version_id)
{
    const struct version_set *set = &s->walk.versions;

    return bsearch(&version_id, set->uses, set->count, sizeof *set->uses, id_compare) != NULL;
}

static const struct wanted *wanted_first(const struct download_search *s, int64_t version_id)
{
    const struct wanted *w = bsearch(&version_id, s->wanted, s->count, sizeof *w, id_compare);

    while (w > s->wanted && w[-1].version_id == version_id)
        w--;
    return w;
}

#define OF_VERSIONS "WHERE version_id IN (SELECT value FROM json_each(?)) "

static void search_begin(struct download_search *s)
{
    json_t *ids = json_array();

    qsort(s->wanted, s->count, sizeof *s->wanted, id_compare);
    s->filter.end = s->wanted[s->count - 1].version_id + 1;
    s->filter.bits = arena_alloc(s->arena, (size_t)s->filter.end / 8 + 1);
    for (const struct wanted *w = s->wanted; w < s->wanted + s->count; w++) {
        s->filter.bits[w->version_id / 8] |= (uint8_t)(1 << w->version_id % 8);
        json_array_append_new(ids, json_integer(w->version_id));
    }
    struct sql *q = sql_read(s->reader, ROWS OF_VERSIONS BATCHES SETS "ORDER BY downloader_id");
    sql_with(q, json_text(s->arena, ids));
    s->walk = walk_begin(s->arena, q, &s->filter);
}

void download_search_run(struct download_search *s,
                         void (*each)(const struct download_record *record, void *label, void *arg),
                         void *arg)
{
    if (!s->count)
        return;
    bool with_addresses = download_addresses_wanted(s->reader);
    struct version_set *found = &s->walk.versions;
    struct download_record record;

    search_begin(s);
    while (walk_next(&s->walk)) {
        if (!found->count)
            continue;
        version_set_combine(found);
        struct sql *downloader = downloader_read(s->reader, s->walk.downloader_id, with_addresses, &record);
        for (const struct version_use *use = found->uses; use < found->uses + found->count; use++) {
            record.first_ms = use->first_ms;
            record.last_ms = use->last_ms;
            record.count = use->count;
            const struct wanted *w = wanted_first(s, use->version_id);
            for (; w < s->wanted + s->count && w->version_id == use->version_id; w++)
                if (w->label)
                    each(&record, w->label, arg);
        }
        sql_end(downloader);
    }
}

/* --- by token --- */

bool downloader_has_other_address(struct meta_reader *r, const char *user, const char *token_id,
                                  const char *address)
{
    return sql_exists(
        r, "SELECT 1 FROM downloader WHERE user = ? AND token = ifnull(?, '') AND address NOT IN ('', ?)",
        user, token_id, address);
}

struct token_row {
    struct version_use use;
    int64_t downloader_id;
};

static int row_compare(const void *left, const void *right)
{
    const struct token_row *a = left, *b = right;

    if (a->use.last_ms != b->use.last_ms)
        return a->use.last_ms > b->use.last_ms ? -1 : 1;
    int order = id_compare(&a->use.version_id, &b->use.version_id);
    return order ? order : id_compare(&a->downloader_id, &b->downloader_id);
}

/* Keeps the latest `limit` rows of any number. A token that a whole fleet uses can have a billion. */
struct latest_rows {
    struct token_row *rows;
    size_t count, limit, capacity;
    bool is_cut; /* rows[limit - 1] is the oldest that can still be among them */
};

static void latest_cut(struct latest_rows *l)
{
    qsort(l->rows, l->count, sizeof *l->rows, row_compare);
    l->count = MIN(l->count, l->limit);
    l->is_cut = true;
}

static void latest_add(struct latest_rows *l, const struct token_row *row)
{
    if (l->is_cut && row_compare(row, &l->rows[l->limit - 1]) > 0)
        return;
    l->rows[l->count++] = *row;
    if (l->count == l->capacity)
        latest_cut(l);
}

static void row_describe(struct meta_reader *r, const struct token_row *row, bool with_address,
                         void (*each)(const struct token_download *download, void *arg), void *arg)
{
    struct download_record who;
    struct sql *downloader = downloader_read(r, row->downloader_id, with_address, &who);
    struct sql *q = sql_query(r,
                              "SELECT (SELECT name FROM repository WHERE id = v.repo_id), family, name, "
                              "version FROM downloaded_version v WHERE id = ?",
                              row->use.version_id);

    if (sql_row(q))
        each(&(struct token_download){ .repository = sql_str(q, 0, NULL),
                                       .format = sql_str(q, 1, NULL),
                                       .name = sql_str(q, 2, NULL),
                                       .version = sql_str(q, 3, NULL),
                                       .address = who.address,
                                       .first_ms = row->use.first_ms,
                                       .last_ms = row->use.last_ms,
                                       .count = row->use.count },
             arg);
    sql_end(q);
    sql_end(downloader);
}

#define OF_TOKEN "WHERE downloader_id IN (SELECT id FROM downloader d WHERE token = ?1 AND " NOT_ERASED ") "
#define NEWEST_FIRST "ORDER BY downloader_id DESC" /* so that latest_add rejects most rows at once */

int64_t token_downloads_each(struct meta_reader *r, const char *token_id, int64_t offset, int64_t limit,
                             void (*each)(const struct token_download *download, void *arg), void *arg)
{
    struct latest_rows latest = { .limit = (size_t)(offset + limit) };
    struct sql *q = sql_read(r, ROWS OF_TOKEN BATCHES OF_TOKEN SETS OF_TOKEN NEWEST_FIRST);
    struct arena a;
    int64_t total = 0;

    /* An arena would touch all of this memory, even if the token has only a few rows. */
    latest.capacity = latest.limit + latest.limit / 4 + 1;
    latest.rows = malloc(latest.capacity * sizeof *latest.rows);
    check(latest.rows != NULL);
    arena_init(&a);
    sql_with(q, token_id);
    for (struct walk w = walk_begin(&a, q, NULL); walk_next(&w);) {
        for (size_t i = 0; i < w.versions.count; i++)
            latest_add(&latest, &(struct token_row){ w.versions.uses[i], w.downloader_id });
        total += (int64_t)w.versions.count;
    }
    latest_cut(&latest);
    bool with_addresses = download_addresses_wanted(r);
    for (size_t i = (size_t)offset; i < latest.count; i++)
        row_describe(r, &latest.rows[i], with_addresses, each, arg);
    free(latest.rows);
    arena_release(&a);
    return total;
}
