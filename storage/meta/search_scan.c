/* SPDX-License-Identifier: Apache-2.0 */
/* storage/meta/search_scan.c: reads the matches of a query one row at a time, from the full-text index or
 * from the index of names. Both give the same matches; search_run.c chooses between them. */
#include <stdlib.h>

#include "storage/meta/search_match.h"
#include "storage/meta/sql.h"

enum { FOREIGN_ROWS_FREE = 1000, FOREIGN_ROWS_A_MATCH = 4 };

#define COLUMNS "SELECT a.doc, a.repo_id, a.name, a.version, a.path FROM "
#define MATCHES(t) COLUMNS t " f CROSS JOIN artifact a ON a.doc = f.rowid WHERE " t " MATCH ? AND f.rowid "
#define STATEMENTS_OF(t)                                                                                     \
    {                                                                                                        \
        MATCHES(t) "> ? ORDER BY f.rowid", MATCHES(t) "< ? ORDER BY f.rowid DESC", MATCHES(t) "= ?"          \
    }
static const struct {
    const char *oldest_first, *newest_first, *one;
} statements[] = { STATEMENTS_OF("local_search_a"), STATEMENTS_OF("local_search_b") };

#define NAMES COLUMNS "artifact a INDEXED BY artifact_by_folded_name WHERE doc IS NOT NULL AND (name, doc) "
#define BEHIND_ALL_NAMES "\xff" /* no byte of UTF-8 */

static int by_id(const void *left, const void *right)
{
    const struct search_repo *const *a = left, *const *b = right;

    return (*a)->id < (*b)->id ? -1 : (*a)->id > (*b)->id;
}

/* NULL: the caller may not read it. */
static const struct search_repo *repo_of(const struct search_source *s, int64_t id)
{
    const struct search_repo *key = &(struct search_repo){ .id = id };
    const struct search_repo **found = bsearch(&key, s->by_id, s->query->repo_count, sizeof key, by_id);

    return found ? *found : NULL;
}

enum err search_source_open(struct search_source *s, struct arena *a, struct why *why)
{
    struct sql *q = sql_read(s->reader, "SELECT active, documents, (SELECT max(doc) FROM artifact) "
                                        "FROM local_search_state");
    bool found = sql_row(q);

    if (found) {
        s->active = (int)sql_int(q, 0) & 1;
        s->recent = sql_int(q, 1) > SEARCH_RECENT ? sql_int(q, 2) - SEARCH_RECENT : 0;
    }
    sql_end(q);
    s->by_id = arena_alloc(a, (s->query->repo_count + 1) * sizeof *s->by_id);
    for (unsigned i = 0; i < s->query->repo_count; i++)
        s->by_id[i] = &s->query->repos[i];
    qsort(s->by_id, s->query->repo_count, sizeof *s->by_id, by_id);
    return found ? OK : schema_too_old(why);
}

static void documents_open(struct search_scan *scan, int64_t after)
{
    const struct search_source *s = scan->source;

    scan->rows = sql_read(s->reader, scan->descending ? statements[s->active].newest_first
                                                      : statements[s->active].oldest_first);
    sql_bind(scan->rows, "si", scan->wide ? s->match.wide : s->match.exact, after);
}

void search_scan_documents(struct search_scan *ret, const struct search_source *s, bool descending,
                           int64_t after)
{
    *ret = (struct search_scan){ .source = s, .descending = descending, .wide = true };
    documents_open(ret, descending && !after ? INT64_MAX : after);
}

bool search_scan_names(struct search_scan *ret, const struct search_source *s, bool descending,
                       struct search_place after)
{
    *ret = (struct search_scan){ .source = s, .by_name = true, .descending = descending };
    if (!reader_has(s->reader, "artifact_by_folded_name"))
        return false;
    if (!after.doc)
        after.key = descending ? BEHIND_ALL_NAMES : "";
    if (descending)
        ret->rows =
            sql_read(s->reader, NAMES "< (? COLLATE NOCASE, ?) ORDER BY name COLLATE NOCASE DESC, doc DESC");
    else
        ret->rows = sql_read(s->reader, NAMES "> (? COLLATE NOCASE, ?) ORDER BY name COLLATE NOCASE, doc");
    sql_bind(ret->rows, "si", after.key, after.doc);
    return true;
}

static bool row_matches(const struct search_source *s, const struct search_row *row)
{
    enum search_verdict verdict = search_judge(s->query->root, row);

    if (verdict != SEARCH_MAYBE)
        return verdict == SEARCH_YES;
    struct sql *q = sql_read(s->reader, statements[s->active].one);
    sql_bind(q, "si", s->match.wide, row->doc);
    bool found = sql_row(q);
    sql_end(q);
    return found;
}

/* To apply the caller's repositories, FTS5 reads the numbers of all their documents. Dropping the foreign
 * matches here is cheaper, unless most matches are foreign. */
static void narrow_if_worth_it(struct search_scan *scan)
{
    if (!scan->wide || scan->read - scan->matches < FOREIGN_ROWS_FREE + FOREIGN_ROWS_A_MATCH * scan->matches)
        return;
    search_scan_end(scan);
    scan->wide = false;
    documents_open(scan, scan->row.doc);
}

bool search_scan_step(struct search_scan *scan)
{
    narrow_if_worth_it(scan);
    struct sql *q = scan->rows;
    if (!sql_row(q)) {
        search_scan_end(scan);
        return false;
    }
    scan->row = (struct search_row){ sql_int(q, 0), repo_of(scan->source, sql_int(q, 1)), sql_str(q, 2, NULL),
                                     sql_str(q, 3, NULL), scan->by_name ? sql_str(q, 4, NULL) : NULL };
    bool matches = scan->row.repo && (!scan->by_name || row_matches(scan->source, &scan->row));
    scan->read++;
    scan->matches += matches;
    return matches;
}

void search_scan_end(struct search_scan *scan)
{
    if (scan->rows)
        sql_end(scan->rows);
    scan->rows = NULL;
}
