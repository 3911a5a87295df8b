/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the names and versions that users type with stored ones (pantera/meta/repositories/identity.h). */
#include "pantera/meta/repositories/identity.h"

#include <fnmatch.h>
#include <string.h>

#include "pantera/meta/repositories/format.h"

const char *version_key(struct arena *a, const char *type, const char *version)
{
    const struct meta_format *rules = type_rules(type);
    const char *key = rules && rules->version_key ? rules->version_key(a, version) : NULL;

    return key ? key : version;
}

bool version_is_same(struct arena *a, const char *type, const char *version, const char *other)
{
    return strcmp(version_key(a, type, version), version_key(a, type, other)) == 0;
}

static const char *name_key(struct arena *a, const char *type, const char *name)
{
    const struct meta_format *rules = type_rules(type);

    return rules && rules->stores_names_as_written ? name : package_key(a, type, name);
}

bool package_is_same(struct arena *a, const char *type, const char *name, const char *other)
{
    return strcmp(name_key(a, type, name), name_key(a, type, other)) == 0;
}

bool package_matches(struct arena *a, const char *type, const char *pattern, const char *title)
{
    if (strchr(pattern, ':')) /* A key would lose Maven's colon. */
        return fnmatch(pattern, title, FNM_NOESCAPE) == 0;
    return fnmatch(name_key(a, type, pattern), name_key(a, type, title), FNM_NOESCAPE) == 0;
}
