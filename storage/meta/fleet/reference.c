/* SPDX-License-Identifier: Apache-2.0 */
/* Reads image references as container runtimes do: [HOST[:PORT]/]PATH[:TAG][@DIGEST]. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "storage/meta/fleet/internal.h"

#define BLANKS " \t\r\n"

/* The first segment is a host if it has a dot or a port, or is "localhost". */
static const char *host_skip(const char *name)
{
    size_t length = strcspn(name, "/");

    if (!name[length])
        return name;
    bool is_host = strcspn(name, ".:") < length || strncmp(name, "localhost/", length + 1) == 0;
    return is_host ? name + length + 1 : name;
}

struct reference_parts reference_parse(struct arena *a, const char *reference)
{
    const char *start = reference + strspn(reference, BLANKS);
    char *name = arena_strndup(a, start, strcspn(start, BLANKS));
    struct reference_parts parts = { .tag = "", .digest = "" };

    if (strncmp(name, "sha256:", strlen("sha256:")) == 0) /* docker ps shows this once the tag has moved */
        return (struct reference_parts){ .path = "", .tag = "", .digest = text_lower(a, name) };
    char *at_sign = strchr(name, '@');
    if (at_sign) {
        *at_sign = 0;
        parts.digest = text_lower(a, at_sign + 1);
    }
    const char *address = url_after_scheme(name);
    char *path = arena_strdup(a, host_skip(address ? address : name));
    char *colon = strrchr(path, ':');
    if (colon) {
        *colon = 0;
        parts.tag = colon + 1;
    }
    if (!*parts.tag && !*parts.digest)
        parts.tag = "latest";
    parts.path = path;
    return parts;
}

/* A proxy keeps an official image below library/, also if the client has left that out. */
static void name_add(struct arena *a, json_t *names, const char *name, bool is_named)
{
    if (!*name)
        return;
    json_object_set_new(names, name, json_boolean(is_named));
    if (!strchr(name, '/'))
        json_object_set_new(names, arena_printf(a, "library/%s", name), json_boolean(is_named));
}

/* The whole path is the name if the repository is at the root of a host or a port, or is a mirror. */
json_t *reference_names(struct arena *a, const char *path, const json_t *prefixes)
{
    json_t *names = json_in(a, json_object());

    name_add(a, names, path, false);
    for (const char *segment = path, *slash; (slash = strchr(segment, '/')); segment = slash + 1)
        if (json_object_getn(prefixes, segment, (size_t)(slash - segment)))
            name_add(a, names, slash + 1, true);
    return names;
}
