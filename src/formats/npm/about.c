/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/npm/about.c: what a package's document says to people. Pure. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "src/formats/npm/npm.h"

static const char *text_of(struct arena *a, const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));

    return text && *text ? arena_strdup(a, text) : NULL;
}

static enum err read_document(struct package_about *ret, const char *data, size_t size, struct why *why)
{
    struct arena *a = ret->releases.arena;
    json_t *doc = json_read_foreign(data, size, 0, NULL), *manifest;
    const json_t *time = json_object_get(doc, "time");
    const char *version;

    if (!doc)
        return fail(why, ERR_INTERNAL, "the package's document is damaged");
    ret->summary = text_of(a, doc, "description");
    ret->tags = json_in(a, json_incref(json_object_get(doc, "dist-tags")));
    ret->readme = text_of(a, doc, "readme");
    if (ret->readme &&
        strcmp(ret->readme, "ERROR: No README data found!") == 0) /* what the client sends for none */
        ret->readme = NULL;
    json_object_foreach (json_object_get(doc, "versions"), version, manifest) {
        const char *date = json_string_value(json_object_get(time, version));
        const char *reason = text_of(a, manifest, "deprecated");
        releases_add(&ret->releases, &(struct release){ .version = arena_strdup(a, version),
                                                        .released_ms = date ? rfc3339_ms(date) : 0,
                                                        .state = reason ? RELEASE_DEPRECATED : RELEASE_LISTED,
                                                        .reason = reason });
    }
    json_decref(doc);
    return OK;
}

const struct package_about_kind npm_about = { npm_document_path, NPM_DOCUMENT_LIMIT, read_document };
