/* SPDX-License-Identifier: Apache-2.0 */
/* Adds the vulnerabilities and blocks of the components inside an image or a version to package pages and
 * lists.
 *
 * A list calls package_row_contents_add for each row, on the pool. A page is made on the loop, so it takes
 * two passes: version_contents_note attaches the files of each version to its JSON, in the temporary field
 * SOURCES. package_page_contents_add then removes these fields, and starts a search job:
 *
 *     page_evaluate (pool) -> on_page_evaluated (loop) -> done */
#include "api/artifacts/package_contents.h"

#include <string.h>

#include "api/internal.h"
#include "pantera/base/json.h"
#include "pantera/format/inventory.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/contents/refusal.h"
#include "pantera/meta/repositories/image_type.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/search_job.h"

/* A member of a version while its page is made: {repo_id, paths}. */
#define SOURCES "_contents"
enum { VERSION_FILES_MAX = 200 };

/* The members that a report adds to a version or to the row of a list. */
static json_t *summary_json(const struct contents_report *report)
{
    json_t *summary = json_object();

    if (report->count) {
        json_object_set_new(summary, "finding_count", json_integer(report->count));
        json_object_set_new(summary, "severity",
                            json_string(severity_name(report->findings[0]->finding.severity)));
    }
    if (report->has_sbom || report->problem)
        json_object_set_new(summary, "contents",
                            json_pack("{s:b, s:O, s:s?, s:o}", "known", !report->problem, "unchecked",
                                      report->unchecked, "tool", report->tool, "scanned",
                                      api_time(report->scanned_ms)));
    return summary;
}

static json_t *findings_json(struct meta_reader *r, struct arena *a, const struct contents_report *report,
                             int64_t repo_id)
{
    json_t *list = json_array();

    for (unsigned i = 0; i < report->count; i++) {
        const struct component_finding *found = report->findings[i];
        json_t *shown = finding_json(a, &found->finding, found->version);
        json_object_set_new(shown, "contained_version", json_string(found->version));
        json_object_set_new(shown, "waived", json_boolean(component_waived_until(r, found, repo_id)));
        json_array_append_new(list, shown);
    }
    return list;
}

/* --- lists --- */

void package_row_contents_add(const struct row_contents *row, json_t *item)
{
    const char *name = row->name, *version = row->version;
    struct arena a;

    arena_init(&a);
    json_t *paths = json_in(&a, json_array());
    if (type_has_images(row->type)) {
        const char *tag = strchr(version, ':') || strncmp(version, "sha256-", 7) == 0 ? "" : version;
        json_array_append_new(paths,
                              json_string(contents_image_path(row->reader, &a, row->repo_id, name, tag)));
    } else if (*version) {
        struct package_file_row *files = arena_alloc(&a, VERSION_FILES_MAX * sizeof *files);
        unsigned count = package_files(row->reader, &a, row->repo_id, row->type, &name, &version,
                                       VERSION_FILES_MAX, files);
        for (unsigned i = 0; i < count; i++)
            if (inventory_is_named_like_sbom(files[i].path) && reach_has(row->reach, files[i].path, name))
                json_array_append_new(paths, json_string(files[i].path));
    }
    struct contents_report report = contents_report_files(row->cache, &a, row->repo_id, row->type, paths);
    json_object_update_new(item, summary_json(&report));
    arena_release(&a);
}

/* --- pages --- */

void version_contents_note(json_t *version, int64_t repo_id, const char *path)
{
    if (!json_object_get(version, SOURCES))
        json_object_set_new(version, SOURCES,
                            json_pack("{s:I, s:[]}", "repo_id", (json_int_t)repo_id, "paths"));
    json_array_append_new(json_object_get(json_object_get(version, SOURCES), "paths"), json_string(path));
}

struct page_contents {
    const char *repo, *type; /* that the caller has asked */
    bool wants_findings;
    json_t *sources; /* for each version its SOURCES or null; the pool replaces them by the new members */
    json_t *page;    /* only the loop uses it */
    void (*done)(struct http_request *req, void *arg);
    void *arg;
};

/* Pool thread. */
static void page_evaluate(struct search_job *j, struct meta_reader *r)
{
    struct page_contents *p = j->arg;
    struct findings_cache *cache = findings_cache_new(r, &j->arena);
    const struct pull_rules rules = pull_rules_read(r, &j->arena, p->repo);
    const json_t *source;
    struct arena a;
    size_t i;

    arena_init(&a);
    sql_snapshot_begin(r);
    json_array_foreach (p->sources, i, source) {
        int64_t repo_id = json_integer_value(json_object_get(source, "repo_id"));
        const json_t *paths = json_object_get(source, "paths");
        struct contents_report report = contents_report_files(cache, &a, repo_id, p->type, paths);
        json_t *members = summary_json(&report);
        if (p->wants_findings && report.count)
            json_object_set_new(members, "findings", findings_json(r, &a, &report, repo_id));
        const struct pulled_image image = { .member_id = repo_id,
                                            .type = p->type,
                                            .path = json_string_value(json_array_get(paths, 0)) };
        const char *refusal = image.path ? pull_verdict_of(r, cache, &a, &rules, &image).refusal : NULL;
        if (refusal)
            json_object_set_new(members, "pull_refusal", json_text_foreign(refusal, strlen(refusal)));
        json_array_set_new(p->sources, i, members);
        arena_reset(&a);
    }
    sql_snapshot_end(r);
    arena_release(&a);
}

static void on_page_evaluated(struct search_job *j)
{
    const struct page_contents *p = j->arg;
    json_t *version;
    size_t i;

    json_array_foreach (json_object_get(p->page, "versions"), i, version)
        json_object_update(version, json_array_get(p->sources, i));
    p->done(j->req, p->arg);
}

void package_page_contents_add(struct http_request *req, const char *repo, json_t *page, bool wants_findings,
                               void (*done)(struct http_request *req, void *arg), void *arg)
{
    json_t *sources = json_in(&req->arena, json_array()), *version;
    bool has_sources = false;
    size_t i;

    json_array_foreach (json_object_get(page, "versions"), i, version) {
        json_t *source = json_object_get(version, SOURCES);
        has_sources = has_sources || source;
        json_array_append(sources, source ? source : json_null());
        json_object_del(version, SOURCES);
    }
    if (!has_sources) {
        done(req, arg);
        return;
    }
    struct search_job *j = search_job_new(req, (const char *const[]){ NULL });
    if (!j)
        return;
    const struct page_contents p = { .repo = arena_strdup(&j->arena, repo),
                                     .type = arena_strdup(&j->arena, json_get_text(page, "type")),
                                     .wants_findings = wants_findings,
                                     .sources = json_in(&j->arena, json_deep_copy(sources)),
                                     .page = page,
                                     .done = done,
                                     .arg = arg };
    j->arg = arena_memdup(&j->arena, &p, sizeof p);
    search_job_start(j, req, page_evaluate, on_page_evaluated);
}
