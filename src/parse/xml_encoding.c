/* SPDX-License-Identifier: Apache-2.0 */
/* Describes encodings to expat (xml_encoding.h). */
#include "src/parse/xml_encoding.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdint.h>
#include <string.h>

#define BLANKS " \t\r\n"
enum { DECLARATION_MAX = 1024, NAME_MAX_BYTES = 40, REPLACEMENT = 0xfffd };

/* Patterns for the letters and digits of a name, in lower case. The first matching row counts. */
static const char *const names[] = {
    [XML_ENCODING_UTF8] = "utf8",
    [XML_ENCODING_WINDOWS_1252] = "@(windows1252|cp1252|?(iso)88591|latin1|?(us)ascii)",
    [XML_ENCODING_LATIN9] = "@(iso885915|latin9)",
    [XML_ENCODING_ABOVE_ASCII] =
        "@(iso8859*|latin*|windows125?|cp125?|windows874|cp437|cp8??|ibm8??|koi8*|euc*|mac*|tis620)",
    [XML_ENCODING_SHIFT_JIS] = "@(shiftjis|sjis|windows31j|windows932|cp932|ms932)",
    [XML_ENCODING_DOUBLE_BYTE] = "@(gb*|big5*|cp936|cp949|cp950|ms9??|windows9??|ksc5601*)",
};

enum xml_encoding xml_encoding_declared(struct arena *a, const char *data, size_t size)
{
    const char *head = arena_strndup(a, data, size < DECLARATION_MAX ? size : DECLARATION_MAX);
    char word[NAME_MAX_BYTES + 1] = "";

    head += strspn(head, BLANKS);
    const char *name = strstr(head, "encoding");
    if (strncmp(head, "<?xml", strlen("<?xml")) != 0 || !name || name > head + strcspn(head, ">"))
        return XML_ENCODING_UTF8;
    name += strlen("encoding");
    name += strspn(name, BLANKS "=\"'");
    for (size_t length = 0; !strchr("\"'", *name) && length < NAME_MAX_BYTES; name++)
        if (isalnum((unsigned char)*name))
            word[length++] = (char)tolower((unsigned char)*name);

    enum xml_encoding encoding = XML_ENCODING_UTF8;
    while (encoding != XML_ENCODING_UNKNOWN && fnmatch(names[encoding], word, FNM_EXTMATCH) != 0)
        encoding++;
    return encoding;
}

/* A second byte is at least '@', or a digit in the two halves of GB18030's long characters. So a stray first
 * byte never takes a quote or an opening angle bracket along. */
void xml_second_bytes_hide(enum xml_encoding encoding, struct strbuf *text)
{
    unsigned char *bytes = (unsigned char *)text->text;

    if (encoding != XML_ENCODING_DOUBLE_BYTE && encoding != XML_ENCODING_SHIFT_JIS)
        return;
    for (size_t i = 0; i + 1 < text->length; i++) {
        bool is_narrow = encoding == XML_ENCODING_SHIFT_JIS && bytes[i] >= 0xa0 && bytes[i] < 0xe0;
        if (bytes[i] > 0x80 && !is_narrow && (bytes[i + 1] >= '@' || isdigit(bytes[i + 1])))
            bytes[++i] = 0x80;
    }
}

static int on_unknown_encoding(void *arg, const char *name, XML_Encoding *ret)
{
    /* Where the two differ from ISO-8859-1. */
    static const uint16_t windows_from_0x80[] = {
        0x20ac, 0xfffd, 0x201a, 0x0192, 0x201e, 0x2026, 0x2020, 0x2021, 0x02c6, 0x2030, 0x0160,
        0x2039, 0x0152, 0xfffd, 0x017d, 0xfffd, 0xfffd, 0x2018, 0x2019, 0x201c, 0x201d, 0x2022,
        0x2013, 0x2014, 0x02dc, 0x2122, 0x0161, 0x203a, 0x0153, 0xfffd, 0x017e, 0x0178,
    };
    static const uint16_t latin9[][2] = { { 0xa4, 0x20ac }, { 0xa6, 0x0160 }, { 0xa8, 0x0161 },
                                          { 0xb4, 0x017d }, { 0xb8, 0x017e }, { 0xbc, 0x0152 },
                                          { 0xbd, 0x0153 }, { 0xbe, 0x0178 } };
    const enum xml_encoding *encoding = arg;
    bool is_exact = *encoding == XML_ENCODING_WINDOWS_1252 || *encoding == XML_ENCODING_LATIN9;

    for (int byte = 0; byte < 256; byte++)
        ret->map[byte] = byte < 0x80 || is_exact ? byte : REPLACEMENT;
    if (*encoding == XML_ENCODING_WINDOWS_1252)
        for (size_t i = 0; i < sizeof windows_from_0x80 / sizeof *windows_from_0x80; i++)
            ret->map[0x80 + i] = windows_from_0x80[i];
    if (*encoding == XML_ENCODING_LATIN9)
        for (size_t i = 0; i < sizeof latin9 / sizeof *latin9; i++)
            ret->map[latin9[i][0]] = latin9[i][1];
    return XML_STATUS_OK;
}

XML_Parser xml_parser_for(enum xml_encoding *encoding)
{
    XML_Parser parser = XML_ParserCreate(*encoding == XML_ENCODING_UTF8 ? "UTF-8" : "x-single-byte");

    if (parser)
        XML_SetUnknownEncodingHandler(parser, on_unknown_encoding, encoding);
    return parser;
}
