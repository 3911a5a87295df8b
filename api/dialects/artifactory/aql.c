/* SPDX-License-Identifier: Apache-2.0 */
/* POST api/search/aql: parses and runs a query on the thread pool, within the limits of catalog.h. */
#include "api/dialects/artifactory/aql.h"

#include <stdlib.h>
#include <string.h>

#include "api/dialects/artifactory/artifactory.h"
#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"

enum { SURPLUS_HITS = 1000 }; /* that a sorted query with a limit collects before it drops the worst */

struct hit {
    json_t *values; /* an array: the result as text, then the values that it is sorted by */
    int64_t number; /* in the order of the walk, which decides between equal values */
};

struct search {
    struct catalog *catalog;
    const char *text;
    struct aql_query query;
    int64_t matches, written;
    struct hit *hits; /* only of a sorted query */
    size_t hit_count, hit_room;
};

/* --- results --- */

static json_t *properties_json(const struct aql_query *q, struct aql_item *i)
{
    json_t *list = json_array(), *values, *value;
    const char *key;
    size_t index;

    json_object_foreach (aql_properties(i), key, values) {
        bool shown = false;
        for (unsigned n = 0; n < q->property_count && !shown && !budget_spent(); n++)
            shown = wildcard_matches(q->properties[n], key);
        json_array_foreach (values, index, value)
            if (shown)
                json_array_append_new(list, json_pack("{s:s, s:O}", "key", key, "value", value));
    }
    return list;
}

/* NULL: the item has no such value. */
static json_t *value_json(const struct aql_item *i, enum aql_field field)
{
    switch (aql_field_type(field)) {
    case AQL_NUMBER: return json_integer(aql_number(i, field));
    case AQL_TIME: return json_string(time_text(i->item->scratch, aql_number(i, field), "Z"));
    default: return json_string(aql_text(i, field));
    }
}

static const char *result_text(const struct aql_query *q, struct aql_item *i)
{
    json_t *result = json_object();

    for (enum aql_field field = 0; field < AQL_FIELD_COUNT; field++) {
        json_t *value = q->fields >> field & 1 ? value_json(i, field) : NULL;
        if (value)
            json_object_set_new(result, aql_field_name(field), value);
    }
    json_t *properties = q->property_count ? json_in(i->item->scratch, properties_json(q, i)) : NULL;
    if (json_array_size(properties))
        json_object_set(result, "properties", properties);
    return json_text(i->item->scratch, result);
}

static bool wants_more(const struct search *s)
{
    return s->written != s->query.limit && !buf_err(&s->catalog->answer);
}

static void result_write(struct search *s, const char *text)
{
    (void)buf_printf(&s->catalog->answer, "%s\n%s", s->written++ ? "," : "", text);
}

/* --- sorting --- */

/* Times have one length and zone, so their texts sort as they do. */
static int value_compare(const json_t *x, const json_t *y)
{
    if (json_is_integer(x))
        return (json_integer_value(x) > json_integer_value(y)) -
               (json_integer_value(x) < json_integer_value(y));
    return strcmp(json_string_value(x), json_string_value(y));
}

static int hit_compare(const void *left, const void *right, void *arg)
{
    const struct hit *x = left, *y = right;
    const struct aql_query *q = arg;
    int order = 0;

    for (unsigned i = 1; i <= q->sort_count && !order; i++)
        order = value_compare(json_array_get(x->values, i), json_array_get(y->values, i));
    if (order)
        return (order < 0) != q->descending ? -1 : 1;
    return (x->number > y->number) - (x->number < y->number);
}

static void hits_keep_best(struct search *s, size_t count)
{
    if (s->hit_count && count)
        qsort_r(s->hits, s->hit_count, sizeof *s->hits, hit_compare, &s->query);
    while (s->hit_count > count)
        json_decref(s->hits[--s->hit_count].values);
}

static void hit_add(struct search *s, struct aql_item *i)
{
    const struct aql_query *q = &s->query;
    json_t *values = json_pack("[s]", result_text(q, i));

    for (unsigned n = 0; n < q->sort_count; n++) {
        json_t *value = value_json(i, q->sort[n]);
        json_array_append_new(values, value ? value : json_string(""));
    }
    if (s->hit_count == s->hit_room)
        s->hits = arena_grow(s->catalog->arena, s->hits, s->hit_room++, sizeof *s->hits);
    s->hits[s->hit_count++] = (struct hit){ values, s->matches };
    size_t needed = (size_t)(q->offset + q->limit);
    if (q->limit >= 0 && s->hit_count > 2 * needed + SURPLUS_HITS)
        hits_keep_best(s, needed);
}

static void hits_write(struct search *s)
{
    hits_keep_best(s, s->hit_count);
    for (size_t i = (size_t)s->query.offset; i < s->hit_count && wants_more(s); i++)
        result_write(s, json_string_value(json_array_get(s->hits[i].values, 0)));
    hits_keep_best(s, 0);
}

/* --- the search --- */

static bool on_item(const struct catalog_item *item, void *arg)
{
    struct search *s = arg;
    struct aql_item i = { .item = item, .reader = s->catalog->reader };

    if (!aql_holds(s->query.criteria, &i))
        return true;
    s->matches++;
    if (s->query.sort_count)
        hit_add(s, &i);
    else if (s->matches > s->query.offset)
        result_write(s, result_text(&s->query, &i));
    return wants_more(s);
}

/* The files of a group are those of its members, so they would be found twice unless the query names it. */
static void shelf_search(struct search *s, const struct shelf *shelf)
{
    const struct aql_query *q = &s->query;
    const char *start = aql_start(s->catalog->arena, q->criteria, shelf->name);

    if (start && (!shelf->is_group || aql_names_repo(q->criteria, shelf->name)))
        (void)catalog_walk(s->catalog, shelf,
                           &(struct catalog_range){ .start = start, .folders = q->has_folders }, on_item, s);
}

static enum err query_run(struct catalog *c, struct why *why)
{
    struct search *s = c->arg;
    const struct aql_query *q = &s->query;
    enum err e = aql_parse(c->arena, s->text, clock_wall_ms(), &s->query, why);

    if (e)
        return e;
    (void)buf_puts(&c->answer, "{\"results\":[");
    for (unsigned i = 0; i < c->shelf_count && wants_more(s) && !budget_spent(); i++)
        shelf_search(s, &c->shelves[i]);
    hits_write(s);
    (void)buf_printf(&c->answer, "],\n\"range\":{\"start_pos\":%lld,\"end_pos\":%lld,\"total\":%lld",
                     (long long)q->offset, (long long)s->written, (long long)s->written);
    if (q->limit >= 0)
        (void)buf_printf(&c->answer, ",\"limit\":%lld", (long long)q->limit);
    return buf_puts(&c->answer, "}}\n");
}

static void on_body(struct http_request *req, char *data, size_t size, enum err e, void *arg)
{
    if (e || strlen(data) != size) {
        reply_fail(req, e && e != ERR_CLOSED ? e : ERR_BAD_REQUEST, NULL);
        return;
    }
    struct catalog *c = catalog_new(req);
    if (!c)
        return;
    struct search *s = c->arg = arena_alloc(c->arena, sizeof *s);
    *s = (struct search){ .catalog = c, .text = arena_strdup(c->arena, data) };
    catalog_start(c, query_run, catalog_send_json);
}

void artifactory_aql(struct http_request *req)
{
    http_body_collect(req, ((const struct api_route *)req->route)->body_limit, on_body, NULL);
}
