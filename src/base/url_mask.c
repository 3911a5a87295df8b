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
