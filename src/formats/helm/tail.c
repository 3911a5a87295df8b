/* SPDX-License-Identifier: Apache-2.0 */
/* Appends charts to a repository's index (pantera/registry/tail.h). An entry is an index with one chart. The
 * merged index is served as it is, so it has the same bytes that rewriting the index would have produced.
 *
 * index_excerpt cuts the index down to the chart that an upload changes. helm_tail_merge sorts the appended
 * charts, and inserts them into the stored text by name and version. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/parse/folded.h"
#include "src/formats/common/json_tail.h"
#include "src/formats/helm/helm.h"

/* --- excerpts --- */

const char *helm_tail_key(struct arena *a, const char *name, const char *version)
{
    return arena_printf(a, "%s %s", name, version);
}

/* Notes the keys of a chart's versions, and adds the version that the upload changes to `kept`. */
static void versions_excerpt(const char *name, json_t *folded, struct tail_excerpt *x, json_t *kept)
{
    json_t *list = folded_open(folded), *chart;
    struct arena a;
    size_t i;

    arena_init(&a);
    json_array_foreach (list, i, chart) {
        arena_reset(&a);
        const char *key = helm_tail_key(&a, name, folded_get_text(&a, chart, "version"));
        tail_excerpt_add_key(x, key);
        if (strcmp(key, x->key) == 0)
            json_object_set_new(kept, name, json_pack("[O]", chart));
    }
    arena_release(&a);
    json_decref(list);
}

static enum err index_excerpt(const char *data, size_t size, struct tail_excerpt *x, struct why *why)
{
    json_t *index, *list;
    const char *name;
    enum err e = helm_index_open(data, size, &index, why);

    if (e != OK)
        return e;
    json_t *kept = json_object();
    json_object_foreach (json_object_get(index, "entries"), name, list)
        versions_excerpt(name, list, x, kept);
    json_object_set_new(index, "entries", kept);
    (void)folded_write(&x->text, index, 0);
    json_decref(index);
    return OK;
}

const struct tail_format helm_tail = { .excerpt = index_excerpt };

/* --- merging --- */

/* Chart names and versions contain no character that JSON would escape. */
struct added_chart {
    const char *name, *version;
    struct span text;
    unsigned position; /* in the tail */
};

struct additions {
    struct arena *arena;
    const struct added_chart *next, *end; /* in the order of the index */
};

static const char *version_of(struct arena *a, struct span chart)
{
    struct span quoted = span_get(chart, "version");

    return quoted.size >= 2 ? arena_strndup(a, quoted.at + 1, quoted.size - 2) : "";
}

static int added_compare(const void *left, const void *right)
{
    const struct added_chart *a = left, *b = right;
    int order = strcmp(a->name, b->name);

    if (order == 0)
        order = helm_version_compare(b->version, a->version);
    return order ? order : (int)a->position - (int)b->position;
}

static struct additions additions_read(struct arena *a, const struct json_tail *tail)
{
    struct added_chart *all = arena_alloc(a, tail->count * sizeof *all);
    unsigned count = 0;

    for (unsigned i = 0; i < tail->count; i++) {
        struct span_walk names = span_walk(span_get(tail->entries[i], "entries"));
        struct span name, list, text;
        if (!span_next(&names, &name, &list))
            continue;
        struct span_walk charts = span_items(list);
        if (!span_next_item(&charts, &text))
            continue;
        struct added_chart chart = { arena_strndup(a, name.at, name.size), version_of(a, text), text, i };
        bool is_redeployed = count > 0 && strcmp(all[count - 1].name, chart.name) == 0 &&
                             strcmp(all[count - 1].version, chart.version) == 0;
        count += !is_redeployed;
        all[count - 1] = chart;
    }
    qsort(all, count, sizeof *all, added_compare);
    return (struct additions){ a, all, all + count };
}

static bool next_has_name(const struct additions *added, const char *name)
{
    return added->next < added->end && strcmp(added->next->name, name) == 0;
}

/* Writes one chart's versions, highest first. Most additions belong at the front, so the rest of the stored
 * list is copied without being read. */
static void versions_put(struct buf *out, const char *name, struct span stored, struct additions *added)
{
    struct span_walk walk = span_items(stored);
    struct span chart;

    json_put_key(out, (struct span){ name, strlen(name) });
    (void)buf_puts(out, "[");
    while (next_has_name(added, name) && span_next_item(&walk, &chart)) {
        const char *version = version_of(added->arena, chart);
        while (next_has_name(added, name) && helm_version_compare(added->next->version, version) > 0)
            json_put_item(out, added->next++->text);
        bool is_replaced = next_has_name(added, name) && strcmp(added->next->version, version) == 0;
        json_put_item(out, is_replaced ? added->next++->text : chart);
    }
    while (next_has_name(added, name))
        json_put_item(out, added->next++->text);
    if (span_next_item(&walk, &chart))
        json_put_item(out, (struct span){ chart.at, (size_t)(stored.at + stored.size - 1 - chart.at) });
    (void)buf_puts(out, "]");
}

static void entries_put(struct buf *out, struct span stored, struct additions *added)
{
    struct span key, list;

    (void)buf_puts(out, "{");
    for (struct span_walk walk = span_walk(stored); span_next(&walk, &key, &list);) {
        const char *name = arena_strndup(added->arena, key.at, key.size);
        while (added->next < added->end && strcmp(added->next->name, name) < 0)
            versions_put(out, added->next->name, (struct span){ 0 }, added);
        versions_put(out, name, list, added);
    }
    while (added->next < added->end)
        versions_put(out, added->next->name, (struct span){ 0 }, added);
    (void)buf_puts(out, "}");
}

static void index_merge(struct arena *a, const struct json_tail *tail, struct buf *out)
{
    struct additions added = additions_read(a, tail);
    struct span key, value;

    (void)buf_puts(out, "{");
    for (struct span_walk walk = span_walk(tail->entries[tail->count - 1]); span_next(&walk, &key, &value);) {
        json_put_key(out, key);
        if (span_is(key, "entries"))
            entries_put(out, span_get(tail->base, "entries"), &added);
        else
            (void)buf_add(out, value.at, value.size);
    }
    (void)buf_puts(out, "}\n");
}

enum err helm_tail_merge(const struct buf *base, const struct buf *entries, struct buf *ret)
{
    struct json_tail tail;
    struct arena a;

    arena_init(&a);
    enum err e = json_tail_read(&a, base, entries, &tail);
    if (e == OK)
        index_merge(&a, &tail, ret);
    arena_release(&a);
    return e;
}
