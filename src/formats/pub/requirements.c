/* SPDX-License-Identifier: Apache-2.0 */
/* Checks `environment` and `dependencies` of a pubspec. The client also reads those of the versions next to
 * the one that it wants, and gives up if it cannot. So one bad entry would break the other versions.
 *
 * What the client accepts must pass: unknown SDKs and sources, and other sections in any form. Unknown keys
 * of a source pass too, because new releases of Dart add some. */
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/json.h"
#include "pantera/base/url.h"
#include "src/formats/pub/pub.h"

static bool is_missing(const json_t *value)
{
    return !value || json_is_null(value);
}

static bool is_optional_text(const json_t *value)
{
    return is_missing(value) || json_is_string(value);
}

static enum err constraint_check(const char *name, const json_t *constraint, struct why *why)
{
    if (is_missing(constraint) ||
        (json_is_string(constraint) && pub_constraint_valid(json_string_value(constraint))))
        return OK;
    return fail(why, ERR_BAD_REQUEST,
                "pubspec.yaml has an invalid version constraint for '%.64s'; use one such as ^1.2.3 or "
                "'>=1.2.3 <2.0.0'",
                name);
}

/* --- sources --- */

static bool is_server_url(const char *url)
{
    struct arena a;

    arena_init(&a);
    struct url_parts parts = url_parts(&a, url);
    bool is_web = strcmp(parts.scheme, "http") == 0 || strcmp(parts.scheme, "https") == 0;
    bool is_server = is_web && !parts.has_credentials && !strpbrk(parts.rest, "?#");
    arena_release(&a);
    return is_server;
}

/* Before Dart 2.15, a text was the package's name, and a mapping had to have one. */
static bool is_hosted_source(const json_t *source, const json_t *pubspec)
{
    const char *sdk = json_get_text(json_object_get(pubspec, "environment"), "sdk");
    bool infers_name = pub_constraint_requires(sdk, 2, 15);
    const json_t *name = json_object_get(source, "name"), *url = json_object_get(source, "url");

    if (json_is_string(source))
        return (infers_name ? is_server_url : pub_name_valid)(json_string_value(source));
    if (!json_is_object(source))
        return is_missing(source);
    return (json_is_string(name) || (infers_name && is_missing(name))) &&
           (is_missing(url) || is_server_url(json_get_text(source, "url")));
}

/* The URL cannot be relative, and the path must be. */
static bool is_git_source(const json_t *source)
{
    const char *url = json_is_string(source) ? json_string_value(source) : json_get_text(source, "url");
    const char *path = json_get_text(source, "path");

    if (*url != '/' && !strpbrk(url, ":@"))
        return false;
    if (*path == '/' || strcmp(path, "..") == 0 || strncmp(path, "../", strlen("../")) == 0)
        return false;
    return is_optional_text(json_object_get(source, "ref")) &&
           is_optional_text(json_object_get(source, "path"));
}

static enum err source_check(const json_t *pubspec, const char *name, const json_t *dependency,
                             struct why *why)
{
    const json_t *git = json_object_get(dependency, "git"), *sdk = json_object_get(dependency, "sdk");

    if (json_object_size(dependency) > (json_object_get(dependency, "version") ? 2 : 1))
        return fail(why, ERR_BAD_REQUEST, "the dependency '%.64s' has more than one source; keep only one",
                    name);
    if (json_object_get(dependency, "path"))
        return fail(why, ERR_BAD_REQUEST,
                    "the dependency '%.64s' is a local path, which users of the package do not have; publish "
                    "it, and depend on its version",
                    name);
    if (!is_hosted_source(json_object_get(dependency, "hosted"), pubspec))
        return fail(why, ERR_BAD_REQUEST,
                    "the dependency '%.64s' has an invalid 'hosted' source; use a server's URL, or {name: "
                    "NAME, url: URL} if the package supports Dart before 2.15",
                    name);
    if (git && !is_git_source(git))
        return fail(why, ERR_BAD_REQUEST,
                    "the dependency '%.64s' has an invalid 'git' source; use a URL, or {url: URL, ref: REF, "
                    "path: FOLDER}",
                    name);
    if (sdk && !json_is_string(sdk))
        return fail(why, ERR_BAD_REQUEST,
                    "the dependency '%.64s' has an invalid 'sdk' source; use a name such as flutter", name);
    return OK;
}

/* --- sections --- */

/* Identifiers with dots between them, which is more than the name of a published package can be. */
static bool is_dependency_name(const char *name)
{
    for (;; name++) {
        if (!isalpha((unsigned char)*name) && *name != '_')
            return false;
        while (isalnum((unsigned char)*name) || *name == '_')
            name++;
        if (*name != '.')
            return !*name;
    }
}

/* A dependency is a constraint, or a mapping with its source and perhaps a constraint. */
static enum err dependency_check(const json_t *pubspec, const char *name, const json_t *dependency,
                                 struct why *why)
{
    if (!is_dependency_name(name))
        return fail(why, ERR_BAD_REQUEST,
                    "the dependency '%.64s' has an invalid name; use letters, digits and '_'", name);
    if (strcmp(name, json_get_text(pubspec, "name")) == 0)
        return fail(why, ERR_BAD_REQUEST, "'%.64s' depends on itself; remove that dependency", name);
    if (!json_is_object(dependency))
        return constraint_check(name, dependency, why);
    enum err e = source_check(pubspec, name, dependency, why);
    return e != OK ? e : constraint_check(name, json_object_get(dependency, "version"), why);
}

static enum err sdk_check(const json_t *pubspec, const char *name, const json_t *constraint, struct why *why)
{
    if (strcmp(name, "dart") == 0)
        return fail(why, ERR_BAD_REQUEST,
                    "'environment' in pubspec.yaml has the key 'dart'; rename it to 'sdk'");
    return constraint_check(name, constraint, why);
}

typedef enum err item_check_fn(const json_t *pubspec, const char *name, const json_t *value, struct why *why);

static enum err section_check(const json_t *pubspec, const char *key, item_check_fn *item_check,
                              struct why *why)
{
    json_t *section = json_object_get(pubspec, key), *value;
    const char *name;

    if (!is_missing(section) && !json_is_object(section))
        return fail(why, ERR_BAD_REQUEST, "'%s' in pubspec.yaml must map names to version constraints", key);
    json_object_foreach (section, name, value) {
        enum err e = item_check(pubspec, name, value, why);
        if (e != OK)
            return e;
    }
    return OK;
}

enum err pub_requirements_check(const json_t *pubspec, struct why *why)
{
    enum err e = section_check(pubspec, "environment", sdk_check, why);

    return e != OK ? e : section_check(pubspec, "dependencies", dependency_check, why);
}
