/* SPDX-License-Identifier: Apache-2.0 */
/* Translates package URLs (ECMA-427), and the names that people write, into our names of packages. */
#include "src/formats/common/purl.h"

#include <string.h>
#include <strings.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/format.h"
#include "src/formats/common/clients.h"

enum { VERSION_BYTES = 240 };

const char *format_of_ecosystem(const char *purl, const char *osv)
{
    for (size_t i = 0; format_at(i); i++) {
        const struct format_clients *e = format_at(i)->clients;
        bool is_first_of_family =
            !format_at(i)->rules.family || strcmp(format_at(i)->rules.family, format_at(i)->name) == 0;
        if (e->purl && is_first_of_family &&
            ((purl && strcmp(e->purl, purl) == 0) || (osv && *osv && e->osv && strcasecmp(e->osv, osv) == 0)))
            return format_at(i)->name;
    }
    return NULL;
}

bool is_one_version(const char *version)
{
    return version && *version && strlen(version) <= VERSION_BYTES && !strpbrk(version, " |<>=*");
}

/* --- package URLs: pkg:TYPE/NAMESPACE/NAME@VERSION?QUALIFIERS#SUBPATH --- */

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
    const char *type = text_lower(a, strsep(&path, "/")), *format = format_of_ecosystem(type, NULL);
    const char *separator = format ? format_clients(format)->purl_separator : "/";
    format = format ? format : type; /* formats without a registered type go by their own name */
    if (!path || !format_find(format))
        return not_a_purl(why);
    char *slash = strrchr(path, '/'), *encoded_version = slash ? slash + 1 : path;
    const char *name = strsep(&encoded_version, "@");
    if (slash && *name && separator)
        name = arena_printf(a, "%.*s%s%s", (int)(slash - path), path, separator, name);
    const char *version = encoded_version ? decoded(a, encoded_version) : "*";
    if (!(name = decoded(a, name)) || (encoded_version && !is_one_version(version)))
        return not_a_purl(why);
    *ret = json_in(a, json_pack("{s:s, s:s, s:s}", "format", format, "package", name, "versions", version));
    return OK;
}

/* --- what people write --- */

static const char *format_named(struct arena *a, const char *name)
{
    name = text_lower(a, name);
    const char *format = format_of_ecosystem(name, name);
    return format ? format : format_find(name) ? name : NULL;
}

static enum err purl_written(struct arena *a, const char *format, const char *purl, json_t **ret,
                             struct why *why)
{
    enum err e = format_purl_subject(a, arena_strndup(a, purl, strcspn(purl, " \t\r\n")), ret, why);
    const char *type = e ? NULL : json_string_value(json_object_get(*ret, "format"));

    if (e)
        return e;
    if (format && !types_fit(format, type))
        return fail(why, ERR_BAD_REQUEST, "the package URL is of the format %s, not %s", type, format);
    if (strcmp(json_string_value(json_object_get(*ret, "versions")), "*") == 0)
        json_object_del(*ret, "versions");
    return OK;
}

enum err format_written_subject(struct arena *a, const char *format, const char *package, json_t **ret,
                                struct why *why)
{
    package += typed_mark(package, strlen(package));
    const char *text = package + strspn(package, " \t"), *colon = strchr(text, ':');
    bool is_purl = strncasecmp(text, "pkg:", 4) == 0 && strchr(text, '/');

    if (!format && !is_purl && colon) {
        format = arena_strndup(a, text, (size_t)(colon - text));
        package = colon + 1;
    }
    if (!format && !is_purl)
        return fail(why, ERR_BAD_REQUEST,
                    "the format is missing: give 'format', or write npm:left-pad or pkg:npm/left-pad");
    const char *known = format ? format_named(a, format) : NULL;
    if (format && !known)
        return fail(why, ERR_BAD_REQUEST, "'%.40s' is not a format of packages; the formats are %s", format,
                    format_types(a));
    if (is_purl)
        return purl_written(a, known, text, ret, why);
    *ret = json_in(a, json_pack("{s:s, s:s}", "format", known, "package", package));
    return OK;
}
