/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conda/names.c: names of packages, files and subdirs (CEP 26). */
#include <ctype.h>
#include <string.h>

#include "src/formats/conda/conda.h"

static bool consists_of(const char *s, const char *more, bool upper)
{
    size_t n = 0;

    while (s && (islower((unsigned char)s[n]) || isdigit((unsigned char)s[n]) ||
                 (upper && isupper((unsigned char)s[n])) || (s[n] && strchr(more, s[n]))))
        n++;
    return n && n <= 64 && !s[n];
}

bool conda_name(const char *s)
{
    return consists_of(s, "._-", false) && *s != '.' && *s != '-';
}

bool conda_version(const char *s)
{
    return consists_of(s, "._+!", true) && *s != '.';
}

bool conda_build(const char *s)
{
    return consists_of(s, "._+", true);
}

bool conda_subdir(const char *s)
{
    return consists_of(s, "_-", false);
}

bool conda_folder(const char *s)
{
    for (const char *slash; (slash = strchr(s, '/')); s = slash + 1)
        if (slash == s || *s == '.')
            return false;
    return conda_subdir(s);
}

bool conda_file_read(struct arena *a, const char *file, struct conda_file *ret)
{
    static const char *const suffixes[] = { ".conda", ".tar.bz2" };
    size_t n = strlen(file);

    for (unsigned i = 0; i < 2; i++) {
        size_t m = strlen(suffixes[i]);
        if (n <= m || strcmp(file + n - m, suffixes[i]) != 0)
            continue;
        char *name = arena_strndup(a, file, n - m), *build = strrchr(name, '-');
        if (!build)
            return false;
        *build++ = 0;
        char *version = strrchr(name, '-');
        if (!version)
            return false;
        *version++ = 0;
        *ret = (struct conda_file){ name, version, build, suffixes[i] };
        return conda_name(name) && conda_version(version) && conda_build(build);
    }
    return false;
}

const char *conda_file_path(struct arena *a, const struct conda_file *f, const char *folder, const char *file)
{
    return arena_printf(a, "%s/%s/%s/%s", f->name, f->version, folder, file);
}
