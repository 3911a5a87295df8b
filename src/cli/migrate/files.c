/* SPDX-License-Identifier: Apache-2.0 */
/* Which files of each format are copied, and which files a repository here has already.
 *
 * files_sort divides an old server's files into those that are copied, those that Pantera generates itself,
 * and those that it cannot store. The *inventory* is the list of a repository's files in Pantera, read
 * through the management API. inventory_find looks up an old server's file in it. */
#include <fnmatch.h>
#include <string.h>

#include "pantera/base/text.h"
#include "src/cli/migrate/migrate.h"

#define CHECKSUM_FILES "*.md5 *.sha1 *.sha256 *.sha512"

bool patterns_match(const char *patterns, const char *text, int flags)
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

const char *file_import_path(struct arena *a, const json_t *entry, const char *path)
{
    /* Nexus has a NuGet package at ID/VERSION. */
    if (entry_is(entry, "nuget") && patterns_match("*/[0-9]*", path, FNM_PATHNAME) &&
        !patterns_match("*nupkg", path, FNM_CASEFOLD))
        return arena_printf(a, "%s.nupkg", path);
    return path;
}

/* `paths` is the set of the repository's paths. */
static bool file_is_generated(const json_t *entry, const char *path, const json_t *paths)
{
    if (*path == '.' && !entry_is(entry, "file"))
        return patterns_match(".jfrog/* .index/* .meta/* .npm/* .pypi/* .nuget*/* .composer/* .cargo/* "
                              ".git/* .pub/* .ansible/*",
                              path, FNM_CASEFOLD);
    /* Nexus lists the document of an npm package under the package's name. */
    if (entry_is(entry, "npm") && !text_has_suffix(path, ".tgz") &&
        patterns_match("* @*/*", path, FNM_PATHNAME))
        return true;
    if (!patterns_match(entry_format(entry)->clients->generated, path, 0) ||
        patterns_match("*.deb *.crate", path, 0))
        return false;
    return !patterns_match(CHECKSUM_FILES, path, 0) || strstr(path, "maven-metadata.xml.") ||
           json_object_getn(paths, path, (size_t)(strrchr(path, '.') - path));
}

/* Why the repository would not keep the file, as far as the path tells. NULL: it would. */
static const char *file_refusal(struct arena *a, const json_t *entry, const char *path)
{
    const struct format *format = entry_format(entry);
    struct why why = { "" };

    if (*path == '.' && !entry_is(entry, "file"))
        return "Pantera reserves paths that begin with a dot";
    if (!entry_is(entry, "file") && patterns_match(CHECKSUM_FILES, path, 0))
        return "it is named like a checksum file, and Pantera does not store checksum files";
    if (format_importable(format, json_get_text(entry, "name"), entry, file_import_path(a, entry, path),
                          &why) != OK)
        return arena_strdup(a, why.text);
    return NULL;
}

struct sorted_files files_sort(struct arena *a, const json_t *entry, const json_t *files)
{
    struct sorted_files sorted = { json_in(a, json_array()), json_in(a, json_array()),
                                   json_in(a, json_object()) };
    json_t *paths = json_in(a, json_object()), *file;
    size_t i;

    json_array_foreach (files, i, file)
        json_object_set_new(paths, json_get_text(file, "path"), json_true());
    json_array_foreach (files, i, file) {
        const char *path = json_get_text(file, "path"), *refusal;
        if (file_is_generated(entry, path, paths))
            json_array_append(sorted.generated, file);
        else if ((refusal = file_refusal(a, entry, path)))
            json_object_set_new(sorted.left, path, json_text_foreign(refusal, strlen(refusal)));
        else
            json_array_append(sorted.copied, file);
    }
    return sorted;
}

static const char *maven_package_of(struct arena *a, const char *path)
{
    if (!patterns_match("*/*/*/*", path, 0) || strstr(path, "/maven-metadata.xml"))
        return NULL;
    char *name = arena_strdup(a, path);
    *strrchr(name, '/') = '\0'; /* the file */
    *strrchr(name, '/') = '\0'; /* the version */
    *strrchr(name, '/') = ':';
    return text_replace(a, name, "/", ".");
}

const char *file_package(struct arena *a, const json_t *entry, const char *path)
{
    const char *versions = strstr(path, "/@v/");

    if (*path == '.' || !strchr(path, '/'))
        return NULL;
    if (entry_is(entry, "maven") || entry_is(entry, "gradle"))
        return maven_package_of(a, path);
    if (entry_is(entry, "npm"))
        return npm_package_of(a, path);
    if (entry_is(entry, "go") && versions)
        return arena_strndup(a, path, (size_t)(versions - path));
    if (entry_is(entry, "file"))
        return arena_strndup(a, path, (size_t)(path_file_name(path) - path) - 1);
    if (entry_is(entry, "nuget"))
        return text_lower(a, arena_strndup(a, path, strcspn(path, "/")));
    if (!entry_is(entry, "pypi") ||
        !patterns_match("*-[0-9]*.whl *-[0-9]*.tar.* *-[0-9]*.zip", path_file_name(path), 0))
        return NULL;
    char *project = text_lower(a, path_file_name(path));
    *(text_has_suffix(project, ".whl") ? strchr(project, '-') : strrchr(project, '-')) = '\0';
    return text_replace(a, text_replace(a, project, "_", "-"), ".", "-");
}

bool property_is_generated(const char *key)
{
    return patterns_match("sha256 artifactory.* npm.* pypi.* deb.* rpm.metadata.* chart.* nuget.* gem.* go.* "
                          "crate.* conda.* cran.* composer.*",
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
        if (*hex && !json_object_get(here->by_digest, hex))
            json_object_set_new(here->by_digest, hex, json_array());
        json_array_append(json_object_get(here->by_digest, hex), path);
    }
    json_object_set(here->by_path, json_string_value(path), item);
}

/* Adds the folder's files and folders to `here`. */
static bool folder_read(struct cli *cli, const char *repo, const char *folder, const char *query,
                        struct inventory *here)
{
    const char *marker = "";
    json_t *page, *item;
    struct arena a;
    size_t i;

    arena_init(&a);
    do {
        page = api_get(cli, &a,
                       arena_printf(&a, "/repositories/%s/tree?%s&path=%s&marker=%s",
                                    percent_encode(&a, repo, false), query, percent_encode(&a, folder, false),
                                    marker));
        json_array_foreach (json_object_get(page, "items"), i, item)
            if (strcmp(json_get_text(item, "type"), "directory") == 0)
                json_array_append(here->folders, json_object_get(item, "path"));
            else
                inventory_add(here, item);
        marker = json_get_text(page, "marker");
    } while (*marker);
    arena_release(&a);
    return page != NULL;
}

static bool tree_read(struct cli *cli, struct arena *a, const char *repo, const char *query,
                      struct inventory *ret)
{
    json_t *folders = json_in(a, json_pack("[s]", ""));

    *ret = (struct inventory){ json_in(a, json_object()), json_in(a, json_object()), folders };
    for (size_t i = 0; i < json_array_size(folders); i++)
        if (!folder_read(cli, repo, json_string_value(json_array_get(folders, i)), query, ret))
            return false;
    return true;
}

bool inventory_read(struct cli *cli, struct arena *a, const char *repo, struct inventory *ret)
{
    return tree_read(cli, a, repo, "details=true", ret);
}

bool inventory_read_cache(struct cli *cli, struct arena *a, const char *repo, struct inventory *ret)
{
    return tree_read(cli, a, repo, "details=true&parts=true", ret);
}

/* The length of the first `depth` folders of a path. */
static size_t folders_length(const char *path, json_int_t depth)
{
    const char *rest = path;

    for (const char *slash; depth > 0 && (slash = strchr(rest, '/')); depth--)
        rest = slash + 1;
    return (size_t)(rest - path);
}

const char *inventory_find(const struct inventory *here, const json_t *entry, const json_t *file)
{
    const char *kind = *json_get_text(file, "sha256") ? "sha256" : "sha1"; /* old files have only SHA-1 */
    const char *hex = json_get_text(file, kind), *path = json_get_text(file, "path");
    const json_t *checksums = json_object_get(json_object_get(here->by_path, path), "checksums"), *twin;
    size_t kept = folders_length(path, json_integer_value(json_get_nested(entry, "repo.depth"))), i;

    if (*hex && strcmp(json_get_text(checksums, kind), hex) == 0)
        return path;
    if (entry_format(entry)->import_places)
        json_array_foreach (json_object_get(here->by_digest, hex), i, twin)
            if (strncmp(json_string_value(twin), path, kept) == 0)
                return json_string_value(twin);
    return NULL;
}

json_t *inventory_images(struct arena *a, const struct inventory *here)
{
    static const char folder[] = "/_manifests/";
    json_t *images = json_in(a, json_object()), *file;
    const char *path;

    json_object_foreach (here->by_path, path, file) {
        const char *end = strstr(path, folder);
        if (!end)
            continue;
        const char *name = arena_strndup(a, path, (size_t)(end - path));
        if (!json_object_get(images, name))
            json_object_set_new(images, name, json_object());
        json_object_set(json_object_get(images, name), text_replace(a, end + strlen(folder), "/", ":"), file);
    }
    return images;
}
