/* SPDX-License-Identifier: Apache-2.0 */
/* Hides the parts of a URL that can hold a secret. */
#include "pantera/base/url_mask.h"

#include <ctype.h>
#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/url.h"

const char *url_mask(struct arena *a, const char *url)
{
    const char *host = url + strspn(url, "abcdefghijklmnopqrstuvwxyz");

    if (strncmp(host, "://", strlen("://")) != 0)
        return "***";
    host += strlen("://");
    const char *rest = host + strcspn(host, "/?#");
    if (memchr(host, '@', (size_t)(rest - host)))
        return "***";
    return arena_printf(a, "%.*s%s", (int)(rest - url), url, *rest ? "/***" : "");
}

bool url_is_masked(struct arena *a, const char *url)
{
    return strstr(url, "/***") && strcmp(url, url_mask(a, url)) == 0;
}

const char *url_echoes_mask(struct arena *a, const char *text, const char *url)
{
    enum { WORD_LENGTH_MIN = 5 };
    const char *rest = url_parts(a, url).rest;
    struct strbuf masked = strbuf_in(a);

    if (!*text)
        return text;
    for (size_t length; *text; text += length) {
        length = 0;
        while (isalnum((unsigned char)text[length]))
            length++;
        if (length == 0)
            length = 1;
        if (length >= WORD_LENGTH_MIN && memmem(rest, strlen(rest), text, length))
            strbuf_add(&masked, "***", strlen("***"));
        else
            strbuf_add(&masked, text, length);
    }
    return masked.text;
}

/* Tells a host from a version, as in "lib@1.2.3". The last label of a host's name begins with a letter. */
static bool begins_with_host(const char *text)
{
    const char *label = text;
    unsigned dots = 0;

    for (const char *at = text; isalnum((unsigned char)*at) || (*at && strchr(".-_", *at)); at++) {
        if (*at == '.' && isalnum((unsigned char)at[1])) {
            label = at + 1;
            dots++;
        }
    }
    bool is_ipv4 = dots == 3 && text + strspn(text, "0123456789.") > label;
    return *text == '[' || is_ipv4 || isalpha((unsigned char)*label);
}

/* Returns the '@' that ends the user information at `authority`, or NULL. People forget to encode '/', '?'
 * and '#' in passwords, so the search continues past them if a colon precedes them. If that may be the colon
 * of a port, an '@' counts only inside a segment and before a host, unlike the one of "/@scope". */
static const char *credentials_end(const char *authority)
{
    size_t length = strcspn(authority, "/?# ");
    const char *colon = *authority == '[' ? NULL : memchr(authority, ':', length);
    const char *end = authority + strcspn(authority, " ");

    if (colon && colon + 1 + strspn(colon + 1, "0123456789") < authority + length)
        return memrchr(authority, '@', (size_t)(end - authority));
    while (colon && --end > authority + length)
        if (*end == '@' && end[-1] != '/' && begins_with_host(end + 1))
            return end;
    return memrchr(authority, '@', length);
}

bool url_has_credentials(const char *url)
{
    const char *separator = strstr(url, "://");

    return separator && credentials_end(separator + strlen("://"));
}

const char *url_without_credentials(struct arena *a, const char *url, const char **ret_credentials)
{
    const char *address = url_after_scheme(url);
    const char *start = address ? address : url;
    const char *end = memrchr(start, '@', strcspn(start, "/"));

    if (ret_credentials)
        *ret_credentials = end ? arena_strndup(a, start, (size_t)(end - start)) : NULL;
    if (!end)
        return url;
    return arena_printf(a, "%.*s%s", (int)(start - url), url, end + 1);
}

void url_credentials_mask(char *text)
{
    for (char *at = text; (at = strstr(at, "://"));) {
        at += strlen("://");
        const char *end = credentials_end(at);
        if (!end)
            continue;
        for (int stars = 0; stars < 3 && at < end; stars++)
            *at++ = '*';
        memmove(at, end, strlen(end) + 1);
    }
}
