/* SPDX-License-Identifier: Apache-2.0 */
/* Tells whether the documents of an image describe its base image: pantera/meta/contents/holder.h. */
#include <string.h>

#include "storage/meta/contents/internal.h"

bool family_is_distribution(const char *family)
{
    static const char *const distributions[] = { "deb", "rpm", "apk", "alpm", "ebuild", "nix" };

    for (size_t i = 0; i < sizeof distributions / sizeof *distributions; i++)
        if (strcmp(family, distributions[i]) == 0)
            return true;
    return false;
}

const char *document_distribution_family(struct arena *a, const struct contents_document *document)
{
    for (char *rest = arena_strdup(a, document->families); rest;) {
        const char *family = strsep(&rest, " ");
        if (family_is_distribution(family))
            return family;
    }
    return NULL;
}

/* A scan has seen the layers, so it also tells that an image has no distribution. */
static bool part_describes_base(struct arena *a, const struct contents_part *part)
{
    for (const struct contents_document *d = part->documents; d; d = d->next)
        if (d->scanned_ms || document_distribution_family(a, d))
            return true;
    return false;
}

bool contents_part_lacks_base(const struct contents_holder *h, const struct contents_part *part)
{
    if (!h->is_image || part->problem || part->unscannable || part_describes_base(h->arena, part))
        return false;
    bool is_only_platform = h->part_count == 2; /* so the SBOM of the index describes it */
    return !is_only_platform || !part_describes_base(h->arena, &h->parts[0]);
}

bool contents_lack_base(const struct contents_holder *h)
{
    for (unsigned p = h->part_count > 1 ? 1 : 0; p < h->part_count; p++)
        if (contents_part_lacks_base(h, &h->parts[p]))
            return true;
    return false;
}
