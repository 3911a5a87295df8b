/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/nuget/service.c: the service index names the URL of every resource. Writes ours, and finds the
 * resources of an upstream. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/formats/nuget/nuget.h"

const char *nuget_text(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));

    return text ? text : "";
}

/* --- ours --- */

/* Clients choose one type of a resource and ignore the others, so every type must be listed. All URLs are
 * below the repository's, because newer clients send credentials only there. */
void nuget_service_get(struct http_request *req, const struct repo *repo)
{
    static const struct {
        const char *type, *path;
        bool from_upstream; /* a repository without an upstream has nothing to say there */
    } resources[] = {
        { "PackagePublish/2.0.0", "package", false },
        { "PackageBaseAddress/3.0.0", "content/", false },
        { "RegistrationsBaseUrl", "registrations-semver1/", false },
        { "RegistrationsBaseUrl/3.0.0-beta", "registrations-semver1/", false },
        { "RegistrationsBaseUrl/3.0.0-rc", "registrations-semver1/", false },
        { "RegistrationsBaseUrl/3.4.0", "registrations-semver1/", false },
        { "RegistrationsBaseUrl/3.6.0", "registrations/", false },
        { "RegistrationsBaseUrl/Versioned", "registrations/", false },
        { "SearchQueryService", "query", false },
        { "SearchQueryService/3.0.0-beta", "query", false },
        { "SearchQueryService/3.0.0-rc", "query", false },
        { "SearchQueryService/3.5.0", "query", false },
        { "VulnerabilityInfo/6.7.0", "vulnerabilities/index.json", true },
    };
    const char *base = registry_base(req, repo);
    bool has_upstream = *registry_members(worker_of(req)->registry, &req->arena, repo, REPO_PROXY) != NULL;
    json_t *list = json_array();

    for (size_t i = 0; i < sizeof resources / sizeof *resources; i++)
        if (has_upstream || !resources[i].from_upstream)
            json_array_append_new(list, json_pack("{s:o, s:s}", "@id",
                                                  json_sprintf("%s/%s", base, resources[i].path), "@type",
                                                  resources[i].type));
    reply_json(req, 200, json_pack("{s:s, s:o}", "version", "3.0.0", "resources", list));
}

/* --- upstream's --- */

/* Small, because nuget_resource reads it on the loop. */
static const struct document_kind service_kind = { .name = "nuget-service",
                                                   .limit = MIB(1),
                                                   .compose = document_pass };
const struct document nuget_upstream_service = { .kind = &service_kind,
                                                 .path = ".index/service.json",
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
