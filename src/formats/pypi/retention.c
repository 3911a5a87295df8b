/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pypi/retention.c: retention keeps the newest version of a project for each platform that
 * has wheels of its own. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/formats/common/retention.h"
#include "src/formats/pypi/page.h"
#include "src/formats/pypi/pypi.h"

/* "manylinux x86_64" for "lib-1.0-cp312-cp312-manylinux_2_17_x86_64.whl". The version of the system is left
 * out, because it rises over the years while the platform stays the same. NULL: the file is portable. */
static const char *platform_of(struct arena *a, const char *file_name)
{
    const char *dash = strrchr(file_name, '-');

    if (!dash || !text_has_suffix(file_name, ".whl") || strcmp(dash, "-any.whl") == 0)
        return NULL;
    const char *tag = arena_strndup(a, dash + 1, strcspn(dash + 1, "."));
    size_t system = strcspn(tag, "0123456789_");
    const char *processor = tag + system + strspn(tag + system, "0123456789_");
    return *processor ? arena_printf(a, "%.*s %s", (int)system, tag, processor) : tag;
}

static enum err platforms_read(struct arena *a, const char *data, size_t size, json_t *names, struct why *why)
{
    json_t *project = json_in(a, json_read_foreign(data, size, 0, NULL)), *file;
    json_t *portable = json_in(a, json_array());
    size_t i;

    if (!project)
        return fail(why, ERR_INTERNAL, "the project's document is damaged");
    json_array_foreach (json_object_get(project, "files"), i, file) {
        const char *file_name = json_string_value(json_object_get(file, "filename")), *reason;
        const char *version = json_string_value(json_object_get(file, "version"));
        if (!file_name || page_yanked(file, &reason))
            continue;
        const char *platform = platform_of(a, file_name);
        retention_name(platform ? names : portable,
                       arena_printf(a, "the newest version for %s", platform ? platform : "other platforms"),
                       version);
    }
    if (json_array_size(names))
        json_array_extend(names, portable);
    return OK;
}

const struct retention_kind pypi_retention = { .document = pypi_document_path, .names = platforms_read };
