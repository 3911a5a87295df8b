/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/npm/retention.c: retention keeps the versions that dist-tags point to. */
#include "pantera/base/json.h"
#include "src/formats/common/retention.h"
#include "src/formats/npm/names.h"

static enum err tags_read(struct arena *a, const char *data, size_t size, json_t *names, struct why *why)
{
    json_t *doc = json_in(a, json_read_foreign(data, size, 0, NULL)), *version;
    const char *tag;

    if (!doc)
        return fail(why, ERR_INTERNAL, "the package's document is damaged");
    json_object_foreach (json_object_get(doc, "dist-tags"), tag, version)
        retention_name(names, arena_printf(a, "the tag '%s' points to it", tag), json_string_value(version));
    return OK;
}

const struct retention_kind npm_retention = { .document = npm_document_path, .names = tags_read };
