/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the documents that list wanted packages: pantera/meta/contents/search.h. */
#include "pantera/meta/contents/search.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/policy/range.h"
#include "storage/meta/contents/internal.h"

struct document_hit {
    int64_t document;
    const struct contents_hit *hit;
};

struct contents_search {
    struct meta_reader *reader;
    struct arena *arena;
    struct document_hit *found;
    size_t count, sorted_count;
};

struct contents_search *contents_search_new(struct meta_reader *r, struct arena *a)
{
    const struct contents_search s = { .reader = r, .arena = a };

    return arena_memdup(a, &s, sizeof s);
}

static void hit_add(struct contents_search *s, int64_t package_id, struct contents_hit hit)
{
    const struct contents_hit *shared = arena_memdup(s->arena, &hit, sizeof hit);
    struct sql *q = sql_query(s->reader, "SELECT file_id FROM content_item WHERE package_id = ?", package_id);

    while (sql_row(q)) {
        s->found = arena_grow(s->arena, s->found, s->count, sizeof *s->found);
        s->found[s->count++] = (struct document_hit){ sql_int(q, 0), shared };
    }
    sql_end(q);
}

static void key_search(struct contents_search *s, const struct block_subject *wanted, const char *key,
                       json_t *other_versions)
{
    const struct meta_format *rules = package_rules(s->arena, wanted->kind, wanted->key);
    struct sql *q =
        sql_query(s->reader, "SELECT id, versions, exact FROM content_package WHERE family = ? AND key = ?",
                  wanted->kind, key);

    while (sql_row(q)) {
        bool is_exact = sql_int(q, 2) != 0, is_whole_name = strcmp(key, wanted->key) == 0;
        const struct contents_hit hit = { .family = wanted->kind,
                                          .package = wanted->package,
                                          .contains = is_exact && is_whole_name,
                                          .is_group_unknown = is_exact && !is_whole_name,
                                          .versions = sql_str(q, 1, s->arena) };
        bool is_wanted = is_exact ? range_has_component(rules, wanted->versions, hit.versions)
                                  : ranges_overlap(rules, wanted->versions, hit.versions);
        if (is_wanted)
            hit_add(s, sql_int(q, 0), hit);
        else
            json_object_set_new(other_versions, hit.versions, json_null());
    }
    sql_end(q);
}

void contents_search_package(struct contents_search *s, const struct block_subject *wanted,
                             json_t *other_versions)
{
    const char *without_group = strchr(wanted->package, ':');

    key_search(s, wanted, wanted->key, other_versions);
    if (without_group)
        key_search(s, wanted, package_key(s->arena, wanted->kind, without_group), other_versions);
}

bool contents_search_advisory(struct contents_search *s, const char *id)
{
    struct sql *q =
        sql_query(s->reader,
                  "SELECT id, versions ->> 'format', versions ->> 'package', versions ->> 'version' "
                  "FROM content_package WHERE family = '" CONTENT_VULNERABILITY "' AND key = ? "
                  "AND json_valid(versions)",
                  id);
    size_t count_before = s->count;

    while (sql_row(q)) {
        const struct contents_hit hit = { .family = sql_str(q, 1, s->arena),
                                          .package = sql_str(q, 2, s->arena),
                                          .contains = true,
                                          .versions = sql_str(q, 3, s->arena) };
        if (hit.family && hit.package && hit.versions)
            hit_add(s, sql_int(q, 0), hit);
    }
    sql_end(q);
    return s->count > count_before;
}

static int document_compare(const void *left, const void *right)
{
    const struct document_hit *a = left, *b = right;

    return (a->document > b->document) - (a->document < b->document);
}

static void search_sort(struct contents_search *s)
{
    if (s->sorted_count < s->count)
        qsort(s->found, s->count, sizeof *s->found, document_compare);
    s->sorted_count = s->count;
}

const char *contents_search_documents(struct contents_search *s)
{
    if (!s->count)
        return NULL;
    struct strbuf ids = strbuf_in(s->arena);
    search_sort(s);
    for (size_t i = 0; i < s->count; i++)
        if (i == 0 || s->found[i].document != s->found[i - 1].document)
            strbuf_printf(&ids, "%c%lld", i ? ',' : '[', (long long)s->found[i].document);
    strbuf_puts(&ids, "]");
    return ids.text;
}

/* The position of the document's first hit, or of the next document's. */
static size_t document_seek(const struct contents_search *s, int64_t document)
{
    size_t low = 0, high = s->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (s->found[middle].document < document)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static int hit_compare(const void *left, const void *right)
{
    const struct contents_hit *a = *(const struct contents_hit *const *)left;
    const struct contents_hit *b = *(const struct contents_hit *const *)right;
    int order = strcmp(a->package, b->package);

    if (order == 0)
        order = strcmp(a->family, b->family);
    if (order == 0)
        order = strcmp(a->versions, b->versions);
    return order ? order : b->contains - a->contains;
}

/* A group that was guessed right gives two hits, and the certain one is sorted first. */
static bool hit_repeats(struct contents_hit hit, const struct contents_hit *previous)
{
    const struct contents_hit *compared = &hit;

    if (hit.is_group_unknown)
        hit.contains = previous->contains;
    return hit_compare(&compared, &previous) == 0;
}

const struct contents_hit *const *contents_search_hits(struct contents_search *s, struct arena *a,
                                                       const struct contents_part *parts, unsigned count)
{
    const struct contents_hit **hits = NULL;
    const size_t size = sizeof(const struct contents_hit *);
    size_t total = 0, different = 0;

    search_sort(s);
    for (unsigned p = 0; p < count; p++)
        for (const struct contents_document *d = parts[p].documents; d; d = d->next)
            for (size_t i = document_seek(s, d->id); i < s->count && s->found[i].document == d->id; i++) {
                hits = arena_grow(a, hits, total, size);
                hits[total++] = s->found[i].hit;
            }
    hits = arena_grow(a, hits, total, size);
    qsort(hits, total, size, hit_compare);
    for (size_t i = 0; i < total; i++)
        if (i == 0 || !hit_repeats(*hits[i], hits[different - 1]))
            hits[different++] = hits[i];
    hits[different] = NULL;
    return hits;
}
