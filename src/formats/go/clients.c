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
};

/* module/path/@v/v1.2.3.zip */
static void read_go(struct arena *a, const char *path, struct coordinates *ret)
{
    const char *at = strstr(path, "/@v/"), *dot = at ? strrchr(at, '.') : NULL;

    if (!at || at == path || !dot || dot <= at + 4)
        return;
    ret->name = go_unescape(a, arena_strndup(a, path, (size_t)(at - path)));
    ret->version = go_unescape(a, arena_strndup(a, at + 4, (size_t)(dot - at - 4)));
}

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
    .names = { .always = "^[^:]+$", .seldom = "[-/]v[0-9]+\\.[0-9]+\\.[0-9]+[^/]*$" },
    .index_path = "{name}/@v/list",
    .index_name = go_escape,
    .coordinates = read_go,
    .contents = { { "*.zip", NULL, "go.mod", from_directives, .key = "require" },
                  { "*.mod", NULL, NULL, from_directives, .key = "require" } },
    .ecosystem = { "golang", "Go", "/", "v" },
};
