/* SPDX-License-Identifier: Apache-2.0 */
/* Panguard's Threat Cloud: reports, indicators of compromise ("IoCs") and feeds. The form of an indicator's
 * value tells its type: a package URL, a SHA-256, an IP address, or the URL or domain of an upstream. */
#include <stdlib.h>
#include <string.h>

#include "api/dialects/panguard/panguard.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/meta/fleet/agent.h"
#include "pantera/meta/policy/threat_label.h"
#include "pantera/registry/search_job.h"

enum { BATCH_MOST = 100 };

/* --- from requests to the arguments of operations --- */

static bool consists_of(const char *text, const char *characters)
{
    return *text && !text[strspn(text, characters)];
}

static bool is_domain(const char *text)
{
    return strchr(text, '.') && consists_of(text, "abcdefghijklmnopqrstuvwxyz0123456789.-") &&
           !consists_of(text, "0123456789.");
}

/* The subject as indicator_subject_read takes it; the arena's. */
static enum err subject_of(struct arena *a, const char *value, json_t **ret, struct why *why)
{
    const char *lower = text_lower(a, value ? value : "");

    if (strncmp(lower, "pkg:", 4) == 0)
        return format_purl_subject(a, value, ret, why);
    if (strncmp(lower, "sha256:", 7) == 0 || consists_of(lower, "0123456789abcdef"))
        *ret = json_in(a, json_pack("{s:s}", "digest", lower));
    else if (threat_address_read(a, lower))
        *ret = json_in(a, json_pack("{s:s}", THREAT_IP, lower));
    else if (url_after_scheme(lower))
        *ret = json_in(a, json_pack("{s:s}", "upstream", value));
    else if (is_domain(lower))
        *ret = json_in(a, json_pack("{s:s++}", "upstream", "https://", lower, "/"));
    else
        return fail(why, ERR_BAD_REQUEST,
                    "'value' must be a package URL (pkg:TYPE/NAME@VERSION), a SHA-256, an IP address, or "
                    "the URL or domain of an upstream");
    return OK;
}

/* The report matters more than its labels, so a malformed one only gets a warning. */
static void labels_add(struct http_request *req, const json_t *body, json_t *args)
{
    static const char *const labels[] = { "campaign", "country", "mitreIds" };
    struct arena *a = &req->arena;

    for (size_t i = 0; i < sizeof labels / sizeof *labels; i++) {
        json_t *value = json_object_get(body, labels[i]), *read;
        struct why why;
        if (!value || json_is_null(value))
            continue;
        if (threat_labels_read(a, json_in(a, json_pack("{s:O}", labels[i], value)), &read, &why) != OK)
            reply_warn(req, "a label was ignored: %s", why.text);
        else if (!json_is_string(value) && strcmp(labels[i], "mitreIds") != 0)
            reply_warn(req, "a label was ignored: '%s' must be a string", labels[i]);
        else
            json_object_set(args, labels[i], value);
    }
}

static enum err indicator_read(struct http_request *req, const json_t *body, json_t **ret, struct why *why)
{
    static const char *const texts[] = { "value", "versions", "category", "details", "verdict" };
    enum err e = subject_of(&req->arena, panguard_text(body, "value"), ret, why);

    for (size_t i = 0; !e && i < sizeof texts / sizeof *texts; i++) {
        bool bad = false;
        if (api_string(body, texts[i], &bad))
            json_object_set(*ret, texts[i], json_object_get(body, texts[i]));
        if (bad)
            e = fail(why, ERR_BAD_REQUEST, "'%s' must be a string", texts[i]);
    }
    if (e)
        return e;
    labels_add(req, body, *ret);
    return OK;
}

/* A new reference; NULL: the report has neither a risk nor a known severity. */
static json_t *risk_of(const json_t *threat)
{
    static const char *const severities[] = { "low", "medium", "high", "critical" };
    const char *severity = panguard_text(threat, "severity");
    json_t *risk = json_incref(json_object_get(threat, "risk"));

    for (int i = 0; !risk && severity && i < 4; i++)
        if (strcmp(severity, severities[i]) == 0)
            risk = json_integer(25 * (i + 1));
    return risk;
}

/* --- reports --- */

static void reported(struct http_request *req, json_t *result)
{
    json_t *ids = json_object_get(result, "ids");

    reply_done(req, 201,
               panguard_ok(json_pack("{s:I, s:O, s:O}", "received", (json_int_t)json_array_size(ids),
                                     "iocIds", ids, "blocked", json_object_get(result, "blocked"))));
}

/* The body is {"threats": [...]}, or one threat. */
static void threats_body(struct http_request *req, json_t *body)
{
    struct arena *a = &req->arena;
    json_t *threats = json_object_get(body, "threats"), *reports = json_in(a, json_array()), *report = NULL;
    struct why why = { "" };
    enum err e = OK;

    if (!threats)
        threats = json_in(a, json_pack("[O]", body));
    if (json_array_size(threats) < 1 || json_array_size(threats) > BATCH_MOST)
        e = fail(&why, ERR_BAD_REQUEST, "'threats' must be an array of 1 to %d reports", BATCH_MOST);
    for (size_t i = 0; !e && i < json_array_size(threats); i++) {
        const json_t *threat = json_array_get(threats, i);
        if ((e = indicator_read(req, threat, &report, &why)))
            break;
        json_object_set_new(report, "risk", risk_of(threat));
        json_array_append(reports, report);
    }
    if (e)
        reply_fail(req, e, &why);
    else
        api_propose(req, "threat.report",
                    json_pack("{s:s, s:O}", "reporter", principal_of(req)->name, "reports", reports),
                    reported);
}

void panguard_threats_post(struct http_request *req)
{
    api_body(req, threats_body);
}

static void report_append(const struct threat_report *r, void *items)
{
    json_array_append_new(items,
                          json_pack("{s:I, s:s, s:s, s:I, s:s, s:o}", "iocId", (json_int_t)r->indicator,
                                    "value", r->value, "reporter", r->reporter, "risk", (json_int_t)r->risk,
                                    "details", r->details, "timestamp", api_time(r->created_ms)));
}

json_t *panguard_report_rows(struct http_request *req, const struct report_query *query, int64_t *ret_total)
{
    json_t *items = json_array();

    *ret_total = threat_report_each(worker_of(req)->reader, query, report_append, items);
    if (*ret_total >= THREAT_LOOK_AT)
        api_incomplete(req, "it covers only the newest %d reports", THREAT_LOOK_AT);
    return items;
}

void panguard_reports(struct http_request *req)
{
    struct panguard_page page;
    int64_t total, id = 0;

    if (!panguard_page(req, PANGUARD_LIST, &page) || !panguard_number(req, "iocId", 1, &id))
        return;
    struct report_query query = {
        .indicator = id, .since_ms = page.since_ms, .offset = page.offset, .limit = page.limit
    };
    bool has_events = !id && may(principal_of(req), PERM_AGENT_READ);
    json_t *items = has_events ? panguard_reports_and_events(req, &page, &total)
                               : panguard_report_rows(req, &query, &total);
    panguard_reply_page(req, &page, items, total);
}

/* --- one indicator --- */

static bool is_package(const char *kind)
{
    return strcmp(kind, BLOCK_DIGEST) != 0 && strcmp(kind, BLOCK_UPSTREAM) != 0 &&
           strcmp(kind, THREAT_IP) != 0;
}

static json_t *indicator_json(const struct indicator *i)
{
    const char *kind = i->subject.kind;
    bool package = is_package(kind);

    return json_pack("{s:I, s:s, s:s, s:s?, s:s, s:s, s:s?, s:I, s:I, s:o, s:o}", "id", (json_int_t)i->id,
                     "type", package ? "package" : kind, "value", i->value, "versions",
                     package ? i->subject.versions : NULL, "category", i->category, "status", i->status,
                     "verdict", *i->verdict ? i->verdict : NULL, "reporters", (json_int_t)i->reporters,
                     "risk", (json_int_t)i->risk, "firstSeen", api_time(i->first_ms), "lastSeen",
                     api_time(i->last_ms));
}

/* The path ends in an id or a value. False: the 404 response has been sent. */
static bool indicator_find(struct http_request *req, struct indicator *ret)
{
    struct meta_reader *r = worker_of(req)->reader;
    struct arena *a = &req->arena;
    struct block_subject subject;
    json_t *args = NULL;
    bool found;

    if (strlen(req->rest) < 19 && consists_of(req->rest, "0123456789"))
        found = !indicator_get(r, a, NULL, strtoll(req->rest, NULL, 10), ret);
    else
        found = !subject_of(a, req->rest, &args, NULL) && !indicator_subject_read(a, args, &subject, NULL) &&
                !indicator_get(r, a, &subject, 0, ret);
    if (!found)
        reply_refuse(req, ERR_NOT_FOUND, &(struct why){ "no indicator matches this id or value" });
    return found;
}

void panguard_iocs_get(struct http_request *req)
{
    struct indicator i;

    if (indicator_find(req, &i))
        reply_json(req, 200, panguard_ok(indicator_json(&i)));
}

static void judged(struct http_request *req, json_t *result)
{
    reply_done(req, 201, panguard_ok(json_incref(result)));
}

static void judge_body(struct http_request *req, json_t *body)
{
    struct why why = { "" };
    json_t *args = NULL;

    if (!json_object_get(body, "verdict"))
        json_object_set_new(body, "verdict", json_string("malicious"));
    enum err e = indicator_read(req, body, &args, &why);
    if (e)
        reply_fail(req, e, &why);
    else
        api_propose(req, "threat.judge", json_incref(args), judged);
}

void panguard_iocs_post(struct http_request *req)
{
    if (may_everywhere(req))
        api_body(req, judge_body);
}

static void removed(struct http_request *req, json_t *result)
{
    reply_done(req, 200, panguard_ok(json_pack("{s:b}", "deleted", 1)));
}

void panguard_iocs_delete(struct http_request *req)
{
    struct indicator i;

    if (may_everywhere(req) && indicator_find(req, &i))
        api_propose(req, "threat.remove", json_pack("{s:I, s:s}", "id", (json_int_t)i.id, "value", i.value),
                    removed);
}

/* --- lists and feeds --- */

typedef void indicator_cb(const struct indicator *i, void *arg);

struct page_visit {
    struct arena *arena;
    indicator_cb *each;
    void *arg;
};

/* Nobody has reported a campaign's block, so its value is made from its subject. */
static void on_indicator(const struct indicator *found, void *arg)
{
    const struct page_visit *visit = arg;
    const struct block_subject *s = &found->subject;
    struct indicator i = *found;

    if (!i.value)
        i.value =
            is_package(s->kind) ? format_purl(visit->arena, s->kind, s->package, s->versions) : s->package;
    visit->each(&i, visit->arg);
}

static struct indicator_query feed_query(const char *kind)
{
    return (struct indicator_query){ .kind = kind, .status = "blocked", .blocks_at_ms = clock_wall_ms() };
}

/* A filter may have to read every indicator, so lists are made on the pool. */
struct indicator_list {
    struct panguard_page page;
    struct indicator_query query;
    indicator_cb *append; /* adds an object to `items`, or a line of text */
    json_t *items;
    int64_t total;
};

static void list_read(struct search_job *j, struct meta_reader *r)
{
    struct indicator_list *l = j->arg;

    l->total = indicator_each(r, &j->arena, &l->query, on_indicator,
                              &(struct page_visit){ &j->arena, l->append, l->items });
}

static void list_start(struct http_request *req, enum panguard_list kind, struct indicator_query query,
                       indicator_cb *append, void (*done)(struct search_job *j))
{
    struct panguard_page page;

    if (!panguard_page(req, kind, &page))
        return;
    struct search_job *j = search_job_new(req, (const char *const[]){ NULL });
    if (!j)
        return;
    struct arena *a = &j->arena;
    query.kind = arena_strdup_or_null(a, query.kind);
    query.status = arena_strdup_or_null(a, query.status);
    query.category = arena_strdup_or_null(a, query.category);
    query.since_ms = page.since_ms;
    query.offset = page.offset;
    query.limit = page.limit;
    const struct indicator_list list = {
        .page = page, .query = query, .append = append, .items = json_in(a, json_array())
    };
    j->arg = arena_memdup(a, &list, sizeof list);
    search_job_start(j, req, list_read, done);
}

static void indicator_append(const struct indicator *i, void *items)
{
    json_array_append_new(items, indicator_json(i));
}

static void indicators_send(struct search_job *j)
{
    const struct indicator_list *l = j->arg;

    panguard_reply_page(j->req, &l->page, json_incref(l->items), l->total);
}

static void reply_indicators(struct http_request *req, enum panguard_list kind, struct indicator_query query)
{
    list_start(req, kind, query, indicator_append, indicators_send);
}

void panguard_iocs_list(struct http_request *req)
{
    struct arena *a = &req->arena;

    reply_indicators(req, PANGUARD_LIST,
                     (struct indicator_query){ .kind = query_get(a, req->query, "type"),
                                               .status = query_get(a, req->query, "status"),
                                               .category = query_get(a, req->query, "category") });
}

void panguard_blacklist(struct http_request *req)
{
    struct indicator_query query = { .least_reporters = THREAT_REPORTERS, .least_risk = THREAT_RISK };

    if (panguard_number(req, "minReports", 0, &query.least_reporters) &&
        panguard_number(req, "minAvgRisk", 0, &query.least_risk))
        reply_indicators(req, PANGUARD_FEED, query);
}

void panguard_feed(struct http_request *req)
{
    reply_indicators(req, PANGUARD_FEED, feed_query(NULL));
}

static void lines_send(struct search_job *j)
{
    const struct indicator_list *l = j->arg;
    struct strbuf text = strbuf_in(&j->req->arena);

    for (size_t i = 0; i < json_array_size(l->items); i++)
        strbuf_printf(&text, "%s\n", json_string_value(json_array_get(l->items, i)));
    if (l->page.offset + l->page.limit < l->total)
        strbuf_printf(&text, "# continued on page %lld\n", (long long)l->page.page + 1);
    if (request_current(j->req))
        http_reply(j->req, 200, "text/plain; charset=utf-8", text.text, text.length);
    else
        reply_fail(j->req, ERR_NOT_CURRENT, NULL);
}

static void package_line(const struct indicator *i, void *lines)
{
    json_array_append_new(lines, json_sprintf("%s %s", i->value, i->subject.versions));
}

void panguard_feed_packages(struct http_request *req)
{
    list_start(req, PANGUARD_FEED, feed_query("package"), package_line, lines_send);
}

/* Leaves out URLs with a path, because the rest of their domain is not blocked. */
static void domain_line(const struct indicator *i, void *lines)
{
    struct arena a;

    arena_init(&a);
    struct url_parts url = url_parts(&a, i->subject.key);
    if (url.is_valid && !*url.port && (!*url.rest || strcmp(url.rest, "/") == 0))
        json_array_append_new(lines, json_string(url.host));
    arena_release(&a);
}

void panguard_feed_domains(struct http_request *req)
{
    list_start(req, PANGUARD_FEED, feed_query(BLOCK_UPSTREAM), domain_line, lines_send);
}
