/* SPDX-License-Identifier: Apache-2.0 */
/* Which files of each format are copied, and which files a repository here has already. */
#include <fnmatch.h>
#include <string.h>

#include "pantera/base/text.h"
#include "src/cli/migrate/migrate.h"

/* True if one of the shell patterns, which spaces separate, matches the text. */
static bool patterns_match(const char *patterns, const char *text, int flags)
{
    char pattern[64];

    while (patterns && *patterns) {
        size_t n = strcspn(patterns, " ");
        (void)snprintf(pattern, sizeof pattern, "%.*s", (int)n, patterns);
        if (fnmatch(pattern, text, flags) == 0)
            return true;
        patterns += n + (patterns[n] == ' ');
    }
    return false;
}

const struct format *migrated_format(const char *name)
{
    const struct format *f;

    for (size_t i = 0; (f = format_at(i)); i++)
        if (f->clients->generated && (patterns_match(f->name, name, FNM_CASEFOLD) ||
                                      patterns_match(f->clients->migrates_from, name, FNM_CASEFOLD)))
            return f;
    return NULL;
}

bool file_is_generated(const struct format *format, const char *path)
{
    /* Nexus lists the document of an npm package under the package's name. */
    if (strcmp(format->name, "npm") == 0 && !text_has_suffix(path, ".tgz"))
        return true;
    return patterns_match(format->clients->generated, path, 0);
}

bool property_is_generated(const char *key)
{
    return patterns_match("sha256 artifactory.* npm.* pypi.* deb.* rpm.metadata.* chart.* nuget.* gem.* go.* "
                          "crate.* conda.* composer.*",
                          key, 0);
}

const char *npm_package_of(struct arena *a, const char *path)
{
    const char *end = strstr(path, "/-/");

    return end && text_has_suffix(path, ".tgz") ? arena_strndup(a, path, (size_t)(end - path)) : NULL;
}

json_t *deb_places(struct arena *a, const json_t *entry, const json_t *file)
{
    const json_t *properties = json_object_get(file, "properties"), *suite, *component;
    const json_t *suites = json_object_get(properties, "deb.distribution");
    const json_t *components = json_object_get(properties, "deb.component");
    const char *standard = json_get_text(json_object_get(entry, "repo"), "suite");
    json_t *places = json_in(a, json_array());
    size_t i, k;

    if (!json_array_size(suites))
        suites = json_in(a, json_pack("[s]", *standard ? standard : json_get_text(entry, "name")));
    if (!json_array_size(components))
        components = json_in(a, json_pack("[s]", "main"));
    json_array_foreach (suites, i, suite)
        json_array_foreach (components, k, component)
            json_array_append_new(
                places, json_sprintf("dists/%s/%s", json_string_value(suite), json_string_value(component)));
    return places;
}

/* --- what is here --- */

static void inventory_add(struct inventory *here, json_t *item)
{
    static const char *const kinds[] = { "sha256", "sha1" };
    json_t *path = json_object_get(item, "path");

    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        const char *hex = json_get_text(json_object_get(item, "checksums"), kinds[i]);
        if (*hex)
            json_object_set(here->by_digest, hex, path);
    }
    json_object_set(here->by_path, json_string_value(path), item);
}

/* Adds the folder's files to `here`, and its folders to `folders`. */
static bool folder_read(struct cli *cli, const char *repo, const char *folder, struct inventory *here,
                        json_t *folders)
{
    const char *marker = "";
    json_t *page, *item;
    struct arena a;
    size_t i;

    arena_init(&a);
    do {
        page =
            api_get(cli, &a,
                    arena_printf(&a, "/repositories/%s/tree?details=true&path=%s&marker=%s",
                                 percent_encode(&a, repo, false), percent_encode(&a, folder, false), marker));
        json_array_foreach (json_object_get(page, "items"), i, item)
            if (strcmp(json_get_text(item, "type"), "directory") == 0)
                json_array_append(folders, json_object_get(item, "path"));
            else
                inventory_add(here, item);
        marker = json_get_text(page, "marker");
    } while (*marker);
    arena_release(&a);
    return page != NULL;
}

bool inventory_read(struct cli *cli, struct arena *a, const char *repo, struct inventory *ret)
{
    json_t *folders = json_in(a, json_pack("[s]", ""));

    *ret = (struct inventory){ json_in(a, json_object()), json_in(a, json_object()), folders };
    for (size_t i = 0; i < json_array_size(folders); i++)
        if (!folder_read(cli, repo, json_string_value(json_array_get(folders, i)), ret, folders))
            return false;
    return true;
}

const char *inventory_find(const struct inventory *here, const struct format *format, const json_t *file)
{
    const char *kind = *json_get_text(file, "sha256") ? "sha256" : "sha1"; /* old files have only SHA-1 */
    const char *hex = json_get_text(file, kind), *path = json_get_text(file, "path");

    if (format->import_places)
        return json_string_value(json_object_get(here->by_digest, hex));
    const json_t *checksums = json_object_get(json_object_get(here->by_path, path), "checksums");
    return *hex && strcmp(json_get_text(checksums, kind), hex) == 0 ? path : NULL;
}

json_t *packages_read(struct cli *cli, struct arena *a, const char *repo)
{
    json_t *names = json_in(a, json_array()), *page, *item;
    const char *after = "";
    size_t i;

    do {
        page = api_get(cli, a,
                       arena_printf(a, "/repositories/%s/packages?after=%s", percent_encode(a, repo, false),
                                    percent_encode(a, after, false)));
        json_array_foreach (json_object_get(page, "items"), i, item) {
            json_array_append(names, json_object_get(item, "name"));
            after = json_get_text(item, "name");
        }
    } while (json_is_true(json_object_get(page, "hasMore")));
    return page ? names : NULL;
}
