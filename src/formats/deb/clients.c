/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the format `deb` to the code that all formats share: the syntax of names and versions, install
 * commands, where a package lists its dependencies, and what other tools call the format.
 * pantera/format/clients.h explains each member. */
#include <string.h>

#include "pantera/http.h"
#include "src/formats/common/clients.h"
#include "src/formats/deb/deb.h"

const struct notation deb_notation = {
    .name_example = "curl=7.88.1-10",
    .range_example = "1.2.3-1, 1.2.* or >= 1.2, << 1.4.7",
    .characters = ".-+~:",
    .digit_first = true,
    .epoch_mark = ':',
    .detail_mark = '-',
    .signs = { { "<<", SIGN_LESS }, { ">>", SIGN_MORE } },
    .lowest = "~",
    .enclosures = "()",
    .has_sources = true,
};

/* Debian Policy, section 7.1: one field with commas. The first line of Description is the summary. */
static void from_control(struct package_contents *c, char *text, const char *key)
{
    c->source = deb_control_source(&c->arena, text);
    for (char *line; (line = contents_line(&text));) {
        contents_fact_line(c, line);
        line += strncasecmp(line, "Pre-", 4) == 0 ? 4 : 0;
        if (strncasecmp(line, key, strlen(key)) == 0)
            for (line += strlen(key); line;)
                contents_depend_line(c, strsep(&line, ","));
    }
}

/* NAME_VERSION_ARCHITECTURE.deb in any folder. Nexus writes the epoch into the name. */
static const char *deb_foreign_path(struct http_request *req, const struct repo *repo, const char *path)
{
    char *rest = arena_strdup(&req->arena, path_file_name(path));
    const char *package = strsep(&rest, "_"), *version = strsep(&rest, "_");

    if (!rest || !text_has_suffix(rest, "deb"))
        return path;
    if (strchr(version, ':'))
        version = strchr(version, ':') + 1;
    return foreign_find(req, repo, path, package, version,
                        arena_printf(&req->arena, "%s_%s_%s", package, version, rest));
}

static const struct upstream_preset presets[] = {
    { "ubuntu", "https://archive.ubuntu.com/ubuntu", "Ubuntu" },
    { 0 },
};

const struct format_clients deb_clients = {
    .presets = presets,
    .name_always = NAME_ONE_SEGMENT,
    .name_seldom = "_[0-9]",
    .suffixes = { ".deb", ".udeb", ".dsc" },
    .imported_last = ".dsc",
    .index_path = "dists/{suite}/InRelease",
    .contents = { { "*deb", "control.tar*", "control", from_control, .key = "Depends:" } },
    .purl = "deb",
    .pull = "apt-get update{if_named}\napt-get install {name}={version}",
    .upstream_command = "apt-get indextargets --no-release-info --format '$(REPO_URI)'",
    .upstream = { .indexes = { { "dists/stable/Release", { "Components:" } },
                               { "dists/devel/Release", { "Components:" } },
                               { "dists/", { "Index of", "/\">" } },
                               { "Packages", { "Package:" } },
                               { "Release", { "SHA256:" } } },
                  .surplus = { "/dists", "/pool" },
                  .may_lack_indexes = true,
                  .is_always_signed = true },
    .nexus = "apt",
    .artifactory = "Debian",
    .foreign_path = deb_foreign_path,
    .upload_parameters = { { "deb.distribution", "suite" }, { "deb.component", "component" } },
    .migrates_from = "apt debian",
    .generated = ".* dists/* metadata/*",
};
