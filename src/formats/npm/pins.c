/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the pins of a version from its manifest (pantera/registry/pins.h). */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/formats/npm/compose.h"
#include "src/formats/npm/names.h"

/* Completes "1.2", "1.2.x" and "1.x" with zeros. NULL: the text has another form. */
static const char *partial_version_complete(struct arena *a, const char *text)
{
    size_t length = strspn(text, "0123456789.");

    if (text[length + strspn(text + length, "xX*.")] != '\0')
        return NULL;
    if (length > 0 && text[length - 1] == '.')
        length--;
    const char *version =
        arena_printf(a, memchr(text, '.', length) ? "%.*s.0" : "%.*s.0.0", (int)length, text);
    return npm_version_valid(version) ? version : NULL;
}

/* Of "1.2.3", "=v1.2.3", "^1.2.3", "~1.2", "1.2.x" and ">=1.2.3". Higher versions are published later, so
 * such a range has no match while its lowest version is in cooldown. NULL: the range has another form. */
static const char *lowest_version(struct arena *a, const char *range)
{
    if (range[0] == '>' && range[1] != '=')
        return NULL;
    const char *version = range + strspn(range, "^~>=v ");
    return npm_version_valid(version) ? version : partial_version_complete(a, version);
}

/* An alias has the range "npm:PACKAGE@RANGE". */
static void pin_add(json_t *pins, struct arena *a, const char *package, const char *range)
{
    const char *alias = strncmp(range, "npm:", strlen("npm:")) == 0 ? range + strlen("npm:") : NULL;
    const char *at = alias ? strrchr(alias, '@') : NULL;

    if (at) {
        package = arena_strndup(a, alias, (size_t)(at - alias));
        range = at + 1;
    }
    const char *version = lowest_version(a, range);
    if (version)
        json_array_append_new(pins, json_pack("[s, s, s]", package, version, range));
}

json_t *npm_pins_read(struct arena *a, struct span manifest)
{
    static const char *const lists[] = { "dependencies", "optionalDependencies", "peerDependencies" };
    json_t *pins = json_array(), *range;
    const char *package;

    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        json_t *ranges = span_json(span_get(manifest, lists[i]));
        json_object_foreach (ranges, package, range)
            if (json_is_string(range))
                pin_add(pins, a, package, json_string_value(range));
        json_decref(ranges);
    }
    return pins;
}
