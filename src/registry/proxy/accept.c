/* SPDX-License-Identifier: Apache-2.0 */
/* Reads an Accept header (accept.h). */
#include "src/registry/proxy/accept.h"

#include <string.h>
#include <strings.h>

bool accept_names(const char *accept, const char *content_type)
{
    size_t length = content_type ? strcspn(content_type, "; \t") : 0;

    for (const char *at = accept; length > 0 && *at; at += strcspn(at, ",")) {
        at += strspn(at, ", \t");
        if (strcspn(at, ",; \t") == length && strncasecmp(at, content_type, length) == 0)
            return true;
    }
    return false;
}
