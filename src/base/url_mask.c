/* SPDX-License-Identifier: Apache-2.0 */
/* Hides the parts of a URL that can hold a secret. */
#include "pantera/base/url_mask.h"

#include <string.h>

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

/* Returns the '@' that ends the user information at `authority`, or NULL. People forget to encode '/', '?'
 * and '#' in passwords, so the search continues past them if what precedes them cannot be a host and port. */
static char *credentials_end(char *authority)
{
    size_t length = strcspn(authority, "/?# ");
    const char *colon = *authority == '[' ? NULL : memchr(authority, ':', length);
    bool has_password = colon && colon + 1 + strspn(colon + 1, "0123456789") < authority + length;

    return memrchr(authority, '@', has_password ? strcspn(authority, " ") : length);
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
