/* SPDX-License-Identifier: Apache-2.0 */
/* Links of an index, made absolute (RFC 3986 §5.2). Pure. */
#include <string.h>

#include "pantera/client.h"
#include "src/registry/index/source.h"

static size_t scheme_length(const char *url)
{
    size_t n = strspn(url, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+-.");

    return n && url[n] == ':' ? n : 0;
}

/* A link with a scheme or a host stays as it is written: it may be signed, or no URL that libcurl knows. */
const char *url_resolve(struct arena *a, const char *base, const char *url)
{
    size_t n = scheme_length(base);
    const char *link = arena_strndup(a, url, strcspn(url, "#"));

    if (scheme_length(link) || !n)
        return link;
    if (link[0] == '/' && link[1] == '/')
        return arena_printf(a, "%.*s:%s", (int)n, base, link);
    return client_url_join(a, base, link);
}

/* RFC 8288 §3, as much of it as registries send: <target>; rel="next" */
const char *url_next(struct arena *a, const char *base, const char *link)
{
    const char *at = link, *end, *stop, *rel;

    while (at && (at = strchr(at, '<')) && (end = strchr(at, '>'))) {
        stop = end + strcspn(end, ",");
        rel = strstr(end, "rel=");
        if (rel && rel < stop && strncmp(rel + 4 + (rel[4] == '"'), "next", 4) == 0)
            return url_resolve(a, base, arena_strndup(a, at + 1, (size_t)(end - at - 1)));
        at = stop;
    }
    return NULL;
}
