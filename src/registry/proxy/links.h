/* SPDX-License-Identifier: Apache-2.0 */
/* Makes upstream's Link header (RFC 8288) point at the proxy. A copy is served under several addresses and
 * through groups, so it stores the targets without an address.
 * Threads: any; pure. */
#ifndef REGISTRY_LINKS_H
#define REGISTRY_LINKS_H

#include "pantera/base/arena.h"

/* The header of the response from `url`, for storing. A target below `remote_url` becomes a path that begins
 * with '/', and any other an absolute URL. NULL: `header` is NULL, has no link, or cannot be stored. */
const char *links_below_remote(struct arena *a, const char *header, const char *url, const char *remote_url);
/* The header for a client of the repository at `base`. */
const char *links_at_base(struct arena *a, const char *stored, const char *base);

#endif
