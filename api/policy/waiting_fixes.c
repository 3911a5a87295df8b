/* SPDX-License-Identifier: Apache-2.0 */
/* GET /api/v1/cooldown/fixes: lists the versions that fix a vulnerability, but are still in cooldown. The
 * leader finds and marks them (waiting_fixes_find.c). A mark can be outdated, so the current advisories
 * and policy decide whether the version is listed. */
#include "api/policy/waiting_fixes.h"

#include "api/artifacts/artifacts.h"
#include "api/internal.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/format/policies.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/registry/reach.h"

enum { FORMATS_SHOWN = 12 };

json_t *waiting_fix_json(struct arena *a, const char *repo, const struct needed_fix *fix, const char *version,
                         const struct cooldown_verdict *verdict)
{
    const char *reason = arena_printf(a, "fixes %s", json_string_value(json_array_get(fix->advisories, 0)));
    const char *subject = arena_printf(a, "%s %s", shell_quote(a, fix->package), shell_quote(a, version));
    const char *options =
        arena_printf(a, "--repo %s --reason %s", shell_quote(a, repo), shell_quote(a, reason));
    bool looks_like_option = *fix->package == '-' || *version == '-';
    const char *command = looks_like_option ? arena_printf(a, "pantera allow %s -- %s", options, subject)
                                            : arena_printf(a, "pantera allow %s %s", subject, options);

    return json_pack("{s:s, s:s, s:s, s:s, s:o, s:o, s:o, s:s}", "repository", repo, "package", fix->package,
                     "version", version, "severity", severity_name(fix->severity), "advisories",
                     json_deep_copy(fix->advisories), "downloaded", json_deep_copy(fix->downloaded), "until",
                     api_time(verdict->until_ms), "command", command);
}

static bool may_read_package(struct http_request *req, const struct repo *repo, const char *package)
{
    const struct reach *reach = reach_of(&req->arena, req->principal, repo->name, repo->type, REPO_READ);

    return !reach || artifacts_reach_has_name(&req->arena, reach, repo, package);
}

/* Appends the fix to the list of its severity, if it still waits. */
static void fix_sort_in(struct http_request *req, const struct marked_fix *marked, json_t *by_severity[])
{
    struct worker *w = worker_of(req);
    struct arena *a = &req->arena;
    const struct repo *repo = registry_repo(w->registry, marked->repo);
    struct cooldown_verdict verdict;

    if (!repo || !may_read_package(req, repo, marked->key))
        return;
    cooldown_decide(w->registry, a, repo, marked->key, marked->version, 0, &verdict);
    if (verdict.allowed || !verdict.since_ms)
        return;
    const struct advisory_rule proxy = advisory_rule_read(repo->id, repo->type, repo->settings);
    const struct needed_fixes needed = fixes_needed(w->reader, a, &proxy, marked->key);
    for (unsigned i = 0; i < needed.count; i++) {
        const struct needed_fix *fix = &needed.items[i];
        if (!version_is(type_rules(repo->type), marked->version, fix->version))
            continue;
        json_t *item = waiting_fix_json(a, repo->name, fix, marked->version, &verdict);
        json_object_set_new(item, "format", json_string(repo->format));
        json_array_append_new(by_severity[fix->severity], item);
    }
}

struct coverage {
    struct http_request *req;
    json_t *unchecked; /* formats, as keys */
};

static void coverage_note(const char *name, const char *type, void *arg)
{
    struct coverage *c = arg;

    if (format_enforces(type, FORMAT_ADVISORIES) && may_repo(principal_of(c->req), name, REPO_READ) &&
        !advisories_cover(worker_of(c->req)->reader, type))
        json_object_set_new(c->unchecked, type_family(&c->req->arena, type), json_null());
}

void cooldown_fixes_get(struct http_request *req)
{
    struct meta_reader *r = worker_of(req)->reader;
    struct arena *a = &req->arena;
    struct coverage coverage = { req, json_in(a, json_object()) };
    json_t *by_severity[SEVERITY_CRITICAL + 1], *all = json_in(a, json_array());
    struct marked_fix *marked;
    unsigned count = fixes_marked(r, a, &marked);

    for (int severity = SEVERITY_UNKNOWN; severity <= SEVERITY_CRITICAL; severity++)
        by_severity[severity] = json_in(a, json_array());
    for (unsigned i = 0; i < count; i++)
        fix_sort_in(req, &marked[i], by_severity);
    for (int severity = SEVERITY_CRITICAL; severity >= SEVERITY_UNKNOWN; severity--)
        json_array_extend(all, by_severity[severity]);

    repository_each(r, "-proxy", NULL, coverage_note, &coverage);
    if (json_object_size(coverage.unchecked) > 0)
        api_incomplete(req, "no advisory source covers %s",
                       json_keys_text(a, coverage.unchecked, FORMATS_SHOWN));

    struct page page;
    json_t *items = json_array(), *item;
    size_t i;
    api_page(req, 20, &page);
    json_array_foreach (all, i, item)
        if ((int64_t)i / page.size == page.page)
            json_array_append(items, item);
    reply_json(req, 200, api_page_json(&page, items, (int64_t)json_array_size(all)));
}
