/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the list of an export. */
#include "src/cli/migrate/export_list.h"

#include <fnmatch.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pantera/base/limits.h"
#include "src/cli/migrate/migrate.h"

static bool entries_are_valid(json_t *entries)
{
    const char *path;
    json_t *entry;

    json_object_foreach (entries, path, entry) {
        const char *hex = json_get_text(entry, "sha256");
        if (strspn(hex, "0123456789abcdef") != 64 || hex[64] ||
            patterns_match(".. ../* */.. */../*", path, 0))
            return false;
    }
    return json_is_object(entries);
}

bool export_is_draft(const char *path)
{
    return strcmp(path, EXPORT_DRAFT_NAME) == 0 || fnmatch(EXPORT_DRAFT_NAME "-[0-9]", path, 0) == 0;
}

bool export_list_exists(struct arena *a, const char *folder)
{
    return access(arena_printf(a, "%s/" EXPORT_LIST_NAME, folder), F_OK) == 0;
}

json_t *export_list_read(struct cli *cli, const char *path)
{
    struct arena *a = &cli->arena;
    json_error_t error;
    struct stat file;

    if (access(arena_printf(a, "%s/.", path), F_OK) == 0)
        path = arena_printf(a, "%s/" EXPORT_LIST_NAME, path);
    if (stat(path, &file) == 0 && (size_t)file.st_size > MIB(EXPORT_LIST_MIB_MAX)) {
        cli_say("the list of exported files in %s is larger than the limit of %d MiB. Check that it is the "
                "right file. If it is, move it away to go on without a list",
                path, EXPORT_LIST_MIB_MAX);
        return NULL;
    }
    json_t *list = json_in(a, json_load_file(path, 0, &error)), *tags = json_object_get(list, "tags");
    if (entries_are_valid(json_object_get(list, "files")) && (!tags || entries_are_valid(tags)))
        return list;
    if (!list && !*error.text)
        cli_say("cannot read the list of exported files in %s: there is not enough memory", path);
    else
        cli_say("cannot read the list of exported files in %s: %s. Copy it from the export again", path,
                list ? "it has invalid entries" : error.text);
    return NULL;
}

const char *export_list_origin(struct arena *a, const json_t *entry)
{
    const char *name = json_string_at(entry, "export");

    return name ? arena_printf(a, "the export %s", name) : "an earlier export";
}

bool export_list_has(const json_t *entries, const char *key, const char *sha256_hex)
{
    const json_t *entry = json_object_get(entries, key);

    if (json_flag_at(entry, "withdrawn")) /* The other side was told to delete it. */
        return false;
    return sha256_hex && strcmp(json_get_text(entry, "sha256"), sha256_hex) == 0;
}

bool file_has_sha256(const char *path, const char *sha256_hex)
{
    FILE *file = sha256_hex ? fopen(path, "re") : NULL;
    char hex[65];
    bool has_digest = file && file_sha256_read(file, hex) && strcmp(hex, sha256_hex) == 0;

    if (file)
        (void)fclose(file);
    return has_digest;
}
