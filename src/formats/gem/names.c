/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/gem/names.c: names, versions and platforms of gems ("Gem::Version" and "Gem::Platform" in the
 * documentation of RubyGems). */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "src/formats/gem/gem.h"

#define DIGITS "0123456789"
#define WORD DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
enum { NAME_MOST = 150, VERSION_MOST = 100, PLATFORM_MOST = 100 };

bool gem_name_valid(const char *name)
{
    size_t n = strspn(name, WORD "._-");

    return isalnum((unsigned char)*name) && !name[n] && n <= NAME_MOST && strspn(name, DIGITS "._-") < n;
}

/* A number, then words of letters and digits between dots. Returns its length, or 0 for any other text. */
static size_t version_length(const char *s)
{
    size_t n = strspn(s, DIGITS);

    while (n && s[n] == '.' && isalnum((unsigned char)s[n + 1]))
        n += 1 + strspn(s + n + 1, WORD);
    return n;
}

bool gem_version_valid(const char *version)
{
    size_t n = version_length(version);

    return n && !version[n] && n <= VERSION_MOST;
}

bool gem_platform_valid(const char *platform)
{
    size_t n = strspn(platform, WORD "._-");

    return !platform[n] && n <= PLATFORM_MOST;
}

bool gem_version_is_early(const char *version)
{
    return version[strspn(version, DIGITS ".")] != 0;
}

const char *gem_version_key(struct arena *a, const char *version)
{
    size_t n = strlen(version);

    while (n > 2 && version[n - 1] == '0' && version[n - 2] == '.')
        n -= 2;
    return arena_strndup(a, version, n);
}

/* The next part of a version: digits or letters. "" at the end counts as 0. */
static const char *part_next(const char **at, size_t *ret_length)
{
    const char *part = *at + strspn(*at, ".");

    *ret_length = strspn(part, DIGITS);
    if (!*ret_length)
        *ret_length = strcspn(part, DIGITS ".");
    *at = part + *ret_length;
    return part;
}

static int part_compare(const char *x, size_t nx, const char *y, size_t ny)
{
    bool number_x = !nx || isdigit((unsigned char)*x), number_y = !ny || isdigit((unsigned char)*y);

    if (number_x != number_y) /* a pre-release comes before its release */
        return number_x ? 1 : -1;
    while (number_x && nx && *x == '0')
        x++, nx--;
    while (number_y && ny && *y == '0')
        y++, ny--;
    if (number_x && nx != ny)
        return nx > ny ? 1 : -1;
    int order = memcmp(x, y, nx < ny ? nx : ny);
    return order ? order : nx > ny ? 1 : nx < ny ? -1 : 0;
}

static bool is_word(const char *rest)
{
    rest += strspn(rest, ".");
    return *rest && !isdigit((unsigned char)*rest);
}

int gem_version_compare(const char *x, const char *y)
{
    bool early = false; /* both sides are in their pre-release parts */
    int order = 0;

    while (!order && (*x || *y)) {
        size_t nx = 0, ny = 0;
        /* Zeros before the first word do not count ("2.0.rc1" is "2.rc1"), so a side that has reached its
         * first word waits while the other side has numbers. */
        bool word_x = is_word(x), word_y = is_word(y);
        bool wait_x = !early && word_x && *y && !word_y, wait_y = !early && word_y && *x && !word_x;
        const char *one = wait_x ? "" : part_next(&x, &nx), *other = wait_y ? "" : part_next(&y, &ny);
        early = early || (word_x && word_y);
        order = part_compare(one, nx, other, ny);
    }
    return order;
}

const char *gem_number(struct arena *a, const char *version, const char *platform)
{
    return strcmp(platform, GEM_PLATFORM) == 0 ? version : arena_printf(a, "%s-%s", version, platform);
}

/* "a-2-b-1.0-x86_64-linux-2": both "1.0" and the two "2" could be the version. */
unsigned gem_names_of(struct arena *a, const char *full, struct gem_name *ret, unsigned room)
{
    unsigned count = 0, best = 0;

    for (const char *dash = strchr(full, '-'); dash && count < room; dash = strchr(dash + 1, '-')) {
        size_t n = version_length(dash + 1);
        const char *end = dash + 1 + n;
        if (!n || dash == full || (*end && (*end != '-' || !isalpha((unsigned char)end[1]))))
            continue;
        ret[count] =
            (struct gem_name){ arena_strndup(a, full, (size_t)(dash - full)), arena_strndup(a, dash + 1, n) };
        if (!strchr(ret[best].version, '.') && strchr(ret[count].version, '.'))
            best = count;
        count++;
    }
    if (count) { /* most versions have a dot, and few platforms do */
        struct gem_name likely = ret[best];
        ret[best] = ret[0];
        ret[0] = likely;
    }
    return count;
}
