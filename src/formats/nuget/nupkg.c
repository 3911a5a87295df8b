/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/nuget/nupkg.c: ids and versions of NuGet packages ("Package versioning"), and what the
 * .nuspec in an uploaded package says. */
#include <ctype.h>
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/parse/xml.h"
#include "src/formats/common/semver.h"
#include "src/formats/nuget/nuget.h"

enum { ID_LIMIT = 100, NUMBERS = 4 };

/* --- ids and versions --- */

/* Words of letters, digits and '_', joined by single dots and dashes. */
bool nuget_id_valid(const char *id)
{
    size_t n = strlen(id);

    for (size_t i = 0; i < n; i++) {
        bool joint = id[i] == '.' || id[i] == '-';
        if (!joint && id[i] != '_' && !isalnum((unsigned char)id[i]))
            return false;
        if (joint && (i == 0 || i + 1 == n || id[i - 1] == '.' || id[i - 1] == '-'))
            return false;
    }
    return n > 0 && n <= ID_LIMIT;
}

const char *nuget_version_key(struct arena *a, const char *version)
{
    const char *at = version, *numbers[NUMBERS] = { "0", "0", "0", "0" };
    unsigned count = 0;

    do {
        size_t n = strspn(at, "0123456789");
        if (!n || count == NUMBERS)
            return NULL;
        while (n > 1 && *at == '0')
            at++, n--;
        numbers[count++] = arena_strndup(a, at, n);
        at += n;
    } while (*at == '.' && *++at);
    size_t suffix = strcspn(at, "+");
    if ((*at && *at != '-' && *at != '+') || (*at == '-' && suffix == 1) ||
        strspn(at, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-.+") != strlen(at))
        return NULL;
    bool fourth = strcmp(numbers[3], "0") != 0;
    return text_lower(a, arena_printf(a, "%s.%s.%s%s%s%.*s", numbers[0], numbers[1], numbers[2],
                                      fourth ? "." : "", fourth ? numbers[3] : "", (int)suffix, at));
}

int nuget_version_compare(const char *a, const char *b)
{
    const char *dash_a = strchr(a, '-'), *dash_b = strchr(b, '-');
    int order = 0;

    for (unsigned i = 0; !order && i < NUMBERS; i++) {
        size_t n = strspn(a, "0123456789"), m = strspn(b, "0123456789");
        order = semver_number_compare(n ? a : "0", n ? n : 1, m ? b : "0", m ? m : 1);
        a += n + (a[n] == '.');
        b += m + (b[m] == '.');
    }
    return order ? order : semver_prerelease_compare(dash_a ? dash_a + 1 : NULL, dash_b ? dash_b + 1 : NULL);
}

/* --- the .nuspec --- */

struct spec {
    json_t *entry, *groups, *group; /* group: the current one */
    json_t *types;
    bool license_is_file; /* not an expression */
};

static json_t *group_add(struct spec *s, const char *framework)
{
    s->group = json_array();
    json_array_append_new(s->groups, *framework ? json_pack("{s:s, s:o}", "targetFramework", framework,
                                                            "dependencies", s->group)
                                                : json_pack("{s:o}", "dependencies", s->group));
    return s->group;
}

#define METADATA "package/metadata/"

static void on_open(void *arg, const char *path, const char *const *attributes)
{
    struct spec *s = arg;

    if (strncmp(path, METADATA, strlen(METADATA)) != 0)
        return;
    path += strlen(METADATA);
    if (strcmp(path, "dependencies/group") == 0) {
        group_add(s, xml_attribute(attributes, "targetFramework"));
    } else if (strcmp(path, "dependencies/group/dependency") == 0 ||
               strcmp(path, "dependencies/dependency") == 0) {
        json_array_append_new(s->group ? s->group : group_add(s, ""),
                              json_pack("{s:s, s:s}", "id", xml_attribute(attributes, "id"), "range",
                                        xml_attribute(attributes, "version")));
    } else if (strcmp(path, "packageTypes/packageType") == 0) {
        json_array_append_new(s->types, json_pack("{s:s}", "name", xml_attribute(attributes, "name")));
    } else if (strcmp(path, "license") == 0) {
        s->license_is_file = strcasecmp(xml_attribute(attributes, "type"), "file") == 0;
    }
}

static void on_close(void *arg, const char *path, const char *text)
{
    static const char *const texts[] = { "id",          "version",    "title",   "authors",
                                         "description", "summary",    "tags",    "projectUrl",
                                         "iconUrl",     "licenseUrl", "language" };
    struct spec *s = arg;

    if (strncmp(path, METADATA, strlen(METADATA)) != 0 || !*text)
        return;
    path += strlen(METADATA);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        if (strcmp(path, texts[i]) == 0)
            json_object_set_new(s->entry, path, json_string(text));
    if (strcmp(path, "license") == 0 && !s->license_is_file)
        json_object_set_new(s->entry, "licenseExpression", json_string(text));
    if (strcmp(path, "requireLicenseAcceptance") == 0)
        json_object_set_new(s->entry, path, json_boolean(strcmp(text, "true") == 0));
}

/* The catalog entry of the registration index, without its URLs. */
static enum err spec_read(const struct buf *text, json_t **ret, struct why *why)
{
    struct spec s = { .entry = json_object(), .groups = json_array(), .types = json_array() };
    struct xml_reader reader = { on_open, on_close, &s, KIB(64), XML_ANY_ENCODING };
    enum err e = xml_read(text->data, text->length, &reader, why);

    json_object_set_new(s.entry, "dependencyGroups", s.groups);
    if (json_array_size(s.types))
        json_object_set(s.entry, "packageTypes", s.types);
    json_decref(s.types);
    *ret = s.entry;
    return e;
}

static bool is_spec(const char *path, void *arg)
{
    size_t n = strlen(path);

    (void)arg;
    return n > 7 && !strchr(path, '/') && strcasecmp(path + n - 7, ".nuspec") == 0;
}

static enum err dependencies_check(struct arena *a, const json_t *entry, struct why *why)
{
    const json_t *group, *dependency;
    size_t g, d;

    json_array_foreach (json_object_get(entry, "dependencyGroups"), g, group)
        json_array_foreach (json_object_get(group, "dependencies"), d, dependency) {
            const char *id = nuget_text(dependency, "id"), *range = nuget_text(dependency, "range");
            if (!*id)
                return fail(why, ERR_BAD_REQUEST, "a dependency in the .nuspec has no id");
            if (!nuget_range_valid(a, range))
                return fail(why, ERR_BAD_REQUEST,
                            "the dependency %.80s has the invalid version '%.60s'; use a range such as 1.2.0 "
                            "or [1.2.0, 2.0.0)",
                            id, range);
        }
    return OK;
}

static bool has_symbols_type(const json_t *entry)
{
    const json_t *type;
    size_t i;

    json_array_foreach (json_object_get(entry, "packageTypes"), i, type)
        if (strcasecmp(nuget_text(type, "name"), "SymbolsPackage") == 0)
            return true;
    return false;
}

/* A package of symbols has the id and version of its library. The newer form says what it is. The older form
 * differs only in its file's name, ID.VERSION.symbols.nupkg. */
static bool is_symbols(struct upload *u, const json_t *entry, const char *id, const char *key)
{
    const char *name = text_lower(&u->arena, u->file_name ? u->file_name : "");

    if (has_symbols_type(entry))
        return true;
    const char *stem = text_without_suffix(&u->arena, name, ".nupkg");
    if (!stem || !text_has_suffix(stem, ".symbols") || strcasecmp(stem, id) == 0)
        return false;
    return !text_has_suffix(key, ".symbols") || text_has_suffix(stem, ".symbols.symbols");
}

static enum err identity_check(const json_t *entry, struct why *why)
{
    const char *id = nuget_text(entry, "id"), *version = nuget_text(entry, "version");

    if (!nuget_id_valid(id))
        return fail(why, ERR_BAD_REQUEST, "'%.110s' is not a valid NuGet package ID", id);
    if (!nuget_version_valid(version))
        return fail(why, ERR_BAD_REQUEST,
                    "'%.80s' is not a valid NuGet version; use up to four numbers below 2147483648, and no "
                    "leading zeros in a pre-release label, as in 1.0.1-ci.7",
                    version);
    return OK;
}

/* Reads the .nuspec, and sets the upload's package and version. The results belong to the upload's arena. */
static enum err spec_inspect(struct upload *u, int fd, struct part *ret_spec, json_t **ret_entry,
                             struct why *why)
{
    struct arena *a = &u->arena;
    struct buf text;

    buf_init(&text, MIB(4));
    enum err e = archive_find(fd, ARCHIVE_ZIP, NULL, is_spec, NULL, &text, why);
    if (e) {
        buf_free(&text);
        return e == ERR_NOT_FOUND
                   ? fail(why, ERR_BAD_REQUEST, "the package has no .nuspec file in its root folder")
                   : e;
    }
    e = spec_read(&text, ret_entry, why);
    arena_on_release(a, json_release, *ret_entry);
    *ret_spec = (struct part){ .data = arena_strndup(a, text.data, text.length), .size = text.length };
    buf_free(&text);
    if (e || (e = identity_check(*ret_entry, why)))
        return e;
    u->package = text_lower(a, nuget_text(*ret_entry, "id"));
    u->release.version = nuget_version_key(a, nuget_text(*ret_entry, "version"));
    return OK;
}

enum err nupkg_inspect(struct upload *u, int fd, struct why *why)
{
    struct arena *a = &u->arena;
    struct part spec = { 0 };
    json_t *entry = NULL;
    char time[32];
    enum err e = spec_inspect(u, fd, &spec, &entry, why);

    if (e != OK)
        return e;
    if (is_symbols(u, entry, u->package, u->release.version))
        return fail(why, ERR_BAD_REQUEST,
                    "this file contains symbols for %.100s and would overwrite the main package; push "
                    "symbols as a .snupkg file",
                    nuget_text(entry, "id"));
    e = dependencies_check(a, entry, why);
    if (e != OK)
        return e;
    json_object_set_new(entry, "listed", json_true());
    json_object_set_new(entry, "published", json_string(clock_rfc3339(u->released_ms, time)));
    u->release.entry = json_text(a, json_incref(entry));
    upload_name(u, arena_printf(a, "%s.%s.nupkg", u->package, u->release.version),
                "application/octet-stream");
    upload_add(u, arena_printf(a, "%s.nuspec", u->package), "application/xml", spec.data, spec.size, true);
    return OK;
}

enum err snupkg_spec_inspect(struct upload *u, int fd, struct why *why)
{
    struct part spec;
    json_t *entry = NULL;
    enum err e = spec_inspect(u, fd, &spec, &entry, why);

    if (e == OK && !has_symbols_type(entry))
        return fail(why, ERR_BAD_REQUEST,
                    "this is not a symbol package, because its type is not SymbolsPackage; pack it with "
                    "SymbolPackageFormat=snupkg");
    return e;
}
