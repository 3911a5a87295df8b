/* SPDX-License-Identifier: Apache-2.0 */
/* The query routes of OSV's API, for the ecosystem of one repository. A record is made from a finding, so
 * aliases are one record, blocks have one too, and it names no package that the caller must not see. */
#include <string.h>
#include <strings.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/format.h"
#include "pantera/reply.h"
#include "src/formats/common/audit/audit.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/verbs.h"

#define QUERIES_BYTES_MAX KIB(256)
enum { QUERIES_MAX = 1000 }; /* as in OSV's own API */

struct osv_query {
    const char *key, *version; /* version NULL: all */
};

struct osv_call { /* the request's memory */
    struct repo_ref repo;
    bool is_batch;
    struct osv_query *queries;
    size_t count;
};

/* --- records --- */

static json_t *affected_json(struct arena *a, const char *format, const char *name, const json_t *finding)
{
    json_t *versions = json_array(), *ranges = json_array();
    struct finding_interval *intervals;
    unsigned count = finding_intervals(a, finding, &intervals);

    for (unsigned i = 0; i < count; i++) {
        const struct finding_interval *v = &intervals[i];
        if (v->has_high && strcmp(v->low, v->high) == 0) {
            json_array_append_new(versions, json_string(v->low));
            continue;
        }
        json_t *events = json_pack("[{s:s}]", "introduced", *v->low ? v->low : "0");
        const char *end = v->has_high ? "last_affected" : "fixed";
        if (*v->high)
            json_array_append_new(events, json_pack("{s:s}", end, v->high));
        json_array_append_new(ranges, json_pack("{s:s, s:o}", "type", "ECOSYSTEM", "events", events));
    }
    return json_pack("{s:{s:s, s:s}, s:o, s:o}", "package", "ecosystem", format_clients(format)->osv, "name",
                     name, "ranges", ranges, "versions", versions);
}

static json_t *record_brief(const json_t *finding)
{
    char time[32];

    return json_pack("{s:s, s:s}", "id", json_get_text(finding, "id"), "modified",
                     clock_rfc3339(json_integer_value(json_object_get(finding, "modified_ms")), time));
}

/* Takes `affected`. */
static json_t *record_whole(const json_t *finding, json_t *affected)
{
    json_t *record = record_brief(finding);

    json_object_update_new(record,
                           json_pack("{s:s, s:O, s:s, s:[{s:s, s:s}], s:[o]}", "schema_version", "1.6.0",
                                     "aliases", json_object_get(finding, "aliases"), "summary",
                                     json_get_text(finding, "summary"), "references", "type", "ADVISORY",
                                     "url", json_get_text(finding, "link"), "affected", affected));
    return record;
}

static void on_record_found(struct http_request *req, const struct repo *repo, struct audit_lookup *found)
{
    const char *id = req->context, *name;
    json_t *record = NULL, *findings, *finding;
    size_t i;

    json_object_foreach (found->findings, name, findings)
        json_array_foreach (findings, i, finding) {
            if (strcmp(json_get_text(finding, "id"), id) != 0 &&
                !json_has_text(json_object_get(finding, "aliases"), id))
                continue;
            json_t *affected = affected_json(&req->arena, repo->format, name, finding);
            if (record)
                json_array_append_new(json_object_get(record, "affected"), affected);
            else
                record = record_whole(finding, affected);
        }
    if (record)
        reply_json(req, 200, record);
    else
        reply_fail_text(req, ERR_NOT_FOUND, "advisory '%.100s' not found", id);
}

static void record_get(struct http_request *req, const struct repo *repo, const char *const *values)
{
    req->context = arena_strdup(&req->arena, values[0]);
    audit_look_up(req, repo, registry_finding_names(req, repo, values[0]), on_record_found);
}

/* --- queries --- */

static void on_queries_found(struct http_request *req, const struct repo *repo, struct audit_lookup *found)
{
    const struct osv_call *call = req->context;
    json_t *results = json_in(&req->arena, json_array()), *finding;
    bool is_clean = true;
    size_t i;

    for (size_t k = 0; k < call->count; k++) {
        const struct osv_query *q = &call->queries[k];
        json_t *result = json_object();
        json_array_foreach (json_object_get(found->findings, q->key), i, finding) {
            if (q->version &&
                !range_contains(format_rules(repo->format), json_get_text(finding, "versions"), q->version))
                continue;
            json_t *record =
                call->is_batch
                    ? record_brief(finding)
                    : record_whole(finding, affected_json(&req->arena, repo->format, q->key, finding));
            json_array_append_new(audit_list_at(result, "vulns"), record);
            is_clean = false;
        }
        json_array_append_new(results, result);
    }
    const char *warning = registry_advisories_warning(req, repo);
    if (warning)
        http_set_header(req, "Pantera-Warning", warning);
    if (is_clean && !registry_has_advisories(req, repo))
        reply_fail_text(req, ERR_NOT_FOUND, "no advisory source covers %s",
                        format_clients(repo->format)->osv);
    else if (is_clean && registry_advisories_are_stale(req, repo))
        reply_fail_text(req, ERR_NOT_FOUND, AUDIT_STALE);
    else if (call->is_batch)
        reply_json(req, 200, json_pack("{s:O}", "results", results));
    else
        reply_json(req, 200, json_incref(json_array_get(results, 0)));
}

static enum err query_read(struct arena *a, const struct repo *repo, const json_t *query,
                           struct osv_query *ret, struct why *why)
{
    const json_t *package = json_object_get(query, "package");
    const char *name = json_get_text(package, "name"), *ecosystem = format_clients(repo->format)->osv;
    json_t *subject;

    ret->version = json_string_at(query, "version");
    if (json_string_at(package, "purl")) {
        enum err e = format_written_subject(a, repo->format, json_get_text(package, "purl"), &subject, why);
        if (e)
            return e;
        name = json_get_text(subject, "package");
        if (!ret->version)
            ret->version = json_string_at(subject, "versions");
    } else if (!*name || strcasecmp(json_get_text(package, "ecosystem"), ecosystem) != 0) {
        return fail(why, ERR_BAD_REQUEST, "a query requires a 'package' with a 'name' and the 'ecosystem' %s",
                    ecosystem);
    }
    if (ret->version && (!*ret->version || strlen(ret->version) > UINT8_MAX))
        return fail(why, ERR_BAD_REQUEST, "'version' must be 1 to 255 characters long");
    ret->key = package_key(a, repo->type, name);
    return OK;
}

static enum err queries_read(struct arena *a, const struct repo *repo, const json_t *body,
                             struct osv_call *call, json_t *names, struct why *why)
{
    const json_t *queries = json_object_get(body, "queries");

    call->count = call->is_batch ? json_array_size(queries) : 1;
    if (call->is_batch && (!json_is_array(queries) || call->count > QUERIES_MAX))
        return fail(why, ERR_BAD_REQUEST, "'queries' must be a list of at most %d queries", QUERIES_MAX);
    call->queries = arena_alloc(a, (call->count + 1) * sizeof *call->queries);
    for (size_t i = 0; i < call->count; i++) {
        enum err e =
            query_read(a, repo, call->is_batch ? json_array_get(queries, i) : body, &call->queries[i], why);
        if (e)
            return e;
        json_object_set_new(names, call->queries[i].key, json_true());
    }
    return OK;
}

static void on_queries(struct http_request *req, char *data, size_t size, enum err e, void *arg)
{
    struct osv_call *call = req->context;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &call->repo);
    json_t *names = json_in(&req->arena, json_object());
    struct why why;

    if (e || !repo) {
        reply_fail(req, e ? e : ERR_NOT_FOUND, NULL);
        return;
    }
    budget_begin_on_loop(size);
    e = queries_read(&req->arena, repo, json_in(&req->arena, json_read(data, size, 0, NULL)), call, names,
                     &why);
    e = budget_end(e, "the request body", &why);
    if (e == OK && !registry_has_findings(req, repo)) /* an empty answer would look like a clean audit */
        e = fail(&why, ERR_NOT_FOUND,
                 "an audit requires a proxy or a third-party repository, and imported advisories for %s",
                 format_clients(repo->format)->osv);
    if (e)
        reply_fail(req, e, &why);
    else
        audit_look_up(req, repo, names, on_queries_found);
}

static void queries_collect(struct http_request *req, const struct repo *repo, bool is_batch)
{
    const struct osv_call call = { .repo = repo_ref_of(repo), .is_batch = is_batch };

    req->context = arena_memdup(&req->arena, &call, sizeof call);
    http_body_collect(req, QUERIES_BYTES_MAX, on_queries, NULL);
}

static void query_post(struct http_request *req, const struct repo *repo, const char *const *values)
{
    queries_collect(req, repo, false);
}

static void batch_post(struct http_request *req, const struct repo *repo, const char *const *values)
{
    queries_collect(req, repo, true);
}

bool osv_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    static const struct format_route routes[] = {
        { HTTP_M_POST, REPO_READ, "v1/query", query_post },
        { HTTP_M_POST, REPO_READ, "v1/querybatch", batch_post },
        { HTTP_M_GET | HTTP_M_HEAD, REPO_READ, "v1/vulns/:id", record_get },
        { 0 },
    };
    const char *values[FORMAT_PATH_VALUES];

    for (const struct format_route *r = routes; r->methods; r++)
        if ((r->methods & req->method) && format_path_fits(&req->arena, r->path, path, values)) {
            format_route(req, repo, path, routes);
            return true;
        }
    return false;
}
