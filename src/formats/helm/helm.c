/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/helm/helm.c: methods, permissions, errors and configuration of chart repositories.
 * helm reads index.yaml and files; upload tools use ChartMuseum's API. */
#include "src/formats/helm/helm.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/registry/document.h"
#include "pantera/reply.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/labels.h"
#include "src/formats/common/listing.h"
#include "src/formats/common/semver.h"
#include "src/formats/common/validate.h"
#include "src/formats/common/verbs.h"

/* --- GET --- */

static enum err index_pass(const struct document_request *q, const struct document_source *sources,
                           unsigned count, struct buf *ret, struct document_answer *answer, struct why *why)
{
    enum err e = document_pass(q, sources, count, ret, answer, why);

    answer->content_type = "application/x-yaml";
    return e;
}

/* Answers as the stored file would, with its date, checksum and ranges. */
static void index_compose_get(struct http_request *req, const struct repo *repo, int64_t modified_ms)
{
    static const struct document_kind kind = { .name = "helm-hosted",
                                               .limit = HELM_INDEX_LIMIT,
                                               .streamed = true,
                                               .like_file = true,
                                               .compose = index_pass };
    bool compares_dates = http_header(req, "if-modified-since") && !http_header(req, "if-none-match");
    const char *range = NULL;
    char date[32];

    http_set_header(req, "Last-Modified", clock_http_date(http_modified(modified_ms), date));
    if (compares_dates && http_conditions(req, NULL, modified_ms, &range) == 304)
        http_reply(req, 304, NULL, NULL, 0);
    else
        registry_document(req, repo, &(struct document){ .kind = &kind, .path = HELM_INDEX }, reply_fail);
}

/* The stored file needs no copy, so it is sent if it has all charts and need not be compressed. */
static void index_get(struct http_request *req, const struct repo *repo)
{
    static const char empty[] = "apiVersion: v1\nentries: {}\n";
    struct registry_as as = { .content_type = "application/x-yaml" };
    bool compresses = http_accepts_gzip(req) && !http_header(req, "range");
    struct registry_stat stored;

    if (registry_stat(worker_of(req)->registry, &req->arena, repo, HELM_INDEX, &stored) == OK &&
        (stored.has_tail || compresses)) {
        index_compose_get(req, repo, stored.modified_ms);
        return;
    }
    http_set_header(req, "Vary", "Accept-Encoding");
    if (!registry_get_as(req, repo, HELM_INDEX, &as, reply_fail))
        http_reply(req, 200, "application/x-yaml", empty, sizeof empty - 1);
}

static void helm_get(struct http_request *req, const struct repo *repo, const char *path)
{
    const char *base = strrchr(path, '/');
    size_t n = strlen(path);

    if (repository_kind(repo) != REPO_LOCAL) {
        if (strcmp(path, "index.yaml") == 0)
            helm_elsewhere_index(req, repo);
        else
            helm_elsewhere_get(req, repo, path);
    } else if (strcmp(path, "index.yaml") == 0 &&
               (req->reach || registry_judges(worker_of(req), repo, NULL, NULL))) {
        /* A block changes this index at any time, so an earlier date could make a client keep an old copy. */
        char date[32];
        http_set_header(req, "Last-Modified", clock_http_date(http_modified(clock_wall_ms()), date));
        helm_elsewhere_index(req, repo); /* leaves out what is blocked or beyond the reach */
    } else if (strcmp(path, "index.yaml") == 0) {
        index_get(req, repo);
    } else if (strcmp(path, "api/charts") == 0 || strncmp(path, "api/charts/", 11) == 0) {
        helm_charts_get(req, repo, path[10] ? path + 11 : "");
    } else if (n == 0 || path[n - 1] == '/') {
        format_folder_get(req, repo, path);
    } else if (*path == '.' || !registry_get(req, repo, path, reply_fail)) {
        /* Finds a chart under any folder, because name and version are unique. */
        base = arena_printf(&req->arena, "charts/%s", base ? base + 1 : path);
        if ((!text_has_suffix(path, ".tgz") && !text_has_suffix(path, ".prov")) || strcmp(base, path) == 0 ||
            !registry_get(req, repo, base, reply_fail))
            reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", path);
    }
}

/* --- PUT, POST, imports --- */

static void helm_put(struct http_request *req, const struct repo *repo, const char *path)
{
    const char *type = http_header(req, "content-type");
    bool post = req->method == HTTP_M_POST, form = type && strncasecmp(type, "multipart/", 10) == 0;
    bool chart = (post && (strcmp(path, "api/charts") == 0 || !*path)) || text_has_suffix(path, ".tgz") ||
                 text_has_suffix(path, ".tar.gz");
    bool prov = (post && strcmp(path, "api/prov") == 0) || text_has_suffix(path, ".prov");

    if (chart || prov)
        package_publish(req, repo, path, chart || form ? &helm_chart : &helm_provenance);
    else
        reply_fail_text(req, ERR_BAD_REQUEST,
                        "upload a chart with PUT to NAME-VERSION.tgz, or with POST to api/charts");
}

static enum err helm_importable(const struct repo *repo, const char *path, struct why *why)
{
    if (*path != '.' && (text_has_suffix(path, ".tgz") || text_has_suffix(path, ".tgz.prov")))
        return OK;
    return fail(why, ERR_BAD_REQUEST,
                "'%.200s' is not a chart (.tgz) or a provenance file (.tgz.prov); index.yaml is generated "
                "from the charts",
                path);
}

static void helm_import(struct imported *m)
{
    package_import(m, text_has_suffix(m->path, ".prov") ? &helm_provenance : &helm_chart);
}

/* --- DELETE --- */

static void helm_delete(struct http_request *req, const struct repo *repo, const char *path)
{
    size_t n = strlen(path);
    const char *chart = strncmp(path, "api/charts/", 11) == 0 ? path + 11
                        : strncmp(path, "charts/", 7) == 0 && !text_has_suffix(path, ".tgz") &&
                                !text_has_suffix(path, ".prov")
                            ? path + 7
                            : NULL;

    if (repository_kind(repo) != REPO_LOCAL) /* deletes a proxy's cached file */
        registry_delete(req, repo, path, reply_changed);
    else if (chart && *chart && *chart != '/')
        helm_charts_delete(req, repo, chart);
    else if (*path == '.' || n == 0 || path[n - 1] == '/')
        reply_fail_text(req, ERR_BAD_REQUEST,
                        "to delete a chart, use the path charts/NAME/VERSION or charts/NAME");
    else
        package_remove(req, repo, path, false, reply_changed);
}

/* --- the format --- */

static void helm_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    static const struct format_verb verbs[] = {
        { HTTP_M_GET | HTTP_M_HEAD, REPO_READ, helm_get },
        { HTTP_M_PUT | HTTP_M_POST, REPO_WRITE, helm_put },
        { HTTP_M_DELETE, REPO_DELETE, helm_delete },
        { 0 },
    };

    format_dispatch(req, repo, path, verbs, reply_fail);
}

/* The body is like ChartMuseum's. helm itself shows only the reason phrase of a refusal. */
static void helm_error(struct http_request *req, struct reply_error *e)
{
    reply_error_json(req, e);
    e->reason = e->status == 403;
}

static const char *const helm_aliases[] = { "helm", NULL };

static enum err helm_validate(const struct response *r, struct why *why)
{
    json_t *index;

    if (!r->body.kind || r->body.kind == &helm_oci_kind)
        return validate_json_format(r, why);
    if (r->text_size < r->body.size) /* A `prepared` kind has fetched an evicted copy again. */
        return validate_text(r, why);
    if (helm_index_read(r->text, r->text_size, &index, why) != OK)
        return response_reject(r, "it is not a chart index", why);
    json_decref(index);
    return OK;
}

static const struct package_label labels[] = {
    { "*.tgz", "*/Chart.yaml", label_from_yaml, "name", "version" },
    { 0 },
};

const struct format helm_format = {
    .name = "helm",
    .clients = &helm_clients,
    .rules.identify = identify_helm,
    .rules.variant = variant_helm,
    .rules.has_distinct_builds = true,
    .rules.model = &helm_model,
    .rules.validate = helm_validate,
    .rules.labels = labels,
    .rules.tail_merge = helm_tail_merge,
    .rules.notation = &helm_notation,
    .rules.version_valid = helm_version_good,
    .rules.version_compare = semver_compare,
    .aliases = helm_aliases,
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP,
    .error = helm_error,
    .handle = helm_handle,
    .copy = helm_copy,
    .importable = helm_importable,
    .import = helm_import,
    .import_places = true,
};
