/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/rpm/version.c: the order of versions, "[EPOCH:]VERSION[-RELEASE]", as rpmvercmp has it. */
#include <ctype.h>
#include <string.h>

#include "src/formats/common/semver.h"
#include "src/formats/rpm/rpm.h"

static const char *separators_skip(const char *s, const char *end)
{
    while (s < end && !isalnum((unsigned char)*s) && *s != '~' && *s != '^')
        s++;
    return s;
}

static int letters_compare(const char **a, const char *end_a, const char **b, const char *end_b)
{
    size_t n = 0, m = 0;

    while (*a + n < end_a && isalpha((unsigned char)(*a)[n]))
        n++;
    while (*b + m < end_b && isalpha((unsigned char)(*b)[m]))
        m++;
    int order = memcmp(*a, *b, n < m ? n : m);
    *a += n;
    *b += m;
    return order ? order : (n > m) - (n < m);
}

/* "~" comes before the end, and the end before "^". A number comes after letters. */
static int part_compare(const char *a, size_t n, const char *b, size_t m)
{
    const char *end_a = a + n, *end_b = b + m;
    int order = 0;

    while (!order) {
        a = separators_skip(a, end_a);
        b = separators_skip(b, end_b);
        char x = a < end_a ? *a : 0, y = b < end_b ? *b : 0;
        if (x == '~' || y == '~') {
            order = (y == '~') - (x == '~');
            a++, b++;
        } else if (x == '^' || y == '^') {
            order = x == y ? 0 : x == '^' ? (y ? -1 : 1) : x ? 1 : -1;
            a++, b++;
        } else if (!x || !y) {
            return (x != 0) - (y != 0);
        } else if (!isdigit((unsigned char)x) != !isdigit((unsigned char)y)) {
            return isdigit((unsigned char)x) ? 1 : -1;
        } else {
            order = isdigit((unsigned char)x) ? semver_digits_compare(&a, end_a, &b, end_b)
                                              : letters_compare(&a, end_a, &b, end_b);
        }
    }
    return order;
}

int rpm_version_compare(const char *a, const char *b)
{
    int order = version_epochs_compare(&a, &b, ':');

    if (order)
        return order;
    size_t n = strcspn(a, "-"), m = strcspn(b, "-");
    order = part_compare(a, n, b, m);

    /* A dependency on "1.2" means every release of it. */
    return order || !a[n] || !b[m] ? order
                                   : part_compare(a + n + 1, strlen(a + n + 1), b + m + 1, strlen(b + m + 1));
}
