/* SPDX-License-Identifier: Apache-2.0 */
/* GET /repositories/NAME/packages, on the thread pool. A group lists the packages of all its members; any
 * other repository is its own only member. listing_run fills `rows` in one of three ways:
 *
 *   - page_by_name_read, for ascending names without an offset: reads a page of each member, and sorts
 *     them. It can take several steps of the search job.
 *   - page_by_index_read, for the sizes or dates of one member: follows an index.
 *   - page_in_order_read, for everything else: ranks all packages first.
 *
 * It then merges the rows of each package into one item. *Twins* are rows in which other members store the
 * package under another spelling. A ranked package is *settled* once its totals count only the members
 * that the caller sees it in. */
#include <stdlib.h>
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/artifacts/package_contents.h"
#include "api/artifacts/package_order.h"
#include "api/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/package_usage.h"
#include "pantera/meta/policy/advisory_rule.h"
#include "pantera/meta/policy/file_name.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/image_type.h"
#include "pantera/meta/search/summary.h"
#include "pantera/registry/document.h"
#include "pantera/registry/offer.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/search_job.h"

enum { LIST_MAX = 1000, STEP_MAX = 20000 }; /* packages of a page, and those that one step reads */
enum { SORTED_MAX = 200000 };

struct member_row {
    int64_t member_id;
    struct package_row row;
};

struct package_listing {
    struct arena *arena;
    struct meta_reader *reader;
    struct offers *offers;
    struct findings_cache *findings;
    const struct reach *reach;
    const char *type, *prefix, *part, *after; /* names must start with `prefix` and contain `part` */
    int64_t *members;
    /* These four belong to the package that is being merged. */
    int64_t latest_member, size;
    const char *description;
    struct block_tally blocks;
    struct member_row *rows;
    struct package_order order;
    unsigned member_count, count, limit, offset;
    struct name_scan { /* where the next step of a list by name continues */
        unsigned member, found;
        const char *after; /* NULL: at the start of the page */
    } scan;
    json_t *items;
    bool more;
};

bool package_row_is_later(const struct meta_format *rules, const struct package_row *a,
                          const struct package_row *b)
{
    if (!*a->latest || !*b->latest)
        return *a->latest;
    if (rules->version_compare)
        return version_latest_compare(rules, a->latest, b->latest) > 0;
    bool a_is_default = strcmp(a->latest, "latest") == 0, b_is_default = strcmp(b->latest, "latest") == 0;
    return a_is_default == b_is_default ? a->updated_ms > b->updated_ms : a_is_default;
}

static bool row_is_shown(const struct package_listing *l, const struct member_row *m)
{
    const struct artifact_label file = { .path = m->row.path, .name = m->row.name };

    return package_name_contains(file.name, l->part) && reach_has(l->reach, file.path, file.name) &&
           offers_name(l->offers, l->reader, m->member_id, &file);
}

/* The rows of other members that store a package under another spelling. */
struct twins {
    const struct package_listing *listing;
    const struct member_row *of;
    struct member_row *list;
    unsigned count;
};

static void on_twin(const struct package_stored *stored, void *arg)
{
    struct twins *t = arg;
    const struct package_listing *l = t->listing;

    if (stored->repo_id == t->of->member_id || strcmp(stored->name, t->of->row.name) == 0 ||
        strncmp(stored->name, l->prefix, strlen(l->prefix)) != 0)
        return;
    for (unsigned i = 0; i < t->count; i++)
        if (t->list[i].member_id == stored->repo_id && strcmp(t->list[i].row.name, stored->name) == 0)
            return;
    t->list = arena_grow(l->arena, t->list, t->count, sizeof *t->list);
    t->list[t->count++] =
        (struct member_row){ stored->repo_id, { .name = arena_strdup(l->arena, stored->name) } };
}

static void row_add(struct package_listing *l, const struct member_row *m)
{
    l->rows = arena_grow(l->arena, l->rows, l->count, sizeof *l->rows);
    l->rows[l->count++] = *m;
}

/* A package is listed under its first spelling in byte order, so that it is on one page only. */
static struct twins twins_find(const struct package_listing *l, const struct member_row *of)
{
    struct twins t = { .listing = l, .of = of };
    unsigned kept = 0;

    if (l->member_count > 1 && !type_names_paths(l->type)) /* a path has only one spelling */
        package_find_respelled(l->reader, l->arena, l->type, of->row.name, on_twin, &t);
    for (unsigned i = 0; i < t.count; i++) {
        struct member_row m = t.list[i];
        if (package_list(l->reader, l->arena, m.member_id, m.row.name, NULL, 1, &m.row) &&
            row_is_shown(l, &m))
            t.list[kept++] = m;
    }
    t.count = kept;
    return t;
}

static bool is_first_spelling(const struct package_listing *l, const struct member_row *m)
{
    struct twins t = twins_find(l, m);

    for (unsigned i = 0; i < t.count; i++)
        if (strcmp(t.list[i].row.name, m->row.name) < 0)
            return false;
    return true;
}

/* Maven's "com.acme:lib" can be stored as "com.acme.lib". */
static const char *member_prefix(const struct package_listing *l, int64_t member_id)
{
    struct package_row row;

    if (!type_rules(l->type)->has_namesakes ||
        package_list(l->reader, l->arena, member_id, l->prefix, NULL, 1, &row))
        return l->prefix;
    return package_key(l->arena, l->type, l->prefix);
}

/* Replaces the row by the member's next one. The prefix "app" also finds the file "nightly/app.zip". */
static bool row_advance(const struct package_listing *l, const char *prefix, struct member_row *m)
{
    bool may_be_file_name = type_names_paths(l->type) && *prefix && !strchr(prefix, '/');

    if (!may_be_file_name && !*l->part)
        return package_list(l->reader, l->arena, m->member_id, prefix, m->row.name, 1, &m->row);
    const char *name = m->row.name;
    while ((name = package_name_next(l->reader, l->arena, m->member_id, prefix, l->part, name)))
        if (package_list(l->reader, l->arena, m->member_id, name, NULL, 1, &m->row) &&
            strcmp(m->row.name, name) == 0)
            return true; /* An image of which only layers are stored is counted, but not listed. */
    return false;
}

static void row_add_copy(struct package_listing *l, struct member_row m)
{
    m.row.name = arena_strdup(l->arena, m.row.name);
    m.row.latest = arena_strdup(l->arena, m.row.latest);
    m.row.path = arena_strdup_or_null(l->arena, m.row.path);
    row_add(l, &m);
}

/* One row more than the page has tells whether there is another page. The caller may see few of a member's
 * packages, so this can take several steps. Returns false if the member needs another one. */
static bool member_read(struct package_listing *l, int64_t member_id)
{
    struct member_row m = { member_id, { .name = l->scan.after ? l->scan.after : l->after } };
    const char *prefix = member_prefix(l, member_id);
    struct package_listing step = *l; /* with an arena of its own, for the rows that are left out */
    struct arena scratch;
    bool is_done = false;

    arena_init(&scratch);
    step.arena = &scratch;
    for (unsigned read = 0; read < STEP_MAX && !is_done; read++) {
        is_done = !row_advance(&step, prefix, &m);
        if (!is_done && row_is_shown(&step, &m) && is_first_spelling(&step, &m)) {
            row_add_copy(l, m);
            is_done = ++l->scan.found > l->limit;
        }
    }
    if (!is_done)
        l->scan.after = arena_strdup(l->arena, m.row.name);
    arena_release(&scratch);
    return is_done;
}

static int rows_compare(const void *a, const void *b)
{
    return strcmp(((const struct member_row *)a)->row.name, ((const struct member_row *)b)->row.name);
}

/* Returns false if it needs another step. */
static bool page_by_name_read(struct package_listing *l)
{
    while (l->scan.member < l->member_count) {
        if (!member_read(l, l->members[l->scan.member]))
            return false;
        l->scan = (struct name_scan){ .member = l->scan.member + 1 };
    }
    if (l->count)
        qsort(l->rows, l->count, sizeof *l->rows, rows_compare);
    return true;
}

/* --- the other orders --- */

struct holding { /* a package in one member */
    int64_t member_id, value;
    const char *name;
    const struct holding *next;
};

/* Finding out whether a package is shown costs more than ranking it, so that waits until it matters. Until
 * then, its totals include members that the group may hide. */
struct ranking {
    struct package_listing *listing;
    int64_t member_id; /* the one that is being read */
    struct ranked {
        struct package_totals totals;
        const struct holding *holdings; /* after ranked_settle: the one with its first spelling, or NULL */
    } * list;
    size_t count;
    json_t *positions; /* in `list`, by the key of the package */
    unsigned shown_count;
};

static bool name_is_shown(const struct package_listing *l, int64_t member_id, const char *name)
{
    struct member_row m = { .member_id = member_id };

    return package_name_contains(name, l->part) &&
           package_get(l->reader, l->arena, member_id, name, &m.row) && row_is_shown(l, &m);
}

/* Takes the packages in their final order. Returns false once the page has one row more than it needs. */
static bool page_offer(const char *name, int64_t value, void *ranking)
{
    struct ranking *all = ranking;
    struct package_listing *l = all->listing;

    if (!name_is_shown(l, all->member_id, name) || all->shown_count++ < l->offset)
        return true;
    for (unsigned i = 0; i < l->member_count; i++) {
        struct member_row m = { .member_id = l->members[i] };
        bool is_shown = m.member_id == all->member_id || name_is_shown(l, m.member_id, name);
        if (is_shown && package_list(l->reader, l->arena, m.member_id, name, NULL, 1, &m.row) &&
            strcmp(m.row.name, name) == 0)
            row_add(l, &m);
    }
    return all->shown_count <= l->offset + l->limit;
}

/* Leaves out the hidden members of a package that several have. This can only lower its totals. */
static void ranked_settle(const struct package_listing *l, struct ranked *package)
{
    const struct holding *first = NULL;

    if (!package->holdings->next)
        return;
    package->totals.value = 0;
    for (const struct holding *h = package->holdings; h; h = h->next) {
        if (!name_is_shown(l, h->member_id, h->name))
            continue;
        package_totals_add(&package->totals, &l->order, h->value);
        if (!first || strcmp(h->name, first->name) < 0)
            first = h;
    }
    package->holdings = first;
}

static bool ranking_add(const char *name, int64_t value, void *ranking)
{
    struct ranking *all = ranking;
    const struct package_listing *l = all->listing;

    if (!package_name_contains(name, l->part))
        return true;
    struct holding *holding = arena_alloc(l->arena, sizeof *holding);
    *holding = (struct holding){ all->member_id, value, arena_strdup(l->arena, name), NULL };
    const char *key = l->member_count > 1 ? package_key(l->arena, l->type, holding->name) : holding->name;
    const json_t *known = json_object_get(all->positions, key);
    size_t position = known ? (size_t)json_integer_value(known) : all->count;
    if (!known) {
        all->list = arena_grow(l->arena, all->list, all->count, sizeof *all->list);
        all->list[all->count++] = (struct ranked){ .totals.key = key };
        if (all->member_id != l->members[l->member_count - 1]) /* only later members look it up */
            json_object_set_new_nocheck(all->positions, key, json_integer((json_int_t)position));
    }
    struct ranked *package = &all->list[position];
    holding->next = package->holdings;
    package->holdings = holding;
    package_totals_add(&package->totals, &l->order, value);
    return all->count <= SORTED_MAX;
}

static int ranked_compare(const void *a, const void *b, void *order)
{
    return package_order_compare(order, &((const struct ranked *)a)->totals,
                                 &((const struct ranked *)b)->totals);
}

/* Settles packages of the sorted list until none of the rest can come before the one at `at`. Returns how
 * many are settled. In ascending order, any of them could move to the front. */
static size_t ranking_settle(struct ranking *all, size_t at, size_t settled)
{
    struct package_listing *l = all->listing;

    while (settled < all->count && ranked_compare(&all->list[at], &all->list[settled], &l->order) >= 0) {
        size_t end = l->order.descending ? settled + settled / 2 + l->limit : all->count;
        for (; settled < end && settled < all->count; settled++)
            ranked_settle(l, &all->list[settled]);
        qsort_r(all->list + at, settled - at, sizeof *all->list, ranked_compare, &l->order);
    }
    return settled;
}

static enum package_walk walk_for(const struct package_order *order)
{
    if (order->by == PACKAGES_BY_UPDATED)
        return order->descending ? WALK_NEWEST_FIRST : WALK_OLDEST_FIRST;
    return order->descending ? WALK_LARGEST_FIRST : WALK_SMALLEST_FIRST;
}

static enum err page_in_order_read(struct package_listing *l, struct why *why)
{
    struct ranking all = { .listing = l, .positions = json_in(l->arena, json_object()) };
    enum package_walk walk = walk_for(&l->order);

    for (unsigned i = 0; i < l->member_count; i++) {
        all.member_id = l->members[i];
        packages_walk(l->reader, all.member_id, member_prefix(l, all.member_id), walk, ranking_add, &all);
    }
    if (all.count > SORTED_MAX)
        return fail_input(why, "sort", "Cannot sort more than %d packages. Filter them by a prefix.",
                          SORTED_MAX);
    if (all.count)
        qsort_r(all.list, all.count, sizeof *all.list, ranked_compare, &l->order);
    for (size_t at = 0, settled = 0; at < all.count; at++) {
        settled = ranking_settle(&all, at, settled);
        const struct holding *first = all.list[at].holdings;
        if (!first)
            continue;
        all.member_id = first->member_id;
        if (!page_offer(first->name, first->value, &all))
            break;
    }
    return OK;
}

static void page_by_index_read(struct package_listing *l, int64_t member_id)
{
    struct ranking all = { .listing = l, .member_id = member_id };

    packages_walk(l->reader, member_id, member_prefix(l, member_id), walk_for(&l->order), page_offer, &all);
}

/* --- the page --- */

static void row_merge(struct package_listing *l, struct package_row *all, struct member_row m)
{
    const char *description = summary_get(l->reader, l->arena, m.member_id, m.row.name).description;

    m.row.latest = offers_package_check(l->offers, l->reader, m.member_id, &m.row, &l->blocks);
    if (package_row_is_later(type_rules(l->type), &m.row, all)) {
        all->latest = m.row.latest;
        l->latest_member = m.member_id;
    }
    if (description && (!l->description || l->latest_member == m.member_id))
        l->description = description;
    l->size += package_size(l->reader, m.member_id, m.row.name);
    if (m.row.updated_ms > all->updated_ms)
        all->updated_ms = m.row.updated_ms;
}

static void findings_add(const struct package_listing *l, const struct package_row *row, json_t *item)
{
    struct arena *a = l->arena;
    const struct row_contents contents = { l->reader, l->findings, l->reach,   l->latest_member,
                                           l->type,   row->name,   row->latest };

    if (type_has_images(l->type))
        json_object_set_new(
            item, "kind",
            json_string(manifest_facts_get(l->reader, a, l->latest_member, row->name, row->latest).kind));
    if (type_has_images(l->type) || !offers_from_proxy(l->offers, l->reader, l->latest_member)) {
        package_row_contents_add(&contents, item);
        return;
    }
    if (!*row->latest)
        return;
    const char *type = arena_printf(a, "%s-proxy", type_family(a, l->type));
    struct findings found =
        findings_of_version(l->reader, a, type, package_key(a, type, row->name), row->latest);
    for (unsigned i = 0; i < found.count; i++)
        if (finding_applies(l->reader, &found.items[i], l->latest_member, type))
            finding_summarize(a, &found.items[i], row->latest, item);
}

static void listing_run(struct search_job *j, struct meta_reader *r)
{
    struct package_listing *l = j->arg;
    unsigned at = 0;
    char time[32];

    sql_snapshot_begin(r);
    l->reader = r;
    l->findings = findings_cache_new(r, l->arena);
    if (l->order.by == PACKAGES_BY_NAME && !l->order.descending && !l->offset)
        j->has_next_step = !page_by_name_read(l);
    else if (l->order.by != PACKAGES_BY_NAME && l->member_count == 1)
        page_by_index_read(l, l->members[0]);
    else
        j->err = page_in_order_read(l, &j->why);
    while (!j->has_next_step && at < l->count && json_array_size(l->items) < l->limit) {
        struct twins twins = twins_find(l, &l->rows[at]);
        struct package_row all = l->rows[at].row;
        all.latest = "";
        l->latest_member = l->rows[at].member_id;
        l->size = 0;
        l->blocks = (struct block_tally){ 0 };
        l->description = NULL;
        while (at < l->count && strcmp(l->rows[at].row.name, all.name) == 0)
            row_merge(l, &all, l->rows[at++]);
        for (unsigned i = 0; i < twins.count; i++)
            row_merge(l, &all, twins.list[i]);
        json_array_append_new(
            l->items, json_pack("{s:s, s:s, s:s*, s:s, s:I, s:s*, s:s*}", "name", all.name, "title",
                                package_title(l->arena, l->type, all.name, all.path), "latest",
                                *all.latest ? all.latest : NULL, "updated",
                                clock_rfc3339(all.updated_ms, time), "size", (json_int_t)l->size,
                                "description", l->description, "blocked", block_tally_word(l->blocks)));
        findings_add(l, &all, json_array_get(l->items, json_array_size(l->items) - 1));
    }
    l->more = at < l->count;
    sql_snapshot_end(r);
}

static void listing_done(struct search_job *j)
{
    const struct package_listing *l = j->arg;

    reply_json(j->req, 200,
               json_pack("{s:O, s:b, s:s}", "items", l->items, "hasMore", l->more, "type", l->type));
}

void packages_list(struct http_request *req)
{
    const struct repo *repo = artifacts_part(req, REPO_READ);
    struct search_job *j = repo ? search_job_new(req, (const char *const[]){ NULL }) : NULL;

    if (!j)
        return;
    struct arena *a = &j->arena;
    const struct group *group = registry_group(repo);
    const char *prefix = query_get(a, req->query, "prefix"), *after = query_get(a, req->query, "after");
    const char *size = query_get(a, req->query, "limit"), *part = query_get(a, req->query, "q");
    long limit = size ? strtol(size, NULL, 10) : 0;
    struct package_listing *l = j->arg = arena_alloc(a, sizeof *l);
    *l = (struct package_listing){
        .arena = a,
        .offers = offers_new(a, repo->name),
        .reach = reach_copy(a, req->reach),
        .type = arena_strdup(a, repo->type),
        .prefix = prefix ? prefix : "",
        .part = part ? part : "",
        .after = after && *after ? after : NULL,
        .members = arena_alloc(a, (group->member_count + 1) * sizeof *l->members),
        .limit = limit < 1 || limit > LIST_MAX ? LIST_MAX / 10 : (unsigned)limit,
        .offset = query_number(a, req->query, "offset", 0, SORTED_MAX),
        .order = package_order_read(req, PACKAGES_BY_NAME),
        .items = json_in(a, json_array()),
    };
    for (; l->member_count < group->member_count; l->member_count++)
        l->members[l->member_count] = group->members[l->member_count].id;
    search_job_start(j, req, listing_run, listing_done);
}
