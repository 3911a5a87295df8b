/* SPDX-License-Identifier: Apache-2.0 */
/* The names of Ansible collections and of their archives, their versions, and version ranges. */
#include <ctype.h>
#include <string.h>

#include "pantera/base/text.h"
#include "src/formats/common/semver.h"
#include "src/formats/galaxy/galaxy.h"

/* Both parts of a collection's name become Python packages, so they must be identifiers. */
static bool is_identifier(const char *text)
{
    size_t length = strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_");

    return length > 0 && length <= GALAXY_NAME_MAX && !text[length] && !isdigit((unsigned char)*text);
}

const char *galaxy_package(struct arena *a, const char *namespace, const char *name)
{
    if (!is_identifier(namespace) || !is_identifier(name))
        return NULL;
    return arena_printf(a, "%s.%s", namespace, name);
}

bool galaxy_version_valid(const char *version)
{
    return semver_valid(version) && strlen(version) <= GALAXY_VERSION_MAX;
}

/* In a range, a version can have fewer than three numbers. The client ignores what follows the third, up to a
 * prerelease or a build. */
static bool is_bound(struct arena *a, const char *text)
{
    const char *suffix = strpbrk(text, "-+");
    int numbers = 0;

    for (; numbers < 3 && isdigit((unsigned char)*text); numbers++) {
        text += strspn(text, "0123456789");
        text += *text == '.';
    }
    if (numbers == 0 || (numbers < 3 && *text && text != suffix))
        return false;
    return !suffix || semver_valid(arena_printf(a, "0.0.0%s", suffix));
}

bool galaxy_range_valid(struct arena *a, const char *range)
{
    char *rest = arena_strdup(a, range);

    for (const char *item; (item = strsep(&rest, ","));) {
        if (strspn(item, "<>=!") && item[1] == '=')
            item += 2;
        else if (strspn(item, "<>="))
            item++;
        if (strcmp(item, "*") != 0 && !is_bound(a, item))
            return false;
    }
    return true;
}

const char *galaxy_url_name(struct arena *a, const char *package)
{
    return text_replace(a, package, ".", "/");
}

const char *galaxy_archive_name(struct arena *a, const char *package, const char *version)
{
    return arena_printf(a, "%s-%s" GALAXY_SUFFIX, text_replace(a, package, ".", "-"), version);
}

const char *galaxy_archive_path(struct arena *a, const char *package, const char *version)
{
    return arena_printf(a, "%s/%s/%s", package, version, galaxy_archive_name(a, package, version));
}

bool galaxy_archive_name_parse(struct arena *a, const char *file, struct galaxy_release *ret)
{
    char *rest = text_without_suffix(a, file, GALAXY_SUFFIX);
    const char *namespace = strsep(&rest, "-");
    const char *name = strsep(&rest, "-");

    if (!rest || !galaxy_version_valid(rest))
        return false;
    *ret = (struct galaxy_release){ .package = galaxy_package(a, namespace, name), .version = rest };
    return ret->package != NULL;
}
