/* SPDX-License-Identifier: Apache-2.0 */
/* Shows advisories, their sources, and what they have matched. */
#include <string.h>

#include "api/artifacts/artifacts.h"
#include "api/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/meta/advisories/advisory.h"
#include "pantera/meta/advisories/match.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/policy/block.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/registry/reach.h"

enum { LATEST_RECORDS = 50, MATCH_DAYS = 7 };

static json_t *findings_list(struct arena *a, struct findings all, const char *version)
{
    json_t *items = json_array();

    for (unsigned i = 0; i < all.count; i++)
        json_array_append_new(items, finding_json(a, &all.items[i], version));
    return items;
}

static enum err package_findings(struct http_request *req, const char *text, json_t **ret, struct why *why)
{
    struct meta_reader *r = worker_of(req)->reader;
    struct arena *a = &req->arena;
    struct block_subject s;
    json_t *subject;
    enum err e = format_written_subject(a, NULL, text, &subject, why);

    if (e == OK)
        e = block_subject_read(a, subject, &s, why);
    if (e != OK)
        return e;
    bool is_whole = strcmp(s.versions, "*") == 0;
    const char *version = is_whole ? NULL : version_single(a, package_rules(a, s.kind, s.key), s.versions);
    if (!is_whole && !version)
        return fail_input(why, "package", "'package' can include a single version, but not a range");
    struct findings all = is_whole ? findings_of_package(r, a, s.kind, s.key)
                                   : findings_of_version(r, a, s.kind, s.key, version);
    *ret = json_pack("{s:o, s:b}", "items", findings_list(a, all, version), "has_data",
                     advisories_cover(r, s.kind));
    return OK;
}

void advisories_get(struct http_request *req)
{
    const char *package = json_string_at(req->call->query, "package");
    json_t *answer = NULL;
    struct why why;

    if (!package) {
        struct findings latest = findings_latest(worker_of(req)->reader, &req->arena, LATEST_RECORDS);
        if (advisories_exceed(worker_of(req)->reader, LATEST_RECORDS))
            api_incomplete(req,
                           "it has only the newest %d advisories; specify a package to see all of its own",
                           LATEST_RECORDS);
        reply_json(req, 200,
                   json_pack("{s:o, s:b}", "items", findings_list(&req->arena, latest, NULL), "has_data",
                             latest.count > 0));
        return;
    }
    enum err e = package_findings(req, package, &answer, &why);
    if (e == OK)
        reply_json(req, 200, answer);
    else
        reply_refuse(req, e, &why);
}

void advisories_get_one(struct http_request *req)
{
    struct meta_reader *r = worker_of(req)->reader;
    struct findings all = findings_of_advisory(r, &req->arena, req->params[0]);
    const char *record = advisory_record(r, &req->arena, req->params[0]);
    struct why why;

    if (!record && all.count)
        record = advisory_record(r, &req->arena, all.items[0].id);
    if (record)
        reply_json(req, 200,
                   json_pack("{s:o, s:o?}", "findings", findings_list(&req->arena, all, NULL), "record",
                             json_loads(record, 0, NULL)));
    else
        reply_refuse(
            req, fail(&why, ERR_NOT_FOUND, "the advisory '%.100s' is unknown or withdrawn", req->params[0]),
            &why);
}

/* --- sources --- */

static json_t *source_json(struct meta_reader *r, struct advisory_source s, bool is_followed)
{
    const char *problem = is_followed && *s.problem ? s.problem : NULL;

    return json_pack("{s:s, s:b, s:I, s:o, s:o, s:o, s:s?, s:o}", "name", s.name, "followed", is_followed,
                     "records", (json_int_t)s.records, "newest", api_time(s.newest_ms), "updated",
                     api_time(s.updated_ms), "tried", api_time(s.tried_ms), "problem", problem, "covers",
                     advisory_source_families(r, s.name));
}

void advisory_sources_get(struct http_request *req)
{
    struct meta_reader *r = worker_of(req)->reader;
    const json_t *urls = advisory_sources_followed(r, &req->arena), *url;
    struct advisory_source *all;
    unsigned count = advisory_sources(r, &req->arena, &all);
    json_t *items = json_array();
    size_t i;

    json_array_foreach (urls, i, url)
        json_array_append_new(
            items, source_json(r, advisory_source_get(r, &req->arena, json_string_value(url)), true));
    for (i = 0; i < count; i++)
        if (all[i].records && !json_has_text(urls, all[i].name))
            json_array_append_new(items, source_json(r, all[i], false));
    reply_json(req, 200, json_pack("{s:o}", "items", items));
}

/* --- matches --- */

struct match_page {
    struct http_request *req;
    struct page page;
    json_t *items;
    int64_t total;
};

static bool match_is_visible(struct http_request *req, const struct advisory_match *match)
{
    const struct repo *repo = registry_repo(worker_of(req)->registry, match->repo);
    struct arena a;

    if (!repo)
        return false;
    arena_init(&a);
    const struct reach *reach = reach_of(&a, req->principal, repo->name, repo->type, REPO_READ);
    bool is_visible = !reach || artifacts_reach_has_name(&a, reach, repo, match->name);
    arena_release(&a);
    return is_visible;
}

static void match_list(const struct advisory_match *match, void *arg)
{
    struct match_page *p = arg;

    if (!match_is_visible(p->req, match) || p->total++ / p->page.size != p->page.page)
        return;
    json_t *item = json_pack("{s:I, s:o, s:s, s:s}", "id", (json_int_t)match->id, "time",
                             api_time(match->found_ms), "repository", match->repo, "name", match->name);
    json_object_update_new(item, json_loads(match->data, 0, NULL));
    json_array_append_new(p->items, item);
}

void advisory_matches_get(struct http_request *req)
{
    const json_t *given = json_object_get(req->call->query, "days");
    int64_t days = given ? json_integer_value(given) : MATCH_DAYS;
    struct match_page p = { .req = req, .items = json_array() };

    api_page(req, 20, &p.page);
    bool urgent_first = strcmp(json_get_text(req->call->query, "order"), "urgent") == 0;
    int64_t since_ms = clock_wall_ms() - days * DAY_MS;
    matches_each(worker_of(req)->reader, since_ms, urgent_first, match_list, &p);
    if (matches_are_unlisted(worker_of(req)->reader, since_ms))
        api_incomplete(req,
                       "it covers only the server's newest %d matches; use `pantera affected` for older ones",
                       MATCHES_LISTED);
    reply_json(req, 200, api_page_json(&p.page, p.items, p.total));
}
