/* SPDX-License-Identifier: Apache-2.0 */
/* Gives all spellings of a registry's address one form. */
#include "pantera/base/url_source.h"

#include <string.h>

#include "pantera/base/digest.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/base/url_mask.h"

static const char *without(struct arena *a, const char *text, const char *suffix)
{
    const char *shorter = text_without_suffix(a, text, suffix);

    return shorter ? shorter : text;
}

const char *url_source(struct arena *a, const char *url)
{
    const char *bare = url_without_credentials(a, url, NULL), *after_scheme = url_after_scheme(bare);
    const char *address = after_scheme ? after_scheme : bare, *path = address + strcspn(address, "/");
    const char *host = text_lower(a, arena_strndup(a, address, (size_t)(path - address)));
    const char *source = arena_printf(a, "%s%s", without(a, without(a, host, ":443"), ":80"), path);

    return without(a, without(a, without(a, source, "/"), "/simple"), "/index.json");
}

const char *url_source_digest(struct arena *a, const char *url)
{
    const char *source = url_source(a, url);
    unsigned char digest[32];
    char *text = arena_alloc(a, 2 * sizeof digest + 1);

    sha256(source, strlen(source), digest);
    hex_encode(digest, sizeof digest, text);
    return text;
}
