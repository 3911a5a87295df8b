/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/nuget/grammar.c: the versions and ranges that NuGet's clients can parse ("Package versioning").
 * nuget_version_key accepts more, because versions that earlier releases stored must keep their keys. */
#include <stdint.h>
#include <string.h>

#include "pantera/base/text.h"
#include "src/formats/nuget/nuget.h"

#define DIGITS "0123456789"
#define LETTERS DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz-"

/* --- versions --- */

/* The functions for parts of a version return what follows the part; NULL: the part is wrong. */
static const char *numbers_skip(const char *at)
{
    for (unsigned count = 0; count < 4; count++) {
        size_t n = strspn(at, DIGITS);
        int64_t value = 0;
        for (size_t i = 0; i < n && value <= INT32_MAX; i++)
            value = 10 * value + (at[i] - '0');
        if (!n || value > INT32_MAX)
            return NULL;
        at += n;
        if (*at++ != '.')
            return at - 1;
    }
    return NULL;
}

static const char *labels_skip(const char *at, bool leading_zeros)
{
    for (;; at++) {
        size_t n = strspn(at, LETTERS);
        if (!n || (!leading_zeros && n > 1 && *at == '0' && strspn(at, DIGITS) == n))
            return NULL;
        at += n;
        if (*at != '.')
            return at;
    }
}

bool nuget_version_valid(const char *version)
{
    const char *at = numbers_skip(version);

    if (at && *at == '-')
        at = labels_skip(at + 1, false);
    if (at && *at == '+')
        at = labels_skip(at + 1, true);
    return at && !*at;
}

bool nuget_needs_semver2(const char *version)
{
    const char *dash = strchr(version, '-');

    return strchr(version, '+') || (dash && strchr(dash, '.'));
}

/* --- ranges --- */

static char *trimmed(struct arena *a, const char *text, size_t length)
{
    for (; length && strchr(" \t\r\n", *text); length--)
        text++;
    while (length && strchr(" \t\r\n", text[length - 1]))
        length--;
    return arena_strndup(a, text, length);
}

/* The lowest version that a lower bound allows. A star can end its numbers ("1.*") and its pre-release
 * ("1.0.0-beta*", "1.*-*"). */
static const char *unfloated(struct arena *a, const char *bound)
{
    char *copy = arena_strdup(a, bound);
    size_t n = strlen(copy), numbers = strcspn(copy, "-");

    if (!n || copy[n - 1] != '*' || strchr(copy, '+'))
        return bound;
    copy[n - 1] = '0';
    if (numbers && copy[numbers - 1] == '*')
        copy[numbers - 1] = '0';
    return copy;
}

/* "[1.0, 2.0)": each bound may be empty. */
static bool interval_valid(struct arena *a, const char *text)
{
    size_t n = strlen(text), first = strcspn(text, ",");
    bool from = *text == '[', to = text[n - 1] == ']';

    if (n < 3 || (!to && text[n - 1] != ')'))
        return false;
    if (first == n)
        return from && to && nuget_version_valid(trimmed(a, text + 1, n - 2));
    const char *low = unfloated(a, trimmed(a, text + 1, first - 1));
    const char *high = trimmed(a, text + first + 1, n - first - 2);
    if (n == 3 || (*low && !nuget_version_valid(low)) || (*high && !nuget_version_valid(high)))
        return false;
    if (!*low || !*high)
        return true;
    int order = nuget_version_compare(nuget_version_key(a, low), nuget_version_key(a, high));
    return order < 0 || (order == 0 && from == to);
}

bool nuget_range_valid(struct arena *a, const char *range)
{
    const char *text = trimmed(a, range, strlen(range));

    if (*text == '[' || *text == '(')
        return interval_valid(a, text);
    return !*range || nuget_version_valid(unfloated(a, text));
}
