/* SPDX-License-Identifier: Apache-2.0 */
/* Turns texts of other programs into UTF-8 (pantera/parse/charset.h). */
#include "pantera/parse/charset.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdint.h>
#include <string.h>

#include "pantera/base/text.h"

enum { REPLACEMENT = 0xfffd, ORDER_MARK = 0xfeff, NAME_BYTES_MAX = 40 };

/* --- which encoding --- */

/* Patterns for the letters and digits of a name, in lower case. The first row that fits counts. */
static const struct {
    enum charset charset;
    const char *patterns[12];
} names[] = {
    { CHARSET_UTF8, { "utf8" } },
    { CHARSET_WINDOWS_1252, { "windows1252", "cp1252", "iso88591", "88591", "latin1", "usascii", "ascii" } },
    { CHARSET_LATIN9, { "iso885915", "latin9" } },
    { CHARSET_SHIFT_JIS, { "shiftjis", "sjis", "windows31j", "windows932", "cp932", "ms932" } },
    { CHARSET_DOUBLE_BYTE, { "gb*", "big5*", "cp936", "cp949", "cp950", "ms9??", "windows9??", "ksc5601*" } },
    { CHARSET_ABOVE_ASCII,
      { "iso8859*", "latin*", "windows125?", "cp125?", "windows874", "cp437", "cp8??", "ibm8??", "koi8*",
        "euc*", "mac*", "tis620" } },
};

enum charset charset_named(const char *name, size_t length)
{
    char word[NAME_BYTES_MAX + 1] = "";

    for (size_t i = 0, n = 0; i < length && n < NAME_BYTES_MAX; i++)
        if (isalnum((unsigned char)name[i]))
            word[n++] = (char)tolower((unsigned char)name[i]);
    for (size_t row = 0; row < sizeof names / sizeof *names; row++)
        for (size_t i = 0; i < sizeof names->patterns / sizeof *names->patterns; i++)
            if (names[row].patterns[i] && fnmatch(names[row].patterns[i], word, 0) == 0)
                return names[row].charset;
    return CHARSET_UNKNOWN;
}

static size_t unit_bytes(enum charset wide)
{
    return wide == CHARSET_UTF16_LE || wide == CHARSET_UTF16_BE ? 2 : 4;
}

static uint32_t unit_at(enum charset wide, const unsigned char *at)
{
    bool big_endian = wide == CHARSET_UTF16_BE || wide == CHARSET_UTF32_BE;
    size_t bytes = unit_bytes(wide);
    uint32_t unit = 0;

    for (size_t i = 0; i < bytes; i++)
        unit = unit << 8 | at[big_endian ? i : bytes - 1 - i];
    return unit;
}

enum charset charset_detect(const char *data, size_t size)
{
    static const enum charset wide[] = { CHARSET_UTF32_LE, CHARSET_UTF32_BE, CHARSET_UTF16_LE,
                                         CHARSET_UTF16_BE };

    for (size_t i = 0; i < sizeof wide / sizeof *wide; i++) {
        uint32_t first = size >= unit_bytes(wide[i]) ? unit_at(wide[i], (const unsigned char *)data) : 0;
        if (first == ORDER_MARK || (first && first < 0x80))
            return wide[i];
    }
    return CHARSET_UTF8;
}

/* --- one character. Each function returns the number of bytes that the character has --- */

static size_t wide_read(enum charset wide, const unsigned char *at, size_t left, uint32_t *ret)
{
    size_t bytes = unit_bytes(wide);

    *ret = REPLACEMENT;
    if (left < bytes)
        return left;
    uint32_t unit = unit_at(wide, at), next = bytes == 2 && left >= 4 ? unit_at(wide, at + 2) : 0;
    if (unit >= 0xd800 && unit < 0xdc00 && next >= 0xdc00 && next < 0xe000) {
        *ret = 0x10000 + ((unit - 0xd800) << 10) + (next - 0xdc00);
        return 4;
    }
    if (unit < 0xd800 || (unit >= 0xe000 && unit <= 0x10ffff))
        *ret = unit;
    return bytes;
}

static uint32_t windows_1252(unsigned char byte)
{
    static const uint16_t from_0x80[] = {
        0x20ac, 0xfffd, 0x201a, 0x0192, 0x201e, 0x2026, 0x2020, 0x2021, 0x02c6, 0x2030, 0x0160,
        0x2039, 0x0152, 0xfffd, 0x017d, 0xfffd, 0xfffd, 0x2018, 0x2019, 0x201c, 0x201d, 0x2022,
        0x2013, 0x2014, 0x02dc, 0x2122, 0x0161, 0x203a, 0x0153, 0xfffd, 0x017e, 0x0178,
    };

    return byte >= 0x80 && byte < 0xa0 ? from_0x80[byte - 0x80] : byte;
}

static uint32_t latin9(unsigned char byte)
{
    static const uint16_t changed[][2] = { { 0xa4, 0x20ac }, { 0xa6, 0x0160 }, { 0xa8, 0x0161 },
                                           { 0xb4, 0x017d }, { 0xb8, 0x017e }, { 0xbc, 0x0152 },
                                           { 0xbd, 0x0153 }, { 0xbe, 0x0178 } };

    for (size_t i = 0; i < sizeof changed / sizeof *changed; i++)
        if (changed[i][0] == byte)
            return changed[i][1];
    return byte;
}

static size_t utf8_read(const unsigned char *at, size_t left, uint32_t *ret)
{
    size_t bytes = utf8_sequence((const char *)at, left);

    *ret = bytes > 1 ? *at & (0x7fu >> bytes) : windows_1252(*at);
    for (size_t i = 1; i < bytes; i++)
        *ret = *ret << 6 | (at[i] & 0x3fu);
    return bytes ? bytes : 1;
}

/* A second byte is at least '@', or a digit in the two halves of GB18030's long characters. So a stray first
 * byte never takes a quote or an angle bracket along. */
static size_t double_read(const unsigned char *at, size_t left, uint32_t *ret)
{
    *ret = *at < 0x80 ? *at : REPLACEMENT;
    return *at > 0x80 && left > 1 && (at[1] >= '@' || isdigit(at[1])) ? 2 : 1;
}

static size_t character_read(enum charset from, const unsigned char *at, size_t left, uint32_t *ret)
{
    switch (from) {
    case CHARSET_UTF8: return utf8_read(at, left, ret);
    case CHARSET_UTF16_LE:
    case CHARSET_UTF16_BE:
    case CHARSET_UTF32_LE:
    case CHARSET_UTF32_BE: return wide_read(from, at, left, ret);
    case CHARSET_DOUBLE_BYTE: return double_read(at, left, ret);
    case CHARSET_SHIFT_JIS: /* its narrow katakana have one byte */
        return double_read(at, *at >= 0xa0 && *at < 0xe0 ? 1 : left, ret);
    case CHARSET_WINDOWS_1252: *ret = windows_1252(*at); break;
    case CHARSET_LATIN9: *ret = latin9(*at); break;
    case CHARSET_ABOVE_ASCII:
    case CHARSET_UNKNOWN: *ret = *at < 0x80 ? *at : REPLACEMENT; break;
    }
    return 1;
}

/* --- texts --- */

static void character_add(struct strbuf *text, uint32_t code)
{
    static const unsigned char first_bits[] = { 0x00, 0xc0, 0xe0, 0xf0 };
    size_t more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    char bytes[4];

    for (size_t i = more; i > 0; i--, code >>= 6)
        bytes[i] = (char)(0x80 | (code & 0x3f));
    bytes[0] = (char)(first_bits[more] | code);
    strbuf_add(text, bytes, more + 1);
}

struct strbuf charset_decode(struct arena *a, enum charset from, const char *data, size_t size)
{
    struct strbuf text = strbuf_in(a);
    uint32_t code = 0;

    for (size_t at = 0, bytes; at < size; at += bytes) {
        bytes = character_read(from, (const unsigned char *)data + at, size - at, &code);
        if (at || code != ORDER_MARK)
            character_add(&text, code);
    }
    return text;
}

struct strbuf charset_decode_any(struct arena *a, const char *data, size_t size)
{
    return charset_decode(a, charset_detect(data, size), data, size);
}
