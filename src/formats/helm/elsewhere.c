/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/helm/elsewhere.c: charts and index.yaml of proxies and groups. If a hosted member has a chart,
 * all its versions come from hosted members. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/registry/document.h"
#include "pantera/reply.h"
#include "src/formats/helm/helm.h"

/* --- names --- */

/* True if a file "PACKAGE-VERSION…" is between `after` and `end`. Files of charts with longer names
 * can be in between. */
static bool has_version(struct registry *r, struct arena *a, const struct repo *repo, const char *package,
                        const char *after, const char *end)
{
    size_t stem = strlen(package) + 1;
    struct registry_entry *entries;
    unsigned count;
    bool more = true;

    while (more && !registry_list(r, a, repo, "charts", after, 50, &entries, &count, &more)) {
        for (unsigned i = 0; i < count; i++) {
            const char *tail = strstr(entries[i].name, ".tgz");
            if (strcmp(entries[i].name, end) >= 0)
                return false;
            if (tail && tail > entries[i].name + stem &&
                helm_version_good(
                    arena_strndup(a, entries[i].name + stem, (size_t)(tail - entries[i].name) - stem)))
                return true;
            after = entries[i].name;
        }
    }
    return false;
}

/* Searches the two ranges of file names in which a version begins with a digit or a 'v'. ('.' and
 * 'u~' come before them in byte order, ':' and 'w' after them.) */
static bool owns_chart(struct registry *r, struct arena *a, const struct repo *repo, const char *package)
{
    return helm_name_good(package) && (has_version(r, a, repo, package, arena_printf(a, "%s-.", package),
                                                   arena_printf(a, "%s-:", package)) ||
                                       has_version(r, a, repo, package, arena_printf(a, "%s-u~", package),
                                                   arena_printf(a, "%s-w", package)));
}

/* --- the index --- */

static void on_failed(struct http_request *req, enum err e, const struct why *why)
{
    static const char empty[] = "apiVersion: v1\nentries: {}\n";
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, req->context);

    if (e == ERR_NOT_FOUND && repo && repository_kind(repo) != REPO_PROXY)
        http_reply(req, 200, "application/x-yaml", empty, sizeof empty - 1);
    else
        reply_fail(req, e, why);
}

void helm_elsewhere_index(struct http_request *req, const struct repo *repo)
{
    struct repo_ref ref = repo_ref_of(repo);
    struct document d = { .kind = &helm_index_kind,
                          .path = HELM_INDEX,
                          .url_path = "index.yaml",
                          .variant = registry_name_rules(worker_of(req)->registry, &req->arena, repo) };

    req->context = arena_memdup(&req->arena, &ref, sizeof ref);
    registry_document(req, repo, &d, on_failed);
}

/* --- files --- */

/* Makes the list of URLs once per index, not for each chart. */
static enum err places_compose(const struct document_request *q, const struct document_source *sources,
                               unsigned count, struct buf *ret, struct document_answer *answer,
                               struct why *why)
{
    json_t *index = NULL;
    enum err e = helm_index_read(sources[0].data, sources[0].size, &index, why);

    if (!e)
        e = helm_places_write(index, q->arena, q->spool, ret);
    json_decref(index);
    return e;
}

static const struct document_kind places_kind = {
    .name = "helm-places",
    .limit = HELM_UPSTREAM_INDEX_LIMIT,
    .has_large_result = true,
    .compose = places_compose,
};

static enum err chart_locate(const struct document_source *index, const struct file_want *want,
                             struct arena *a, struct file_facts *ret, struct why *why)
{
    struct helm_place place;
    size_t n = strlen(want->path);
    const char *name, *version;

    if (want->index->kind == &helm_oci_kind)
        return helm_oci_locate(index, want, a, ret, why);
    if (!helm_file_read(a, want->path, &name, &version) ||
        !helm_places_find(index->data, index->size, a, name, version, &place))
        return fail(why, ERR_NOT_FOUND, "'%.200s' is not in the upstream index", want->path);
    ret->entry = want->version ? place.line : NULL;
    if ((ret->next = helm_oci_index(a, index->url, place.url, name, version))) {
        ret->released_ms = place.released_ms;
        return OK;
    }
    if (n > 5 && strcmp(want->path + n - 5, ".prov") == 0) {
        ret->url = arena_printf(a, "%s.prov", place.url);
        return OK;
    }
    ret->url = place.url;
    ret->released_ms = place.released_ms;
    if (hex_decode(place.sha256, 64, ret->digests.sha256))
        ret->digests.kinds = DIGEST_SHA256;
    return OK;
}

void helm_elsewhere_get(struct http_request *req, const struct repo *repo, const char *path)
{
    struct arena *a = &req->arena;
    const struct document index = {
        .kind = &places_kind, .path = HELM_INDEX, .url_path = "index.yaml", .composed = true
    };
    const char *base = path_file_name(path), *name, *version;
    struct file_want want = { .path = arena_printf(a, "charts/%s", base),
                              .index = &index,
                              .locate = chart_locate,
                              .owns = owns_chart };
    bool prov = text_has_suffix(base, ".prov");

    if (!helm_file_read(a, base, &name, &version) || (!prov && !text_has_suffix(base, ".tgz"))) {
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", path);
        return;
    }
    want.package = name;
    want.accompanies = text_without_suffix(a, want.path, ".prov");
    want.version = prov ? NULL : version;
    want.content_type = prov ? "application/pgp-signature" : "application/gzip";
    registry_file(req, repo, &want, reply_fail);
}
