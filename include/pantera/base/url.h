/* SPDX-License-Identifier: Apache-2.0 */
/* Splits URLs with libcurl's parser, so that a check sees the host to which libcurl would connect.
 * Not here: resolving links (pantera/client.h), and secrets in URLs that may be broken (url_mask.h).
 * Threads:  any, also in the sandbox. */
#ifndef PANTERA_BASE_URL_H
#define PANTERA_BASE_URL_H

#include <stdbool.h>

#include "pantera/base/arena.h"

/* The examples are for "HTTPS://me@Example.org:8443/a/../b%2Fc?x=1#top". A missing part is "". */
struct url_parts {
    bool is_valid;         /* SCHEME://HOST, and whatever may follow. Otherwise all parts are missing */
    bool has_credentials;  /* true */
    const char *scheme;    /* "https" */
    const char *authority; /* "Example.org:8443" */
    const char *host;      /* "example.org". An IP address is in its usual form, without brackets */
    const char *port;      /* "8443" */
    const char *path;      /* "/a/../b%2Fc": exactly as written */
    const char *rest;      /* "/a/../b%2Fc?x=1#top": points into the URL */
};

/* Accepts any scheme, and NULL. The arena owns the parts. */
struct url_parts url_parts(struct arena *a, const char *url);

/* These two look only at the start, so they also work on prefixes, image names and unfinished input. */
const char *url_after_scheme(const char *text); /* the text after "SCHEME://", or NULL */
bool url_is_web(const char *text);              /* it starts with "http://" or "https://" */

#endif
