/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/helm/elsewhere.c: charts and index.yaml of proxies and groups. If a hosted member has a chart,
 * all its versions come from hosted members. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/registry/document.h"
#include "pantera/reply.h"
#include "src/formats/helm/helm.h"

/* The largest public indexes have about 50 MB. */
#define UPSTREAM_INDEX_LIMIT MIB(128)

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

struct merge {
    const struct document_request *q;
    const struct document_source *source;
    json_t *all;
    json_t *owned; /* names of hosted members' charts */
    json_t *seen;  /* keys: versions of the current chart; the first source wins */
    struct document_answer *answer;
};

/* The variant is registry_name_rules. */
static bool from_upstream(const struct merge *m, const char *name)
{
    return name_rules_allow(m->q->variant, name, json_object_get(m->owned, name) != NULL);
}

static void take_entry(struct merge *m, json_t *list, const char *name, json_t *entry)
{
    const char *version = json_get_text(entry, "version");
    struct digest_values digests = digests_of_sha256(json_get_text(entry, "digest"));
    const struct listed_version listed = { name, version, rfc3339_ms(json_get_text(entry, "created")),
                                           &digests, .dates_download = true };

    if (budget_spent() || !helm_version_good(version) || json_object_get(m->seen, version) ||
        !package_allowed(m->source, &listed, m->answer))
        return;
    json_object_set_new(m->seen, version, json_true());
    entry = helm_entry_read(entry);
    json_object_set_new(entry, "name", json_string(name));
    json_object_set_new(entry, "urls", json_pack("[s]", helm_chart_path(m->q->arena, name, version)));
    json_array_append_new(list, entry);
}

/* Returns the merged list of a chart's versions and notes in `seen` which it has. */
static json_t *begin_chart(struct merge *m, const char *name)
{
    json_t *entries = json_object_get(m->all, "entries"), *list = json_object_get(entries, name), *entry;
    size_t i;

    json_object_clear(m->seen);
    if (!list)
        json_object_set_new(entries, name, list = json_array());
    json_array_foreach (list, i, entry)
        json_object_set_new(m->seen, json_get_text(entry, "version"), json_true());
    return list;
}

static void take_index(struct merge *m, json_t *index)
{
    const char *name;
    json_t *list, *entry, *into;
    size_t i;

    json_object_foreach (json_object_get(index, "entries"), name, list) {
        if (!helm_name_good(name) || (m->source->proxied && !from_upstream(m, name)))
            continue;
        into = begin_chart(m, name);
        json_array_foreach (list, i, entry)
            take_entry(m, into, name, entry);
        json_array_clear(list); /* so that a large index is not in memory twice */
        if (!json_array_size(into))
            json_object_del(json_object_get(m->all, "entries"), name);
    }
}

static enum err member_index_read(const struct document_source *s, json_t **ret, struct why *why)
{
    if (helm_index_read(s->data, s->size, ret, why) != OK)
        return fail(why, ERR_UPSTREAM, "what '%.60s' gives is no index of charts", s->repo);
    return OK;
}

static enum err index_compose(const struct document_request *q, const struct document_source *sources,
                              unsigned count, struct buf *ret, struct document_answer *answer,
                              struct why *why)
{
    struct merge m = { .q = q, .owned = json_object(), .seen = json_object(), .answer = answer };
    enum err e = helm_index_read(NULL, 0, &m.all, why);

    (void)buf_puts(ret, "");
    /* The names of hosted members exclude upstream's charts, in any order of the members. */
    json_t **indexes = arena_alloc(q->arena, count * sizeof(json_t *));
    for (unsigned i = 0; !e && i < count; i++)
        if (!sources[i].proxied && (e = member_index_read(&sources[i], &indexes[i], why)) == OK)
            json_object_update(m.owned, json_object_get(indexes[i], "entries"));
    for (unsigned i = 0; i < count; i++) {
        m.source = &sources[i];
        if (!e && sources[i].proxied)
            e = member_index_read(&sources[i], &indexes[i], why);
        if (!e)
            take_index(&m, indexes[i]);
        json_decref(indexes[i]);
    }
    if (!e) {
        helm_index_sort(m.all);
        e = helm_index_write_composed(m.all, ret);
    }
    answer->content_type = "application/x-yaml";
    json_decref(m.owned);
    json_decref(m.seen);
    json_decref(m.all);
    return e ? e : buf_err(ret);
}

static const struct document_kind index_kind = {
    .name = "helm-index",
    .limit = UPSTREAM_INDEX_LIMIT,
    .catalog = true,
    .rewrites_dates = true,
    .audience = DOCUMENT_FILTERED,
    .compose = index_compose,
};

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
    struct document d = { .kind = &index_kind,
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
        e = helm_places_write(index, q->arena, ret);
    json_decref(index);
    return e;
}

static const struct document_kind places_kind = {
    .name = "helm-places",
    .limit = UPSTREAM_INDEX_LIMIT,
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
        return fail(why, ERR_NOT_FOUND, "'%.200s' is not in upstream's index", want->path);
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
    want.version = prov ? NULL : version;
    want.content_type = prov ? "application/pgp-signature" : "application/gzip";
    registry_file(req, repo, &want, reply_fail);
}
