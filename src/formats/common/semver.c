/* SPDX-License-Identifier: Apache-2.0 */
/* Versions of semver.org 2.0.0: their form (§2, §9, §10) and their order (§11). */
#include "src/formats/common/semver.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

/* --- form --- */

const char *semver_number_end(const char *s)
{
    size_t n = strspn(s, "0123456789");

    return n == 0 || n > 16 || (n > 1 && *s == '0') ? NULL : s + n;
}

const char *semver_identifiers_end(const char *s, bool zeros)
{
    for (;;) {
        size_t n = 0, digits = strspn(s, "0123456789");
        while (isalnum((unsigned char)s[n]) || s[n] == '-')
            n++;
        if (n == 0 || (!zeros && n > 1 && digits == n && *s == '0'))
            return NULL;
        s += n;
        if (*s != '.')
            return s;
        s++;
    }
}

bool semver_valid(const char *version)
{
    const char *s = version;

    for (int i = 0; i < 3; i++) {
        s = semver_number_end(s);
        if (!s || (i < 2 && *s++ != '.'))
            return false;
    }
    if (*s == '-')
        s = semver_identifiers_end(s + 1, false);
    if (s && *s == '+')
        s = semver_identifiers_end(s + 1, true);
    return s && !*s;
}

bool semver_is_prerelease(const char *version)
{
    return version[strcspn(version, "-+")] == '-';
}

/* --- order --- */

int semver_number_compare(const char *a, size_t a_length, const char *b, size_t b_length)
{
    return a_length != b_length ? (a_length < b_length ? -1 : 1) : memcmp(a, b, a_length);
}

/* §11.4.1 to 3: numbers by value, words by their bytes, a number below a word. */
static int identifier_compare(const char *a, size_t an, const char *b, size_t bn)
{
    bool a_number = strspn(a, "0123456789") >= an, b_number = strspn(b, "0123456789") >= bn;
    int order;

    if (a_number && b_number)
        return semver_number_compare(a, an, b, bn);
    if (a_number != b_number)
        return a_number ? -1 : 1;
    order = memcmp(a, b, an < bn ? an : bn);
    return order ? order : (an > bn) - (an < bn);
}

int semver_prerelease_compare(const char *a, const char *b)
{
    if (!a || !b)
        return !a - !b; /* §11.3: a pre-release is lower than its release */
    for (;;) {
        size_t an = strcspn(a, ".+"), bn = strcspn(b, ".+");
        int order = identifier_compare(a, an, b, bn);
        if (order)
            return order;
        a += an;
        b += bn;
        if (*a != '.' || *b != '.')
            return (*a == '.') - (*b == '.'); /* §11.4.4: the longer list is higher */
        a++;
        b++;
    }
}

static const char *digits_next(const char **at, const char *end, size_t *ret_length)
{
    while (*at < end && **at == '0')
        ++*at;
    const char *first = *at;
    while (*at < end && isdigit((unsigned char)**at))
        ++*at;
    *ret_length = (size_t)(*at - first);
    return first;
}

int semver_digits_compare(const char **a, const char *a_end, const char **b, const char *b_end)
{
    size_t an, bn;
    const char *x = digits_next(a, a_end, &an), *y = digits_next(b, b_end, &bn);

    return semver_number_compare(x, an, y, bn);
}

static long epoch_next(const char **at, char mark)
{
    const char *end = strchr(*at, mark);
    long epoch = end ? strtol(*at, NULL, 10) : 0;

    *at = end ? end + 1 : *at;
    return epoch;
}

int version_epochs_compare(const char **a, const char **b, char mark)
{
    long x = epoch_next(a, mark), y = epoch_next(b, mark);

    return x < y ? -1 : x > y;
}

int semver_compare(const char *a, const char *b)
{
    const char *a_end = a + strlen(a), *b_end = b + strlen(b);

    a += *a == 'v' && isdigit((unsigned char)a[1]);
    b += *b == 'v' && isdigit((unsigned char)b[1]);
    for (int i = 0; i < 3; i++) {
        int order = semver_digits_compare(&a, a_end, &b, b_end);
        if (order)
            return order;
        a += i < 2 && *a == '.';
        b += i < 2 && *b == '.';
    }
    if (!strchr("-+", *a) || !strchr("-+", *b)) /* text outside the grammar equals only the same text */
        return strcmp(strchr("-+", *a) ? "" : a, strchr("-+", *b) ? "" : b);
    return semver_prerelease_compare(*a == '-' ? a + 1 : NULL, *b == '-' ? b + 1 : NULL);
}

const char *semver_without_v(struct arena *a, const char *version)
{
    return version + (*version == 'v');
}

const char *semver_key(struct arena *a, const char *version)
{
    version = semver_without_v(a, version);
    return arena_strndup(a, version, strcspn(version, "+"));
}
