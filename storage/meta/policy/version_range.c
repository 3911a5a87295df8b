/* SPDX-License-Identifier: Apache-2.0 */
/* Plain ranges of versions (meta/repositories/format.h), which are read anew for each
 * version: they are short, and so need no memory of their own. range_read.c makes them. */
#include <stdio.h>
#include <string.h>

#include "pantera/meta/policy/notation.h"
#include "pantera/meta/policy/range.h"

enum { VERSION_MOST = 255 };

struct condition {
    char sign[3]; /* "<", "<=", ">", ">=", "=" */
    char version[VERSION_MOST + 1];
};

enum piece { PIECE_END, PIECE_OR, PIECE_CONDITION, PIECE_BAD };

/* Reads the next piece of a range and advances *at. */
static enum piece piece_next(const char **at, struct condition *ret)
{
    const char *s = *at + strspn(*at, " ");
    size_t signs = strspn(s, "<>="), n;

    if (!*s)
        return PIECE_END;
    if (strncmp(s, "||", 2) == 0) {
        *at = s + 2;
        return PIECE_OR;
    }
    snprintf(ret->sign, sizeof ret->sign, "%.*s", (int)(signs ? signs : 1), signs ? s : "=");
    s += signs + strspn(s + signs, " ");
    n = strcspn(s, " |");
    snprintf(ret->version, sizeof ret->version, "%.*s", (int)n, s);
    *at = s + n;
    return signs <= 2 && n && n <= VERSION_MOST ? PIECE_CONDITION : PIECE_BAD;
}

static int compare(const struct meta_format *rules, const char *a, const char *b)
{
    int order = strcmp(a, b);

    return order && rules && rules->version_compare ? rules->version_compare(a, b) : order;
}

/* True if `version` is `wanted` with a detail added: Debian's revision, or Python's local part. */
static bool adds_detail(const struct meta_format *rules, const char *version, const char *wanted)
{
    int mark = rules && rules->notation ? rules->notation->detail_mark : 0;
    const char *detail = mark ? strrchr(version, mark) : NULL;
    char base[VERSION_MOST + 1];

    if (!detail || strchr(wanted, mark))
        return false;
    snprintf(base, sizeof base, "%.*s", (int)(detail - version), version);
    return compare(rules, base, wanted) == 0;
}

/* File names and advisories leave the epoch out, so people often do not know it. */
bool version_is(const struct meta_format *rules, const char *version, const char *wanted)
{
    int mark = rules && rules->notation ? rules->notation->epoch_mark : 0;

    if (mark && strchr(version, mark) && !strchr(wanted, mark))
        version = strchr(version, mark) + 1;
    return compare(rules, version, wanted) == 0 || adds_detail(rules, version, wanted);
}

static bool holds(const struct meta_format *rules, const char *version, const struct condition *c)
{
    if (*c->sign == '=')
        return version_is(rules, version, c->version);
    int order = compare(rules, version, c->version);
    if (order == 0 || (strcmp(c->sign, "<=") == 0 && adds_detail(rules, version, c->version)))
        return strchr(c->sign, '=') != NULL;
    return *c->sign == (order < 0 ? '<' : '>');
}

bool range_contains(const struct meta_format *rules, const char *range, const char *version)
{
    enum piece piece = PIECE_OR;
    struct condition c;

    if (strcmp(range, "*") == 0)
        return true;
    while (piece == PIECE_OR) {
        bool all = true;
        while ((piece = piece_next(&range, &c)) == PIECE_CONDITION)
            all = all && holds(rules, version, &c);
        if (all)
            return true;
    }
    return false;
}

bool range_has_component(const struct meta_format *rules, const char *range, const char *version)
{
    int mark = rules->notation ? rules->notation->epoch_mark : 0;
    const char *epoch_end = mark && !strchr(range, mark) ? strchr(version, mark) : NULL;

    return range_contains(rules, range, epoch_end ? epoch_end + 1 : version);
}

bool range_affects(const struct meta_format *rules, const char *range, const char *version)
{
    bool has_epochs = rules && rules->notation && rules->notation->epoch_mark;

    return range_contains(rules, range, version) ||
           (has_epochs && range_has_component(rules, range, version));
}

static bool range_has_revision(const char *range)
{
    return strchr(range, '-') != NULL;
}

bool range_blocks(const struct meta_format *rules, const char *range, const char *version)
{
    if (range_has_revision(range))
        return range_contains(rules, range, version);
    return range_affects(rules, range, version);
}

/* --- checking --- */

bool range_omits_epoch(const char *type, const char *range)
{
    const struct meta_format *rules = type_exists(type) ? type_rules(type) : NULL;
    int mark = rules && rules->notation ? rules->notation->epoch_mark : 0;

    return mark && strchr(range, '<') && !strchr(range, mark) && range_has_revision(range);
}

/* True if no version satisfies both conditions. */
static bool conflict(const struct meta_format *rules, const struct condition *a, const struct condition *b)
{
    if (*a->sign == '=')
        return !holds(rules, a->version, b);
    if (*b->sign == '=')
        return !holds(rules, b->version, a);
    return *a->sign != *b->sign && !(holds(rules, a->version, b) && holds(rules, b->version, a));
}

enum err range_check(struct arena *a, const struct meta_format *rules, const char *range, struct why *why)
{
    enum piece piece = PIECE_OR;
    const char *at = range;
    bool possible = strcmp(range, "*") == 0;

    if (possible)
        return OK;
    while (piece == PIECE_OR) {
        struct condition c, previous = { "", "" };
        bool consistent = true;
        for (; (piece = piece_next(&at, &c)) == PIECE_CONDITION; previous = c) {
            if (!version_read(a, rules, c.version))
                return fail_input(why, c.version, "'%.80s' is not a valid version", c.version);
            consistent = consistent && !(*previous.version && conflict(rules, &previous, &c));
        }
        possible = possible || (consistent && *previous.version);
    }
    return possible ? OK : fail_input(why, range, "no version can satisfy '%.80s'", range);
}

/* Compares the first alternative of each range. */
static bool alternatives_overlap(const struct meta_format *rules, const char *a, const char *b)
{
    struct condition of_a, of_b;

    while (piece_next(&a, &of_a) == PIECE_CONDITION)
        for (const char *at = b; piece_next(&at, &of_b) == PIECE_CONDITION;)
            if (conflict(rules, &of_a, &of_b) && conflict(rules, &of_b, &of_a))
                return false;
    return true;
}

static const char *alternative_next(const char *range)
{
    const char *bars = strstr(range, "||");

    return bars ? bars + 2 : NULL;
}

bool ranges_overlap(const struct meta_format *rules, const char *a, const char *b)
{
    if (strcmp(a, "*") == 0 || strcmp(b, "*") == 0)
        return true;
    for (; a; a = alternative_next(a))
        for (const char *at = b; at; at = alternative_next(at))
            if (alternatives_overlap(rules, a, at))
                return true;
    return false;
}

/* --- the latest version --- */

/* In every format a pre-release is lower than the numbers that it begins with. */
bool version_is_prerelease(const struct meta_format *rules, const char *version)
{
    size_t length = strspn(version, "v0123456789.:!");
    char numbers[VERSION_MOST + 1];

    while (length && version[length - 1] == '.')
        length--;
    snprintf(numbers, sizeof numbers, "%.*s", (int)length, version);
    return !length || compare(rules, version, numbers) < 0;
}

int version_latest_compare(const struct meta_format *rules, const char *a, const char *b)
{
    int order = version_is_prerelease(rules, b) - version_is_prerelease(rules, a);

    return order ? order : compare(rules, a, b);
}

static int claim_rank(const struct latest_claim *claim)
{
    enum { DIGEST, BLOCKED, YANKED, USABLE, CHOSEN };

    if (strncmp(claim->version, "sha256", strlen("sha256")) == 0) /* also cosign's tag for a digest */
        return DIGEST;
    if (claim->is_blocked)
        return BLOCKED;
    if (claim->is_yanked)
        return YANKED;
    return claim->is_tagged || strcmp(claim->version, "latest") == 0 ? CHOSEN : USABLE;
}

int latest_claim_compare(const struct meta_format *rules, const struct latest_claim *a,
                         const struct latest_claim *b)
{
    int order = claim_rank(a) - claim_rank(b);

    return order || !rules->version_compare ? order : version_latest_compare(rules, a->version, b->version);
}
