/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/nuget/vulnerabilities.c: the resource VulnerabilityInfo, with which a restore audits its
 * packages. The client downloads the whole list, so upstream learns no names. The pages of all upstreams
 * and our findings become one page, because a client accepts at most 16.
 *
 * The client reads index.json, and then the page that it names. Without findings of our own, both are a
 * cached document, vulnerabilities_kind, unless the repository fails incomplete audits. Otherwise the page is
 * made for each request:
 *
 *   audit_look_up → on_findings reads upstream's page → on_upstream_page → audit_answer → findings_merge */
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/url.h"
#include "src/formats/common/audit/audit.h"
#include "src/formats/nuget/nuget.h"

#define FOLDER ".vulnerabilities" /* no id begins with a dot */
#define PAGE "all.json"

/* --- upstream's index: [{"@name": N, "@id": URL, "@updated": TIME}] --- */

static const char *index_find(const struct document_source *root, const struct document *d, struct arena *a)
{
    (void)d;
    return nuget_vulnerabilities_url(root, a);
}

static unsigned index_parts(const struct document_source *s, const struct document *d, struct arena *a,
                            struct document *ret, unsigned room)
{
    json_t *index = json_read(s->data, s->size, 0, NULL);
    const json_t *page;
    unsigned count = 0;
    size_t i;

    (void)d;
    json_array_foreach (index, i, page)
        if (*nuget_text(page, "@id") && count < room)
            ret[count++] = nuget_page(a, s, FOLDER, nuget_text(page, "@id"), nuget_text(page, "@updated"));
    json_decref(index);
    return count;
}

/* --- pages: {ID: [{"url": URL, "severity": 0..3, "versions": RANGE}]} --- */

struct merged {
    struct arena *arena;
    json_t *page;
    json_t *seen; /* "ID URL RANGE" of the advisories in `page` */
    int64_t updated_ms;
};

/* The client drops the whole page if it cannot parse one advisory. */
static void advisory_add(struct merged *m, const char *id, json_t *advisory)
{
    const char *url = nuget_text(advisory, "url"), *range = nuget_text(advisory, "versions");
    const char *key = arena_printf(m->arena, "%s %s %s", id, url, range);

    if (!url_parts(m->arena, url).is_valid || !*range || !nuget_range_valid(m->arena, range) ||
        !json_is_integer(json_object_get(advisory, "severity")) || json_object_get(m->seen, key))
        return;
    json_object_set_new(m->seen, key, json_true());
    if (!json_object_get(m->page, id))
        json_object_set_new(m->page, id, json_array());
    json_array_append(json_object_get(m->page, id), advisory);
}

/* An empty page may be written as []. */
static bool page_add(struct merged *m, const struct document_source *s)
{
    json_t *page = json_in(m->arena, json_read_foreign(s->data, s->size, 0, NULL)), *list, *advisory;
    const char *id;
    size_t i;

    json_object_foreach (page, id, list)
        json_array_foreach (list, i, advisory)
            if (!budget_spent())
                advisory_add(m, id, advisory);
    return json_is_object(page) || (json_is_array(page) && !json_array_size(page));
}

static enum err source_add(struct merged *m, const struct document_source *s, struct why *why)
{
    const json_t *index = json_in(m->arena, json_read(s->data, s->size, 0, NULL)), *page;
    bool readable = json_is_array(index);
    size_t i;

    json_array_foreach (index, i, page)
        if (rfc3339_ms(nuget_text(page, "@updated")) > m->updated_ms)
            m->updated_ms = rfc3339_ms(nuget_text(page, "@updated"));
    for (unsigned p = 0; p < s->part_count; p++)
        readable = page_add(m, &s->parts[p]) && readable;
    return readable ? OK : fail(why, ERR_UPSTREAM, "'%.60s' returned an invalid vulnerability list", s->repo);
}

/* --- ours --- */

static json_t *index_json(const char *base, int64_t updated_ms)
{
    char time[32];

    return json_pack("[{s:s, s:o, s:s}]", "@name", "all", "@id",
                     json_sprintf("%s/vulnerabilities/" PAGE, base), "@updated",
                     clock_rfc3339(updated_ms, time));
}

/* The variant is the file's name. */
static enum err vulnerabilities_compose(const struct document_request *q,
                                        const struct document_source *sources, unsigned count,
                                        struct buf *ret, struct document_answer *answer, struct why *why)
{
    struct merged m = { q->arena, json_in(q->arena, json_object()), json_in(q->arena, json_object()), 0 };

    for (unsigned i = 0; i < count; i++)
        if (source_add(&m, &sources[i], why))
            return ERR_UPSTREAM;
    return document_json(
        strcmp(q->variant, PAGE) == 0 ? json_incref(m.page) : index_json(q->base, m.updated_ms), ret, answer);
}

static bool page_is_empty(const char *data, size_t size)
{
    return size == strlen("{}") && *data == '{';
}

static const struct document_kind vulnerabilities_kind = { .name = "nuget-vulnerabilities",
                                                           .limit = MIB(1),
                                                           .audience = DOCUMENT_SHARED,
                                                           .audit_is_clean = page_is_empty,
                                                           .compose = vulnerabilities_compose,
                                                           .parts = index_parts,
                                                           .content = &vulnerabilities_kind };

/* If no upstream has the resource, only a client with an early service index asks. An error would make its
 * restores warn, so the list is empty. */
static void index_fail(struct http_request *req, enum err e, const struct why *why)
{
    if (e == ERR_NOT_FOUND)
        reply_json(req, 200, index_json(req->context, 0));
    else
        reply_fail(req, e, why);
}

static void page_fail(struct http_request *req, enum err e, const struct why *why)
{
    if (e != ERR_NOT_FOUND) {
        reply_fail(req, e, why);
        return;
    }
    http_set_header(req, "Pantera-Warning", AUDIT_UNCHECKED);
    reply_json(req, 200, json_object());
}

static struct document upstream_document(const char *file)
{
    static const struct document_link link = { &nuget_upstream_service, index_find };

    return (struct document){ .kind = &vulnerabilities_kind,
                              .path = ".index/" FOLDER "/index.json",
                              .link = &link,
                              .variant = file,
                              .optional = true };
}

/* --- this server's findings --- */

/* An entry has one interval. */
static void finding_add(struct arena *a, json_t *page, const char *id, const json_t *finding)
{
    struct finding_interval *intervals;
    unsigned count = finding_intervals(a, finding, &intervals);

    for (unsigned i = 0; i < count; i++) {
        const struct finding_interval *v = &intervals[i];
        const char *range = "[0.0.0-0, )";
        if (*v->low || *v->high)
            range = arena_printf(a, "%c%s, %s%c", v->has_low ? '[' : '(', v->low, v->high,
                                 v->has_high ? ']' : ')');
        if (nuget_range_valid(a, range))
            json_array_append_new(audit_list_at(page, id),
                                  json_pack("{s:s, s:O, s:s}", "url", json_get_text(finding, "link"),
                                            "severity", json_object_get(finding, "level"), "versions",
                                            range));
    }
}

static void findings_merge(struct arena *a, json_t *page, json_t *ours)
{
    json_t *findings, *finding;
    const char *id;
    size_t i;

    json_object_foreach (ours, id, findings)
        json_array_foreach (findings, i, finding)
            if (!finding_is_within(finding, json_object_get(page, id), "nuget", "versions"))
                finding_add(a, page, id, finding);
}

struct page_call {
    void *merger;
    const char *warning; /* about this server's advisories, or NULL */
};

/* The client prints X-NuGet-Warning. An error would give NU1900 instead, which drops our findings and fails
 * projects with TreatWarningsAsErrors. */
static void on_upstream_page(struct http_request *req, enum err e, const struct why *why, const char *data,
                             size_t size, void *arg)
{
    const struct page_call *call = arg;
    bool upstream_has_advisories = e == OK && size > strlen("{}");

    if (call->warning && !upstream_has_advisories)
        http_set_header(req, "X-NuGet-Warning", call->warning);
    if (e == ERR_NOT_FOUND)
        audit_answer_alone(req, call->merger);
    else
        audit_answer(req, e, why, data, size, call->merger);
}

static void on_findings(struct http_request *req, const struct repo *repo, struct audit_lookup *found)
{
    const struct document d = upstream_document(PAGE);
    struct page_call *call = arena_alloc(&req->arena, sizeof *call);

    call->merger = audit_merger(req, repo, findings_merge, json_incref(found->findings));
    call->warning = registry_advisories_warning(req, repo);
    registry_document_read(req, repo, &d, on_upstream_page, call);
}

void nuget_vulnerabilities_get(struct http_request *req, const struct repo *repo, const char *path)
{
    const struct document d = upstream_document(path);
    bool is_index = strcmp(path, "index.json") == 0;

    req->context = arena_strdup(&req->arena, registry_base(req, repo));
    if (!is_index && strcmp(path, PAGE) != 0)
        reply_fail_text(req, ERR_NOT_FOUND, "'vulnerabilities/%.200s' not found", path);
    else if (!registry_has_findings(req, repo) && !registry_fails_incomplete_audits(repo))
        registry_document(req, repo, &d, is_index ? index_fail : page_fail);
    else if (is_index) /* the page is made for each request */
        reply_json(req, 200, index_json(req->context, clock_wall_ms()));
    else
        audit_look_up(req, repo, registry_finding_names(req, repo, NULL), on_findings);
}
