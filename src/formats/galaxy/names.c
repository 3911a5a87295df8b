/* SPDX-License-Identifier: Apache-2.0 */
/* The names of Ansible collections and of their archives. */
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
