/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the matches of a query one row at a time, from the full-text index or
 * from the index of names. Both give the same matches; search_run.c chooses between them. The newest
 * documents are not in the full-text index yet (ADR 0015), so they are read and judged one by one. If a query
 * allows only few names, a scan reads only the artifacts with these names (ADR 0016). */
#include <stdlib.h>

#include "storage/meta/internal.h"
#include "storage/meta/search/search_match.h"

enum { FOREIGN_ROWS_FREE = 1000, FOREIGN_ROWS_A_MATCH = 4 };
/* With up to FEW_NAMES names, a scan reads and sorts all their artifacts. To sort by name, a scan reads only
 * the first ones, so it can afford more names. */
enum { FEW_NAMES = 1000, FEW_NAMES_IN_ORDER = 8000 };

#define COLUMNS "SELECT a.doc, a.repo_id, a.name, a.version, a.path FROM "
#define MATCHES(t) COLUMNS t " f CROSS JOIN artifact a ON a.doc = f.rowid WHERE " t " MATCH ? AND f.rowid "
#define STATEMENTS_OF(t)                                                                                     \
    {                                                                                                        \
        MATCHES(t) "> ? ORDER BY f.rowid", MATCHES(t) "< ? ORDER BY f.rowid DESC", MATCHES(t) "= ?"          \
    }
static const struct {
    const char *oldest_first, *newest_first, *one;
} statements[] = { STATEMENTS_OF("local_search_a"), STATEMENTS_OF("local_search_b") };

/* index_alone uses this table. Its columns and options must equal those in migration 0003. */
#define CREATE_ALONE                                                                                         \
    "CREATE VIRTUAL TABLE IF NOT EXISTS temp.local_alone USING fts5 (name, version, path, starts_name, "     \
    "starts_version, repo, content = '', columnsize = 0, tokenize = 'trigram')"
#define WAITING COLUMNS "artifact a INDEXED BY artifact_by_doc WHERE doc > ? AND doc < ? ORDER BY doc"
#define NAMES COLUMNS "artifact a INDEXED BY artifact_by_folded_name WHERE doc IS NOT NULL AND (name, doc) "
#define UPWARDS "> (?1 COLLATE NOCASE, ?2) ORDER BY name COLLATE NOCASE, doc"
#define DOWNWARDS "< (?1 COLLATE NOCASE, ?2) ORDER BY name COLLATE NOCASE DESC, doc DESC"
/* These are the artifacts with a name from source->name_ids (?3), or with the name of a waiting one (?4). */
#define WITH_FEW_NAMES                                                                                       \
    "artifact a INDEXED BY artifact_by_folded_name WHERE doc IS NOT NULL AND name COLLATE NOCASE IN ("       \
    "SELECT name FROM json_each(?3) j CROSS JOIN local_search_name n ON n.id = j.value "                     \
    "UNION ALL SELECT name FROM artifact WHERE doc > ?4) "
#define WITH_PROPERTY                                                                                        \
    "artifact a WHERE doc IN (SELECT doc FROM property CROSS JOIN artifact USING (repo_id, path) "           \
    "WHERE key = ?2 AND value GLOB ?3) "
#define LABELS                                                                                               \
    "SELECT l.doc, l.repo_id, l.name, l.version, l.path, l.metadata_only, a.doc, ifnull(a.name, ''), "       \
    "a.version "                                                                                             \
    "FROM local_label_search f CROSS JOIN import_label l ON l.doc = f.rowid "                                \
    "LEFT JOIN artifact a ON a.repo_id = l.repo_id AND a.path = l.path "                                     \
    "WHERE local_label_search MATCH ? AND f.rowid "
/* The columns are those of LABELS. */
#define SUMMARIES                                                                                            \
    "SELECT a.doc, a.repo_id, a.name, a.version, a.path, false, a.doc, a.name, a.version "                   \
    "FROM local_summary_search f CROSS JOIN artifact a ON a.doc = f.rowid "                                  \
    "WHERE local_summary_search MATCH ? AND f.rowid "
#define BEHIND_ALL_NAMES "\xff" /* no byte of UTF-8 */

static int by_id(const void *left, const void *right)
{
    const struct search_repo *const *a = left, *const *b = right;

    return (*a)->id < (*b)->id ? -1 : (*a)->id > (*b)->id;
}

static int by_id_and_place(const void *left, const void *right)
{
    const struct search_repo *const *a = left, *const *b = right;

    return (*a)->id != (*b)->id ? by_id(left, right) : (*a > *b) - (*a < *b);
}

/* The first of the query's entries for a repository, in `by_id`. NULL: the caller may not read it. */
static const struct search_repo **entries_of(const struct search_source *s, int64_t id)
{
    const struct search_repo *key = &(struct search_repo){ .id = id };
    const struct search_repo **found = bsearch(&key, s->by_id, s->query->repo_count, sizeof key, by_id);

    while (found && found > s->by_id && found[-1]->id == id)
        found--;
    return found;
}

/* The first of these entries whose reach has the file, or NULL. */
static const struct search_repo *entry_within(const struct search_source *s, const struct search_repo **entry,
                                              const char *path, const char *name)
{
    for (int64_t id = (*entry)->id; *entry && (*entry)->id == id; entry++)
        if (s->query->within(s->reader, *entry, path, name))
            return *entry;
    return NULL;
}

static int64_t last_indexed(struct meta_reader *r)
{
    struct sql *q = sql_read(r, "SELECT indexed FROM local_search_state");
    check(sql_row(q));
    int64_t doc = sql_int(q, 0);
    sql_end(q);
    return doc;
}

/* The full-text index of all artifacts is slow if the matches are few but their trigrams are common. The
 * index of the distinct names finds such matches much faster (ADR 0016). */
static void find_few_names(struct search_source *s, struct arena *a)
{
    int64_t most = s->query->sort == SEARCH_BY_NAME ? FEW_NAMES_IN_ORDER : FEW_NAMES;
    struct sql *q = sql_read(s->reader, "SELECT count(*), json_group_array(rowid) FROM (SELECT rowid FROM "
                                        "local_search_name_text WHERE name MATCH ? LIMIT ?)");

    sql_bind(q, "si", s->match.names, most + 1);
    check(sql_row(q));
    int64_t names = sql_int(q, 0);
    s->name_ids = names <= most ? sql_str(q, 1, a) : NULL;
    sql_end(q);
    if (names > FEW_NAMES)
        return;
    q = sql_read(s->reader, "SELECT 1 FROM " WITH_FEW_NAMES "LIMIT 1 OFFSET ?1");
    sql_bind(q, "insi", (int64_t)SEARCH_COUNTED, s->name_ids, s->indexed);
    s->few_artifacts = !sql_row(q);
    sql_end(q);
}

void search_source_open(struct search_source *s, struct arena *a)
{
    struct sql *q = sql_read(s->reader, "SELECT active, documents, (SELECT max(doc) FROM artifact) "
                                        "FROM local_search_state");

    check(sql_row(q));
    s->active = (int)sql_int(q, 0) & 1;
    s->recent = sql_int(q, 1) > SEARCH_RECENT ? sql_int(q, 2) - SEARCH_RECENT : 0;
    sql_end(q);
    s->indexed = last_indexed(s->reader);
    check(!sql_do(&(struct txn){ .connection = &s->reader->connection }, CREATE_ALONE, ""));
    s->by_id = arena_alloc(a, (s->query->repo_count + 1) * sizeof *s->by_id);
    for (unsigned i = 0; i < s->query->repo_count; i++)
        s->by_id[i] = &s->query->repos[i];
    qsort(s->by_id, s->query->repo_count, sizeof *s->by_id, by_id_and_place);
    if (s->match.names)
        find_few_names(s, a);
}

static void documents_open(struct search_scan *scan, int64_t after)
{
    const struct search_source *s = scan->source;

    scan->waiting = scan->descending ? after > s->indexed + 1 : after >= s->indexed;
    if (scan->waiting) {
        scan->rows = sql_read(s->reader, scan->descending ? WAITING " DESC" : WAITING);
        sql_bind(scan->rows, "ii", scan->descending ? s->indexed : after,
                 scan->descending ? after : INT64_MAX);
        return;
    }
    scan->rows = sql_read(s->reader, scan->descending ? statements[s->active].newest_first
                                                      : statements[s->active].oldest_first);
    sql_bind(scan->rows, "si", scan->wide ? s->match.wide : s->match.exact, after);
}

void search_scan_documents(struct search_scan *ret, const struct search_source *s, bool descending,
                           int64_t after)
{
    *ret = (struct search_scan){ .source = s, .descending = descending, .whole = s->few_artifacts };
    after = descending && !after ? INT64_MAX : after;
    if (s->properties.required) {
        ret->whole = true;
        ret->rows = sql_read(s->reader, descending ? COLUMNS WITH_PROPERTY "AND doc < ?1 ORDER BY doc DESC"
                                                   : COLUMNS WITH_PROPERTY "AND doc > ?1 ORDER BY doc");
        search_property_bind(&s->properties, s->properties.required, ret->rows, after);
        return;
    }
    if (!s->few_artifacts) {
        ret->wide = true;
        documents_open(ret, after);
        return;
    }
    ret->rows = sql_read(s->reader, descending ? COLUMNS WITH_FEW_NAMES "AND doc < ?1 ORDER BY doc DESC"
                                               : COLUMNS WITH_FEW_NAMES "AND doc > ?1 ORDER BY doc");
    sql_bind(ret->rows, "insi", after, s->name_ids, s->indexed);
}

static const char *key_to_start_behind(struct search_place after, bool descending)
{
    return after.doc ? after.key : descending ? BEHIND_ALL_NAMES : "";
}

bool search_scan_names(struct search_scan *ret, const struct search_source *s, bool descending,
                       struct search_place after)
{
    *ret = (struct search_scan){ .source = s, .whole = true, .descending = descending };
    ret->rows = sql_read(s->reader, descending ? NAMES DOWNWARDS : NAMES UPWARDS);
    sql_bind(ret->rows, "si", key_to_start_behind(after, descending), after.doc);
    return true;
}

bool search_scan_matching_names(struct search_scan *ret, const struct search_source *s, bool descending,
                                struct search_place after)
{
    if (!s->name_ids)
        return search_scan_names(ret, s, descending, after);
    *ret = (struct search_scan){ .source = s, .whole = true, .descending = descending };
    ret->rows = sql_read(s->reader, descending ? COLUMNS WITH_FEW_NAMES "AND (+name, doc) " DOWNWARDS
                                               : COLUMNS WITH_FEW_NAMES "AND (+name, doc) " UPWARDS);
    sql_bind(ret->rows, "sisi", key_to_start_behind(after, descending), after.doc, s->name_ids, s->indexed);
    return true;
}

/* FTS5 can only judge a document that is in an index. So this function puts one waiting document into a
 * temporary index in memory, which belongs to this connection. */
static void index_alone(struct meta_reader *r, int64_t doc)
{
    struct txn t = { .connection = &r->connection };

    check(!sql_do(&t, "INSERT INTO local_alone (local_alone) VALUES ('delete-all')", ""));
    check(!sql_do(&t,
                  "INSERT INTO local_alone (rowid, name, version, path, starts_name, starts_version, repo) "
                  "SELECT * FROM local_search_text WHERE doc = ?",
                  "i", doc));
}

static bool row_matches(const struct search_source *s, const struct search_row *row)
{
    enum search_verdict verdict = search_judge(s->query->root, row);
    bool waits = row->doc > s->indexed;

    if (verdict != SEARCH_MAYBE)
        return verdict == SEARCH_YES;
    if (waits)
        index_alone(s->reader, row->doc);
    struct sql *q = sql_read(s->reader, waits ? MATCHES("local_alone") "= ?" : statements[s->active].one);
    sql_bind(q, "si", s->match.wide, row->doc);
    bool found = sql_row(q);
    sql_end(q);
    return found;
}

/* To apply the caller's repositories, FTS5 reads the numbers of all their documents. Dropping the foreign
 * matches here is cheaper, unless most matches are foreign. */
static void narrow_if_worth_it(struct search_scan *scan)
{
    if (!scan->wide || scan->waiting ||
        scan->read - scan->matches < FOREIGN_ROWS_FREE + FOREIGN_ROWS_A_MATCH * scan->matches)
        return;
    search_scan_end(scan);
    scan->wide = false;
    documents_open(scan, scan->row.doc);
}

/* A scan reads the full-text index and the waiting documents one after the other. The index has the older
 * documents, so a descending scan reads it last. The result is false if no row is left. */
static bool next_row(struct search_scan *scan)
{
    if (sql_row(scan->rows))
        return true;
    search_scan_end(scan);
    if (scan->whole || scan->waiting != scan->descending)
        return false;
    documents_open(scan, scan->source->indexed + scan->descending);
    return next_row(scan);
}

bool search_scan_step(struct search_scan *scan)
{
    narrow_if_worth_it(scan);
    if (!next_row(scan))
        return false;
    struct sql *q = scan->rows;
    bool judged = scan->whole || scan->waiting;
    const struct search_repo **entries = entries_of(scan->source, sql_int(q, 1));
    scan->row = (struct search_row){ sql_int(q, 0), entries ? *entries : NULL, sql_str(q, 2, NULL),
                                     sql_str(q, 3, NULL), judged ? sql_str(q, 4, NULL) : NULL };
    bool matches = scan->row.repo && (!judged || row_matches(scan->source, &scan->row)) &&
                   search_properties_hold(scan->source->reader, &scan->source->properties, scan->row.doc);
    if (matches && (scan->row.repo->reach || scan->row.repo->group)) {
        scan->row.repo = entry_within(scan->source, entries, sql_str(q, 4, NULL), scan->row.name);
        matches = scan->row.repo != NULL;
    }
    scan->read++;
    scan->matches += matches;
    return matches;
}

void search_scan_labels(struct search_scan *ret, const struct search_source *s, bool descending,
                        int64_t after)
{
    *ret = (struct search_scan){ .source = s, .descending = descending };
    if (descending && !after)
        after = INT64_MAX;
    ret->rows =
        sql_read(s->reader, descending ? LABELS "< ? ORDER BY f.rowid DESC" : LABELS "> ? ORDER BY f.rowid");
    sql_bind(ret->rows, "si", s->match.exact, after);
}

void search_scan_summaries(struct search_scan *ret, const struct search_source *s, bool descending,
                           int64_t after)
{
    *ret = (struct search_scan){ .source = s, .descending = descending };
    if (!s->match.summaries)
        return;
    if (descending && !after)
        after = INT64_MAX;
    ret->rows = sql_read(s->reader, descending ? SUMMARIES "< ? ORDER BY f.rowid DESC"
                                               : SUMMARIES "> ? ORDER BY f.rowid");
    sql_bind(ret->rows, "si", s->match.summaries, after);
}

bool search_scan_label_step(struct search_scan *scan)
{
    const struct search_source *s = scan->source;
    struct sql *q = scan->rows;

    if (!sql_row(q)) {
        search_scan_end(scan);
        return false;
    }
    scan->read++;
    const struct search_repo **entries = entries_of(s, sql_int(q, 1));
    if (!entries)
        return false;
    bool metadata_only = sql_int(q, 5) != 0;
    struct search_row file = { sql_int(q, 6), *entries, sql_str(q, 7, NULL), sql_str(q, 8, NULL),
                               sql_str(q, 4, NULL) };
    if (!metadata_only && (!file.doc || row_matches(s, &file)))
        return false; /* The file is deleted, or found by its own name. */
    if (file.repo->reach || file.repo->group)
        file.repo = entry_within(s, entries, file.path, file.name);
    scan->row =
        (struct search_row){ sql_int(q, 0), file.repo, sql_str(q, 2, NULL), sql_str(q, 3, NULL), file.path };
    return file.repo && search_properties_hold(s->reader, &s->properties, file.doc);
}

void search_scan_end(struct search_scan *scan)
{
    if (scan->rows)
        sql_end(scan->rows);
    scan->rows = NULL;
}
