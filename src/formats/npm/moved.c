/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/npm/moved.c: packages from another registry, whose files arrive one at a time and in
 * any order. A tarball describes its version, but tags, times and deprecations are only in the
 * other registry's document. They wait in "_moved" of our document until their version arrives:
 *     {"dist-tags": {tag: version}, "versions": {version: {"time"?, "deprecated"?}}}
 * Pure: for a pool thread. */
#include <string.h>

#include "pantera/base/clock.h"
#include "src/formats/npm/doc.h"
#include "src/formats/npm/names.h"

static json_t *object_in(json_t *o, const char *key)
{
    json_t *value = json_object_get(o, key);

    if (!json_is_object(value))
        json_object_set_new(o, key, value = json_object());
    return value;
}

static bool is_there(const json_t *doc, const char *version)
{
    return json_object_get(json_object_get(doc, "versions"), version) != NULL;
}

/* Applies what waited for a version that is now in the document. */
static void settle(json_t *doc, const char *version)
{
    json_t *moved = json_object_get(doc, "_moved"), *tags = json_object_get(moved, "dist-tags"), *value;
    json_t *said = json_object_get(json_object_get(moved, "versions"), version);
    const char *tag;
    void *next;

    if (json_object_get(said, "deprecated"))
        json_object_set(npm_doc_open(doc, version), "deprecated", json_object_get(said, "deprecated"));
    if (json_object_get(said, "time"))
        json_object_set(object_in(doc, "time"), version, json_object_get(said, "time"));
    json_object_foreach_safe (tags, next, tag, value)
        if (strcmp(json_string_value(value), version) == 0) {
            json_object_set(object_in(doc, "dist-tags"), tag, value);
            json_object_del(tags, tag);
        }
    json_object_del(json_object_get(moved, "versions"), version);
    if (moved && !json_object_size(tags) && !json_object_size(json_object_get(moved, "versions")))
        json_object_del(doc, "_moved");
}

bool npm_doc_moved(json_t *doc, const char *version)
{
    bool told = json_object_get(json_object_get(json_object_get(doc, "_moved"), "versions"), version) != NULL;

    settle(doc, version);
    return told && !json_object_get(json_object_get(json_object_get(doc, "_moved"), "dist-tags"), "latest");
}

/* --- the other registry's document --- */

static void keep_version(json_t *moved, const json_t *packument, const char *version)
{
    json_t *time = json_object_get(json_object_get(packument, "time"), version);
    json_t *said =
        json_object_get(json_object_get(json_object_get(packument, "versions"), version), "deprecated");
    json_t *kept = json_object();

    if (rfc3339_ms(json_string_value(time)))
        json_object_set(kept, "time", time);
    if (json_is_string(said) && json_string_length(said))
        json_object_set(kept, "deprecated", said);
    json_object_set_new(object_in(moved, "versions"), version, kept);
}

/* Stores a tag, or adds to `omitted` why it cannot be used. */
static void keep_tag(json_t *tags, const json_t *versions, const char *tag, json_t *version,
                     struct buf *omitted)
{
    const char *text = json_string_value(version);

    if (!npm_tag_valid(tag))
        (void)buf_printf(omitted, "the tag '%s' (npm would treat it as a version range); ", tag);
    else if (!text || !json_object_get(versions, text))
        (void)buf_printf(omitted, "the tag '%s' (version '%s' does not exist); ", tag, text ? text : "");
    else
        json_object_set(tags, tag, version);
}

enum err npm_doc_move(json_t *doc, const json_t *packument, struct buf *omitted, struct why *why)
{
    json_t *moved = object_in(doc, "_moved"), *tags = object_in(moved, "dist-tags"), *value;
    json_t *versions = json_object_get(packument, "versions");
    const char *version, *tag, *newest = npm_doc_newest(packument, NULL);

    if (!json_is_object(versions) || !newest)
        return fail(why, ERR_BAD_REQUEST, "the package metadata has no versions");
    if (json_object_size(versions) > NPM_VERSIONS)
        return fail(why, ERR_TOO_BIG, "the package has more than %d versions", NPM_VERSIONS);
    json_object_foreach (versions, version, value)
        if (npm_version_valid(version))
            keep_version(moved, packument, version);
        else
            (void)buf_printf(omitted, "'%s' (invalid version); ", version);
    json_object_foreach (json_object_get(packument, "dist-tags"), tag, value)
        keep_tag(tags, versions, tag, value, omitted);
    if (!json_object_get(tags, "latest"))
        json_object_set_new(tags, "latest", json_string(newest));
    json_object_foreach (versions, version, value)
        if (is_there(doc, version))
            settle(doc, version);
    return OK;
}
