/* SPDX-License-Identifier: Apache-2.0 */
/* How people, clients and security tools name the packages of terraform, and what their files tell. */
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

const struct format_clients terraform_clients = {
    .index_path = "v1/{name}/versions",
    .contents = { { "modules/*", NULL, "", NULL, NULL } },
};
