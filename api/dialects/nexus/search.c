/* SPDX-License-Identifier: Apache-2.0 */
/* Lists and searches of assets and components. A list is a search that only names a repository.
 *
 * Without `sort`, a page ends the walk, and its token is the place of its last file. With `sort`, each page
 * reads all matches, and its token is the number of the results before the next page.
 *
 *     search_begin -> search_run_all (pool: collect, sort, write the page) -> send or redirect
 *
 * An *asset* is a file, a *component* is a version, and a *shelf* is a repository that the caller may read
 * (catalog.h). The callbacks of the walk return false once there are enough hits. */
#include <stdlib.h>
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/dialects/nexus/nexus.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/meta/artifacts/completion.h"

enum { PAGE_SIZE = 100 };
enum wanted { ASSETS, COMPONENTS, DOWNLOAD };

struct hit {
    const char *text; /* its JSON; for DOWNLOAD its URL */
    const char *key, *type;
    const char *place; /* of its last file: the token of a page that ends here */
    unsigned number;   /* in the order of the walk */
    bool is_attached;  /* has a classifier, as sources do. A download prefers the main file */
    bool is_refused;   /* by the policy. A download leads there only if nothing else matches */
};

struct search {
    struct catalog *catalog;
    enum wanted wanted;
    struct nexus_filter filter;
    const char *from_shelf; /* "": from the first one */
    struct catalog_range from;
    unsigned offset;
    struct hit *hits;
    unsigned count;
    /* The search is reading the files of this component. NULL between components. */
    json_t *component;
    char *component_name;
    struct hit component_hit;
    bool component_matches;
};

/* --- collecting --- */

static struct hit hit_of(struct search *s, const struct asset *a)
{
    const struct catalog_item *item = a->item;
    struct arena *arena = s->catalog->arena;

    if (s->filter.sort_key)
        return (struct hit){ .key = arena_strdup(arena, s->filter.sort_key(a)), .type = item->shelf->type };
    return (struct hit){ .place =
                             arena_printf(arena, "%u:%s:%s", item->member, item->shelf->name, item->path) };
}

/* False: there are enough hits, one more than the page has. */
static bool hit_add(struct search *s, struct hit hit, const char *text)
{
    hit.text = text;
    hit.number = s->count;
    s->hits = arena_grow(s->catalog->arena, s->hits, s->count, sizeof *s->hits);
    s->hits[s->count++] = hit;
    return s->filter.sort_key || s->count <= PAGE_SIZE;
}

/* Scripts sort by version to find the latest release, so an incomplete one is left out there. */
static bool is_left_out(const struct search *s, const struct catalog_item *item)
{
    struct meta_reader *reader = s->catalog->reader;
    int64_t member_id = item->shelf->members[item->member];

    return s->filter.by_version && !release_is_complete(reader, member_id, item->shelf->type, item->path) &&
           !offers_from_proxy(item->shelf->offers, reader, member_id);
}

static bool on_asset(const struct catalog_item *item, void *arg)
{
    struct search *s = arg;
    struct catalog *c = s->catalog;
    struct asset asset = asset_of(item);

    if (!nexus_filter_matches(&s->filter, &asset) || is_left_out(s, item))
        return true;
    const struct artifact_label file = { item->path, item->row->name, item->row->version, false };
    struct hit hit = hit_of(s, &asset);
    hit.is_attached = s->wanted == DOWNLOAD && asset.names.classifier && *asset.names.classifier;
    hit.is_refused = s->wanted == DOWNLOAD && !offers_version(item->shelf->offers, c->reader,
                                                              item->shelf->members[item->member], &file);
    return hit_add(s, hit,
                   s->wanted == DOWNLOAD ? arena_strdup(c->arena, asset_url(c, &asset))
                                         : json_text(c->arena, asset_json(c, &asset)));
}

static bool component_end(struct search *s)
{
    json_t *component = s->component;
    bool matches = s->component_matches;

    free(s->component_name);
    s->component = NULL;
    s->component_name = NULL;
    s->component_matches = false;
    if (matches)
        return hit_add(s, s->component_hit, json_text(s->catalog->arena, component));
    json_decref(component);
    return true;
}

/* The files of a version follow each other. A component matches if one of its files does. */
static bool on_component_file(const struct catalog_item *item, void *arg)
{
    struct search *s = arg;
    struct asset asset = asset_of(item);

    if (!asset.component)
        return true;
    if (s->component && strcmp(s->component_name, asset.component) != 0 && !component_end(s))
        return false;
    if (!nexus_filter_may_match(&s->filter, &asset) || is_left_out(s, item))
        return true;
    if (!s->component) {
        s->component = component_json(&asset);
        s->component_name = strdup(asset.component);
        check(s->component && s->component_name);
    }
    json_array_append_new(json_object_get(s->component, "assets"), asset_json(s->catalog, &asset));
    s->component_matches |= nexus_filter_matches(&s->filter, &asset);
    if (s->component_matches)
        s->component_hit = hit_of(s, &asset);
    return true;
}

static void hits_collect(struct search *s)
{
    struct catalog *c = s->catalog;
    bool more = true;

    for (const struct shelf *shelf = c->shelves; more && shelf < c->shelves + c->shelf_count; shelf++) {
        int order = strcmp(shelf->name, s->from_shelf);
        if (order < 0 || !nexus_filter_admits(&s->filter, shelf))
            continue;
        struct catalog_range range = order == 0 ? s->from : (struct catalog_range){ 0 };
        range.start = s->filter.start;
        more = catalog_walk(c, shelf, &range, s->wanted == COMPONENTS ? on_component_file : on_asset, s);
        more = component_end(s) && more;
    }
}

/* --- answers --- */

/* Versions of different formats have no common order, so each format's stay together. */
static int hit_compare(const void *left, const void *right, void *arg)
{
    const struct hit *x = left, *y = right;
    const struct nexus_filter *f = arg;
    int (*compare)(const char *, const char *) = strcmp;
    int order = 0;

    if (x->is_refused != y->is_refused)
        return x->is_refused ? 1 : -1;
    if (f->by_version) {
        const struct format *of_x = format_of_type(x->type, NULL), *of_y = format_of_type(y->type, NULL);
        order = strcmp(nexus_format(of_x->name), nexus_format(of_y->name));
        compare = of_x->rules.version_compare ? of_x->rules.version_compare : strcmp;
    }
    if (!order)
        order = compare(x->key, y->key);
    if (order)
        return (order < 0) != f->descending ? -1 : 1;
    if (x->is_attached != y->is_attached)
        return x->is_attached ? 1 : -1;
    return x->number < y->number ? -1 : x->number > y->number;
}

static void page_write(struct search *s)
{
    struct catalog *c = s->catalog;
    unsigned end = s->offset + PAGE_SIZE;

    (void)buf_puts(&c->answer, "{\"items\":[");
    for (unsigned i = s->offset; i < end && i < s->count; i++)
        (void)buf_printf(&c->answer, "%s%s", i > s->offset ? "," : "", s->hits[i].text);
    if (s->count <= end) {
        (void)buf_puts(&c->answer, "],\"continuationToken\":null}");
        return;
    }
    const char *next = s->filter.sort_key ? arena_printf(c->arena, "%u", end) : s->hits[end - 1].place;
    (void)buf_printf(&c->answer, "],\"continuationToken\":\"%s\"}",
                     base64url_encode(c->arena, next, strlen(next)));
}

static enum err search_run_all(struct catalog *c, struct why *why)
{
    struct search *s = c->arg;

    hits_collect(s);
    if (s->filter.sort_key && s->count)
        qsort_r(s->hits, s->count, sizeof *s->hits, hit_compare, &s->filter);
    if (s->wanted != DOWNLOAD)
        page_write(s);
    else if (!s->count)
        return fail(why, ERR_NOT_FOUND, "no file matches this search");
    else if (s->count > 1 && !s->filter.sort_key)
        return fail(why, ERR_BAD_REQUEST,
                    "more than one file matches; narrow the search, or add sort=version to get the newest");
    return OK;
}

static void redirect(struct catalog *c)
{
    const struct search *s = c->arg;

    http_set_header(c->req, "Location", s->hits->text);
    reply_empty(c->req, 302);
}

/* --- requests --- */

/* A token is "OFFSET" or "MEMBER:REPOSITORY:PATH" in base64url. */
static enum err token_read(struct search *s, const char *query, struct why *why)
{
    const char *token = query_get(s->catalog->arena, query, "continuationToken");
    size_t size;

    s->from_shelf = "";
    if (!token || !*token)
        return OK;
    char *text = base64_decode(s->catalog->arena, token, strlen(token), &size), *rest = text;
    unsigned long number = text ? strtoul(text, &rest, 10) : 0;
    bool is_number = rest != text && number < INT32_MAX;
    if (is_number && s->filter.sort_key && !*rest) {
        s->offset = (unsigned)number;
        return OK;
    }
    if (!is_number || s->filter.sort_key || *rest++ != ':' || !strchr(rest, ':'))
        return fail(why, ERR_BAD_REQUEST, "'continuationToken' must come from the previous page");
    s->from_shelf = strsep(&rest, ":");
    s->from = (struct catalog_range){ .member = (unsigned)number, .after = rest };
    return OK;
}

static void search_begin(struct http_request *req, enum wanted wanted)
{
    struct catalog *c = catalog_new(req);
    struct why why;
    enum err e;

    if (!c)
        return;
    struct search *s = c->arg = arena_alloc(c->arena, sizeof *s);
    *s = (struct search){ .catalog = c, .wanted = wanted };
    if ((e = nexus_filter_read(c->arena, req->query, &s->filter, &why)) ||
        (e = token_read(s, req->query, &why))) {
        catalog_free(c);
        reply_fail(req, e, &why);
        return;
    }
    catalog_start(c, search_run_all, wanted == DOWNLOAD ? redirect : catalog_send_json);
}

static void list_begin(struct http_request *req, enum wanted wanted)
{
    const char *name = nexus_repository_name(req);

    if (name && artifacts_part_named(req, name, REPO_READ))
        search_begin(req, wanted);
}

void nexus_assets_list(struct http_request *req)
{
    list_begin(req, ASSETS);
}

void nexus_components_list(struct http_request *req)
{
    list_begin(req, COMPONENTS);
}

void nexus_search(struct http_request *req)
{
    search_begin(req, COMPONENTS);
}

void nexus_search_assets(struct http_request *req)
{
    search_begin(req, ASSETS);
}

void nexus_search_download(struct http_request *req)
{
    search_begin(req, DOWNLOAD);
}
