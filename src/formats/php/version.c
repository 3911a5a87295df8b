/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/php/version.c: normalizes versions as composer/semver's VersionParser does ("v1.2-beta2" →
 * "1.2.0.0-beta2"). Clients take versions for equal whose normalized forms are equal. */
#include <ctype.h>
#include <string.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "src/formats/common/semver.h"
#include "src/formats/php/php.h"

/* The stabilities that can follow the numbers, longer words first. */
static const struct {
    const char *word, *normal;
} stabilities[] = {
    { "stable", "" }, { "alpha", "alpha" }, { "patch", "patch" }, { "beta", "beta" }, { "pl", "patch" },
    { "rc", "RC" },   { "a", "alpha" },     { "b", "beta" },      { "p", "patch" },
};

/* "[._-]beta.2[.-]dev", each part optional, up to the end. NULL: it is something else. */
static const char *suffix_normal(struct arena *a, const char *s)
{
    const char *normal = "";
    bool dev = false;

    if (*s && strcasecmp(s + strspn(s, ".-"), "dev") == 0 && strspn(s, ".-") < 2)
        return "-dev";
    s += strspn(s, "._-") ? 1 : 0;
    for (size_t i = 0; i < sizeof stabilities / sizeof *stabilities; i++) {
        size_t n = strlen(stabilities[i].word), end;
        if (strncasecmp(s, stabilities[i].word, n) != 0)
            continue;
        const char *number = s + n + (s[n] && strchr(".-", s[n]) && isdigit((unsigned char)s[n + 1]));
        for (end = 0;
             isdigit((unsigned char)number[end]) ||
             (end && number[end] && strchr(".-", number[end]) && isdigit((unsigned char)number[end + 1]));)
            end++;
        const char *rest = number + end;
        dev = *rest && strcasecmp(rest + (strchr(".-", *rest) != NULL), "dev") == 0;
        if (*rest && !dev)
            return NULL;
        if (*stabilities[i].normal)
            normal = arena_printf(a, "-%s%.*s", stabilities[i].normal, (int)end, number);
        return dev && *normal ? arena_printf(a, "%s-dev", normal) : normal;
    }
    return *s ? NULL : "";
}

/* "1", "1.2", "1.2.3.4": *ret_rest is what follows. Missing numbers are `missing`. NULL: something else. */
static const char *numbers_normal(struct arena *a, const char *s, const char *missing, const char **ret_rest)
{
    struct strbuf normal = strbuf_in(a);
    size_t digits = strspn(s, "0123456789");
    bool branch = *missing != '0';

    if (!digits || (digits > 5 && !branch)) /* more digits are a date */
        return NULL;
    for (unsigned i = 0; i < 4; i++) {
        bool more = i == 0 || (*s == '.' && s[1]);
        size_t n = more ? strspn(s + (i > 0), "0123456789") : 0;
        const char *at = s + (i > 0);
        if (more && !n && branch && strchr("xX*", *at)) { /* "1.x" */
            strbuf_printf(&normal, ".%s", missing);
            s = at + 1;
        } else if (n) {
            strbuf_printf(&normal, "%s%.*s", i ? "." : "", (int)n, at);
            s = at + n;
        } else {
            strbuf_printf(&normal, ".%s", missing);
        }
    }
    *ret_rest = s;
    return normal.text;
}

/* "2026.01.02", "20260102-1530": dates keep all their numbers. */
static const char *date_normal(struct arena *a, const char *s, const char **ret_rest)
{
    size_t digits = strspn(s, "0123456789"), n = strspn(s, "0123456789.:-");
    char *normal;

    while (n && !isdigit((unsigned char)s[n - 1]))
        n--;
    if (digits < 4 || n < 6 || n > 24)
        return NULL;
    normal = arena_strndup(a, s, n);
    for (char *c = normal; *c; c++)
        if (!isdigit((unsigned char)*c))
            *c = '.';
    *ret_rest = s + n;
    return normal;
}

const char *php_version_normal(struct arena *a, const char *version)
{
    const char *rest, *suffix, *normal;

    version += strspn(version, " ");
    size_t n = strcspn(version, " @"); /* without "as 1.0" and "@beta" */
    if (strncasecmp(version, "dev-", 4) == 0)
        return n > 4 ? arena_printf(a, "dev-%.*s", (int)n - 4, version + 4) : NULL;
    const char *text = arena_strndup(a, version, strcspn(arena_strndup(a, version, n), "+"));
    if (strcmp(text, "master") == 0 || strcmp(text, "trunk") == 0 || strcmp(text, "default") == 0)
        return arena_printf(a, "dev-%s", text);
    const char *bare = text + (tolower((unsigned char)*text) == 'v');
    normal = numbers_normal(a, bare, "0", &rest);
    suffix = normal ? suffix_normal(a, rest) : NULL;
    if (!suffix) {
        normal = date_normal(a, bare, &rest);
        suffix = normal ? suffix_normal(a, rest) : NULL;
    }
    if (suffix)
        return arena_printf(a, "%s%s", normal, suffix);
    normal = numbers_normal(a, bare, "9999999", &rest);
    return normal && strcasecmp(rest + (*rest && strchr(".-", *rest)), "dev") == 0
               ? arena_printf(a, "%s-dev", normal)
               : NULL;
}

bool php_version_is_dev(const char *normal)
{
    size_t n = strlen(normal);

    return strncmp(normal, "dev-", 4) == 0 || (n > 4 && strcmp(normal + n - 4, "-dev") == 0);
}

/* Where the stabilities stand (composer/semver, as PHP's version_compare). A release has none. */
static int stability(const char *s)
{
    static const char *const order[] = { "dev", "alpha", "beta", "RC", "", "patch" };
    int found = 0;

    for (int i = 0; i < 6; i++)
        if (*order[i] ? strncmp(s, order[i], strlen(order[i])) == 0 : !*s)
            found = i;
    return found;
}

/* After the stability: "beta2-dev" < "beta2" < "beta2.0". */
static int part_rank(const char *part)
{
    if (isdigit((unsigned char)*part))
        return 1;
    return *part ? -1 : 0;
}

int php_version_compare(const char *left, const char *right)
{
    struct arena arena;
    int order = 0;

    arena_init(&arena);
    const char *a = php_version_normal(&arena, left), *b = php_version_normal(&arena, right);
    if (!a || !b || !isdigit((unsigned char)*a) || !isdigit((unsigned char)*b)) { /* a branch, or anything */
        order = strcmp(a ? a : left, b ? b : right);
        arena_release(&arena);
        return order;
    }
    const char *end_a = a + strlen(a), *end_b = b + strlen(b);
    while (!order && ((*a && *a != '-') || (*b && *b != '-'))) {
        order = semver_digits_compare(&a, end_a, &b, end_b);
        a += *a == '.';
        b += *b == '.';
    }
    a += *a == '-';
    b += *b == '-';
    order = order ? order : stability(a) - stability(b);
    a += strcspn(a, "0123456789-");
    b += strcspn(b, "0123456789-");
    while (!order && (*a || *b)) {
        a += strspn(a, ".-");
        b += strspn(b, ".-");
        order = part_rank(a) - part_rank(b);
        if (order || !isdigit((unsigned char)*a))
            break;
        order = semver_digits_compare(&a, end_a, &b, end_b);
    }
    arena_release(&arena);
    return order;
}
