/* SPDX-License-Identifier: Apache-2.0 */
/* Compares versions piece by piece, and knows the suffixes of apk:
 *
 *     1.2_rc1 < 1.2 = 1.2.0 < 1.2-r9 < 1.2-r10 < 1.2_p1 < 1.2a < 1.2.1 < 1.10 < 1:0.1 */
#include "storage/meta/policy/natural_order.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#define DIGITS "0123456789"

enum rank {
    RANK_TILDE,
    RANK_DEVELOPMENT,
    RANK_PRERELEASE,
    RANK_END,
    RANK_REVISION,
    RANK_PATCH,
    RANK_WORD,
    RANK_NUMBER,
    RANK_EPOCH,
};

struct piece {
    enum rank rank;
    const char *text;
    size_t length;
};

static bool word_is_among(struct piece word, const char *const *words)
{
    for (; *words; words++)
        if (strlen(*words) == word.length && strncasecmp(*words, word.text, word.length) == 0)
            return true;
    return false;
}

static enum rank word_rank(struct piece word, char separator)
{
    static const char *const development[] = { "dev", "snapshot", NULL };
    static const char *const prereleases[] = { "alpha", "beta", "pre", "preview", "rc", NULL };
    static const char *const short_prereleases[] = { "a", "b", NULL };
    static const char *const revisions[] = { "r", NULL };
    bool has_number = isdigit((unsigned char)word.text[word.length]);

    if (word_is_among(word, development))
        return RANK_DEVELOPMENT;
    if (word_is_among(word, prereleases))
        return RANK_PRERELEASE;
    if (!separator && has_number && word_is_among(word, short_prereleases)) /* 3.13.0a1, but not 1.1.1a */
        return RANK_PRERELEASE;
    if (separator == '-' && word_is_among(word, revisions))
        return RANK_REVISION;
    return separator == '_' ? RANK_PATCH : RANK_WORD;
}

/* Skips ".0.0" unless a further number follows. */
static const char *final_zeros_skip(const char *text)
{
    const char *end = text + strspn(text, ".0");

    return isdigit((unsigned char)*end) ? text : end;
}

static struct piece number_next(const char **at, char separator)
{
    struct piece number = { RANK_NUMBER, *at + strspn(*at, "0"), 0 };

    number.length = strspn(number.text, DIGITS);
    if (number.text[number.length] == ':')
        number.rank = RANK_EPOCH;
    else if (separator == '-' || separator == '+')
        number.rank = RANK_REVISION;
    *at = final_zeros_skip(number.text + number.length);
    return number;
}

static struct piece piece_next(const char **at)
{
    char separator = 0;

    while (**at && **at != '~' && !isalnum((unsigned char)**at))
        separator = *(*at)++;
    if (isdigit((unsigned char)**at))
        return number_next(at, separator);
    struct piece piece = { RANK_END, *at, 0 };
    if (**at == '~') {
        piece.rank = RANK_TILDE;
        piece.length = 1;
    } else if (**at) {
        while (isalpha((unsigned char)piece.text[piece.length]))
            piece.length++;
        piece.rank = word_rank(piece, separator);
    }
    *at += piece.length;
    return piece;
}

static int piece_compare(struct piece a, struct piece b)
{
    int by_length = (a.length > b.length) - (a.length < b.length);

    if (a.rank != b.rank)
        return (int)a.rank - (int)b.rank;
    if (by_length && isdigit((unsigned char)*a.text) && isdigit((unsigned char)*b.text))
        return by_length;
    int by_text = strncasecmp(a.text, b.text, by_length < 0 ? a.length : b.length);
    return by_text ? by_text : by_length;
}

static const char *zero_epoch_skip(const char *version)
{
    return strncmp(version, "0:", 2) == 0 ? version + 2 : version;
}

static int natural_compare(const char *a, const char *b)
{
    int order = 0;

    a = zero_epoch_skip(a);
    b = zero_epoch_skip(b);
    while (order == 0 && (*a || *b))
        order = piece_compare(piece_next(&a), piece_next(&b));
    return order;
}

static const struct notation natural_notation = {
    .name_example = "xz@5.6.1",
    .range_example = "1.2.3, 1.2.* or >=1.2.0 <1.4.7",
    .characters = ".-_+~:",
    .optional_v = true,
    .epoch_mark = ':',
    .detail_mark = '-',
    .lowest = "~",
};

const struct meta_format natural_rules = { .version_compare = natural_compare,
                                           .notation = &natural_notation };
