/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conda/retention.c: retention keeps the newest version of a package for each platform. */
#include <string.h>

#include "src/formats/common/release_names.h"
#include "src/formats/common/retention.h"

/* The variant is "SUBDIR/BUILD.SUFFIX". */
static const char *subdir_of(struct arena *a, const struct release *r)
{
    return r->variant ? arena_strndup(a, r->variant, strcspn(r->variant, "/")) : NULL;
}

static enum err names_read(struct arena *a, const char *data, size_t size, json_t *names, struct why *why)
{
    return release_names(a, data, size, subdir_of, names, why);
}

const struct retention_kind conda_retention = { .document = releases_path, .names = names_read };
