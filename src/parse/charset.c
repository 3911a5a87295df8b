/* SPDX-License-Identifier: Apache-2.0 */
/* Turns texts of other programs into UTF-8 (pantera/parse/charset.h). */
#include "pantera/parse/charset.h"

#include <unistr.h>

#include "pantera/base/text.h"

enum { REPLACEMENT = 0xfffd, ORDER_MARK = 0xfeff };

/* libunistring expects code units in the machine's byte order. */
static uint32_t unit_read(enum charset from, const uint8_t *at, size_t width)
{
    bool is_big_endian = from == CHARSET_UTF16_BE || from == CHARSET_UTF32_BE;
    uint32_t unit = 0;

    for (size_t i = 0; i < width; i++)
        unit = unit << 8 | at[is_big_endian ? i : width - 1 - i];
    return unit;
}

/* Returns how many bytes the character has. */
static size_t character_read(enum charset from, const uint8_t *at, size_t left, ucs4_t *ret)
{
    *ret = REPLACEMENT;
    switch (from) {
    case CHARSET_UTF8: return (size_t)u8_mbtouc(ret, at, left);
    case CHARSET_LATIN1: *ret = *at; return 1;
    case CHARSET_UTF16_LE:
    case CHARSET_UTF16_BE:
        if (left >= 2) {
            uint16_t units[2] = { (uint16_t)unit_read(from, at, 2), 0 };
            if (left >= 4)
                units[1] = (uint16_t)unit_read(from, at + 2, 2);
            return 2 * (size_t)u16_mbtouc(ret, units, 2);
        }
        break;
    case CHARSET_UTF32_LE:
    case CHARSET_UTF32_BE:
        if (left >= 4) {
            uint32_t unit = unit_read(from, at, 4);
            return 4 * (size_t)u32_mbtouc(ret, &unit, 1);
        }
        break;
    }
    return left;
}

/* The encoding in which the text starts with `character`, or UTF-8. */
static enum charset charset_by_start(const char *data, size_t size, ucs4_t character)
{
    /* UTF-32 comes first, because a character in UTF-32LE also starts with itself in UTF-16LE. */
    static const enum charset wide[] = { CHARSET_UTF32_LE, CHARSET_UTF32_BE, CHARSET_UTF16_LE,
                                         CHARSET_UTF16_BE };

    for (size_t i = 0; i < sizeof wide / sizeof *wide; i++) {
        ucs4_t first;
        character_read(wide[i], (const uint8_t *)data, size, &first);
        if (first == character)
            return wide[i];
    }
    return CHARSET_UTF8;
}

enum charset charset_of_text(const char *data, size_t size)
{
    return charset_by_start(data, size, ORDER_MARK);
}

enum charset charset_of_xml(const char *data, size_t size)
{
    enum charset marked = charset_of_text(data, size);

    return marked != CHARSET_UTF8 ? marked : charset_by_start(data, size, '<');
}

struct strbuf charset_decode(struct arena *a, enum charset from, const char *data, size_t size)
{
    struct strbuf text = strbuf_in(a);

    for (size_t at = 0, length; at < size; at += length) {
        ucs4_t character;
        char bytes[4];
        length = character_read(from, (const uint8_t *)data + at, size - at, &character);
        if (at > 0 || character != ORDER_MARK)
            strbuf_add(&text, bytes, utf8_put(bytes, character));
    }
    return text;
}

struct strbuf charset_decode_text(struct arena *a, const char *data, size_t size)
{
    return charset_decode(a, charset_of_text(data, size), data, size);
}
