/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conda/version.c: the order of versions, "[EPOCH!]VERSION[+LOCAL]" (conda's VersionOrder). */
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "src/formats/common/semver.h"
#include "src/formats/conda/conda.h"

/* The next run of digits or letters in a component; a missing one is the number 0. */
struct run {
    const char *at;
    size_t size;
    enum { DEV, WORD, NUMBER, POST } kind; /* in their order */
};

static struct run run_next(const char **at, const char *end)
{
    struct run r = { .at = *at, .kind = NUMBER };

    while (*at < end && isdigit((unsigned char)**at))
        ++*at;
    if (*at == r.at) {
        while (*at < end && !isdigit((unsigned char)**at))
            ++*at;
        r.kind = *at == r.at ? NUMBER : WORD;
    }
    r.size = (size_t)(*at - r.at);
    if (r.size == 3 && strncasecmp(r.at, "dev", 3) == 0)
        r.kind = DEV;
    if (r.size == 4 && strncasecmp(r.at, "post", 4) == 0)
        r.kind = POST;
    return r;
}

static int run_compare(const struct run *a, const struct run *b)
{
    const char *x = a->at, *y = b->at;

    if (a->kind != b->kind)
        return a->kind < b->kind ? -1 : 1;
    if (a->kind == NUMBER)
        return semver_digits_compare(&x, x + a->size, &y, y + b->size);
    int order = strncasecmp(x, y, a->size < b->size ? a->size : b->size);
    return order ? order : (a->size > b->size) - (a->size < b->size);
}

/* A component that begins with a letter has a 0 before it. */
static bool needs_zero(const char *s, const char *end)
{
    return s < end && !isdigit((unsigned char)*s);
}

static int component_compare(const char *a, const char *end_a, const char *b, const char *end_b)
{
    static const struct run zero = { "0", 1, NUMBER };
    bool zero_a = needs_zero(a, end_a), zero_b = needs_zero(b, end_b);
    int order = 0;

    while (!order && (a < end_a || b < end_b)) {
        struct run x = zero_a ? zero : run_next(&a, end_a), y = zero_b ? zero : run_next(&b, end_b);
        zero_a = zero_b = false;
        order = run_compare(&x, &y);
    }
    return order;
}

static int part_compare(const char *a, const char *b)
{
    int order = 0;

    while (!order && ((*a && *a != '+') || (*b && *b != '+'))) {
        size_t n = strcspn(a, "._-+"), m = strcspn(b, "._-+");
        order = component_compare(a, a + n, b, b + m);
        a += n + (a[n] && a[n] != '+');
        b += m + (b[m] && b[m] != '+');
    }
    return order;
}

int conda_version_compare(const char *a, const char *b)
{
    int order = version_epochs_compare(&a, &b, '!');

    if (order)
        return order;
    order = part_compare(a, b);
    const char *local_a = strchr(a, '+'), *local_b = strchr(b, '+');
    return order ? order : part_compare(local_a ? local_a + 1 : "", local_b ? local_b + 1 : "");
}
