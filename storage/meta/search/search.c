/* SPDX-License-Identifier: Apache-2.0 */
/* Turns a parsed query into one FTS5 expression over trigrams (full-text
 * index of migration 0003), and judges single rows in the same way. search_run.c runs a query,
 * search_build.c rebuilds the index. */
#include "pantera/meta/search/search.h"

#include <string.h>
#include <strings.h>

#include "pantera/base/buf.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/meta/repositories/format.h"
#include "storage/meta/search/search_match.h"
#include "storage/meta/sql.h"

/* --- from a tree to an expression --- */

/* What a subtree matches: nothing, everything, the documents that `text` matches, or all others.
 * FTS5 has no unary NOT (only "a NOT b"), so a negation moves up the tree until it meets a positive
 * side. */
enum value_kind { NOTHING, EVERYTHING, MATCHES, EXCEPT };

struct value {
    enum value_kind kind;
    const char *text;
};

struct compile {
    struct arena *arena;
    const struct search_query *query;
    const char *first; /* first term that can rank: without a field, or a name */
    bool with_about;   /* a word without a field also matches the description and the keywords */
    struct why *why;
    enum err err;
};

#define SEPARATORS "/-._ "               /* of words */
#define START "\xef\xbf\xbc\xef\xbf\xbc" /* U+FFFC twice: before each word in starts_* */

static const char *quote(struct arena *a, const char *text)
{
    char *copy = arena_alloc(a, 2 * strlen(text) + 3), *to = copy;

    *to++ = '"';
    for (; *text; text++) {
        if (*text == '"')
            *to++ = '"';
        *to++ = *text;
    }
    *to++ = '"';
    return copy;
}

static size_t characters(const char *s)
{
    size_t n = 0;

    for (; *s; s++)
        n += ((unsigned char)*s & 0xc0) != 0x80;
    return n;
}

/* One or two characters have no trigram: they match the start of a word in a name or version. */
static struct value short_term(struct compile *c, const struct search_node *n)
{
    const char *from = n->text + strspn(n->text, SEPARATORS), *columns;
    char text[64] = START;

    if (!*from) {
        c->err = fail_input(c->why, n->text, "'%s' is too short to search for", n->text);
        return (struct value){ NOTHING, "" };
    }
    for (size_t at = strlen(text); *from && at + 8 < sizeof text; from++) {
        if (strchr(SEPARATORS, *from)) {
            memcpy(text + at, START, sizeof START);
            at += sizeof START - 1;
        } else {
            text[at++] = *from;
        }
    }
    columns = n->field == SEARCH_NAME      ? "starts_name"
              : n->field == SEARCH_VERSION ? "starts_version"
                                           : "{starts_name starts_version}";
    return (struct value){ MATCHES, arena_printf(c->arena, "(%s : %s)", columns, quote(c->arena, text)) };
}

/* Encodes repo_id as three characters, like the view local_search_text. */
static const char *repo_token(struct arena *a, int64_t id)
{
    char *text = arena_alloc(a, 10);

    for (size_t i = 0, length = 0; i < 3; i++)
        length += utf8_put(text + length, 19968u + (uint32_t)(id >> (24 - 12 * i) & 4095));
    return text;
}

static bool base_type_begins(const char *type, const char *prefix)
{
    size_t n = type_format_length(type), m = strlen(prefix);

    if (m > 6 && (strcasecmp(prefix + m - 6, "-proxy") == 0 || strcasecmp(prefix + m - 6, "-group") == 0))
        m -= 6;
    return m <= n && strncasecmp(type, prefix, m) == 0;
}

/* `n` is a term with repo: or type:. */
static bool selects(const struct search_node *n, const struct search_repo *r)
{
    return n->field == SEARCH_REPO ? strcmp(r->name, n->text) == 0 : base_type_begins(r->type, n->text);
}

/* Matches the documents in the caller's repositories that `n` selects; NULL: in all of them. */
static struct value in_repos(struct compile *c, const struct search_node *n)
{
    const struct search_query *q = c->query;
    struct value v = { NOTHING, "" };
    struct buf b;

    buf_init(&b, MIB(1));
    for (unsigned i = 0; i < q->repo_count; i++) {
        const struct search_repo *r = &q->repos[i];
        if (n && !selects(n, r))
            continue;
        (void)buf_printf(&b, "%s\"%s\"", b.length ? " OR " : "", repo_token(c->arena, r->id));
    }
    if (buf_err(&b))
        c->err = fail(c->why, ERR_BAD_REQUEST, "too many repositories for one search");
    else if (b.length)
        v = (struct value){ MATCHES,
                            arena_printf(c->arena, "(repo : (%.*s))", (int)b.length, (const char *)b.data) };
    buf_free(&b);
    return v;
}

/* A word of one or two characters must stand alone in a description. */
static const char *about_term(struct arena *a, const struct search_node *n)
{
    const char *text = characters(n->text) < 3 ? arena_printf(a, " %s ", n->text) : n->text;

    return arena_printf(a, "(about : %s)", quote(a, text));
}

static struct value compile_term(struct compile *c, const struct search_node *n)
{
    const char *columns = n->field == SEARCH_NAME      ? "name"
                          : n->field == SEARCH_VERSION ? "version"
                                                       : "{name version path}";

    if (n->field == SEARCH_REPO || n->field == SEARCH_TYPE)
        return in_repos(c, n);
    if (!c->first && n->field != SEARCH_VERSION)
        c->first = n->text;
    if (characters(n->text) < 3)
        return short_term(c, n);
    return (struct value){ MATCHES, arena_printf(c->arena, "(%s : %s)", columns, quote(c->arena, n->text)) };
}

static struct value join(struct compile *c, enum value_kind kind, struct value a, const char *op,
                         struct value b)
{
    return (struct value){ kind, arena_printf(c->arena, "(%s %s %s)", a.text, op, b.text) };
}

static struct value both(struct compile *c, struct value a, struct value b)
{
    if (a.kind == NOTHING || b.kind == EVERYTHING)
        return a;
    if (b.kind == NOTHING || a.kind == EVERYTHING)
        return b;
    if (a.kind != b.kind && strcmp(a.text, b.text) == 0) /* "x NOT x" would read every document with x */
        return (struct value){ NOTHING, "" };
    if (a.kind == EXCEPT && b.kind == EXCEPT)
        return join(c, EXCEPT, a, "OR", b);
    if (a.kind == EXCEPT)
        return join(c, MATCHES, b, "NOT", a);
    return join(c, MATCHES, a, b.kind == EXCEPT ? "NOT" : "AND", b);
}

static struct value negated(struct value v)
{
    static const enum value_kind opposite[] = {
        [NOTHING] = EVERYTHING, [EVERYTHING] = NOTHING, [MATCHES] = EXCEPT, [EXCEPT] = MATCHES
    };
    return (struct value){ opposite[v.kind], v.text };
}

/* de Morgan: a OR b is NOT (NOT a AND NOT b); for two positive sides that gives "a OR b" again. */
static struct value compile_node(struct compile *c, const struct search_node *n)
{
    if (n->kind == SEARCH_TERM && n->field == SEARCH_ANY && c->with_about)
        return join(c, MATCHES, compile_term(c, n), "OR", (struct value){ MATCHES, about_term(c->arena, n) });
    if (n->kind == SEARCH_TERM)
        return compile_term(c, n);
    if (n->kind == SEARCH_NOT)
        return negated(compile_node(c, n->a));
    struct value a = compile_node(c, n->a), b = compile_node(c, n->b);
    if (n->kind == SEARCH_AND)
        return both(c, a, b);
    return negated(both(c, negated(a), negated(b)));
}

/* Returns the part of the query that the index of distinct names can answer. That index finds a superset of
 * the matches. The result is NULL if an artifact with any name could match. */
static const char *compile_names(struct arena *arena, const struct search_node *n)
{
    if (n->kind == SEARCH_TERM)
        return n->field == SEARCH_NAME && characters(n->text) >= 3 ? quote(arena, n->text) : NULL;
    if (n->kind == SEARCH_NOT)
        return NULL;
    const char *a = compile_names(arena, n->a), *b = compile_names(arena, n->b);
    if (a && b)
        return arena_printf(arena, "(%s %s %s)", a, n->kind == SEARCH_AND ? "AND" : "OR", b);
    return n->kind == SEARCH_OR ? NULL : a ? a : b;
}

/* Matches the descriptions that have one of the query's words. NULL: the query has no such word. */
static const char *compile_any_about(struct arena *arena, const struct search_node *n)
{
    if (n->kind == SEARCH_TERM)
        return n->field == SEARCH_ANY ? about_term(arena, n) : NULL;
    if (n->kind == SEARCH_NOT)
        return NULL;
    const char *a = compile_any_about(arena, n->a), *b = compile_any_about(arena, n->b);
    if (a && b)
        return arena_printf(arena, "(%s OR %s)", a, b);
    return a ? a : b;
}

/* The expression for the index of summaries. It leaves out the packages that only their names make match,
 * because the index of files has those. */
static const char *compile_summaries(struct compile *c)
{
    const char *any = compile_any_about(c->arena, c->query->root);

    if (!any)
        return NULL;
    c->with_about = true;
    struct value v = { MATCHES, any };
    if (c->query->root->kind != SEARCH_TERM)
        v = both(c, v, compile_node(c, c->query->root));
    if (!c->query->everything)
        v = both(c, v, in_repos(c, NULL));
    return v.kind == MATCHES ? v.text : NULL;
}

enum err search_match(struct arena *a, const struct search_query *q, struct search_match *ret,
                      struct why *why)
{
    struct compile c = { .arena = a, .query = q, .why = why };
    struct value wide = compile_node(&c, q->root), exact = wide;

    *ret = (struct search_match){ .names = compile_names(a, q->root), .first = c.first ? c.first : "" };
    if (wide.kind != MATCHES || !q->everything)
        exact = both(&c, in_repos(&c, NULL), wide);
    if (!c.err && exact.kind == MATCHES) {
        ret->exact = exact.text;
        ret->wide = wide.kind == MATCHES ? wide.text : exact.text;
        ret->summaries = q->summaries ? compile_summaries(&c) : NULL;
    }
    return c.err;
}

/* --- the same for one row --- */

static bool is_ascii(const char *s)
{
    while (*s && !(*s & 0x80))
        s++;
    return !*s;
}

static enum search_verdict judge_text(const char *text, const char *term, bool at_word_start)
{
    for (const char *at = text; (at = strcasestr(at, term)); at++)
        if (!at_word_start || at == text || strchr(SEPARATORS, at[-1]))
            return SEARCH_YES;
    return is_ascii(term) && is_ascii(text) ? SEARCH_NO : SEARCH_MAYBE;
}

static enum search_verdict either(enum search_verdict a, enum search_verdict b)
{
    return a > b ? a : b;
}

static enum search_verdict judge_term(const struct search_node *n, const struct search_row *row)
{
    bool is_short = characters(n->text) < 3;
    enum search_verdict v = SEARCH_NO;

    if (n->field == SEARCH_REPO || n->field == SEARCH_TYPE)
        return selects(n, row->repo) ? SEARCH_YES : SEARCH_NO;
    if (is_short && strpbrk(n->text, SEPARATORS))
        return SEARCH_MAYBE;
    if (n->field != SEARCH_VERSION)
        v = judge_text(row->name, n->text, is_short);
    if (n->field != SEARCH_NAME)
        v = either(v, judge_text(row->version, n->text, is_short));
    if (n->field == SEARCH_ANY && !is_short)
        v = either(v, judge_text(row->path, n->text, false));
    return v;
}

enum search_verdict search_judge(const struct search_node *n, const struct search_row *row)
{
    if (n->kind == SEARCH_TERM)
        return judge_term(n, row);
    enum search_verdict a = search_judge(n->a, row);
    if (n->kind == SEARCH_NOT)
        return SEARCH_YES - a;
    enum search_verdict b = search_judge(n->b, row);
    return n->kind == SEARCH_OR ? either(a, b) : a < b ? a : b;
}

/* --- repositories, locate --- */

void search_repos(struct meta_reader *r, struct arena *a, struct search_repo **ret, unsigned *ret_count,
                  bool *ret_whole)
{
    struct sql *q;
    unsigned n = 0;
    struct search_repo *rows = NULL;

    sql_snapshot_begin(r);
    q = sql_read(r, "SELECT 1 FROM repo_sweep LIMIT 1");
    *ret_whole = !sql_row(q);
    sql_end(q);
    if (sql_exists(r, "SELECT 1 FROM deleted_repository"))
        *ret_whole = false;
    q = sql_read(r, "SELECT id, name, type FROM repository ORDER BY name");
    while (sql_row(q)) {
        rows = arena_grow(a, rows, n, sizeof *rows);
        rows[n++] =
            (struct search_repo){ .id = sql_int(q, 0), .name = sql_str(q, 1, a), .type = sql_str(q, 2, a) };
    }
    sql_end(q);
    sql_snapshot_end(r);
    *ret = rows;
    *ret_count = n;
}

void search_locate(struct meta_reader *r, const char *path, const struct search_repo *repos, unsigned count,
                   bool *ret_found)
{
    sql_snapshot_begin(r);
    for (unsigned i = 0; i < count; i++) {
        struct sql *q = sql_read(r, "SELECT 1 FROM artifact WHERE repo_id = ? AND path = ?");
        sql_bind(q, "is", repos[i].id, path);
        ret_found[i] = sql_row(q);
        sql_end(q);
    }
    sql_snapshot_end(r);
}

/* --- statistics --- */

static uint64_t varint(const unsigned char **at, const unsigned char *end)
{
    uint64_t v = 0;

    for (int i = 0; i < 8 && *at < end; i++) {
        unsigned char byte = *(*at)++;
        v = v << 7 | (byte & 0x7f);
        if (!(byte & 0x80))
            return v;
    }
    return *at < end ? v << 8 | *(*at)++ : v;
}

/* Counts the pages of an FTS5 index. Its structure record (fts5_index.c) has cookie, levels,
 * segments, writes; then for every level merges and segments, for every segment its number, first
 * and last page. */
static int64_t index_pages(const unsigned char *at, size_t size)
{
    const unsigned char *end = at + size;
    int64_t pages_seen = 0;
    uint64_t levels, segments, first, last;

    if (size < 4)
        return 0;
    at += 4;
    levels = varint(&at, end);
    varint(&at, end);
    varint(&at, end);
    for (uint64_t i = 0; i < levels && at < end; i++) {
        varint(&at, end);
        segments = varint(&at, end);
        for (uint64_t k = 0; k < segments && at < end; k++) {
            varint(&at, end);
            first = varint(&at, end);
            last = varint(&at, end);
            pages_seen += last >= first ? (int64_t)(last - first + 1) : 0;
        }
    }
    return pages_seen;
}

static int64_t index_bytes(struct meta_reader *r)
{
    enum { PAGE_BYTES = 4050 }; /* FTS5's pgsz */
    struct sql *q = sql_read(r, "SELECT block FROM local_search_a_data WHERE id = 10 UNION ALL "
                                "SELECT block FROM local_search_b_data WHERE id = 10");
    int64_t n = 0;
    size_t size;

    while (sql_row(q)) {
        const void *data = sql_blob(q, 0, &size);
        n += data ? index_pages(data, size) : 0;
    }
    sql_end(q);
    return n * PAGE_BYTES;
}

void search_stats_get(struct meta_reader *r, struct search_stats *ret)
{
    struct sql *q;

    *ret = (struct search_stats){ 0 };
    sql_snapshot_begin(r);
    q = sql_read(r, "SELECT documents, last_ms, generation, phase IN ('clear', 'build'), cursor, "
                    "(SELECT coalesce(max(doc), 0) FROM artifact), coalesce((SELECT value ->> "
                    "'generation' FROM setting WHERE name = 'internal.search'), 0) "
                    "FROM local_search_state");
    if (sql_row(q)) {
        ret->documents = sql_int(q, 0);
        ret->last_ms = sql_int(q, 1);
        ret->generation = sql_int(q, 2);
        ret->wanted = sql_int(q, 6);
        ret->building = sql_int(q, 3) || ret->wanted > ret->generation;
        ret->built = ret->building ? sql_int(q, 4) : 0;
        ret->to_build = ret->building ? sql_int(q, 5) : 0;
    }
    sql_end(q);
    ret->index_bytes = index_bytes(r);
    sql_snapshot_end(r);
}
