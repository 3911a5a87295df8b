/* SPDX-License-Identifier: Apache-2.0 */
/* Tells retention for which suites and platforms a package has releases. */
#include "src/formats/common/release_names.h"

enum err release_names(struct arena *a, const char *data, size_t size, release_place *place, json_t *names,
                       struct why *why)
{
    struct releases all;

    releases_init(&all, a);
    enum err e = releases_read(&all, data, size, why);
    for (unsigned i = 0; !e && i < all.count; i++) {
        const struct release *r = &all.list[i];
        const char *where = r->state == RELEASE_YANKED ? NULL : place(a, r);
        if (where)
            retention_name(names, arena_printf(a, "the newest version for %s", where), r->version);
    }
    return e;
}

static const char *variant_of(struct arena *a, const struct release *r)
{
    (void)a;
    return r->variant;
}

enum err release_names_by_variant(struct arena *a, const char *data, size_t size, json_t *names,
                                  struct why *why)
{
    return release_names(a, data, size, variant_of, names, why);
}
