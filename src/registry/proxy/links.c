/* SPDX-License-Identifier: Apache-2.0 */
/* Rewrites Link headers (links.h). */
#include "src/registry/proxy/links.h"

#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "src/registry/index/source.h"

enum { HEADER_BYTES_MAX = 8192 };

/* The length of a link's parameters. A comma ends them, but not inside quotes. */
static size_t parameters_length(const char *text)
{
    bool is_quoted = false;
    size_t n = 0;

    for (; text[n] && (is_quoted || text[n] != ','); n++) {
        if (is_quoted && text[n] == '\\' && text[n + 1])
            n++;
        else if (text[n] == '"')
            is_quoted = !is_quoted;
    }
    return n;
}

/* What follows the remote in `url`, or NULL. A server behind a load balancer may call itself by another
 * scheme or host, so the remote's path is enough if it has one. */
static const char *rest_below(struct arena *a, const char *url, const char *remote_url)
{
    struct url_parts link = url_parts(a, url), remote = url_parts(a, remote_url);
    size_t length = strlen(remote.rest);

    if (!link.is_valid || (length == 0 && strcmp(link.authority, remote.authority) != 0))
        return NULL;
    if (strncmp(link.rest, remote.rest, length) != 0 || !strchr("/?", link.rest[length]))
        return NULL;
    return link.rest + length;
}

/* NULL: the link is left out, because it would reveal a part of `url`, which may be signed. */
static const char *target_for_storing(struct arena *a, const char *target, const char *url,
                                      const char *remote_url)
{
    const char *absolute = *target && *target != '#' ? url_resolve(a, url, target) : NULL;

    if (!absolute || *absolute == '/')
        return NULL;
    const char *rest = rest_below(a, absolute, remote_url);
    if (rest)
        return *rest == '/' ? rest : arena_printf(a, "/%s", rest);
    bool has_own_path = *target == '/' || strncmp(target, absolute, strlen(absolute)) == 0;
    return has_own_path ? absolute : NULL;
}

/* The path of a remote's URL can be its credential. */
static bool reveals_remote(struct arena *a, const char *text, const char *remote_url)
{
    struct url_parts remote = url_parts(a, remote_url);

    return !remote.is_valid || (*remote.rest && strstr(text, arena_printf(a, "%s/", remote.rest)));
}

const char *links_below_remote(struct arena *a, const char *header, const char *url, const char *remote_url)
{
    struct strbuf links = strbuf_in(a);
    const char *at = header, *end;

    if (!header || strlen(header) > HEADER_BYTES_MAX)
        return NULL;
    if (text_has_suffix(remote_url, "/"))
        remote_url = text_without_suffix(a, remote_url, "/");
    while (links.length <= HEADER_BYTES_MAX && (at = strchr(at, '<')) && (end = strchr(at, '>'))) {
        const char *written = arena_strndup(a, at + 1, (size_t)(end - at - 1));
        const char *target = target_for_storing(a, written, url, remote_url);
        const char *parameters = arena_strndup(a, end + 1, parameters_length(end + 1));
        if (target && !reveals_remote(a, parameters, remote_url) &&
            (*target == '/' || !reveals_remote(a, target, remote_url)))
            strbuf_printf(&links, "%s<%s>%s", links.length ? ", " : "", target, parameters);
        at = end + 1 + strlen(parameters);
    }
    if (links.length == 0 || links.length > HEADER_BYTES_MAX || !utf8_valid(links.text, links.length))
        return NULL;
    return links.text;
}

const char *links_at_base(struct arena *a, const char *stored, const char *base)
{
    return text_replace(a, stored, "</", arena_printf(a, "<%s/", base));
}
