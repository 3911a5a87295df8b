/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/helm/hosted.c: what uploads and deletions change in a hosted repository, and ChartMuseum's API
 * for its index. */
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/packages/copy.h"
#include "pantera/parse/folded.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/write_policy.h"
#include "pantera/worker/address.h"
#include "src/formats/helm/helm.h"

#define PROV_BYTES MIB(1)
#define CHART_BYTES MIB(512)
#define CHART_YAML_BYTES MIB(1)

/* --- uploads --- */

struct contents {       /* of an upload */
    json_t *entry;      /* for the index; NULL: there is only a provenance */
    const char *chart;  /* "charts/lib-1.0.0.tgz" */
    const char *sha256; /* of the chart, as the provenance says */
};

static const char *text_of(const json_t *entry, const char *name)
{
    return json_string_value(json_object_get(entry, name));
}

static enum err chart_read(struct upload *u, int fd, struct contents *ret, struct why *why)
{
    struct archive_limits limits = { .members = 20000, .unpacked_bytes = (int64_t)CHART_BYTES };
    char hex[65], time[32];
    struct buf text;

    buf_init(&text, CHART_YAML_BYTES);
    enum err e = archive_find(fd, ARCHIVE_TAR, &limits, archive_is_below, (char *)"Chart.yaml", &text, why);
    if (e == ERR_NOT_FOUND)
        e = fail(why, ERR_BAD_REQUEST, "the archive has no Chart.yaml");
    if (!e) /* Imports and rebuilds keep the larger charts that a registry has accepted before. */
        e = archive_check_whole(fd, ARCHIVE_TAR, u->imported ? NULL : &limits, why);
    if (!e)
        e = helm_chart_read(text.data, text.length, &ret->entry, why);
    buf_free(&text);
    if (e)
        return e;
    json_in(&u->arena, ret->entry);
    u->package = text_of(ret->entry, "name");
    u->release.version = text_of(ret->entry, "version");
    u->document = HELM_INDEX;
    ret->chart = helm_chart_path(&u->arena, u->package, u->release.version);
    hex_encode(u->digests->sha256, 32, hex);
    json_object_set_new(ret->entry, "digest", json_string(hex));
    json_object_set_new(ret->entry, "created", json_string(clock_rfc3339(u->released_ms, time)));
    json_object_set_new(ret->entry, "urls", json_pack("[s]", ret->chart));
    upload_put(
        u, &(struct upload_file){ .path = ret->chart,
                                  .content_type = "application/gzip",
                                  .rule = write_policy_redeploys(u->config) ? FILE_REPLACE : FILE_FINAL });
    return OK;
}

static enum err prov_read(struct upload *u, const char *prov, struct contents *ret, struct why *why)
{
    const char *file = helm_prov_file(&u->arena, prov, strlen(prov), &ret->sha256);

    if (!file)
        return fail(why, ERR_BAD_REQUEST, "the provenance file does not list a chart");
    if (ret->chart && strcmp(ret->chart + strlen("charts/"), file) != 0)
        return fail(why, ERR_BAD_REQUEST, "the provenance file is for a different chart, '%.100s'", file);
    if (!ret->chart && !helm_file_read(&u->arena, file, &u->package, &u->release.version))
        u->package = u->release.version = NULL;
    ret->chart = arena_printf(&u->arena, "charts/%s", file);
    upload_put(u, &(struct upload_file){ .path = arena_printf(&u->arena, "%s.prov", ret->chart),
                                         .content_type = "application/pgp-signature",
                                         .data = prov,
                                         .size = strlen(prov),
                                         .rule = FILE_REPLACE });
    return OK;
}

static enum err inspect(struct upload *u, int fd, struct why *why)
{
    struct contents *c = arena_alloc(&u->arena, sizeof *c);
    const char *prov = upload_text(u, "prov");
    enum err e = fd < 0 ? OK : chart_read(u, fd, c, why);

    u->format = c;
    prov = prov ? prov : upload_text(u, "");
    if (!e && prov && *prov)
        e = prov_read(u, prov, c, why);
    return e || c->chart
               ? e
               : fail(why, ERR_BAD_REQUEST, "the upload contains neither a chart nor a provenance file");
}

static void from_inspect(struct parcel *p, struct upload *u)
{
    struct contents *c = upload_format(u, sizeof *c);

    parcel_json(p, &c->entry);
    parcel_path(p, &c->chart);
    parcel_text_or_null(p, &c->sha256);
    parcel_require(p, c->entry
                          ? u->digests && u->package && u->release.version && text_of(c->entry, "name") &&
                                text_of(c->entry, "version") && text_of(c->entry, "digest")
                          : !u->document);
}

/* The file of the chart billing v2-1.0.0 is also the one that billing-v2 1.0.0 would need. */
static enum err file_name_claim(struct upload *u, struct why *why)
{
    const char *version = u->release.version;
    enum err e = OK;

    for (const char *dash = strchr(version, '-'); !e && dash; dash = strchr(dash + 1, '-')) {
        size_t length = (size_t)(dash - version);
        if (!memchr(version, '.', length) && helm_version_good(dash + 1))
            e = upload_claim_name(u, arena_printf(&u->arena, "%s-%.*s", u->package, (int)length, version),
                                  why);
    }
    return e;
}

/* Checks that the provenance is of the chart's bytes. An import can bring the provenance first. */
static enum err prov_compare(struct upload *u, struct worker *w, const struct repo *repo, struct why *why)
{
    const struct contents *c = u->format;
    struct registry_stat stat;
    char hex[65];
    enum err e = c->entry ? file_name_claim(u, why) : OK;

    if (e || !c->sha256)
        return e;
    if (c->entry)
        stat.digests = *u->digests;
    else if (registry_stat(w->registry, &u->arena, repo, c->chart, &stat))
        return u->imported
                   ? OK
                   : fail(why, ERR_NOT_FOUND,
                          "the provenance file is for '%.100s', which was not found; upload the chart first",
                          c->chart);
    hex_encode(stat.digests.sha256, 32, hex);
    return strcmp(hex, c->sha256) != 0
               ? fail(why, ERR_BAD_REQUEST, "the digest in the provenance file does not match '%.100s'",
                      c->chart)
               : OK;
}

static enum err entry_add(struct upload *u, const char *data, size_t size, struct buf *ret, struct why *why)
{
    const struct contents *c = u->format;
    json_t *index = NULL;
    enum err e = helm_index_open(data, size, &index, why);

    if (e)
        return e;
    const json_t *known = helm_index_find(index, u->package, u->release.version);
    if (known && strcmp(folded_get_text(&u->arena, known, "digest"), text_of(c->entry, "digest")) == 0) {
        e = ERR_AGAIN;
    } else {
        helm_index_put(index, json_deep_copy(c->entry)); /* another attempt needs the entry again */
        e = helm_index_write(index, ret);
    }
    json_decref(index);
    return e;
}

static void answer(struct http_request *req, const struct upload *u)
{
    const struct contents *c = u->format;

    http_set_header(req, "Location",
                    arena_printf(&req->arena, "%s%s/%s", public_address(req, PUBLIC_THIS_PORT).path,
                                 req->base, c->chart));
    reply_done(req, 201, json_pack("{s:b}", "saved", 1));
}

static const char *entry_key(struct upload *u)
{
    return helm_tail_key(&u->arena, u->package, u->release.version);
}

static const struct package_document index_add = { "application/json", HELM_INDEX_LIMIT, entry_add,
                                                   &helm_tail, entry_key };

const struct publish helm_chart = {
    .body = PUBLISH_FORM,
    .file_field = "chart",
    .file_optional = true,
    .file_limit = (int64_t)CHART_BYTES,
    .text_limit = PROV_BYTES,
    .inspect = inspect,
    .from_inspect = from_inspect,
    .compare = prov_compare,
    .document = &index_add,
    .answer = answer,
    .fail = reply_fail,
};

const struct publish helm_provenance = {
    .body = PUBLISH_TEXT,
    .text_limit = PROV_BYTES,
    .inspect = inspect,
    .from_inspect = from_inspect,
    .compare = prov_compare,
    .answer = answer,
    .fail = reply_fail,
};

/* --- deletions: with the index entries, and each chart with its provenance --- */

static void chart_delete(struct upload *u, const char *path)
{
    upload_delete(u, path, true);
    upload_delete(u, arena_printf(&u->arena, "%s.prov", path), true);
}

static enum err name_remove(struct upload *u, const char *data, size_t size, struct buf *ret, struct why *why)
{
    const char *name = u->format;
    json_t *index = NULL, *entry;
    enum err e = helm_index_open(data, size, &index, why);
    json_t *entries = json_object_get(index, "entries"), *list = helm_index_versions(index, name);
    size_t i;

    json_array_foreach (list, i, entry)
        chart_delete(u, helm_entry_path(&u->arena, entry));
    if (!e)
        e = json_object_del(entries, name) ? ERR_NOT_FOUND : helm_index_write(index, ret);
    json_decref(index);
    return e;
}

static void on_deleted(struct http_request *req, enum err e, const struct why *why)
{
    struct why text;

    if (e == ERR_NOT_FOUND)
        reply_fail(req, e, (fail(&text, e, "chart not found"), &text));
    else if (e)
        reply_fail(req, e, why);
    else
        reply_done(req, 200, json_pack("{s:b}", "deleted", 1));
}

void helm_charts_delete(struct http_request *req, const struct repo *repo, const char *path)
{
    static const struct package_document index_remove = { "application/json", HELM_INDEX_LIMIT, name_remove };
    const char *slash = strchr(path, '/');
    const char *name = arena_strndup(&req->arena, path, strcspn(path, "/"));

    if (slash && slash[1]) {
        package_remove(req, repo, helm_chart_path(&req->arena, name, slash + 1), false, on_deleted);
        return;
    }
    struct upload *u = package_change(req, repo, on_deleted);
    u->format = arena_strdup(&u->arena, name);
    u->package = u->format;
    u->document = HELM_INDEX;
    package_change_run(u, &index_remove);
}

/* --- copies from another repository --- */

enum err helm_copy(struct copy_plan *plan, struct why *why)
{
    const char *chart = helm_chart_path(plan->arena, plan->order.package, plan->order.version);

    copy_add(plan,
             &(struct copy_item){ .path = arena_printf(plan->arena, "%s.prov", chart), .optional = true });
    for (unsigned i = 0; i < plan->count; i++)
        plan->items[i]->rule =
            write_policy_redeploys(json_object_get(plan->to->config, "repo")) ? FILE_REPLACE : FILE_FINAL;
    return OK;
}

/* --- GET api/charts[/NAME[/VERSION]]: a part of the index --- */

static enum err charts_compose(const struct document_request *q, const struct document_source *sources,
                               unsigned count, struct buf *ret, struct document_answer *answer,
                               struct why *why)
{
    const char *slash = strchr(q->variant, '/');
    const char *name = arena_strndup(q->arena, q->variant, strcspn(q->variant, "/"));
    json_t *index = NULL;
    enum err e = helm_index_open(sources->data, sources->size, &index, why);

    if (e)
        return e;
    json_t *entries = json_object_get(index, "entries"), *versions;
    json_t *found = entries;
    const char *chart;
    void *next;
    json_object_foreach_safe (entries, next, chart, versions)
        if (!reach_has(sources->reach, NULL, chart))
            json_object_del(entries, chart);
    if (slash && slash[1])
        found = helm_index_find(index, name, slash + 1);
    else if (*name)
        found = json_object_get(found, name);
    e = found ? folded_write(ret, found, 0)
              : fail(why, ERR_NOT_FOUND, "chart '%.200s' not found", q->variant);
    answer->content_type = "application/json";
    json_decref(index);
    return e;
}

static void on_charts_failed(struct http_request *req, enum err e, const struct why *why)
{
    const char *path = req->context;

    if (e == ERR_NOT_FOUND && !*path) /* nothing was uploaded yet */
        reply_done(req, 200, json_object());
    else
        reply_fail(req, e, why);
}

void helm_charts_get(struct http_request *req, const struct repo *repo, const char *path)
{
    static const struct document_kind kind = { .name = "helm-charts",
                                               .limit = HELM_INDEX_LIMIT,
                                               .audience = DOCUMENT_FILTERED,
                                               .compose = charts_compose };

    req->context = arena_strdup(&req->arena, path);
    registry_document(req, repo, &(struct document){ .kind = &kind, .path = HELM_INDEX, .variant = path },
                      on_charts_failed);
}
