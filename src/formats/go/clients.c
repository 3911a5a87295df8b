/* SPDX-License-Identifier: Apache-2.0 */
/* How people, clients and security tools name the packages of go, and what their files tell. */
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

const struct format_clients go_clients = {
    .name_always = "^[^:]+$",
    .name_seldom = "[-/]v[0-9]+\\.[0-9]+\\.[0-9]+[^/]*$",
    .index_path = "{name}/@v/list",
    .index_name = go_escape,
    .contents = { { "*.zip", NULL, "go.mod", from_directives, .key = "require" },
                  { "*.mod", NULL, NULL, from_directives, .key = "require" } },
    .purl = "golang",
    .osv = "Go",
    .purl_separator = "/",
    .osv_omits = "v",
    .pull = "env GONOSUMDB={name} go get {name}@{version}{if_own}\ngo get {name}@{version}{if_foreign}",
    .upstream_command = "go env GOPROXY",
    .upstream = { .indexes = { { .path = "rsc.io/quote/@v/list" } }, .may_lack_indexes = true },
    .nexus = "go",
    .artifactory = "Go",
    .apis = { "go/" },
    .generated = ".* */@v/list */@latest",
};
