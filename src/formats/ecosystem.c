/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/ecosystem.c: translates the names that security tools give packages into ours: package URLs
 * (ECMA-427) and records of the Open Source Vulnerability format (OSV schema 1.6). */
#include <string.h>
#include <strings.h>

#include "pantera/format.h"
#include "pantera/json.h"
#include "pantera/text.h"

enum { RANGE_BYTES = 1000 }; /* a longer list of versions continues in another subject */

static const struct ecosystem {
    const char *format;
    const char *purl;           /* the type in a package URL */
    const char *osv;            /* the first word of OSV's name for it; "": OSV has none */
    const char *separator;      /* between namespace and name; NULL: the namespace only names a vendor */
    const char *version_prefix; /* which OSV leaves out */
} ecosystems[] = {
    { "cargo", "cargo", "crates", "/", "" }, { "conda", "conda", "", "/", "" },
    { "deb", "deb", "", NULL, "" },          { "docker", "docker", "", "/", "" },
    { "file", "generic", "", "/", "" },      { "gem", "gem", "RubyGems", "/", "" },
    { "go", "golang", "Go", "/", "v" },      { "hexpm", "hex", "Hex", NULL, "" },
    { "maven", "maven", "Maven", ":", "" },  { "npm", "npm", "npm", "/", "" },
    { "nuget", "nuget", "NuGet", "/", "" },  { "php", "composer", "Packagist", "/", "" },
    { "pypi", "pypi", "PyPI", "/", "" },     { "rpm", "rpm", "", NULL, "" },
};
enum { ECOSYSTEMS = sizeof ecosystems / sizeof *ecosystems };

/* A version that would mean more than itself inside a range (meta_format.h) is refused. */
static bool is_one_version(const char *version)
{
    return version && *version && !strpbrk(version, " |<>=*");
}

/* --- package URLs: pkg:TYPE/NAMESPACE/NAME@VERSION?QUALIFIERS#SUBPATH --- */

/* Formats without a registered type go by their own name. */
static struct ecosystem by_purl_type(const char *type)
{
    for (unsigned i = 0; i < ECOSYSTEMS; i++)
        if (strcmp(ecosystems[i].purl, type) == 0)
            return ecosystems[i];
    return (struct ecosystem){ .format = type, .separator = "/" };
}

static const char *decoded(struct arena *a, const char *text)
{
    size_t length = strlen(text);
    char *plain = arena_alloc(a, length + 1);

    return percent_decode(text, length, plain, &length) && length && length == strlen(plain) &&
                   utf8_valid(plain, length)
               ? plain
               : NULL;
}

static enum err not_a_purl(struct why *why)
{
    return fail(why, ERR_BAD_REQUEST, "expected a package URL such as \"pkg:npm/left-pad@1.3.0\"");
}

enum err format_purl_subject(struct arena *a, const char *purl, json_t **ret, struct why *why)
{
    if (strncasecmp(purl, "pkg:", 4) != 0)
        return not_a_purl(why);
    purl += 4 + strspn(purl + 4, "/");
    char *path = arena_strndup(a, purl, strcspn(purl, "?#"));
    struct ecosystem system = by_purl_type(text_lower(a, strsep(&path, "/")));
    if (!path || !format_find(system.format))
        return not_a_purl(why);
    char *slash = strrchr(path, '/'), *encoded_version = slash ? slash + 1 : path;
    const char *name = strsep(&encoded_version, "@");
    if (slash && *name && system.separator)
        name = arena_printf(a, "%.*s%s%s", (int)(slash - path), path, system.separator, name);
    const char *version = encoded_version ? decoded(a, encoded_version) : "*";
    if (!(name = decoded(a, name)) || (encoded_version && !is_one_version(version)))
        return not_a_purl(why);
    *ret = json_in(
        a, json_pack("{s:s, s:s, s:s}", "format", system.format, "package", name, "versions", version));
    return OK;
}

/* --- OSV: "affected" has packages, each with "versions" and "ranges" --- */

struct affected {
    struct arena *arena;
    const struct ecosystem *system;
    const char *package;
    const char *range; /* the alternatives that are not in `subjects` yet, or NULL */
    json_t *subjects;
};

static const char *text_of(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

static const struct ecosystem *by_osv_name(const char *name)
{
    size_t n = name ? strcspn(name, ".:") : 0;

    for (unsigned i = 0; n && i < ECOSYSTEMS; i++)
        if (strlen(ecosystems[i].osv) == n && strncasecmp(ecosystems[i].osv, name, n) == 0)
            return &ecosystems[i];
    return NULL;
}

static void subject_add(struct affected *f, const char *range)
{
    json_array_append_new(f->subjects, json_pack("{s:s, s:s, s:s}", "format", f->system->format, "package",
                                                 f->package, "versions", range));
}

static void alternative_add(struct affected *f, const char *conditions)
{
    f->range = f->range ? arena_printf(f->arena, "%s || %s", f->range, conditions) : conditions;
    if (strlen(f->range) > RANGE_BYTES) {
        subject_add(f, f->range);
        f->range = NULL;
    }
}

static const char *version_read(const struct affected *f, const char *version)
{
    const char *prefix = f->system->version_prefix;

    if (!is_one_version(version))
        return NULL;
    return strncmp(version, prefix, strlen(prefix)) == 0 ? version
                                                         : arena_printf(f->arena, "%s%s", prefix, version);
}

/* The condition for the first event that ends the interval from `first` on (NULL: from the beginning), or
 * NULL. The schema does not demand that events are sorted. */
static const char *interval_end(const struct affected *f, const json_t *events, const char *first)
{
    int (*compare)(const char *, const char *) = format_find(f->system->format)->rules.version_compare;
    const char *end = NULL, *sign = NULL;
    const json_t *event;
    size_t i;

    json_array_foreach (events, i, event) {
        const char *fixed = text_of(event, "fixed");
        const char *version = version_read(f, fixed ? fixed : text_of(event, "last_affected"));
        if (!version || (end && compare(version, end) >= 0))
            continue;
        int order = first ? compare(version, first) : 1;
        if (order > 0 || (order == 0 && !fixed)) {
            end = version;
            sign = fixed ? "<" : "<=";
        }
    }
    return end ? arena_printf(f->arena, "%s%s", sign, end) : NULL;
}

/* True: all versions are affected. */
static bool events_read(struct affected *f, const json_t *events)
{
    enum { EVENTS_MOST = 100 }; /* each one is compared with all others */
    const json_t *event;
    size_t i;

    json_array_foreach (events, i, event) {
        const char *introduced = text_of(event, "introduced");
        if (!is_one_version(introduced) || i >= EVENTS_MOST)
            continue;
        const char *first = strcmp(introduced, "0") == 0 ? NULL : version_read(f, introduced);
        const char *end = interval_end(f, events, first);
        if (!first && !end)
            return true;
        alternative_add(f, first ? arena_printf(f->arena, ">=%s%s%s", first, end ? " " : "", end ? end : "")
                                 : end);
    }
    return false;
}

static void affected_read(struct affected *f, const json_t *affected)
{
    const json_t *item;
    size_t i;

    json_array_foreach (json_object_get(affected, "ranges"), i, item) {
        const char *type = text_of(item, "type");
        if (type && strcmp(type, "GIT") != 0 && events_read(f, json_object_get(item, "events"))) {
            subject_add(f, "*");
            return;
        }
    }
    json_array_foreach (json_object_get(affected, "versions"), i, item) {
        const char *version = version_read(f, json_string_value(item));
        if (version)
            alternative_add(f, version);
    }
    if (f->range)
        subject_add(f, f->range);
}

json_t *format_osv_subjects(struct arena *a, const json_t *record)
{
    json_t *subjects = json_array();
    const json_t *affected;
    size_t i;

    json_array_foreach (json_object_get(record, "affected"), i, affected) {
        const json_t *package = json_object_get(affected, "package");
        struct affected f = { .arena = a,
                              .system = by_osv_name(text_of(package, "ecosystem")),
                              .package = text_of(package, "name"),
                              .subjects = subjects };
        if (f.system && f.package)
            affected_read(&f, affected);
    }
    return subjects;
}
