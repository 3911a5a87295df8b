/* SPDX-License-Identifier: Apache-2.0 */
/* Letters outside ASCII (pantera/base/unicode.h). */
#include "pantera/base/unicode.h"

#include <string.h>
#include <unicase.h>
#include <unictype.h>
#include <unistr.h>

#include "pantera/base/text.h"

bool unicode_is_letter(const char *character, size_t length)
{
    ucs4_t code;

    u8_mbtouc(&code, (const uint8_t *)character, length);
    return uc_is_general_category(code, UC_LETTER);
}

/* Maps each letter on its own. u8_tolower and u8_casefold look at the context, and can turn one letter into
 * two, so they would change stored keys. Bytes that are not UTF-8 stay. */
static const char *letters_map(struct arena *a, const char *text, ucs4_t (*map)(ucs4_t letter))
{
    size_t size = strlen(text);
    char *mapped = arena_alloc(a, 2 * size + 1), *to = mapped;

    for (size_t i = 0; i < size;) {
        ucs4_t letter;
        int length = u8_mbtoucr(&letter, (const uint8_t *)text + i, size - i);
        if (length < 0) {
            *to++ = text[i++];
            continue;
        }
        to += utf8_put(to, map(letter));
        i += (size_t)length;
    }
    return mapped;
}

static ucs4_t letter_lower(ucs4_t letter)
{
    ucs4_t lower = uc_tolower(letter);

    return uc_toupper(lower) == letter ? lower : letter;
}

static ucs4_t letter_fold(ucs4_t letter)
{
    return uc_tolower(uc_toupper(letter));
}

const char *unicode_lower(struct arena *a, const char *text)
{
    return letters_map(a, text, letter_lower);
}

const char *unicode_fold(struct arena *a, const char *text)
{
    return letters_map(a, text, letter_fold);
}
