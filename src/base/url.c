/* SPDX-License-Identifier: Apache-2.0 */
/* Splits URLs with libcurl's parser (pantera/base/url.h). */
#include "pantera/base/url.h"

#include <curl/curl.h>
#include <string.h>

#include "pantera/base/log.h"
#include "pantera/base/text.h"

#define SCHEME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+-."

const char *url_after_scheme(const char *text)
{
    size_t length = strspn(text, SCHEME_CHARACTERS);

    if (length == 0 || strncmp(text + length, "://", strlen("://")) != 0)
        return NULL;
    return text + length + strlen("://");
}

bool url_is_web(const char *text)
{
    return strncmp(text, "http://", strlen("http://")) == 0 ||
           strncmp(text, "https://", strlen("https://")) == 0;
}

/* NULL: the URL does not have this part. */
static const char *part_get(struct arena *a, CURLU *parsed, CURLUPart part)
{
    char *text = NULL;

    if (curl_url_get(parsed, part, &text, 0) != CURLUE_OK)
        return NULL;
    const char *copy = arena_strdup(a, text);
    curl_free(text);
    return copy;
}

/* `address` is the URL after its scheme. */
static void parts_fill(struct arena *a, CURLU *parsed, const char *address, struct url_parts *ret)
{
    const char *scheme = part_get(a, parsed, CURLUPART_SCHEME);
    const char *host = part_get(a, parsed, CURLUPART_HOST);
    const char *port = part_get(a, parsed, CURLUPART_PORT);

    if (!scheme || !host || !*host)
        return;
    ret->is_valid = true;
    ret->has_credentials = part_get(a, parsed, CURLUPART_USER) || part_get(a, parsed, CURLUPART_PASSWORD);
    ret->scheme = scheme;
    ret->authority = host;
    if (port) {
        ret->port = port;
        ret->authority = arena_printf(a, "%s:%s", host, port);
    }
    if (*host == '[')
        host = arena_strndup(a, host + 1, strlen(host) - strlen("[]"));
    ret->host = text_lower(a, host);

    /* Paths are passed on and compared, and libcurl would remove dot segments and turn "" into "/". */
    ret->rest = address + strcspn(address, "/?#");
    ret->path = arena_strndup(a, ret->rest, strcspn(ret->rest, "?#"));
}

struct url_parts url_parts(struct arena *a, const char *url)
{
    struct url_parts parts = {
        .scheme = "", .authority = "", .host = "", .port = "", .path = "", .rest = ""
    };
    const char *address = url ? url_after_scheme(url) : NULL;

    if (!address || *address == '/') /* libcurl would also accept one or three slashes */
        return parts;
    CURLU *parsed = curl_url();
    if (!parsed)
        log_fatal("base", "out of memory while parsing a URL");
    if (curl_url_set(parsed, CURLUPART_URL, url, CURLU_NON_SUPPORT_SCHEME | CURLU_ALLOW_SPACE) == CURLUE_OK)
        parts_fill(a, parsed, address, &parts);
    curl_url_cleanup(parsed);
    return parts;
}
