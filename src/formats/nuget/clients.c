/* SPDX-License-Identifier: Apache-2.0 */
/* How people, clients and security tools name the packages of nuget, and what their files tell. */
#include <fnmatch.h>
#include <string.h>

#include "pantera/parse/xml.h"
#include "src/formats/common/clients.h"

const struct notation nuget_notation = {
    .name_example = "Newtonsoft.Json@13.0.1",
    .range_example = "1.2.3, 1.* or [1.2,1.4.7)",
    .characters = ".-+",
    .digit_first = true,
    .optional_v = true,
    .lowest = "-0",
    .intervals = true,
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

const struct format_clients nuget_clients = {
    .names = { .always = NAME_ONE_SEGMENT,
               .seldom = "[-.][0-9]+\\.[0-9]+\\.[0-9]+",
               .suffixes = { ".nupkg" } },
    .index_path = "registrations/{name}/index.json",
    .index_name = lower_case_key,
    .coordinates = coordinates_of_folders,
    .contents = { { "*.nupkg", NULL, "*.nuspec", from_xml, .key = NULL } },
    .ecosystem = { "nuget", "NuGet", "/", "" },
};
