/* SPDX-License-Identifier: Apache-2.0 */
/* Rewrites Link headers (links.h). */
#include "src/registry/proxy/links.h"

#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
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

/* NULL: the link is left out. Without a path or a query, it would reveal `url`, which may be signed. */
static const char *target_for_storing(struct arena *a, const char *target, const char *url,
                                      const char *remote_url)
{
    const char *absolute = *target && *target != '#' ? url_resolve(a, url, target) : NULL;
    size_t n = strlen(remote_url);

    if (!absolute || *absolute == '/')
        return NULL;
    n -= n > 0 && remote_url[n - 1] == '/';
    if (strncmp(absolute, remote_url, n) != 0 || !strchr("/?", absolute[n]))
        return absolute;
    return absolute[n] == '/' ? absolute + n : arena_printf(a, "/%s", absolute + n);
}

const char *links_below_remote(struct arena *a, const char *header, const char *url, const char *remote_url)
{
    struct strbuf links = strbuf_in(a);
    const char *at = header, *end;

    if (!header || strlen(header) > HEADER_BYTES_MAX)
        return NULL;
    while (links.length <= HEADER_BYTES_MAX && (at = strchr(at, '<')) && (end = strchr(at, '>'))) {
        const char *written = arena_strndup(a, at + 1, (size_t)(end - at - 1));
        const char *target = target_for_storing(a, written, url, remote_url);
        size_t length = parameters_length(end + 1);
        if (target)
            strbuf_printf(&links, "%s<%s>%.*s", links.length ? ", " : "", target, (int)length, end + 1);
        at = end + 1 + length;
    }
    if (links.length == 0 || links.length > HEADER_BYTES_MAX || !utf8_valid(links.text, links.length))
        return NULL;
    return links.text;
}

const char *links_at_base(struct arena *a, const char *stored, const char *base)
{
    return text_replace(a, stored, "</", arena_printf(a, "<%s/", base));
}
