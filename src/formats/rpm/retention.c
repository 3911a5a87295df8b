/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/rpm/retention.c: retention keeps the newest version for each architecture, and the uploaded
 * metadata, such as groups and advisories. */
#include "src/formats/common/release_names.h"
#include "src/formats/common/retention.h"

static const char *place_of(struct arena *a, const struct release *r)
{
    (void)a;
    return r->variant ? r->variant : "the repository's metadata";
}

static enum err names_read(struct arena *a, const char *data, size_t size, json_t *names, struct why *why)
{
    return release_names(a, data, size, place_of, names, why);
}

const struct retention_kind rpm_retention = { .document = releases_path, .names = names_read };
