/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/nuget/service.c: the service index names the URL of every resource. Writes ours, and finds the
 * resources of an upstream.
 *
 * nuget_resource looks up a URL in upstream's index, and nuget_page describes a page that another index links
 * to. Our own index is fixed, except that nuget_service_get leaves out the vulnerabilities if nobody has any
 * data. For that it reads `lacking_upstreams`, which counts the upstreams without that resource. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/registry/findings.h"
#include "pantera/registry/stage.h"
#include "src/formats/nuget/nuget.h"

#define SERVICE_PATH ".index/service.json"
#define VULNERABILITIES_TYPE "VulnerabilityInfo/6.7.0"

const char *nuget_text(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));

    return text ? text : "";
}

/* --- upstream's --- */

/* Small, because nuget_resource reads it on the loop. */
static const struct document_kind service_kind = { .name = "nuget-service",
                                                   .limit = MIB(1),
                                                   .compose = document_pass };
const struct document nuget_upstream_service = { .kind = &service_kind,
                                                 .path = SERVICE_PATH,
                                                 .url_path = "index.json" };

const char *nuget_resource(const struct document_source *service, const char *const *types, struct arena *a)
{
    json_t *json = json_read(service->data, service->size, 0, NULL);
    const json_t *resource;
    const char *url = NULL;
    size_t i;

    for (; !url && *types; types++)
        json_array_foreach (json_object_get(json, "resources"), i, resource)
            if (!url && strcmp(nuget_text(resource, "@type"), *types) == 0 && *nuget_text(resource, "@id"))
                url = arena_strdup(a, nuget_text(resource, "@id"));
    json_decref(json);
    return url;
}

const char *nuget_vulnerabilities_url(const struct document_source *service, struct arena *a)
{
    static const char *const types[] = { VULNERABILITIES_TYPE, NULL };

    return nuget_resource(service, types, a);
}

static const struct document_kind page_kind = { .name = "nuget-plain",
                                                .limit = MIB(16),
                                                .compose = document_pass };
DOCUMENT_NAMED(page_kind);

struct document nuget_page(struct arena *a, const struct document_source *index, const char *folder,
                           const char *url, const char *state)
{
    unsigned long long name = (unsigned long long)hash_text(arena_printf(a, "%s %s", url, state));

    return (struct document){ .kind = &page_kind,
                              .path = arena_printf(a, ".index/%s/%016llx.json", folder, name),
                              .url_path = url_resolve(a, index->url ? index->url : "", url) };
}

/* A service index without resources is a firewall's page or the like, and proves nothing. */
static bool lacks_vulnerabilities(const struct document_source *service, struct arena *a)
{
    const json_t *json = json_in(a, json_read(service->data, service->size, 0, NULL));

    return json_is_array(json_object_get(json, "resources")) && !nuget_vulnerabilities_url(service, a);
}

static enum err lacking_compose(const struct document_request *q, const struct document_source *sources,
                                unsigned count, struct buf *ret, struct document_answer *answer,
                                struct why *why)
{
    json_int_t lacking = 0;

    for (unsigned i = 0; i < count; i++)
        lacking += sources[i].proxied && lacks_vulnerabilities(&sources[i], q->arena);
    return document_json(json_pack("{s:I}", "count", lacking), ret, answer);
}

/* {count}: so many upstreams are known to offer no vulnerabilities. */
static const struct document_kind lacking_kind = {
    .name = "nuget-lacking", .limit = MIB(1), .audience = DOCUMENT_SHARED, .compose = lacking_compose
};
static const struct document lacking_upstreams = { .kind = &lacking_kind,
                                                   .path = SERVICE_PATH,
                                                   .url_path = "index.json" };

/* --- ours --- */

static void resource_add(json_t *list, const char *type, const char *base, const char *path)
{
    json_array_append_new(list,
                          json_pack("{s:o, s:s}", "@id", json_sprintf("%s/%s", base, path), "@type", type));
}

/* Clients choose one type of a resource and ignore the others, so every type must be listed. All URLs are
 * below the repository's, because newer clients send credentials only there. */
static void service_reply(struct http_request *req, const char *base, bool has_vulnerabilities)
{
    static const struct {
        const char *type, *path;
    } resources[] = {
        { "PackagePublish/2.0.0", "package" },
        { "PackageBaseAddress/3.0.0", "content/" },
        { "RegistrationsBaseUrl", "registrations-semver1/" },
        { "RegistrationsBaseUrl/3.0.0-beta", "registrations-semver1/" },
        { "RegistrationsBaseUrl/3.0.0-rc", "registrations-semver1/" },
        { "RegistrationsBaseUrl/3.4.0", "registrations-semver1/" },
        { "RegistrationsBaseUrl/3.6.0", "registrations/" },
        { "RegistrationsBaseUrl/Versioned", "registrations/" },
        { "SearchQueryService", "query" },
        { "SearchQueryService/3.0.0-beta", "query" },
        { "SearchQueryService/3.0.0-rc", "query" },
        { "SearchQueryService/3.5.0", "query" },
    };
    json_t *list = json_array();

    for (size_t i = 0; i < sizeof resources / sizeof *resources; i++)
        resource_add(list, resources[i].type, base, resources[i].path);
    resource_add(list, "SymbolPackagePublish/4.9.0", base, "symbolpackage");
    if (has_vulnerabilities)
        resource_add(list, VULNERABILITIES_TYPE, base, "vulnerabilities/index.json");
    reply_json(req, 200, json_pack("{s:s, s:o}", "version", "3.0.0", "resources", list));
}

struct service_call { /* the request's memory */
    const char *base;
    unsigned proxy_count;
};

static void on_lacking(struct http_request *req, enum err e, const struct why *why, const char *data,
                       size_t size, void *arg)
{
    const struct service_call *call = arg;
    const json_t *lacking = e == OK ? json_in(&req->arena, json_read(data, size, 0, NULL)) : NULL;

    service_reply(req, call->base, json_integer_value(json_object_get(lacking, "count")) < call->proxy_count);
}

/* A client takes an empty list of vulnerabilities for a clean audit, so the resource is left out if neither
 * this server nor any upstream has data for it. In doubt it stays, so that the audit can fail. A push needs
 * this index too, so it does not wait for an upstream that has never answered. */
void nuget_service_get(struct http_request *req, const struct repo *repo)
{
    struct registry *r = worker_of(req)->registry;
    const struct repo **proxies = registry_members(r, &req->arena, repo, REPO_PROXY);
    struct service_call *call = arena_alloc(&req->arena, sizeof *call);
    struct registry_stat copy;
    bool all_have_answered = true;

    call->base = arena_strdup(&req->arena, registry_base(req, repo));
    for (; proxies[call->proxy_count]; call->proxy_count++)
        if (registry_stat(r, &req->arena, proxies[call->proxy_count], SERVICE_PATH, &copy) != OK)
            all_have_answered = false;
    if (call->proxy_count == 0)
        service_reply(req, call->base, registry_has_third_party(req, repo));
    else if (!all_have_answered || registry_has_findings(req, repo) || registry_fails_incomplete_audits(repo))
        service_reply(req, call->base, true);
    else
        registry_document_read(req, repo, &lacking_upstreams, on_lacking, call);
}
