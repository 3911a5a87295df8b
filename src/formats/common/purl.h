/* SPDX-License-Identifier: Apache-2.0 */
/* How security tools name formats, packages and versions. Any thread. */
#ifndef FORMATS_PURL_H
#define FORMATS_PURL_H

#include "pantera/base/arena.h"

/* The first format that has this type in package URLs, or this name in OSV; either may be NULL. */
const char *format_of_ecosystem(const char *purl, const char *osv);
/* A version that would mean more than itself inside a range (meta/repositories/format.h) is refused. */
bool is_one_version(const char *version);

#endif
