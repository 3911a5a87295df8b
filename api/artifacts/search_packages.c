/* SPDX-License-Identifier: Apache-2.0 */
/* /api/v1/search/packages: the search of search.c with one result for each package. The index has files, so
 * the best matches are grouped by format and name, on the thread pool.
 *
 * packages_find runs the search, groups its hits (hit_add), sorts the packages (found_sort), and describes
 * those on the requested page (found_describe). packages_found then replies, on the loop. */
#include <stdlib.h>
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/artifacts/package_order.h"
#include "api/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/format/view.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/artifacts/package_usage.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/image_type.h"
#include "pantera/meta/search/summary.h"
#include "pantera/registry/offer.h"
#include "pantera/registry/search_job.h"

enum { FILES_GROUPED = 5000 };

struct place { /* a repository that has the package */
    const struct search_repo *repo;
    const struct search_hit *hit; /* its best match */
    const char *name;             /* in the repository's package list */
    bool repeats;                 /* an earlier place is a member that is shown as the same group */
};

struct found {
    struct package_totals totals; /* only if the results are sorted by them */
    struct place *places;
    unsigned place_count;
    size_t position;     /* in the order of the search */
    unsigned closeness;  /* of its name to the query */
    const char *format;  /* of the first place */
    const char *version; /* the one that the query names, or NULL */
};

struct grouping {
    struct page page;
    struct package_order order;
    struct found *list;
    size_t count;
    struct offers **offers; /* for each of the job's repositories, once it is needed */
    json_t *items, *repo_counts, *type_counts;
};

static void count_add(json_t *counts, const char *key)
{
    json_object_set_new(counts, key, json_integer(json_integer_value(json_object_get(counts, key)) + 1));
}

/* The package with exactly the name in the query comes first, then those whose names begin with it. */
static unsigned name_closeness(const char *key, const char *wanted)
{
    if (strcmp(key, wanted) == 0)
        return 2;
    return strncmp(key, wanted, strlen(wanted)) == 0 ? 1 : 0;
}

static struct found found_new(struct search_job *j, const struct search_repo *repo, const char *key)
{
    const struct grouping *g = j->arg;
    struct arena *a = &j->arena;
    struct written asked = package_split(a, repo->type, g->page.q);
    const char *wanted = package_key(a, repo->type, asked.name);

    return (struct found){
        .position = g->count,
        .closeness = name_closeness(key, wanted),
        .format = arena_strndup(a, repo->type, type_format_length(repo->type)),
        .version = asked.versions ? version_single(a, format_rules(repo->type), asked.versions) : NULL,
    };
}

static void hit_add(struct search_job *j, struct meta_reader *r, json_t *positions,
                    const struct search_hit *hit)
{
    struct grouping *g = j->arg;
    struct arena *a = &j->arena;
    const struct search_repo *repo = search_repo_of(j, r, hit);

    if (!repo || !hit->name || !format_rules(repo->type))
        return;
    const char *name = package_listed_name(repo->type, hit->path, hit->name, hit->version);
    const char *key = package_key(a, repo->type, name);
    const char *id = arena_printf(a, "%s %s", type_family(a, repo->type), key);
    if (!json_object_get(positions, id)) {
        json_object_set_new(positions, id, json_integer((json_int_t)g->count));
        g->list[g->count] = found_new(j, repo, package_key(a, repo->type, hit->name));
        g->list[g->count].totals.key = key;
        count_add(g->type_counts, g->list[g->count++].format);
    }
    struct found *f = &g->list[json_integer_value(json_object_get(positions, id))];
    bool repeats = false;
    for (unsigned i = 0; i < f->place_count; i++) {
        if (f->places[i].repo == repo)
            return;
        repeats = repeats || strcmp(f->places[i].repo->name, repo->name) == 0;
    }
    f->places = arena_grow(a, f->places, f->place_count, sizeof *f->places);
    f->places[f->place_count++] = (struct place){ repo, hit, name, repeats };
    if (!repeats)
        count_add(g->repo_counts, repo->name);
}

static int closest_first(const void *left, const void *right)
{
    const struct found *a = left, *b = right;

    if (a->closeness != b->closeness)
        return a->closeness < b->closeness ? 1 : -1;
    return a->position < b->position ? -1 : 1;
}

static int in_order(const void *left, const void *right, void *order)
{
    const struct found *a = left, *b = right;
    int result = package_order_compare(order, &a->totals, &b->totals);

    return result ? result : closest_first(left, right);
}

static void found_sort(struct search_job *j, struct meta_reader *r)
{
    struct grouping *g = j->arg;

    if (g->order.by == PACKAGES_UNSORTED) {
        qsort(g->list, g->count, sizeof *g->list, closest_first);
        return;
    }
    for (struct found *f = g->list; f < g->list + g->count; f++) {
        for (const struct place *p = f->places; p < f->places + f->place_count; p++) {
            struct package_row row = { 0 };
            if (g->order.by == PACKAGES_BY_SIZE)
                package_totals_add(&f->totals, &g->order, package_size(r, p->repo->id, p->name));
            else if (package_get(r, &j->arena, p->repo->id, p->name, &row))
                package_totals_add(&f->totals, &g->order, row.updated_ms);
        }
    }
    qsort_r(g->list, g->count, sizeof *g->list, in_order, &g->order);
}

/* The latest version is that of the whole package, also if only older versions match. */
static json_t *found_describe(struct search_job *j, struct meta_reader *r, const struct found *f)
{
    const struct grouping *g = j->arg;
    struct arena *a = &j->arena;
    const struct place *best = NULL;
    struct package_row latest = { 0 }, row;
    json_t *repositories = json_array();
    struct block_tally blocks = { 0 };
    int64_t size = 0, updated_ms = 0;
    char time[32];

    for (const struct place *p = f->places; p < f->places + f->place_count; p++) {
        const struct meta_format *rules = format_rules(p->repo->type);
        if (!package_list(r, a, p->repo->id, p->name, NULL, 1, &row) || strcmp(row.name, p->name) != 0)
            row = (struct package_row){ p->name, "", p->hit->created_ms, p->hit->path };
        struct offers **of_repo = &g->offers[p->repo - j->repos];
        if (!*of_repo)
            *of_repo = offers_new(a, p->repo->name);
        row.latest = offers_package_check(*of_repo, r, p->repo->id, &row, &blocks);
        size += package_size(r, p->repo->id, row.name);
        if (row.updated_ms > updated_ms)
            updated_ms = row.updated_ms;
        if (!p->repeats)
            json_array_append_new(repositories, json_string(p->repo->name));
        if (!best || package_row_is_later(rules, &row, &latest)) {
            best = p;
            latest = row;
        }
    }
    check(best != NULL);
    bool is_named = f->version && best->hit->version &&
                    version_is(format_rules(best->repo->type), best->hit->version, f->version);
    const char *kind = NULL;
    if (type_has_images(best->repo->type))
        kind = manifest_facts_get(r, a, best->repo->id, latest.name,
                                  is_named ? best->hit->version : latest.latest)
                   .kind;
    return json_pack("{s:s*, s:s, s:s, s:s, s:o, s:s*, s:s*, s:s, s:I, s:s*, s:s*}", "kind", kind, "name",
                     package_title(a, best->repo->type, latest.name, latest.path), "format", f->format,
                     "repository", best->repo->name, "repositories", repositories, "latest",
                     *latest.latest ? latest.latest : NULL, "version", is_named ? best->hit->version : NULL,
                     "updated", clock_rfc3339(updated_ms, time), "size", (json_int_t)size, "description",
                     summary_get(r, a, best->repo->id, latest.name).description, "blocked",
                     block_tally_word(blocks));
}

static void packages_find(struct search_job *j, struct meta_reader *r)
{
    struct grouping *g = j->arg;
    json_t *positions = json_in(&j->arena, json_object());

    if ((j->err = search_run(r, &j->arena, &j->query, &j->result, &j->why)))
        return;
    g->list = arena_alloc(&j->arena, (j->result.count + 1) * sizeof *g->list);
    for (unsigned i = 0; i < j->result.count; i++)
        hit_add(j, r, positions, &j->result.hits[i]);
    found_sort(j, r);
    size_t first = (size_t)(g->page.page * g->page.size);
    for (size_t i = first; i < g->count && i < first + (size_t)g->page.size; i++)
        json_array_append_new(g->items, found_describe(j, r, &g->list[i]));
}

static void packages_found(struct search_job *j)
{
    const struct grouping *g = j->arg;
    json_t *body = api_page_json(&g->page, json_incref(g->items), (int64_t)g->count);
    bool is_last_page = !json_flag_at(body, "hasMore");

    if (is_last_page && j->result.more)
        api_incomplete(j->req, "it covers only the %d best-matching files; add words to narrow the search",
                       FILES_GROUPED);
    else if (is_last_page && j->result.has_unread_texts)
        api_incomplete(j->req, SEARCH_UNREAD_TEXTS, SEARCH_COUNTED);
    json_object_set_new(body, "total_exact", json_boolean(!j->result.more && !j->result.has_unread_texts));
    json_object_set(body, "repo_counts", g->repo_counts);
    json_object_set(body, "type_counts", g->type_counts);
    reply_json(j->req, 200, body);
}

void search_packages_get(struct http_request *req)
{
    struct search_job *j;
    struct page page;

    api_page(req, 20, &page);
    if (!page.q || !*page.q) {
        reply_fail_missing(req, "q", "'q' is required; specify the words to search for");
        return;
    }
    if (!(j = search_job_within_reach(req)))
        return;
    if (search_query_read(req, j, page.q)) {
        reply_fail(req, j->err, &j->why);
        search_job_free(j);
        return;
    }
    struct grouping *g = j->arg = arena_alloc(&j->arena, sizeof *g);
    g->page = page;
    g->order = package_order_read(req, PACKAGES_UNSORTED);
    g->offers = arena_alloc(&j->arena, (j->repo_count + 1) * sizeof(struct offers *));
    g->page.q = arena_strdup(&j->arena, page.q);
    g->items = json_in(&j->arena, json_array());
    g->repo_counts = json_in(&j->arena, json_object());
    g->type_counts = json_in(&j->arena, json_object());
    j->query.limit = FILES_GROUPED;
    j->query.summaries = true;
    search_job_start(j, req, packages_find, packages_found);
}
