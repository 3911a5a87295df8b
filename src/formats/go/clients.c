/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the format `go` to the code that all formats share: the syntax of names and versions, install
 * commands, where a package lists its dependencies, and what other tools call the format.
 * pantera/format/clients.h explains each member. */
#include <ctype.h>
#include <string.h>

#include "src/formats/common/clients.h"
#include "src/formats/go/module.h"

/* A module's path can contain '~'. URLs of the GOPROXY protocol write 'A' as "!a". */
static struct written go_split(struct arena *a, const char *text)
{
    size_t length = strcspn(text, "@ \t");
    char *name = arena_strndup(a, text, length), *to = name;

    for (const char *from = name; *from; from++, to++) {
        *to = *from;
        if (*from == '!' && islower((unsigned char)from[1]))
            *to = (char)toupper((unsigned char)*++from);
    }
    *to = 0;
    return (struct written){ name, text[length] ? text + length + 1 : NULL };
}

const struct notation go_notation = {
    SEMVER,
    .name_example = "example.com/lib@v1.3.0",
    .range_example = "v1.2.3, v1.2 or >=v1.2.0 <v1.4.7",
    .split = go_split,
    .leading_v = true,
    .short_is_prefix = true,
    .declared_sign = ">=",
};

/* go.mod: "require MODULE VERSION", or a block of such lines in parentheses. */
static void from_directives(struct package_contents *c, char *text, const char *key)
{
    bool in_block = false;

    for (const char *line; (line = contents_line(&text));) {
        line += strspn(line, " \t");
        bool directive = !in_block && strncmp(line, key, strlen(key)) == 0;
        if (*line == ')' || (directive && strchr(line, '(')))
            in_block = directive;
        else if ((directive || in_block) && *line != '/')
            contents_depend_line(c, directive ? line + strlen(key) : line);
    }
}

/* A release of Go as a module's version: "go1.21rc2 X:boringcrypto" is "1.21-rc.2". */
static const char *release_version(struct arena *a, const char *release)
{
    char *version = arena_strdup(a, text_replace(a, release, "go1", "1"));
    char *experiments = strstr(version, "X:");

    if (experiments && experiments > version)
        experiments[-1] = 0;
    if (strchr(version, '-'))
        return version;
    return text_replace(a, text_replace(a, version, "rc", "-rc."), "beta", "-beta.");
}

/* syft up to 1.38 moved all but three segments of a module's path into the subpath. For other tools the
 * subpath is a folder of the module. */
static void go_purl_respell(struct arena *a, struct purl *p)
{
    if (strcmp(p->name, "std") == 0 || strcmp(p->name, "stdlib") == 0) {
        p->name = "stdlib";
        if (p->version)
            p->version = release_version(a, p->version);
    } else if (p->subpath) {
        const char *joined = arena_printf(a, "%s/%s", p->name, p->subpath);
        const char *major = arena_printf(a, "%s.", path_file_name(joined));
        bool ends_with_major = p->version && strncmp(p->version, major, strlen(major)) == 0;
        if (ends_with_major && strcmp(major, "v0.") != 0 && strcmp(major, "v1.") != 0)
            p->name = joined;
        else
            p->longer_name = joined;
    }
}

static const char *version_path(struct arena *a, const char *package, const char *version, const char *file)
{
    return arena_printf(a, "%s/@v/%s.zip", go_escape(a, package), go_escape(a, version));
}

const struct format_clients go_clients = {
    .name_always = "^[^:]+$",
    .name_seldom = "[-/]v[0-9]+\\.[0-9]+\\.[0-9]+[^/]*$",
    .index_path = "{name}/@v/list",
    .index_name = go_escape,
    .version_path = version_path,
    .contents = { { "*.zip", NULL, "go.mod", from_directives, .key = "require" },
                  { "*.mod", NULL, NULL, from_directives, .key = "require" } },
    .purl = "golang",
    .osv = "Go",
    .purl_respell = go_purl_respell,
    .purl_separator = "/",
    .osv_omits = "v",
    .pull = "env GONOSUMDB=\"$(go env GONOSUMDB)\",{name} go get {name}@{version}{if_own}\n"
            "go get {name}@{version}{if_foreign}",
    .upstream_command = "go env GOPROXY",
    .upstream = { .indexes = { { .path = "rsc.io/quote/@v/list" } }, .may_lack_indexes = true },
    .nexus = "go",
    .artifactory = "Go",
    .apis = { "go/" },
    .generated = ".* */@v/list */@latest",
};
