/* SPDX-License-Identifier: Apache-2.0 */
/* The types of repositories, with the rules that src/formats supplies for them. */
#include "pantera/meta/repositories/format.h"

#include <string.h>

#include "storage/meta/artifacts/objects.h"

static const struct meta_format *(*find_format)(const char *type);
static const struct upstream_preset *(*find_preset)(const char *type, const char *url);

void meta_set_formats(const struct meta_format *(*find)(const char *type))
{
    find_format = find;
}

void meta_set_presets(const struct upstream_preset *(*find)(const char *type, const char *url))
{
    find_preset = find;
}

const struct upstream_preset *type_preset(const char *type, const char *url)
{
    return find_preset ? find_preset(type, url) : NULL;
}

const struct meta_format *type_rules(const char *type)
{
    return find_format ? find_format(type) : NULL;
}

size_t type_format_length(const char *type)
{
    const char *dash = strrchr(type, '-');

    return dash && (strcmp(dash, "-proxy") == 0 || strcmp(dash, "-group") == 0) ? (size_t)(dash - type)
                                                                                : strlen(type);
}

bool type_is_proxy(const char *type)
{
    return strcmp(type + type_format_length(type), "-proxy") == 0;
}

bool type_exists(const char *type)
{
    return !find_format || find_format(type);
}

bool types_fit(const char *type, const char *other)
{
    const struct meta_format *one = type_rules(type), *two = type_rules(other);
    size_t n = type_format_length(type);

    if (n == type_format_length(other) && memcmp(type, other, n) == 0)
        return true;
    return one && two && one->family && two->family && strcmp(one->family, two->family) == 0;
}

const char *type_versions(const char *type)
{
    const struct meta_format *f = type_rules(type);

    return f && f->versions ? f->versions : "";
}

bool type_is_its_files(const char *type)
{
    const struct meta_format *f = type_rules(type);

    return f && f->is_its_files;
}

bool type_cooldown_is_opt_in(const char *type)
{
    const struct meta_format *f = type_rules(type);

    return f && f->cooldown_is_opt_in;
}

const char *type_token_prefix(const char *type)
{
    const struct meta_format *f = type_rules(type);

    return f ? f->token_prefix : NULL;
}

bool type_conceals_names(const char *type)
{
    const struct meta_format *f = type_rules(type);

    return f && f->conceals_names;
}

bool type_avoids_redirects(const char *type)
{
    const struct meta_format *f = type_rules(type);

    return f && f->avoids_redirects;
}

bool type_can_have_name(const char *type, const char *repo)
{
    const struct meta_format *f = type_rules(type);

    return !f || !f->repo_name_valid || f->repo_name_valid(repo);
}

const char *package_key(struct arena *a, const char *type, const char *package)
{
    const struct meta_format *f = type_rules(type);

    return f && f->package_key ? f->package_key(a, package) : package;
}

struct file_identity file_identify(struct arena *a, const char *type, const char *path)
{
    const struct meta_format *f = type_rules(type);
    struct file_identity identity = { 0 };

    if (f && f->identify)
        f->identify(a, path, &identity);
    return identity;
}

const char *package_title(struct arena *a, const char *type, const char *stored, const char *path)
{
    const struct meta_format *f = type_rules(type);
    const char *title = f && f->has_namesakes ? file_identify(a, type, path).package : NULL;

    return title && strcmp(package_key(a, type, title), package_key(a, type, stored)) == 0 ? title : stored;
}

const char *type_family(struct arena *a, const char *type)
{
    const struct meta_format *f = type_rules(type);

    return f && f->family ? f->family : arena_strndup(a, type, type_format_length(type));
}
