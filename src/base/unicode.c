/* SPDX-License-Identifier: Apache-2.0 */
/* Letters outside ASCII (pantera/base/unicode.h). */
#include "pantera/base/unicode.h"

#include <ctype.h>
#include <locale.h>
#include <string.h>
#include <uv.h>
#include <wctype.h>

#include "pantera/base/text.h"

static locale_t unicode;
static uv_once_t unicode_once = UV_ONCE_INIT;

static void unicode_make(void)
{
    unicode = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
}

/* Decodes one character of well-formed UTF-8. */
static wchar_t wide_of(const char *c, size_t length)
{
    wchar_t wide = (unsigned char)*c;

    if (length > 1)
        wide &= 0x7f >> length;
    for (size_t i = 1; i < length; i++)
        wide = wide << 6 | ((unsigned char)c[i] & 0x3f);
    return wide;
}

bool unicode_is_letter(const char *character, size_t length)
{
    uv_once(&unicode_once, unicode_make);
    return unicode && iswalpha_l((wint_t)wide_of(character, length), unicode);
}

static size_t utf8_put(char *to, wint_t c)
{
    size_t n = 1U + (c >= 0x80) + (c >= 0x800) + (c >= 0x10000);

    if (n == 1) {
        *to = (char)c;
        return 1;
    }
    for (size_t i = n; i-- > 1; c >>= 6)
        to[i] = (char)(0x80 | (c & 0x3f));
    to[0] = (char)(0xf00 >> n | c);
    return n;
}

static const char *letters_map(struct arena *a, const char *text, wint_t (*map)(wint_t letter))
{
    size_t size = strlen(text);
    char *folded = arena_alloc(a, 2 * size + 1), *to = folded;

    uv_once(&unicode_once, unicode_make);
    for (size_t i = 0, n; i < size; i += n) {
        n = utf8_sequence(text + i, size - i);
        if (n < 2 || !unicode) {
            n = 1;
            *to++ = (char)tolower((unsigned char)text[i]);
            continue;
        }
        to += utf8_put(to, map((wint_t)wide_of(text + i, n)));
    }
    return folded;
}

static wint_t letter_lower(wint_t letter)
{
    wint_t lower = towlower_l(letter, unicode);

    return towupper_l(lower, unicode) == letter ? lower : letter;
}

static wint_t letter_fold(wint_t letter)
{
    return towlower_l(towupper_l(letter, unicode), unicode);
}

const char *unicode_lower(struct arena *a, const char *text)
{
    return letters_map(a, text, letter_lower);
}

const char *unicode_fold(struct arena *a, const char *text)
{
    return letters_map(a, text, letter_fold);
}
