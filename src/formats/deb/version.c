/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/deb/version.c: the order of versions, "[EPOCH:]UPSTREAM[-REVISION]" (Debian Policy, 5.6.12). */
#include <ctype.h>
#include <string.h>

#include "src/formats/common/semver.h"
#include "src/formats/deb/deb.h"

/* "~" comes before everything, even the end; then the end, letters, and other characters. */
static int weight(const char *s, size_t n)
{
    int c = n ? (unsigned char)*s : 0;

    return !c || isdigit(c) ? 0 : c == '~' ? -1 : isalpha(c) ? c : c + 256;
}

/* Compares runs of other characters and of digits in turn. */
static int part_compare(const char *a, size_t n, const char *b, size_t m)
{
    const char *end_a = a + n, *end_b = b + m;
    int order = 0;

    while (!order && (a < end_a || b < end_b)) {
        while (!order &&
               ((a < end_a && !isdigit((unsigned char)*a)) || (b < end_b && !isdigit((unsigned char)*b)))) {
            order = weight(a, (size_t)(end_a - a)) - weight(b, (size_t)(end_b - b));
            a += a < end_a;
            b += b < end_b;
        }
        if (!order)
            order = semver_digits_compare(&a, end_a, &b, end_b);
    }
    return order;
}

int deb_version_compare(const char *a, const char *b)
{
    int order = version_epochs_compare(&a, &b, ':');

    if (order)
        return order;
    const char *dash_a = strrchr(a, '-'), *dash_b = strrchr(b, '-');
    size_t n = dash_a ? (size_t)(dash_a - a) : strlen(a), m = dash_b ? (size_t)(dash_b - b) : strlen(b);
    order = part_compare(a, n, b, m);
    const char *revision_a = dash_a ? dash_a + 1 : "", *revision_b = dash_b ? dash_b + 1 : "";

    return order ? order : part_compare(revision_a, strlen(revision_a), revision_b, strlen(revision_b));
}
