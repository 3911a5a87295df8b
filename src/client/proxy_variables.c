/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the passwords in proxy variables out of error messages. libcurl reads these variables itself, also
 * for redirects and mail, and quotes a value that it cannot parse. So the program rewrites them at its start,
 * and libcurl never sees such a value. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/url.h"
#include "private.h"

/* A host name has no '@', so the credentials end at the last one, whatever characters they contain. */
static const char *credentials_encode(struct arena *a, const char *value)
{
    const char *end = strrchr(value, '@');
    const char *address = url_after_scheme(value);
    const char *start = address ? address : value;
    struct strbuf url = strbuf_in(a);

    if (!end)
        return value;
    strbuf_printf(&url, "%.*s", (int)(start - value), value);
    for (const char *at = start; at < end; at++) {
        if (isalnum((unsigned char)*at) || strchr("-._~:%", *at))
            strbuf_printf(&url, "%c", *at);
        else
            strbuf_printf(&url, "%%%02X", (unsigned char)*at);
    }
    strbuf_puts(&url, end);
    return url.text;
}

static bool is_proxy_url(const char *value)
{
    static const char *const schemes[] = {
        "http", "https", "socks", "socks4", "socks4a", "socks5", "socks5h"
    };
    CURLU *url = curl_url();
    char *scheme = NULL;
    bool is_known = false;

    if (url &&
        curl_url_set(url, CURLUPART_URL, value, CURLU_NON_SUPPORT_SCHEME | CURLU_GUESS_SCHEME) == CURLUE_OK)
        curl_url_get(url, CURLUPART_SCHEME, &scheme, 0);
    for (size_t i = 0; scheme && i < sizeof schemes / sizeof *schemes; i++)
        is_known = is_known || strcmp(scheme, schemes[i]) == 0;
    curl_free(scheme);
    curl_url_cleanup(url);
    return is_known;
}

const char *client_proxies_prepare(void)
{
    static const char *const names[] = { "http_proxy", "https_proxy", "HTTPS_PROXY",
                                         "all_proxy",  "ALL_PROXY",   "smtp_proxy",
                                         "SMTP_PROXY", "smtps_proxy", "SMTPS_PROXY" };
    const char *invalid = NULL;
    struct arena a;

    arena_init(&a);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const char *value = getenv(names[i]);
        if (!value || !*value)
            continue;
        value = credentials_encode(&a, value);
        if (!is_proxy_url(value)) {
            /* The new value is no URL either, so requests fail instead of bypassing the proxy. */
            value = arena_printf(&a, "the variable %s", names[i]);
            invalid = names[i];
        }
        check(setenv(names[i], value, 1) == 0);
    }
    arena_release(&a);
    return invalid;
}
