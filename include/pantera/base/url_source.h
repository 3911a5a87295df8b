/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the addresses of package registries, which clients and proxies spell in different ways. */
#ifndef PANTERA_BASE_URL_SOURCE_H
#define PANTERA_BASE_URL_SOURCE_H

#include "pantera/base/arena.h"

/* The host, port and path, without a default port and without the ending that a protocol adds:
 * "example.org/a" for "https://me@Example.org:443/a/simple/". The arena owns the results. */
const char *url_source(struct arena *a, const char *url);
const char *url_source_digest(struct arena *a, const char *url); /* its SHA-256, in hexadecimal */

#endif
