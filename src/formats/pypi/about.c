/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pypi/about.c: what a project's document says to people. Pure. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "src/formats/pypi/page.h"
#include "src/formats/pypi/project.h"
#include "src/formats/pypi/pypi.h"

/* A version is yanked as a whole (project.c), and as old as its first file. Upstream's documents, which
 * proxies store, may name no versions: then there is nothing to say. */
static enum err read_project(struct package_about *ret, const char *data, size_t size, struct why *why)
{
    struct arena *a = ret->releases.arena;
    json_t *project = json_in(a, json_read_foreign(data, size, 0, NULL)), *file;
    size_t i;

    (void)why;
    json_array_foreach (json_object_get(project, "files"), i, file) {
        const char *version = json_string_value(json_object_get(file, "version")), *reason = NULL;
        if (!version || releases_find(&ret->releases, version, NULL))
            continue;
        bool yanked = page_yanked(file, &reason);
        const char *date = json_string_value(json_object_get(file, "upload-time"));
        const json_t *facts = json_object_get(json_object_get(project, "releases"), version);
        releases_add(&ret->releases, &(struct release){ .version = version,
                                                        .released_ms = date ? rfc3339_ms(date) : 0,
                                                        .state = yanked ? RELEASE_YANKED : RELEASE_LISTED,
                                                        .reason = reason });
        ret->summary = json_string_value(json_object_get(facts, "summary"));
    }
    return OK;
}

const struct package_about_kind pypi_about = { pypi_document_path, PROJECT_BYTES, read_project };
