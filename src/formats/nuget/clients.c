/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the format `nuget` to the code that all formats share: the syntax of names and versions, install
 * commands, where a package lists its dependencies, and what other tools call the format.
 * pantera/format/clients.h explains each member. */
#include <ctype.h>
#include <fnmatch.h>
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/http.h"
#include "pantera/parse/xml.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/verbs.h"
#include "src/formats/nuget/nuget.h"

const struct notation nuget_notation = {
    .name_example = "Newtonsoft.Json@13.0.1",
    .range_example = "1.2.3, 1.* or [1.2,1.4.7)",
    .characters = ".-+",
    .digit_first = true,
    .optional_v = true,
    .lowest = "-0",
    .intervals = true,
    .declared_sign = ">=",
};

static void nuspec_open(void *c, const char *path, const char *const *attributes)
{
    if (fnmatch("package/metadata/dependencies*/dependency", path, 0) == 0)
        contents_depend(c, xml_attribute(attributes, "id"), xml_attribute(attributes, "version"));
    else if (strcmp(path, "package/metadata/repository") == 0)
        contents_fact(c, "repository", xml_attribute(attributes, "url"));
}

static void nuspec_close(void *c, const char *path, const char *text)
{
    if (fnmatch("package/metadata/*", path, FNM_PATHNAME) == 0)
        contents_fact(c, path_file_name(path), text);
}

static void from_xml(struct package_contents *c, char *text, const char *key)
{
    const struct xml_reader reader = { nuspec_open, nuspec_close, c, CONTENTS_TEXT_MOST, XML_ANY_ENCODING };

    (void)xml_read(text, c->manifest.text.length, &reader, NULL);
}

static const char *nuget_foreign_path(struct http_request *req, const struct repo *repo, const char *path)
{
    static const char *const contents[] = { "v3/content/0/...", "v3/content/...", "flatcontainer/..." };
    struct arena *a = &req->arena;
    bool reads = req->method & (HTTP_M_GET | HTTP_M_HEAD);
    const char *values[FORMAT_PATH_VALUES];

    for (size_t i = 0; i < sizeof contents / sizeof *contents; i++)
        if (format_path_fits(a, contents[i], path, values))
            return arena_printf(a, "content/%s", values[0]);
    if (!*path && reads && strstr(req->base, "/api/nuget/v3/"))
        return "index.json";
    bool is_package = format_path_fits(a, "Download/:id/:version", path, values) ||
                      format_path_fits(a, ":id/:version", path, values);
    if (!is_package || !isdigit((unsigned char)*values[1]))
        return path;
    const char *id = values[0], *version = values[1];
    return reads ? arena_printf(a, "content/%s/%s/%s.%s.nupkg", id, version, id, version)
                 : arena_printf(a, "package/%s/%s", id, version);
}

static const char *download_path(struct arena *a, const char *stored)
{
    return arena_printf(a, "content/%s", stored);
}

static const char *version_path(struct arena *a, const char *package, const char *version, const char *file)
{
    const char *id = text_lower(a, package);
    const char *key = nuget_version_valid(version) ? nuget_version_key(a, version) : version;

    return arena_printf(a, "content/%s/%s/%s.%s.nupkg", id, key, id, key);
}

const struct format_clients nuget_clients = {
    .name_always = NAME_ONE_SEGMENT,
    .name_seldom = "[-.][0-9]+\\.[0-9]+\\.[0-9]+",
    .suffixes = { ".nupkg" },
    .index_path = "registrations/{name}/index.json",
    .index_name = lower_case_key,
    .contents = { { "*.nupkg", NULL, "*.nuspec", from_xml, .key = NULL } },
    .purl = "nuget",
    .osv = "NuGet",
    .starts_with_cooldown = true,
    .purl_separator = "/",
    .pull = "dotnet add package {name} --version {version} --source {repo_url}/index.json",
    .upstream_command = "dotnet nuget list source",
    .upstream = { .indexes = { { "index.json", { "\"resources\"" } } },
                  .usual_end = "/v3",
                  .surplus = { "/index.json" } },
    .nexus = "nuget",
    .artifactory = "NuGet",
    .apis = { "nuget/v3/", "nuget/" },
    .foreign_path = nuget_foreign_path,
    .has_other_urls = true,
    .plain_uploads = { ".nupkg", ".snupkg" },
    .imported_last = ".snupkg",
    .generated = ".* *.nuspec",
    .download_path = download_path,
    .version_path = version_path,
};
