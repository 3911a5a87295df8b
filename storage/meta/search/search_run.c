/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a search (ADR 0014). It reads only as many matches as the page needs,
 * and then goes on counting for a short time. So time decides how far the count gets, but never what is on
 * the page. */
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "storage/meta/search/search_match.h"
#include "storage/meta/sql.h"

enum {
    COUNT_US = 15000, /* from the start of the search */
    TURN_US = 1000,   /* of one index in a race */
    GIVE_UP_S = 10,
    NAMESAKES_MOST = 2 * SEARCH_RANKED,
};
#define UNRANKED UINT_MAX

/* --- the first matches in the query's order --- */

struct found {
    unsigned rank;
    struct search_place place;
};

/* Holds up to twice as many as are wanted; then it sorts them and drops the second half. */
struct best {
    struct found *found; /* their keys are from malloc */
    size_t count, wanted;
    bool descending, trimmed;
};

static int compare_places(struct search_place a, struct search_place b, bool descending)
{
    int order = strcasecmp(a.key, b.key); /* as SQLite's NOCASE */

    order = order ? order : a.doc < b.doc ? -1 : a.doc > b.doc;
    return descending ? -order : order;
}

static int compare(const void *left, const void *right, void *best)
{
    const struct found *a = left, *b = right;

    if (a->rank != b->rank)
        return a->rank < b->rank ? -1 : 1;
    return compare_places(a->place, b->place, ((struct best *)best)->descending);
}

/* One more than the page needs, to know whether there is a next page. */
static struct best best_new(struct arena *a, const struct search_query *q)
{
    size_t wanted = (size_t)(q->offset + q->limit + 1);

    return (struct best){ .found = arena_alloc(a, 2 * wanted * sizeof(struct found)),
                          .wanted = wanted,
                          .descending = q->descending || q->sort == SEARCH_BY_RELEVANCE };
}

static void best_cut(struct best *b, size_t count)
{
    while (b->count > count)
        free((char *)(uintptr_t)b->found[--b->count].place.key);
}

static void best_trim(struct best *b)
{
    qsort_r(b->found, b->count, sizeof *b->found, compare, b);
    best_cut(b, b->wanted);
    b->trimmed = true;
}

static void best_offer(struct best *b, unsigned rank, const char *key, int64_t doc)
{
    struct found f = { rank, { key, doc } };

    if (b->trimmed && compare(&f, &b->found[b->wanted - 1], b) > 0)
        return;
    check((f.place.key = strdup(key)) != NULL);
    b->found[b->count++] = f;
    if (b->count == 2 * b->wanted)
        best_trim(b);
}

static bool best_full(const struct best *b)
{
    return b->count >= b->wanted;
}

/* --- reading the full-text index --- */

struct run {
    struct arena *arena;
    const struct search_query *query;
    struct search_result *result;
    struct search_source source;
    struct search_scan scan; /* of the full-text index; only its matches are counted */
    struct best best;
    uint64_t began_us;
};

static const char *key_of(const struct search_query *q, const struct search_row *row)
{
    return q->sort == SEARCH_BY_NAME ? row->name : q->sort == SEARCH_BY_VERSION ? row->version : "";
}

/* Counts a match. False: it is not behind the query's `after`. */
static bool count_match(struct run *r, const struct search_row *row)
{
    const struct search_query *q = r->query;
    struct search_place place = { key_of(q, row), row->doc };
    if (q->after.doc && compare_places(place, q->after, q->descending) <= 0)
        return false;
    if (r->result->total <= SEARCH_COUNTED) {
        r->result->total++;
        if (q->facets)
            r->result->repo_counts[row->repo - q->repos]++;
    }
    return true;
}

/* Reads one row. If it is a match behind the query's `after`, counts and returns it. */
static const struct search_row *step(struct run *r)
{
    if (!search_scan_step(&r->scan) || !count_match(r, &r->scan.row))
        return NULL;
    return &r->scan.row;
}

static void step_and_offer(struct run *r)
{
    const struct search_row *row = step(r);

    if (row)
        best_offer(&r->best, UNRANKED, key_of(r->query, row), row->doc);
}

/* A small index is always counted to its end, so that its totals do not depend on the machine's load. In a
 * large one, a client that continues behind a place has had its count already. */
static void count_more(struct run *r)
{
    struct search_result *ret = r->result;
    uint64_t end_us = !r->source.recent ? UINT64_MAX : r->query->after.doc ? 0 : r->began_us + COUNT_US;

    while (r->scan.rows && ret->total <= SEARCH_COUNTED && clock_mono_us() < end_us)
        step(r);
    ret->exact = !r->scan.rows && ret->total <= SEARCH_COUNTED;
    if (ret->total < (int64_t)r->best.count) /* the index of names has found more */
        ret->total = r->best.count > SEARCH_COUNTED ? SEARCH_COUNTED + 1 : (int64_t)r->best.count;
}

/* --- by relevance --- */

/* Ranks names that equal the term first, then those that begin with it, contain it, or do not.
 * Shorter names come first. */
static unsigned rank_of(const char *name, const char *term)
{
    const char *at = *term ? strcasestr(name, term) : NULL;
    unsigned kind = !at ? 3 : at > name ? 2 : strlen(name) > strlen(term) ? 1 : 0;
    size_t n = strlen(name);

    return kind << 16 | (unsigned)(n < 0xffff ? n : 0xffff);
}

static int by_number(const void *left, const void *right)
{
    const int64_t *a = left, *b = right;

    return *a < *b ? -1 : *a > *b;
}

/* Ranks matches whose name begins with the first term, however old they are. Starts behind the newest
 * artifact with exactly that name, and reads in both directions. Returns how many `ret_docs` has, sorted. */
static size_t rank_namesakes(struct run *r, int64_t *ret_docs)
{
    const char *term = r->source.match.first;
    size_t count = 0;
    struct search_scan names;

    for (int down = 0; *term && down < 2; down++) {
        search_scan_names(&names, &r->source, down, (struct search_place){ term, INT64_MAX });
        while (names.rows && names.read < NAMESAKES_MOST / 2) {
            bool matches = search_scan_step(&names);
            if (!names.rows || strncasecmp(names.row.name, term, strlen(term)) != 0)
                break;
            if (!matches)
                continue;
            best_offer(&r->best, rank_of(names.row.name, term), "", names.row.doc);
            ret_docs[count++] = names.row.doc;
        }
        search_scan_end(&names);
    }
    qsort(ret_docs, count, sizeof *ret_docs, by_number);
    return count;
}

static void find_relevant(struct run *r)
{
    int64_t *namesakes = arena_alloc(r->arena, NAMESAKES_MOST * sizeof *namesakes);
    size_t count = rank_namesakes(r, namesakes);
    bool ranking = true;

    while (r->scan.rows && (ranking || !best_full(&r->best))) {
        const struct search_row *row = step(r);
        ranking = r->scan.matches <= SEARCH_RANKED && r->scan.row.doc > r->source.recent;
        if (row && !bsearch(&row->doc, namesakes, count, sizeof *namesakes, by_number))
            best_offer(&r->best, ranking ? rank_of(row->name, r->source.match.first) : UNRANKED, "",
                       row->doc);
    }
}

/* --- by name or version --- */

static void names_step(struct search_scan *names, struct best *best)
{
    if (search_scan_step(names))
        best_offer(best, UNRANKED, names->row.name, names->row.doc);
}

/* True: `best` is complete. */
static bool names_turn(struct search_scan *names, struct best *best, uint64_t us)
{
    if (!names->read)
        names_step(names, best); /* The first step prepares the scan, so it does not count as a turn. */
    for (uint64_t end = clock_mono_us() + us; names->rows && !best_full(best) && clock_mono_us() < end;)
        names_step(names, best);
    return !names->rows || best_full(best);
}

/* Returns how long it took, which is more than TURN_US if the matches are far apart. */
static uint64_t documents_turn(struct run *r)
{
    uint64_t began = clock_mono_us();

    while (r->scan.rows && clock_mono_us() - began < TURN_US)
        step_and_offer(r);
    return clock_mono_us() - began;
}

/* The full-text index must give all matches, which is fast if they are few. The index of names can stop
 * when the page is full, which is fast if they are many. Nobody knows beforehand, so the two take turns. */
static enum err find_sorted(struct run *r, struct why *why)
{
    const struct search_query *q = r->query;
    struct search_scan names = { 0 };
    struct best in_order = best_new(r->arena, q);
    bool racing =
        q->sort == SEARCH_BY_NAME && search_scan_matching_names(&names, &r->source, q->descending, q->after);
    bool names_won = false;

    for (uint64_t us = TURN_US; r->scan.rows && clock_mono_us() - r->began_us < GIVE_UP_S * 1000000;) {
        names_won = racing && names_turn(&names, &in_order, us);
        if (names_won)
            break;
        us = documents_turn(r);
    }
    search_scan_end(&names);
    best_cut(names_won ? &r->best : &in_order, 0);
    if (names_won)
        r->best = in_order;
    else if (r->scan.rows)
        return fail(why, ERR_BAD_REQUEST, "too many results to sort within %d s; narrow the query",
                    GIVE_UP_S);
    return OK;
}

/* --- the labels of imports and the summaries of packages --- */

typedef void labels_open_fn(struct search_scan *ret, const struct search_source *s, bool descending,
                            int64_t after);

/* Labels and summaries have no index of names, so this function reads a limited number of them: the newest,
 * or in the order of creation the next ones. */
static void find_labels(struct run *r, labels_open_fn *open, int64_t read_max)
{
    const struct search_query *q = r->query;
    struct search_scan labels;

    if (q->sort == SEARCH_BY_CREATED)
        open(&labels, &r->source, q->descending, q->after.doc);
    else
        open(&labels, &r->source, true, 0);
    while (labels.rows && labels.read <= read_max) {
        if (!search_scan_label_step(&labels) || !count_match(r, &labels.row))
            continue;
        unsigned rank = UNRANKED;
        if (q->sort == SEARCH_BY_RELEVANCE)
            rank = rank_of(labels.row.name, r->source.match.first);
        best_offer(&r->best, rank, key_of(q, &labels.row), labels.row.doc);
    }
    if (labels.rows || r->result->total > SEARCH_COUNTED)
        r->result->exact = false;
    r->result->has_unread_texts |= labels.rows != NULL;
    search_scan_end(&labels);
}

/* A word can be in most descriptions. In a large index, relevance reads only as many as it ranks or needs. */
static int64_t summaries_read_max(const struct run *r)
{
    int64_t wanted = (int64_t)r->best.wanted;

    if (!r->source.recent || r->query->sort != SEARCH_BY_RELEVANCE)
        return SEARCH_COUNTED;
    return wanted > SEARCH_RANKED ? wanted : SEARCH_RANKED;
}

/* --- the page --- */

static enum err find(struct run *r, struct why *why)
{
    const struct search_query *q = r->query;

    if (q->sort == SEARCH_BY_RELEVANCE) {
        search_scan_documents(&r->scan, &r->source, true, 0);
        find_relevant(r);
    } else if (q->sort == SEARCH_BY_CREATED) {
        search_scan_documents(&r->scan, &r->source, q->descending, q->after.doc);
        while (r->scan.rows && !best_full(&r->best))
            step_and_offer(r);
    } else {
        search_scan_documents(&r->scan, &r->source, false, 0);
        return find_sorted(r, why);
    }
    return OK;
}

#define FILE_HIT                                                                                             \
    "SELECT repo_id, path, name, version, size, created_ms, owner, name, 0 FROM artifact WHERE doc = ?"
#define LABEL_HIT                                                                                            \
    "SELECT repo_id, path, l.name, l.version, l.size, l.created_ms, l.owner, ifnull(a.name, ''), "           \
    "metadata_only FROM import_label l LEFT JOIN artifact a USING (repo_id, path) WHERE l.doc = ?"

static bool hit_read(struct run *r, const char *statement, int64_t doc, struct search_hit *ret)
{
    struct sql *q = sql_read(r->source.reader, statement);

    sql_bind(q, "i", doc);
    bool found = sql_row(q);
    if (found)
        *ret = (struct search_hit){
            .repo_id = sql_int(q, 0),
            .path = sql_str(q, 1, r->arena),
            .name = sql_str(q, 2, r->arena),
            .version = sql_str(q, 3, r->arena),
            .size = sql_int(q, 4),
            .created_ms = sql_int(q, 5),
            .owner = sql_str(q, 6, r->arena),
            .package = sql_str(q, 7, r->arena),
            .metadata_only = sql_int(q, 8) != 0,
        };
    sql_end(q);
    return found;
}

static void page_read(struct run *r)
{
    struct search_result *ret = r->result;

    best_trim(&r->best);
    ret->more = best_full(&r->best);
    ret->hits = arena_alloc(r->arena, (size_t)(r->query->limit + 1) * sizeof *ret->hits);
    for (size_t i = (size_t)r->query->offset; i < r->best.count - ret->more; i++) {
        ret->last = r->best.found[i].place;
        struct search_hit *hit = &ret->hits[ret->count++];
        if (!hit_read(r, FILE_HIT, ret->last.doc, hit))
            check(hit_read(r, LABEL_HIT, ret->last.doc, hit));
    }
    if (ret->count)
        ret->last.key = arena_strdup(r->arena, ret->last.key);
}

enum err search_run(struct meta_reader *reader, struct arena *a, const struct search_query *q,
                    struct search_result *ret, struct why *why)
{
    struct search_query text = *q; /* without its terms about properties */
    struct run r = { .arena = a,
                     .query = &text,
                     .result = ret,
                     .source = { .reader = reader, .query = &text },
                     .best = best_new(a, q),
                     .began_us = clock_mono_us() };
    enum err e = search_properties_take(reader, a, &text.root, &r.source.properties, why);

    if (!e)
        e = search_match(a, &text, &r.source.match, why);
    check(!q->after.doc || q->sort != SEARCH_BY_RELEVANCE);
    *ret = (struct search_result){ .exact = true };
    if (e || !r.source.match.exact)
        return e;
    if (q->facets)
        ret->repo_counts = arena_alloc(a, (q->repo_count + 1) * sizeof *ret->repo_counts);
    sql_snapshot_begin(reader);
    search_source_open(&r.source, a);
    e = find(&r, why);
    if (!e) {
        count_more(&r);
        if (q->labels)
            find_labels(&r, search_scan_labels, SEARCH_COUNTED);
        find_labels(&r, search_scan_summaries, summaries_read_max(&r));
        page_read(&r);
    }
    search_scan_end(&r.scan);
    sql_snapshot_end(reader);
    best_cut(&r.best, 0);
    return e;
}
