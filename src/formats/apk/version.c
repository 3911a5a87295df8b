/* SPDX-License-Identifier: Apache-2.0 */
/* Versions as apk-package(5) defines them: NUMBER{.NUMBER}...{LETTER}{_SUFFIX{NUMBER}}...{~HASH}{-rNUMBER}
 *
 *     1.2_alpha < 1.2_rc1 < 1.2 < 1.2-r0 < 1.2-r10 < 1.2_git20240101 < 1.2_p1 < 1.2a < 1.2.0 < 1.10 */
#include <ctype.h>
#include <string.h>

#include "src/formats/apk/apk.h"

#define DIGITS "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyz"

/* If two versions continue with pieces of different kinds, this is their order. */
enum piece_kind {
    PIECE_PRERELEASE,
    PIECE_END,
    PIECE_REVISION,
    PIECE_HASH,
    PIECE_NUMBER, /* the first one, or that of a suffix */
    PIECE_PATCH,
    PIECE_LETTER,
    PIECE_DOTTED,
    PIECE_INVALID, /* the whole rest */
};

struct piece {
    enum piece_kind kind;
    const char *text; /* without the sign before it */
    size_t length;
    int suffix; /* the position in `suffixes` */
};

static const char *const suffixes[] = { "alpha", "beta", "pre", "rc", "cvs", "svn", "git", "hg", "p" };
enum { PRERELEASE_SUFFIXES = 4 };

static struct piece piece_of(enum piece_kind kind, const char *text, const char *characters)
{
    return (struct piece){ .kind = kind, .text = text, .length = strspn(text, characters) };
}

/* An unknown suffix gives a piece without text. */
static struct piece suffix_read(const char *text)
{
    size_t length = strspn(text, LETTERS);

    for (int i = 0; i < (int)(sizeof suffixes / sizeof *suffixes); i++)
        if (strlen(suffixes[i]) == length && strncmp(suffixes[i], text, length) == 0)
            return (struct piece){ i < PRERELEASE_SUFFIXES ? PIECE_PRERELEASE : PIECE_PATCH, text, length,
                                   i };
    return (struct piece){ 0 };
}

static struct piece piece_next(const char **at)
{
    const char *text = *at;
    struct piece piece;

    if (!*text)
        return (struct piece){ .kind = PIECE_END, .text = text };
    if (*text == '.')
        piece = piece_of(PIECE_DOTTED, text + 1, DIGITS);
    else if (*text == '_')
        piece = suffix_read(text + 1);
    else if (*text == '~')
        piece = piece_of(PIECE_HASH, text + 1, DIGITS "abcdef");
    else if (strncmp(text, "-r", 2) == 0)
        piece = piece_of(PIECE_REVISION, text + 2, DIGITS);
    else if (islower((unsigned char)*text))
        piece = (struct piece){ .kind = PIECE_LETTER, .text = text, .length = 1 };
    else
        piece = piece_of(PIECE_NUMBER, text, DIGITS);
    if (!piece.length)
        piece = (struct piece){ .kind = PIECE_INVALID, .text = text, .length = strlen(text) };
    *at = piece.text + piece.length;
    return piece;
}

bool apk_version_valid(const char *version)
{
    struct piece piece = piece_next(&version);

    if (piece.kind != PIECE_NUMBER)
        return false;
    do
        piece = piece_next(&version);
    while (piece.kind == PIECE_DOTTED);
    if (piece.kind == PIECE_LETTER)
        piece = piece_next(&version);
    while (piece.kind == PIECE_PRERELEASE || piece.kind == PIECE_PATCH) {
        version += strspn(version, DIGITS);
        piece = piece_next(&version);
    }
    if (piece.kind == PIECE_HASH)
        piece = piece_next(&version);
    if (piece.kind == PIECE_REVISION)
        piece = piece_next(&version);
    return piece.kind == PIECE_END;
}

static int text_compare(struct piece a, struct piece b)
{
    int order = memcmp(a.text, b.text, a.length < b.length ? a.length : b.length);

    return order ? order : (a.length > b.length) - (a.length < b.length);
}

static struct piece without_zeros(struct piece number)
{
    size_t zeros = strspn(number.text, "0");

    number.text += zeros;
    number.length -= zeros;
    return number;
}

static int number_compare(struct piece a, struct piece b)
{
    a = without_zeros(a);
    b = without_zeros(b);
    if (a.length != b.length)
        return a.length < b.length ? -1 : 1;
    return text_compare(a, b);
}

static int piece_compare(struct piece a, struct piece b)
{
    if (a.kind != b.kind)
        return (int)a.kind - (int)b.kind;
    if (a.kind == PIECE_PRERELEASE || a.kind == PIECE_PATCH)
        return a.suffix - b.suffix;
    if (a.kind == PIECE_NUMBER || a.kind == PIECE_REVISION)
        return number_compare(a, b);
    /* After a dot, a leading zero makes the digits a fraction: 1.09 < 1.1. */
    if (a.kind == PIECE_DOTTED && *a.text != '0' && *b.text != '0')
        return number_compare(a, b);
    return text_compare(a, b);
}

int apk_version_compare(const char *a, const char *b)
{
    int order = 0;

    while (order == 0 && (*a || *b))
        order = piece_compare(piece_next(&a), piece_next(&b));
    return order;
}
