/* SPDX-License-Identifier: Apache-2.0 */
/* Reads Cargo.lock. */
#include <string.h>

#include "pantera/base/json.h"
#include "src/cli/lock/lock.h"

/* Lock files name the default registry by its Git index, whatever protocol or mirror cargo has used. */
#define DEFAULT_REGISTRY "registry+https://github.com/rust-lang/"

enum err lock_cargo_read(struct lock_file *lock, const char *text, struct why *why)
{
    const json_t *document, *package, *dependency;
    size_t i, k;
    enum err e = lock_toml_read(lock->arena, text, &document, why);

    if (e != OK)
        return e;
    json_array_foreach (json_object_get(document, "package"), i, package) {
        const char *source = json_get_text(package, "source"); /* KIND+URL */
        struct lock_entry entry = { .format = "cargo",
                                    .package = json_get_text(package, "name"),
                                    .version = json_get_text(package, "version"),
                                    .sha256 = lock_sha256_of(json_get_text(package, "checksum")) };
        if (!*entry.version)
            return fail(why, ERR_BAD_REQUEST, "the entry '%.100s' has no version", entry.package);
        if (strncmp(source, "registry+", strlen("registry+")) != 0 &&
            strncmp(source, "sparse+", strlen("sparse+")) != 0)
            entry.source = lock_source_of(source);
        else if (strncmp(source, DEFAULT_REGISTRY, strlen(DEFAULT_REGISTRY)) != 0)
            entry.registry = strchr(source, '+') + 1;
        lock_add(lock, entry);
        json_array_foreach (json_object_get(package, "dependencies"), k, dependency) {
            const char *written =
                json_is_string(dependency) ? json_string_value(dependency) : ""; /* NAME VERSION */
            lock_require(lock, arena_strndup(lock->arena, written, strcspn(written, " ")));
        }
    }
    return lock->count ? OK : fail(why, ERR_BAD_REQUEST, "it has no [[package]]");
}
