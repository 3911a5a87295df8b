/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the format `terraform` to the code that all formats share: the syntax of names and versions,
 * install commands, where a package lists its dependencies, and what other tools call the format.
 * pantera/format/clients.h explains each member. */
#include <string.h>

#include "src/formats/common/clients.h"

/* Configurations name a provider [HOST/]NAMESPACE/TYPE and a module [HOST/]NAMESPACE/NAME/SYSTEM. */
static struct written terraform_split(struct arena *a, const char *text)
{
    size_t first = strcspn(text, "/@ ");
    bool has_host = text[first] == '/' && memchr(text, '.', first);
    struct written w = notation_split(a, has_host ? text + first + 1 : text);

    if (strncmp(w.name, "providers/", 10) != 0 && strncmp(w.name, "modules/", 8) != 0 && slashes(w.name))
        w.name = arena_printf(a, "%s/%s", slashes(w.name) == 1 ? "providers" : "modules", w.name);
    return w;
}

const struct notation terraform_notation = {
    SEMVER,
    .name_example = "hashicorp/aws@1.3.0",
    .range_example = "1.2.3, ~> 1.2 or >= 1.2.0, < 1.4.7",
    .split = terraform_split,
    .signs = { { "~>", SIGN_PESSIMISTIC } },
};

/* The text of `NAME = "text"` in a line, or NULL. */
static const char *attribute(struct arena *a, const char *line, const char *name)
{
    const char *at = strstr(line, name);

    if (!at || (at > line && !strchr(" \t{,", at[-1])))
        return NULL;
    at += strlen(name);
    at += strspn(at, " \t");
    if (*at++ != '=')
        return NULL;
    at += strspn(at, " \t");
    return *at == '"' ? arena_strndup(a, at + 1, strcspn(at + 1, "\"")) : NULL;
}

/* A module needs the providers in its required_providers and the modules that it calls. Each of them is a
 * block with a source and perhaps a version. Modules in its own folders do not count. */
static void from_configuration(struct package_contents *c, char *text, const char *key)
{
    const char *source = NULL, *version = NULL;
    int depth = 0, wanted = 0; /* the depth of the attributes in this top-level block; 0: it has none */

    for (const char *line; (line = contents_line(&text));) {
        line += strspn(line, " \t");
        if (*line == '#' || *line == '/')
            continue;
        if (!depth)
            wanted = strncmp(line, "module ", 7) == 0 ? 1 : strncmp(line, "terraform ", 10) == 0 ? 3 : 0;
        for (const char *at = line; *at; at++)
            depth += *at == '{';
        if (wanted && depth == wanted) {
            source = source ? source : attribute(&c->arena, line, "source");
            version = version ? version : attribute(&c->arena, line, "version");
        }
        for (const char *at = line; *at && depth; at++)
            depth -= *at == '}';
        if (depth >= wanted)
            continue;
        if (source && *source != '.')
            contents_depend(c, source, version);
        source = version = NULL;
    }
}

static const struct upstream_preset presets[] = {
    { "terraform", "https://registry.terraform.io", "Terraform Registry" },
    { "opentofu", "https://registry.opentofu.org", "OpenTofu Registry" },
    { 0 },
};

const struct format_clients terraform_clients = {
    .presets = presets,
    .name_always = "^(providers|modules/[^/]+)/[^/.]+/[^/.]+$",
    .index_path = "v1/{name}/versions",
    .contents = { { "modules/*", NULL, "*.tf", from_configuration, NULL, .joined = true } },
    .upstream = { .indexes = { { ".well-known/terraform.json", { ".v1\"" } } },
                  .surplus = { "/.well-known", "/v1" } },
    .nexus = "terraform",
    .artifactory = "Terraform",
    .apis = { "terraform/" },
    .generated = ".*",
    .no_copy = "Pantera stores these files under different paths; publish the modules and providers again",
};
