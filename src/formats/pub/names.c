/* SPDX-License-Identifier: Apache-2.0 */
/* Names, versions and version constraints of Dart packages. Dart's versions differ from semver.org in two
 * ways: numbers can have leading zeros, and the build suffix counts, so 1.0.0+1 is newer than 1.0.0. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "src/formats/common/semver.h"
#include "src/formats/pub/pub.h"

#define DIGITS "0123456789"
enum { NUMBER_DIGITS_MAX = 18 }; /* The client reads a number into 64 bits. */

/* New public packages have lower-case names, but some old ones have capitals. */
bool pub_name_valid(const char *name)
{
    size_t length = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_" DIGITS);

    return length > 0 && length <= PUB_NAME_MAX && !name[length] && !isdigit((unsigned char)*name);
}

const char *pub_archive_name(struct arena *a, const char *package, const char *version)
{
    return arena_printf(a, "%s-%s" PUB_SUFFIX, package, version);
}

const char *pub_archive_path(struct arena *a, const char *package, const char *version)
{
    return arena_printf(a, "%s/%s/%s", package, version, pub_archive_name(a, package, version));
}

/* --- versions --- */

/* The end of the version with which `text` begins, or NULL. */
static const char *version_end(const char *text)
{
    for (int i = 0; i < 3; i++) {
        size_t digits = strspn(text, DIGITS);
        if (digits == 0 || digits > NUMBER_DIGITS_MAX)
            return NULL;
        text += digits;
        if (i < 2 && *text++ != '.')
            return NULL;
    }
    if (*text == '-')
        text = semver_identifiers_end(text + 1, true);
    if (text && *text == '+')
        text = semver_identifiers_end(text + 1, true);
    return text;
}

bool pub_version_valid(const char *version)
{
    const char *end = version_end(version);

    return end && !*end && end - version <= PUB_VERSION_MAX;
}

/* Copies a valid version without the leading zeros of its numbers. */
static void version_normalize(const char *version, char ret[PUB_VERSION_MAX + 1])
{
    const char *separators = ".-+";

    while (*version) {
        size_t length = strcspn(version, separators);
        if (strspn(version, DIGITS) == length)
            for (; length > 1 && *version == '0'; length--)
                version++;
        if (version[length] != '.')
            separators = ".+"; /* After the three numbers, a dash is part of an identifier. */
        length += version[length] != '\0';
        ret = mempcpy(ret, version, length);
        version += length;
    }
    *ret = '\0';
}

const char *pub_version_key(struct arena *a, const char *version)
{
    char key[PUB_VERSION_MAX + 1];

    version = semver_without_v(a, version);
    if (!pub_version_valid(version))
        return NULL;
    version_normalize(version, key);
    return arena_strdup(a, key);
}

/* `text` itself if it is not a version. */
static const char *comparable(const char *text, char room[PUB_VERSION_MAX + 1])
{
    if (!pub_version_valid(text))
        return text;
    version_normalize(text, room);
    return room;
}

int pub_version_compare(const char *a, const char *b)
{
    char room_a[PUB_VERSION_MAX + 1], room_b[PUB_VERSION_MAX + 1];

    a = comparable(a, room_a);
    b = comparable(b, room_b);
    int order = semver_compare(a, b);
    if (order != 0)
        return order;
    const char *build_a = strchr(a, '+'), *build_b = strchr(b, '+');
    if (!build_a || !build_b)
        return (build_a != NULL) - (build_b != NULL);
    return semver_prerelease_compare(build_a + 1, build_b + 1);
}

/* --- constraints --- */

static const char *after_blanks(const char *text)
{
    return text + strspn(text, " \t\r\n");
}

/* "any", "^1.2.3", or versions and comparisons that must all hold: ">=1.2.3 <2.0.0". */
bool pub_constraint_valid(const char *constraint)
{
    const char *at = after_blanks(constraint);

    if (strncmp(at, "any", strlen("any")) == 0)
        return !*after_blanks(at + strlen("any"));
    if (*at == '^') {
        at = version_end(after_blanks(at + 1));
        return at && !*after_blanks(at);
    }
    do {
        if (*at == '<' || *at == '>')
            at = after_blanks(at + 1 + (at[1] == '='));
        at = version_end(at);
        if (!at)
            return false;
        at = after_blanks(at);
    } while (*at);
    return true;
}

bool pub_constraint_requires(const char *constraint, int major, int minor)
{
    for (const char *at = constraint; at && (at = strpbrk(at, "<" DIGITS)); at = version_end(at)) {
        bool is_upper_bound = *at == '<';
        char *dot;
        at += strcspn(at, DIGITS);
        long long first = strtoll(at, &dot, 10), second = strtoll(dot + 1, NULL, 10);
        if (!is_upper_bound && (first > major || (first == major && second >= minor)))
            return true;
    }
    return false;
}
