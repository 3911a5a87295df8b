/* SPDX-License-Identifier: Apache-2.0 */
/* Prevents cross-site request forgery. A browser adds remembered Basic credentials and cookies to every
 * request to this server, even if a page of another site has caused the request. Browsers name the sender in
 * Sec-Fetch-Site (Fetch Metadata) and Origin (RFC 6454); clients that are not browsers send neither. Bearer
 * tokens need no check: a browser never adds them by itself. */
#include <string.h>
#include <strings.h>

#include "pantera/base/url.h"
#include "src/auth/internal.h"

/* The length without the default port, which browsers leave out of Origin, but other programs may
 * send. */
static size_t authority_length(const char *authority, size_t length, bool https)
{
    const char *port = https ? ":443" : ":80";
    size_t n = strlen(port);
    return length > n && memcmp(authority + length - n, port, n) == 0 ? length - n : length;
}

static bool same_authority(const char *a, size_t a_length, const char *b, size_t b_length, bool https)
{
    a_length = authority_length(a, a_length, https);
    return a_length && a_length == authority_length(b, b_length, https) && strncasecmp(a, b, a_length) == 0;
}

static bool origin_is_ours(const char *origin, const char *host, const char *base_url)
{
    bool https = strncasecmp(origin, "https://", 8) == 0;
    if (!https && strncasecmp(origin, "http://", 7) != 0)
        return false; /* "null": a page without an origin, for example a sandboxed one */
    origin += https ? 8 : 7;
    size_t length = strlen(origin);
    if (same_authority(origin, length, host, strlen(host), https))
        return true;
    struct arena a;
    arena_init(&a);
    const char *base = url_parts(&a, base_url).authority;
    bool is_ours = same_authority(origin, length, base, strlen(base), https);
    arena_release(&a);
    return is_ours;
}

bool auth_own_page(const struct auth *a, const struct http_request *req)
{
    const char *site = http_header(req, "sec-fetch-site"), *origin = http_header(req, "origin");
    if (site)
        return strcasecmp(site, "same-origin") == 0;
    return origin && origin_is_ours(origin, req->host, a->o.base_url);
}

#define REFUSED                                                                                              \
    "cross-origin requests cannot make changes with browser credentials; use a "                             \
    "Bearer token"

enum err origin_check(const struct http_request *req, const char *base_url, struct why *why)
{
    if (req->method & (HTTP_M_GET | HTTP_M_HEAD | HTTP_M_OPTIONS))
        return OK;
    const char *site = http_header(req, "sec-fetch-site"), *origin = http_header(req, "origin");
    if (site && strcasecmp(site, "same-origin") != 0 && strcasecmp(site, "none") != 0)
        return fail(why, ERR_FORBIDDEN, "Sec-Fetch-Site: %.20s: " REFUSED, site);
    if (origin && !origin_is_ours(origin, req->host, base_url))
        return fail(why, ERR_FORBIDDEN, "Origin: %.80s does not match this server or meta.base_url: " REFUSED,
                    origin);
    return OK;
}
