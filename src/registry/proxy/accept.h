/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a client's Accept header, for the copies of download sites.
 * Threads: any; pure. */
#ifndef REGISTRY_ACCEPT_H
#define REGISTRY_ACCEPT_H

#include <stdbool.h>

/* Whether `accept` lists the media type of `content_type`, which may be NULL. Wildcards do not count. */
bool accept_names(const char *accept, const char *content_type);

#endif
