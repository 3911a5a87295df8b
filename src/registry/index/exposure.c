/* SPDX-License-Identifier: Apache-2.0 */
/* Marks the indexes that anyone could have changed on their way (pantera/registry/exposure.h). */
#include "pantera/registry/exposure.h"

#include "pantera/base/text.h"

#define MARK "#exposed"

const char *exposure_mark(struct arena *a, const char *url)
{
    return arena_printf(a, "%s" MARK, url);
}

bool exposure_is_marked(const char *url)
{
    return url && text_has_suffix(url, MARK);
}

const char *exposure_unmark(struct arena *a, const char *url)
{
    return exposure_is_marked(url) ? text_without_suffix(a, url, MARK) : arena_strdup_or_null(a, url);
}

enum err exposure_reject(const struct document_source *s, bool takes_key, struct why *why)
{
    if (takes_key)
        return fail(why, ERR_UPSTREAM,
                    "no known key verifies an index that came over plain HTTP. Run `pantera repo edit %.60s "
                    "--remote-key FILE`, or use `--set trust_http=true` to sign it unverified",
                    s->repo);
    return fail(why, ERR_UPSTREAM,
                "an index came over plain HTTP. Run `pantera repo edit %.60s --remote https://...`, or use "
                "`--set trust_http=true` to sign it unverified",
                s->repo);
}
