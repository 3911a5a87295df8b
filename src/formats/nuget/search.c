/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/nuget/search.c: answers a search with the hosted packages first, then those of each upstream.
 *
 *   search the hosted packages → ask the upstreams, as for an index → join, without blocked versions
 *
 * A group does not send a query to upstream if one of its terms is a hosted name, and does not show
 * upstream's packages of such names. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/registry/admit.h"
#include "pantera/registry/denied.h"
#include "src/formats/nuget/nuget.h"

enum { UPSTREAM_MAX = 1000, UPSTREAM_SPARE = 20 }; /* results; spare ones replace those that are left out */

typedef void source_done_cb(enum err e, const struct why *why, const char *data, size_t size, void *arg);

/* --- the source of a hosted member: a JSON object with the ids of its packages as keys --- */

struct ids {
    json_t *all;
    source_done_cb *done;
    void *arg;
};

static void on_entries(const struct repo *repo, const struct registry_entry *entries, unsigned count,
                       struct arena *a, void *arg)
{
    struct ids *ids = arg;

    (void)repo;
    for (unsigned i = 0; i < count; i++)
        json_object_set_new(ids->all, text_without_suffix(a, entries[i].name, ".json"), json_true());
}

static void on_listed(const struct repo *repo, enum err e, void *arg)
{
    struct ids *ids = arg;
    struct arena a;

    arena_init(&a);
    const char *text = json_text(&a, ids->all);
    ids->done(repo && e == ERR_NOT_FOUND ? OK : e, NULL, text, strlen(text), ids->arg);
    arena_release(&a);
    free(ids);
}

static void ids_source(struct worker *w, const struct repo *repo, const char *path, const char *package,
                       source_done_cb *done, void *arg)
{
    struct ids *ids = calloc(1, sizeof *ids);

    (void)path, (void)package;
    check(ids != NULL);
    *ids = (struct ids){ json_object(), done, arg };
    registry_list_all(w, repo, ".packages", on_entries, on_listed, ids);
}

/* --- merging the members' results --- */

struct search_merge {
    const struct document_request *request;
    struct nuget_query query;
    const char *rules; /* registry_name_rules */
    json_t *hosted;    /* id → number of the first source that has it */
    json_t *seen;      /* ids from upstreams */
    json_t *page;
    json_int_t total;
    json_int_t skip; /* results of upstreams that come before the page */
};

/* Keeps the versions that the member `s` serves, and gives them our URLs. False: no version is left. */
static bool result_filter(struct search_merge *j, const struct document_source *s, const char *id,
                          json_t *result)
{
    struct arena *a = j->request->arena;
    const struct admission to = { .name_rules = j->rules, .hosted = j->hosted };
    const char *base = arena_printf(a, "%s/registrations/%s", j->request->base, id);
    const char *shown = nuget_text(result, "version"), *newest = NULL;
    json_t *listed = json_object_get(result, "versions"), *kept = json_in(a, json_array()), *item;
    size_t i;

    if (!json_array_size(listed))
        listed = json_in(a, json_pack("[{s:s, s:i}]", "version", shown, "downloads", 0));
    json_array_foreach (listed, i, item) {
        const char *version = nuget_text(item, "version");
        const char *key =
            !budget_spent() && nuget_query_allows(&j->query, version) ? nuget_version_key(a, version) : NULL;
        if (!key || !index_admit(&to, s, &(struct index_entry){ .package = id, .version = key }).allowed)
            continue;
        json_object_set_new(item, "@id", json_sprintf("%s/%s.json", base, key));
        json_array_append(kept, item);
        if (!newest || nuget_version_compare(key, newest) > 0)
            newest = key;
    }
    if (!newest)
        return false;
    if (!nuget_version_valid(shown) || strcmp(nuget_version_key(a, shown), newest) != 0)
        json_object_set_new(result, "version", json_string(newest));
    json_object_set(result, "versions", kept);
    json_object_set_new(result, "@id", json_sprintf("%s/index.json", base));
    json_object_set_new(result, "registration", json_sprintf("%s/index.json", base));
    return true;
}

static void hosted_add(struct search_merge *j, const struct document_source *sources, const json_t *found)
{
    json_t *result;
    size_t i;

    json_array_foreach (found, i, result) {
        const char *id = text_lower(j->request->arena, nuget_text(result, "id"));
        const json_t *member = json_object_get(j->hosted, id);
        if (member && result_filter(j, &sources[json_integer_value(member)], id, result))
            json_array_append(j->page, result);
        else
            j->total--;
    }
}

static enum err upstream_add(struct search_merge *j, const struct document_source *s, struct why *why)
{
    struct arena *a = j->request->arena;
    const json_t *json = json_in(a, json_read_foreign(s->data, s->size, 0, NULL));
    const json_t *list = json_object_get(json, "data");
    json_int_t unread = json_integer_value(json_object_get(json, "totalHits"));
    json_t *result;
    size_t i;

    if (!json_is_array(list))
        return fail(why, ERR_UPSTREAM, "'%.60s' returned an invalid search result", s->repo);
    if (!s->reach && unread > (json_int_t)json_array_size(list) && unread <= INT32_MAX)
        j->total += unread - (json_int_t)json_array_size(list);
    json_array_foreach (list, i, result) {
        const char *id = text_lower(a, nuget_text(result, "id"));
        if (budget_spent() || !nuget_id_valid(id) || json_object_get(j->seen, id) ||
            !result_filter(j, s, id, result))
            continue;
        json_object_set_new(j->seen, id, json_true());
        j->total++;
        if (j->skip-- <= 0 && json_array_size(j->page) < j->query.take)
            json_array_append(j->page, result);
    }
    return OK;
}

static void ids_add(struct search_merge *j, const struct document_source *s, unsigned number)
{
    json_t *ids = json_in(j->request->arena, json_read(s->data, s->size, 0, NULL)), *unused;
    const char *id;

    json_object_foreach (ids, id, unused)
        if (!json_object_get(j->hosted, id))
            json_object_set_new(j->hosted, id, json_integer(number));
}

/* The variant has three lines: the client's query, registry_name_rules, and the hosted results. */
static enum err search_compose(const struct document_request *q, const struct document_source *sources,
                               unsigned count, struct buf *ret, struct document_answer *answer,
                               struct why *why)
{
    struct arena *a = q->arena;
    char *lines = arena_strdup(a, q->variant);
    struct search_merge j = { .request = q,
                              .query = nuget_query_read(a, strsep(&lines, "\n")),
                              .hosted = json_in(a, json_object()),
                              .seen = json_in(a, json_object()),
                              .page = json_in(a, json_array()) };

    j.rules = strsep(&lines, "\n");
    budget_add_input(strlen(lines));
    const json_t *hosted = json_in(a, json_read(lines, strlen(lines), 0, NULL));
    j.total = json_integer_value(json_object_get(hosted, "totalHits"));
    j.skip = j.query.skip - j.total;
    for (unsigned i = 0; i < count; i++)
        if (!sources[i].proxied)
            ids_add(&j, &sources[i], i);
    hosted_add(&j, sources, json_object_get(hosted, "data"));
    for (unsigned i = 0; i < count; i++)
        if (sources[i].proxied && upstream_add(&j, &sources[i], why))
            return ERR_UPSTREAM;
    return document_json(json_pack("{s:I, s:O}", "totalHits", j.total, "data", j.page), ret, answer);
}

static const struct document_kind search_kind = { .name = "nuget-search",
                                                  .limit = MIB(32),
                                                  .catalog = true,
                                                  .audience = DOCUMENT_FILTERED,
                                                  .source = ids_source,
                                                  .compose = search_compose };

/* --- the request --- */

static const char *search_find(const struct document_source *root, const struct document *d, struct arena *a)
{
    static const char *const types[] = { "SearchQueryService/3.5.0", "SearchQueryService",
                                         "SearchQueryService/3.0.0-rc", "SearchQueryService/3.0.0-beta",
                                         NULL };
    const char *url = nuget_resource(root, types, a);

    return url ? arena_printf(a, "%s%c%s", url, strchr(url, '?') ? '&' : '?', d->url_path) : NULL;
}

/* Each upstream is asked from its first result on, because the page depends on all members. */
static const char *upstream_query(struct arena *a, const struct nuget_query *q)
{
    unsigned take = q->skip + q->take + UPSTREAM_SPARE;

    return arena_printf(a, "q=%s&skip=0&take=%u&prerelease=%s%s%s%s", percent_encode(a, q->text, false),
                        take < UPSTREAM_MAX ? take : UPSTREAM_MAX, q->prerelease ? "true" : "false",
                        q->semver2 ? "&semVerLevel=2.0.0" : "", *q->type ? "&packageType=" : "",
                        percent_encode(a, q->type, false));
}

/* Returns a word of the query that some upstream must not learn, or NULL. Only one word can choose the
 * members, so a query with several such words is reduced to the first. */
static const char *private_word(struct http_request *req, const struct repo *repo, struct nuget_query *q)
{
    char *rest = text_lower(&req->arena, q->text);
    const char *first = NULL;

    for (const char *word; (word = strsep(&rest, " \t:\",;*"));) {
        if (!*word || registry_may_reveal_name(worker_of(req)->registry, &req->arena, repo, word, NULL))
            continue;
        if (first)
            q->text = first;
        else
            first = word;
    }
    return first;
}

/* A proxy whose upstream has no search finds nothing. */
static void search_fail(struct http_request *req, enum err e, const struct why *why)
{
    if (e == ERR_NOT_FOUND)
        reply_json(req, 200, json_pack("{s:i, s:[]}", "totalHits", 0, "data"));
    else
        reply_fail(req, e, why);
}

static void on_hosted(struct http_request *req, json_t *found, int64_t total)
{
    static const struct document_link link = { &nuget_upstream_service, search_find };
    struct arena *a = &req->arena;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, req->context);
    struct nuget_query q = nuget_query_read(a, req->query);
    unsigned char digest[32];
    char hex[65];

    if (!repo) {
        reply_fail(req, ERR_NOT_FOUND, NULL);
        return;
    }
    const char *word = private_word(req, repo, &q);
    const char *query = upstream_query(a, &q);
    const char *rules = registry_name_rules(worker_of(req)->registry, a, repo);
    const char *hosted = json_text(a, json_pack("{s:I, s:O}", "totalHits", (json_int_t)total, "data", found));
    sha256(query, strlen(query), digest);
    hex_encode(digest, sizeof digest, hex);
    struct document d = { .kind = &search_kind,
                          .path = arena_printf(a, CACHED_SEARCHES "%s.json", hex),
                          .package = word,
                          .url_path = query,
                          .link = &link,
                          .variant = arena_printf(a, "%s\n%s\n%s", req->query, rules, hosted) };
    registry_document(req, repo, &d, search_fail);
}

enum { QUERY_LIMIT = 1024 };

void nuget_search(struct http_request *req, const struct repo *repo)
{
    struct arena *a = &req->arena;
    struct nuget_query q = nuget_query_read(a, req->query);
    struct repo_ref ref = repo_ref_of(repo);
    const char *words[NUGET_TERMS + 1] = { NULL };
    unsigned count = 0;

    if (strlen(q.text) > QUERY_LIMIT) {
        reply_fail_text(req, ERR_BAD_REQUEST, "'q' cannot be longer than %d bytes", QUERY_LIMIT);
        return;
    }
    req->context = arena_memdup(a, &ref, sizeof ref);
    if (!*registry_members(worker_of(req)->registry, a, repo, REPO_LOCAL)) {
        on_hosted(req, json_in(a, json_array()), 0);
        return;
    }
    for (unsigned i = 0; i < q.term_count; i++)
        if (strcmp(*q.terms[i].members, "id") == 0)
            words[count++] = q.terms[i].text;
    package_search(req, repo,
                   &(struct package_search){ .words = words,
                                             .offset = q.skip,
                                             .limit = q.take,
                                             .match = nuget_match,
                                             .query = req->query,
                                             .answer = on_hosted });
}
