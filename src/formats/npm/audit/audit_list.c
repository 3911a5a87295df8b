/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the names in the lists of npm audit, and writes the lists for
 * upstream. */
#include <string.h>

#include "src/formats/npm/audit/audit.h"
#include "src/formats/npm/names.h"

/* --- names --- */

static void add_keys(const json_t *object, json_t *names)
{
    const char *name;
    json_t *value;

    json_object_foreach ((json_t *)(uintptr_t)object, name, value)
        if (npm_name_valid(name))
            json_object_set_new(names, name, json_true());
}

/* The recursion is limited, because jansson reads at most 2048 levels. */
static void add_tree(const json_t *node, json_t *names)
{
    const json_t *packages = json_object_get(node, "dependencies");
    const char *name;
    json_t *package;

    add_keys(json_object_get(node, "requires"), names);
    add_keys(packages, names);
    json_object_foreach ((json_t *)(uintptr_t)packages, name, package)
        add_tree(package, names);
}

json_t *npm_audit_names(const json_t *list, bool bulk)
{
    json_t *names = json_object();

    if (bulk)
        add_keys(list, names);
    else
        add_tree(list, names);
    return names;
}

/* --- the list for upstream --- */

static json_t *versions_of(const json_t *list)
{
    json_t *versions = json_array(), *version;
    size_t i;

    json_array_foreach ((json_t *)(uintptr_t)list, i, version)
        if (json_is_string(version) && npm_version_valid(json_string_value(version)))
            json_array_append(versions, version);
    return versions;
}

static const char *shown(const char *name, const json_t *hidden)
{
    const char *other = json_string_value(json_object_get(hidden, name));

    return other ? other : name;
}

/* A range can also be an alias ("npm:NAME@1"), a folder or a URL. These can contain private names,
 * so "*" replaces them. */
static json_t *ranges_of(const json_t *requires, const json_t *hidden)
{
    json_t *ranges = json_object(), *range;
    const char *name;

    json_object_foreach ((json_t *)(uintptr_t) requires, name, range) {
        const char *text = json_string_value(range);
        json_object_set_new(ranges, shown(name, hidden),
                            json_string(text && !strpbrk(text, ":/") ? text : "*"));
    }
    return ranges;
}

static json_t *tree_of(const json_t *node, const json_t *hidden)
{
    const json_t *packages = json_object_get(node, "dependencies");
    json_t *ret = json_object(), *dependencies = json_object(), *package;
    const char *name;

    json_object_set_new(ret, "requires", ranges_of(json_object_get(node, "requires"), hidden));
    json_object_foreach ((json_t *)(uintptr_t)packages, name, package) {
        const char *version = json_string_value(json_object_get(package, "version"));
        json_t *one = tree_of(package, hidden);
        /* 0.0.0-0 replaces folders and URLs; no advisory is about that version. */
        json_object_set_new(one, "version",
                            json_string(version && npm_version_valid(version) ? version : "0.0.0-0"));
        if (json_is_true(json_object_get(package, "dev")))
            json_object_set_new(one, "dev", json_true());
        json_object_set_new(dependencies, shown(name, hidden), one);
    }
    json_object_set_new(ret, "dependencies", dependencies);
    return ret;
}

json_t *npm_audit_without(const json_t *list, bool bulk, const json_t *hidden)
{
    json_t *ret, *versions;
    const char *name;

    if (!bulk) {
        ret = tree_of(list, hidden);
        json_object_set_new(ret, "install", json_array());
        json_object_set_new(ret, "remove", json_array());
        json_object_set_new(ret, "metadata", json_object());
        return ret;
    }
    ret = json_object();
    json_object_foreach ((json_t *)(uintptr_t)list, name, versions)
        if (!json_object_get(hidden, name))
            json_object_set_new(ret, name, versions_of(versions));
    return ret;
}
