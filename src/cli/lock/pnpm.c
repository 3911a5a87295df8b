/* SPDX-License-Identifier: Apache-2.0 */
/* Reads pnpm-lock.yaml. The keys of `packages` depend on the file's version:
 *
 *   5   /NAME/VERSION_PEERS
 *   6   /NAME@VERSION(PEERS)
 *   9   NAME@VERSION, and `snapshots` follows
 *
 * The file can have several documents, such as one for pnpm itself. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "src/cli/lock/lock.h"

enum { FIRST_WITH_AT_SIGNS = 6, FIRST_WITH_SNAPSHOTS = 9 };

static const char *const sections[] = { "dependencies", "devDependencies", "optionalDependencies",
                                        "configDependencies", "packageManagerDependencies" };

struct pnpm_key {
    const char *name, *version;
};

static struct pnpm_key key_read(struct arena *a, const char *key, long file_version)
{
    struct pnpm_key read;

    key += *key == '/';
    if (file_version >= FIRST_WITH_AT_SIGNS) {
        read.version = lock_npm_split(a, arena_strndup(a, key, strcspn(key, "(")), &read.name);
        return read;
    }
    const char *slash = strrchr(key, '/');
    if (!slash)
        return (struct pnpm_key){ key, "" };
    return (struct pnpm_key){ arena_strndup(a, key, (size_t)(slash - key)),
                              arena_strndup(a, slash + 1, strcspn(slash + 1, "_")) };
}

static enum err package_add(struct lock_file *lock, struct pnpm_key key, const json_t *package,
                            struct why *why)
{
    const json_t *resolution = json_object_get(package, "resolution");
    const char *name = json_string_at(package, "name") ? json_string_at(package, "name") : key.name;
    const char *version =
        json_string_at(package, "version") ? json_string_at(package, "version") : key.version;
    const char *type = json_get_text(resolution, "type");

    if (!json_is_object(resolution))
        return fail(why, ERR_BAD_REQUEST, "the entry '%.100s' has no resolution", name);
    if (!*type)
        lock_npm_add(lock, name, version, json_string_at(resolution, "tarball"));
    else if (strcmp(type, "directory") == 0)
        lock_add(lock, (struct lock_entry){ LOCK_LOCAL, "npm", name, "" });
    else /* Other types are runtimes, such as Node.js from its download site. */
        lock_add(lock,
                 (struct lock_entry){ strcmp(type, "git") == 0 ? LOCK_GIT : LOCK_URL, "npm", name, version });
    return OK;
}

static const char *version_of(const json_t *dependency)
{
    return json_is_string(dependency) ? json_string_value(dependency) : json_get_text(dependency, "version");
}

static bool is_link(const char *version)
{
    return strncmp(version, "link:", strlen("link:")) == 0;
}

/* For a project or a package. Adds the links to workspaces, and requires the entries of the other
 * dependencies, except for aliases. */
static void dependencies_read(struct lock_file *lock, const json_t *owner)
{
    const json_t *value;
    const char *name;

    for (size_t i = 0; i < sizeof sections / sizeof *sections; i++) {
        json_object_foreach (json_object_get(owner, sections[i]), name, value) {
            const char *version = version_of(value);
            if (is_link(version))
                lock_add(lock, (struct lock_entry){ LOCK_LOCAL, "npm", name, "" });
            else if (version[strspn(version, "0123456789")] == '.')
                lock_require(lock, name);
        }
    }
}

/* pnpm writes "{}" for a project without dependencies, and only links need no entry in `packages`. */
static bool project_is_whole(const json_t *project, bool has_packages)
{
    const json_t *value;
    const char *name;

    for (size_t i = 0; i < sizeof sections / sizeof *sections; i++) {
        if (json_is_string(json_object_get(project, sections[i])))
            return false;
        json_object_foreach (json_object_get(project, sections[i]), name, value)
            if (!has_packages && !is_link(version_of(value)))
                return false;
    }
    return json_is_object(project);
}

static enum err document_read(struct lock_file *lock, const json_t *document, struct why *why)
{
    long file_version = strtol(json_get_text(document, "lockfileVersion"), NULL, 10);
    json_t *importers = json_object_get(document, "importers");
    json_t *packages = json_object_get(document, "packages"), *value;
    const char *key;

    if (file_version <= 0)
        return fail(why, ERR_BAD_REQUEST, "it has no lockfileVersion");
    if (file_version >= FIRST_WITH_SNAPSHOTS && json_object_size(importers) == 0)
        return fail(why, ERR_BAD_REQUEST, "it has no 'importers'");
    if (!project_is_whole(document, packages != NULL))
        return fail(why, ERR_BAD_REQUEST, "it ends before 'packages'");
    dependencies_read(lock, document);
    json_object_foreach (importers, key, value) {
        if (!project_is_whole(value, packages != NULL))
            return fail(why, ERR_BAD_REQUEST, "it ends before 'packages'");
        dependencies_read(lock, value);
    }
    if (file_version >= FIRST_WITH_SNAPSHOTS && json_object_size(packages) > 0 &&
        !json_object_get(document, "snapshots"))
        return fail(why, ERR_BAD_REQUEST, "it ends before 'snapshots'");
    json_object_foreach (packages, key, value) {
        enum err e = package_add(lock, key_read(lock->arena, key, file_version), value, why);
        if (e != OK)
            return e;
        dependencies_read(lock, value);
    }
    return OK;
}

enum err lock_pnpm_read(struct lock_file *lock, const char *text, struct why *why)
{
    json_t *documents;
    enum err e = lock_yaml_read(lock->arena, text, &documents, why);
    unsigned count = 0;

    for (size_t i = 0; e == OK && i < json_array_size(documents); i++) {
        const json_t *document = json_array_get(documents, i);
        if (json_is_object(document)) { /* A last "---" begins an empty one. */
            e = document_read(lock, document, why);
            count++;
        }
    }
    return e == OK && count == 0 ? fail(why, ERR_BAD_REQUEST, "it has no lockfileVersion") : e;
}
