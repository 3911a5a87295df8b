/* SPDX-License-Identifier: Apache-2.0 */
/* Rewrites a document that a format's client accepts into one that expat accepts (xml_dialect.h). */
#include "src/parse/xml_dialect.h"

#include <string.h>
#include <unistr.h>

#include "pantera/base/budget.h"
#include "pantera/parse/charset.h"
#include "src/parse/entity.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
enum { ENTITY_MAX = 40, ENTITY_TEXT_MAX = 128 };

static bool begins(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

/* --- what Maven's parser allows besides XML --- */

/* The text behind the next `end`, or NULL. */
static const char *behind(const char *text, const char *end)
{
    for (; *text; text++)
        if (*text == *end && begins(text, end))
            return text + strlen(end);
    return NULL;
}

/* The text behind the comment or the instruction at `at`; NULL: it has no end. `at` if there is neither. */
static const char *remark_skip(const char *at)
{
    return begins(at, "<!--") ? behind(at + 4, "-->") : begins(at, "<?") ? behind(at + 2, "?>") : at;
}

/* Maven skips a document type with all its definitions. NULL: it has no end. */
static const char *doctype_skip(const char *at)
{
    bool in_brackets = false;

    while (at && *at && (in_brackets || *at != '>')) {
        const char *next = remark_skip(at);
        in_brackets = *at == '[' || (in_brackets && *at != ']');
        at = next != at    ? next
             : *at == '"'  ? behind(at + 1, "\"")
             : *at == '\'' ? behind(at + 1, "'")
                           : at + 1;
    }
    return at && *at ? at + 1 : NULL;
}

/* Writes the entity at `at` as numeric references, which are valid in any encoding, and returns the text
 * behind it. An entity that HTML does not have stays, so expat refuses it. */
static const char *entity_translate(const char *at, struct strbuf *out)
{
    size_t length = 1 + strspn(at + 1, NAME_CHARACTERS);
    struct buf plain;

    if (length > ENTITY_MAX || at[length] != ';') {
        strbuf_add(out, at, length);
        return at + length;
    }
    buf_init(&plain, ENTITY_TEXT_MAX);
    entity_add(&plain, at, ++length);
    if (plain.length && strncmp(plain.data, at, length) != 0) {
        ucs4_t character;
        for (const uint8_t *next = (const uint8_t *)plain.data; (next = u8_next(&character, next));)
            strbuf_printf(out, "&#%u;", (unsigned)character);
    } else {
        strbuf_add(out, at, length);
    }
    buf_free(&plain);
    return at + length;
}

/* A comment with the line ends of the skipped text keeps the line numbers, and adds nothing to a value. */
static void lines_keep(const char *from, const char *to, struct strbuf *out)
{
    strbuf_puts(out, "<!--");
    for (; from < to; from++)
        if (*from == '\n')
            strbuf_puts(out, "\n");
    strbuf_puts(out, "-->");
}

/* Translates the markup at `at`, which is '<', and returns the text behind it. */
static const char *markup_translate(const char *at, struct strbuf *out)
{
    const char *end = begins(at, "<!DOCTYPE") ? doctype_skip(at) : remark_skip(at);

    if (end && end != at) {
        lines_keep(at, end, out);
        return end;
    }
    if (end)
        end = begins(at, "<![CDATA[") ? behind(at, "]]>") : at + 1;
    end = end ? end : at + strlen(at); /* expat reports the missing end */
    strbuf_add(out, at, (size_t)(end - at));
    return end;
}

static struct strbuf lenient_translate(struct arena *a, struct strbuf text)
{
    struct strbuf out = strbuf_in(a);

    for (size_t i = 0; i < text.length; i++)
        if ((unsigned char)text.text[i] < ' ' && text.text[i] != '\n' && text.text[i] != '\t')
            text.text[i] = text.text[i] == '\r' ? '\r' : ' ';
    for (const char *at = text.text; *at && !budget_spent();) {
        size_t plain = strcspn(at, "<&]");
        strbuf_add(&out, at, plain);
        at += plain;
        if (*at == '<') {
            at = markup_translate(at, &out);
        } else if (*at == '&') {
            at = entity_translate(at, &out);
        } else if (*at) {
            strbuf_puts(&out, begins(at, "]]>") ? "&#93;" : "]");
            at++;
        }
    }
    return out;
}

bool xml_dialect_translate(struct arena *a, enum xml_dialect dialect, const char **data, size_t *size,
                           enum xml_encoding *ret_encoding)
{
    if (dialect == XML_STRICT || !*size)
        return false;
    enum charset charset = charset_of_xml(*data, *size);
    enum xml_encoding encoding = XML_ENCODING_UTF8;
    if (charset == CHARSET_UTF8) {
        encoding = xml_encoding_declared(a, *data, *size);
        /* Java knows more encodings than we do, and nearly all of them contain ASCII, so POMs go on. */
        if (dialect == XML_ANY_ENCODING &&
            (encoding == XML_ENCODING_UTF8 || encoding == XML_ENCODING_UNKNOWN))
            return false;
    }
    struct strbuf text = strbuf_in(a);
    if (encoding == XML_ENCODING_UTF8)
        text = charset_decode(a, charset, *data, *size);
    else
        strbuf_add(&text, *data, *size);
    xml_second_bytes_hide(encoding, &text);
    if (dialect == XML_LENIENT)
        text = lenient_translate(a, text);
    *data = text.text;
    *size = text.length;
    *ret_encoding = encoding;
    return true;
}
