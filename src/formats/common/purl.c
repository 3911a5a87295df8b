/* SPDX-License-Identifier: Apache-2.0 */
/* Translates package URLs (ECMA-427), and the names that people write, into our names of packages.
 *
 * The first part reads and writes package URLs. The second reads a *subject*, the JSON object {format,
 * package, versions?}, from a package URL or from a text such as "npm:left-pad". */
#include "src/formats/common/purl.h"

#include <string.h>
#include <strings.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/format.h"
#include "pantera/format/inventory.h"
#include "pantera/meta/policy/notation.h"
#include "src/formats/common/clients.h"

enum { VERSION_BYTES = 240, TYPE_BYTES = 40 };

const char *format_of_ecosystem(const char *purl, const char *osv)
{
    for (size_t i = 0; format_at(i); i++) {
        const struct format_clients *e = format_at(i)->clients;
        bool is_first_of_family =
            !format_at(i)->rules.family || strcmp(format_at(i)->rules.family, format_at(i)->name) == 0;
        if (purl && e->purl_alias && strcmp(e->purl_alias, purl) == 0)
            return format_at(i)->name;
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

const char *purl_decode(struct arena *a, const char *text)
{
    if (!text || !*text)
        return NULL;
    size_t length = strlen(text);
    char *plain = arena_alloc(a, length + 1);
    if (!percent_decode(text, length, plain, &length) || length != strlen(plain))
        return NULL;
    return utf8_valid(plain, length) ? plain : NULL;
}

/* Other types are indexed too. The list only tells a question about a type from a typing error. */
const char *purl_foreign_family(const char *type)
{
    static const char *const types[] = { "alpm",      "bazel", "bitbucket", "bitnami",    "brew",
                                         "cocoapods", "cpan",  "ebuild",    PURL_GENERIC, "github",
                                         "hackage",   "julia", "luarocks",  "mlflow",     "nix",
                                         "opam",      "otp",   "pear",      "qpkg",       "swid",
                                         "swift",     "yocto" };

    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (strcmp(types[i], type) == 0)
            return types[i];
    return NULL;
}

/* NULL: the text cannot be a type. */
static const char *type_read(struct arena *a, const char *text)
{
    const char *type = text_lower(a, text), *known = purl_foreign_family(type);
    size_t length = strspn(type, "abcdefghijklmnopqrstuvwxyz0123456789.+-");

    if (!known)
        known = format_of_ecosystem(type, NULL);
    if (known)
        return known;
    /* The index would take "NAME-proxy" for NAME. */
    if (!length || length > TYPE_BYTES || type[length] || type_format_length(type) != length)
        return NULL;
    return strcmp(type, CONTENT_VULNERABILITY) == 0 ? NULL : type;
}

/* What stands between namespace and name. NULL: the namespace is a vendor, and no part of the name. */
static const char *namespace_separator(const char *type)
{
    if (format_clients(type)->purl)
        return format_clients(type)->purl_separator;
    return strcmp(type, "alpm") == 0 ? NULL : "/";
}

static const char *name_read(struct arena *a, const char *type, const char *encoded)
{
    const char *path = purl_decode(a, encoded), *separator = namespace_separator(type);

    if (!path || !*path_file_name(path))
        return NULL;
    const char *name = path_file_name(path);
    if (name == path || !separator)
        return name;
    return arena_printf(a, "%.*s%s%s", (int)(name - 1 - path), path, separator, name);
}

/* Unlike in a query, '+' stands for itself. */
static void qualifiers_read(struct arena *a, char *qualifiers, struct purl *p)
{
    while (qualifiers) {
        char *value = strsep(&qualifiers, "&");
        const char *key = strsep(&value, "=");
        if (strcasecmp(key, "epoch") == 0)
            p->epoch = purl_decode(a, value);
        else if (strcasecmp(key, "upstream") == 0)
            p->source.name = purl_decode(a, value);
    }
    if (p->source.name) {
        char *version = arena_strdup(a, p->source.name);
        p->source.name = strsep(&version, "@");
        p->source.versions = version;
    }
}

/* Cuts the version off, and returns it or NULL. An '@' at the start of a segment begins a scope. */
static char *version_cut(char *path)
{
    for (char *at = strchr(path, '@'); at; at = strchr(at + 1, '@')) {
        bool begins_segment = at == path || at[-1] == '/';
        if (!begins_segment || !(strchr(at, '/') || strcasestr(at, "%2F"))) {
            *at = 0;
            return at + 1;
        }
    }
    return NULL;
}

static enum err not_a_purl(struct why *why)
{
    return fail(why, ERR_BAD_REQUEST, "expected a package URL such as \"pkg:npm/left-pad@1.3.0\"");
}

enum err purl_read(struct arena *a, const char *text, struct purl *ret, struct why *why)
{
    *ret = (struct purl){ .type = "", .name = "" };
    if (strncasecmp(text, "pkg:", 4) != 0)
        return not_a_purl(why);
    char *subpath = arena_strdup(a, text + 4 + strspn(text + 4, "/"));
    char *qualifiers = strsep(&subpath, "#");
    char *path = strsep(&qualifiers, "?");
    const char *type = type_read(a, strsep(&path, "/"));
    if (!type || !path)
        return not_a_purl(why);
    const char *version = version_cut(path), *name = name_read(a, type, path);
    if (!name)
        return not_a_purl(why);
    *ret = (struct purl){ type, name, purl_decode(a, version), .subpath = purl_decode(a, subpath) };
    if (version && !ret->version)
        ret->version = "";
    qualifiers_read(a, qualifiers, ret);
    return OK;
}

void purl_respell(struct arena *a, struct purl *p)
{
    const struct format_clients *clients = format_clients(p->type);

    if (!clients->purl && !namespace_separator(p->type)) /* "alpm:arch/xz" */
        p->name = path_file_name(p->name);
    if (clients->purl_respell)
        clients->purl_respell(a, p);
}

enum err format_purl_subject(struct arena *a, const char *purl, json_t **ret, struct why *why)
{
    struct purl p;
    enum err e = purl_read(a, purl, &p, why);

    if (e != OK)
        return e;
    purl_respell(a, &p);
    const char *format = format_find(p.type) ? p.type : format_of_ecosystem(p.type, NULL);
    if (!format || (p.version && !is_one_version(p.version)))
        return not_a_purl(why);
    const char *versions = p.version ? p.version : "*";
    *ret =
        json_in(a, json_pack("{s:s, s:s, s:s}", "format", format, "package", p.name, "versions", versions));
    return OK;
}

const char *format_purl(struct arena *a, const char *format, const char *package, const char *versions)
{
    const char *type = format_clients(format)->purl, *separator = namespace_separator(format);
    const char *path =
        percent_encode(a, separator ? text_replace(a, package, separator, "/") : package, true);
    const char *purl = arena_printf(a, "pkg:%s/%s", type ? type : format, path);

    return is_one_version(versions) ? arena_printf(a, "%s@%s", purl, percent_encode(a, versions, false))
                                    : purl;
}

/* --- what people write --- */

static const char *format_named(struct arena *a, const char *name)
{
    name = text_lower(a, name);
    const char *format = format_of_ecosystem(name, name);
    if (format)
        return format;
    return format_find(name) ? name : NULL;
}

static enum err purl_written(struct arena *a, const char *format, const char *purl, json_t **ret,
                             struct why *why)
{
    enum err e = format_purl_subject(a, arena_strndup(a, purl, strcspn(purl, " \t\r\n")), ret, why);
    const char *type = e ? NULL : json_string_value(json_object_get(*ret, "format"));

    if (e)
        return e;
    if (format && !types_fit(format, type))
        return fail(why, ERR_BAD_REQUEST, "the package URL is for the %s format, not %s", type, format);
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
        return fail_input(
            why, "format",
            "the format is missing; set 'format', or use a name like npm:left-pad or pkg:npm/left-pad");
    const char *known = format ? format_named(a, format) : NULL;
    if (format && !known)
        return fail_input(why, format, "unknown package format '%.40s'; the supported formats are %s", format,
                          format_types(a));
    if (is_purl)
        return purl_written(a, known, text, ret, why);
    *ret = json_in(a, json_pack("{s:s, s:s}", "format", known, "package", package));
    return OK;
}

bool format_written_includes(struct arena *a, const char *package, const char *versions, const char *version)
{
    struct written read;
    json_t *subject = NULL;
    struct why why;

    if (format_written_subject(a, NULL, package, &subject, &why) != OK)
        return false;
    const char *type = json_get_text(subject, "format");
    if (package_read(a, type, json_get_text(subject, "package"),
                     versions ? versions : json_string_at(subject, "versions"), &read, &why) != OK)
        return false;
    const struct meta_format *rules = package_rules(a, type, read.name);
    version = version_read(a, rules, version);
    return version && range_contains(rules, read.versions, version);
}
