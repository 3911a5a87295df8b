/* SPDX-License-Identifier: Apache-2.0 */
/* Reads uv.lock and poetry.lock. Each file of a Python release has its own date, so each gets an entry. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "src/cli/lock/lock.h"

static struct lock_entry entry_of(const json_t *package)
{
    return (struct lock_entry){ .format = "pypi",
                                .package = json_get_text(package, "name"),
                                .version = json_get_text(package, "version") };
}

/* Poetry has the file's name, and uv its URL. */
static const char *file_name_of(struct arena *a, const json_t *file)
{
    if (json_string_at(file, "file"))
        return json_string_at(file, "file");
    const char *encoded = path_file_name(url_parts(a, json_string_at(file, "url")).path);
    char *name = arena_strdup(a, encoded);
    size_t length;

    if (!percent_decode(encoded, strlen(encoded), name, &length) || !utf8_valid(name, length))
        return encoded;
    name[length] = 0;
    return name;
}

/* Without files, the entry stands for all files of the version. */
static void files_add(struct lock_file *lock, struct lock_entry entry, const json_t *files)
{
    const json_t *file;
    size_t i;

    if (entry.source != LOCK_REGISTRY || json_array_size(files) == 0) {
        lock_add(lock, entry);
        return;
    }
    json_array_foreach (files, i, file) {
        const char *name = file_name_of(lock->arena, file);
        entry.file = *name ? name : NULL;
        entry.sha256 = lock_sha256_of(json_get_text(file, "hash"));
        lock_add(lock, entry);
    }
}

/* --- uv --- */

static enum lock_source uv_source_of(const json_t *source)
{
    if (json_object_get(source, "git"))
        return LOCK_GIT;
    if (json_object_get(source, "url"))
        return LOCK_URL;
    return url_is_web(json_get_text(source, "registry")) ? LOCK_REGISTRY : LOCK_LOCAL;
}

enum err lock_uv_read(struct lock_file *lock, const char *text, struct why *why)
{
    const json_t *document, *package, *dependency;
    size_t i, k;
    enum err e = lock_toml_read(lock->arena, text, &document, why);

    if (e != OK)
        return e;
    json_array_foreach (json_object_get(document, "package"), i, package) {
        const json_t *source = json_object_get(package, "source");
        struct lock_entry entry = entry_of(package);
        if (json_object_size(source) == 0)
            return fail(why, ERR_BAD_REQUEST, "the entry '%.100s' has no source", entry.package);
        entry.source = uv_source_of(source);
        entry.registry = json_string_at(source, "registry");
        json_t *files = json_in(lock->arena, json_array());
        json_array_append(files, json_object_get(package, "sdist"));
        json_array_extend(files, json_object_get(package, "wheels"));
        files_add(lock, entry, files);
        json_array_foreach (json_object_get(package, "dependencies"), k, dependency)
            lock_require(lock, json_get_text(dependency, "name"));
    }
    if (!lock->count &&
        (!json_object_get(document, "requires-python") || json_object_get(document, "distribution")))
        return fail(why, ERR_BAD_REQUEST, "it has no [[package]]");
    return OK;
}

/* --- Poetry --- */

static enum lock_source poetry_source_of(const char *type)
{
    if (strcmp(type, "git") == 0)
        return LOCK_GIT;
    if (strcmp(type, "url") == 0)
        return LOCK_URL;
    return strcmp(type, "directory") == 0 || strcmp(type, "file") == 0 ? LOCK_LOCAL : LOCK_REGISTRY;
}

enum err lock_poetry_read(struct lock_file *lock, const char *text, struct why *why)
{
    const json_t *document, *package;
    size_t i;
    enum err e = lock_toml_read(lock->arena, text, &document, why);

    if (e != OK)
        return e;
    if (!json_object_get(document, "metadata"))
        return fail(why, ERR_BAD_REQUEST, "it ends before [metadata]");
    json_array_foreach (json_object_get(document, "package"), i, package) {
        const json_t *source = json_object_get(package, "source"), *files = json_object_get(package, "files");
        struct lock_entry entry = entry_of(package);
        entry.source = poetry_source_of(json_get_text(source, "type"));
        entry.registry = json_string_at(source, "url");
        if (!files) /* before Poetry 1.3 */
            files = json_object_get(json_get_nested(document, "metadata.files"), entry.package);
        files_add(lock, entry, files);
    }
    return OK;
}
