/* SPDX-License-Identifier: Apache-2.0 */
/* Reads package-lock.json and npm-shrinkwrap.json. Version 1 has a tree of `dependencies`, version 3 has
 * `packages` by their folders, and version 2 has both. */
#include <ctype.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "src/cli/lock/lock.h"

#define MODULES "node_modules/"

const char *lock_npm_split(struct arena *a, const char *text, const char **ret_name)
{
    const char *at = *text ? strchr(text + 1, '@') : NULL;

    *ret_name = at ? arena_strndup(a, text, (size_t)(at - text)) : text;
    return at ? at + 1 : "";
}

/* Registries have tarballs at NAME/-/FILE, or at download/NAME/VERSION as GitHub does. Any other URL is just
 * a file, which can have any content. */
static bool is_in_registry(struct arena *a, const char *url, const char *name, const char *version)
{
    const char *path = text_replace(a, text_replace(a, url_parts(a, url).path, "%2f", "/"), "%2F", "/");

    path = text_replace(a, path, "%40", "@");
    return url_is_web(url) && strstr(path, version) &&
           (strstr(path, arena_printf(a, "/%s/-/", name)) ||
            strstr(path, arena_printf(a, "/%s/download/", name)) ||
            strstr(path, arena_printf(a, "/download/%s/", name)));
}

void lock_npm_add(struct lock_file *lock, const char *name, const char *version, const char *resolved)
{
    struct lock_entry entry = { .format = "npm", .package = name, .version = version };

    if (resolved && is_in_registry(lock->arena, resolved, name, version))
        entry.registry = resolved;
    else if (resolved)
        entry.source = lock_source_of(resolved);
    if (entry.source == LOCK_REGISTRY && !*version)
        entry.source = LOCK_UNPINNED;
    lock_add(lock, entry);
}

static void local_add(struct lock_file *lock, const char *name, const json_t *package)
{
    lock_add(lock, (struct lock_entry){ LOCK_LOCAL, "npm", name, json_get_text(package, "version") });
}

/* Old releases of npm wrote false or "" for the default registry. */
static const char *resolved_of(const json_t *package)
{
    const char *resolved = json_get_text(package, "resolved");

    return *resolved ? resolved : NULL;
}

/* The name after the last "node_modules/", or NULL for a folder of the project. */
static const char *installed_name(const char *folder)
{
    const char *name = NULL;

    for (const char *at = folder; (at = strstr(at, MODULES)); at += strlen(MODULES))
        if (at == folder || at[-1] == '/')
            name = at + strlen(MODULES);
    return name;
}

/* npm downloads what the project itself bundles. */
static bool is_bundled_by_dependency(const json_t *packages, struct arena *a, const char *folder)
{
    for (const char *at = folder; (at = strstr(at, "/" MODULES)); at++) {
        const char *parent = arena_strndup(a, folder, (size_t)(at - folder));
        if (installed_name(parent) && !json_flag_at(json_object_get(packages, parent), "inBundle"))
            return true;
    }
    return false;
}

static void packages_read(struct lock_file *lock, json_t *packages)
{
    const json_t *package;
    const char *folder;

    json_object_foreach (packages, folder, package) {
        const char *name = installed_name(folder);
        if (!name) /* the project, or the target of a link */
            continue;
        if (json_string_at(package, "name")) /* The folder has an alias. */
            name = json_string_at(package, "name");
        if (json_flag_at(package, "link") ||
            (json_flag_at(package, "inBundle") && is_bundled_by_dependency(packages, lock->arena, folder)))
            local_add(lock, name, package);
        else
            lock_npm_add(lock, name, json_get_text(package, "version"), resolved_of(package));
    }
}

/* NOLINTNEXTLINE(misc-no-recursion): the JSON parser limits the depth */
static void dependencies_read(struct lock_file *lock, json_t *dependencies)
{
    const json_t *package;
    const char *key;

    json_object_foreach (dependencies, key, package) {
        const char *name = key, *version = json_get_text(package, "version");
        if (strncmp(version, "npm:", strlen("npm:")) == 0)
            version = lock_npm_split(lock->arena, version + strlen("npm:"), &name);
        if (json_flag_at(package, "bundled"))
            local_add(lock, name, package);
        else if (*version && !isdigit((unsigned char)*version)) /* It is an address. */
            lock_npm_add(lock, name, "", version);
        else
            lock_npm_add(lock, name, version, resolved_of(package));
        dependencies_read(lock, json_object_get(package, "dependencies"));
    }
}

enum err lock_npm_read(struct lock_file *lock, const char *text, struct why *why)
{
    const json_t *document;
    enum err e = lock_json_read(lock->arena, text, &document, why);

    if (e != OK)
        return e;
    json_t *packages = json_object_get(document, "packages"),
           *dependencies = json_object_get(document, "dependencies");
    bool is_first_version = json_integer_value(json_object_get(document, "lockfileVersion")) == 1;
    if (json_is_object(json_object_get(document, "workspaces")))
        return fail(why, ERR_BAD_REQUEST, "Bun wrote it; use a CycloneDX SBOM instead");
    if (json_is_object(packages))
        packages_read(lock, packages);
    else if (json_is_object(dependencies) && !packages)
        dependencies_read(lock, dependencies);
    else if (!is_first_version || dependencies)
        return fail(why, ERR_BAD_REQUEST, "it has no object 'packages' or 'dependencies'");
    return OK;
}
