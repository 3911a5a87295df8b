/* SPDX-License-Identifier: Apache-2.0 */
/* src/parse/xml.c: XML with expat, with limits for hostile input. */
#include "pantera/parse/xml.h"

#include <expat.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "src/parse/xml_dialect.h"

#define XML_BYTES_MOST MIB(512)
enum { XML_DEPTH = 32, XML_PATH = 1024, XML_SKIPPED_MOST = 1000 };

struct xml {
    XML_Parser parser;
    const struct xml_reader *reader;
    char path[XML_PATH];
    size_t parent[XML_DEPTH]; /* the path's length without the element at that depth */
    unsigned depth;
    unsigned skipped; /* open elements below the deepest one that is reported */
    bool has_ended;   /* the root is closed */
    struct buf text;
    const char *problem; /* found by us, not by expat */
};

static void stop(struct xml *x, const char *problem)
{
    if (!x->problem)
        x->problem = problem;
    XML_StopParser(x->parser, XML_FALSE);
}

static void on_start(void *arg, const char *name, const char **attributes)
{
    struct xml *x = arg;
    const char *colon = strrchr(name, ':'), *local = colon ? colon + 1 : name;
    size_t at = strlen(x->path), n = strlen(local);

    if (budget_spent()) {
        stop(x, "it exceeds the processing limits");
        return;
    }
    if (x->skipped || x->depth == XML_DEPTH || at + n + 2 > sizeof x->path) {
        if (x->reader->dialect != XML_LENIENT || ++x->skipped > XML_SKIPPED_MOST)
            stop(x, "its elements are nested too deeply");
        return;
    }
    x->parent[x->depth++] = at;
    if (at)
        x->path[at++] = '/';
    memcpy(x->path + at, local, n + 1);
    buf_clear(&x->text);
    if (x->reader->on_open)
        x->reader->on_open(x->reader->arg, x->path, (const char *const *)attributes);
}

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static void on_end(void *arg, const char *name)
{
    struct xml *x = arg;

    (void)name;
    if (x->problem) /* expat still reports the end of an empty element whose start was refused */
        return;
    if (x->skipped) {
        x->skipped--;
        return;
    }
    while (x->text.length && is_blank(x->text.data[x->text.length - 1]))
        x->text.data[--x->text.length] = 0;
    const char *text = x->text.length ? x->text.data : "";
    while (is_blank(*text))
        text++;
    if (x->reader->on_close)
        x->reader->on_close(x->reader->arg, x->path, text);
    x->path[x->parent[--x->depth]] = 0;
    x->has_ended = !x->depth;
    buf_clear(&x->text);
}

static void on_text(void *arg, const char *data, int size)
{
    struct xml *x = arg;

    if (!x->skipped && buf_add(&x->text, data, (size_t)size))
        stop(x, "the text of an element is too long");
}

static void on_doctype(void *arg, const char *name, const char *system_id, const char *public_id,
                       int internal)
{
    (void)name, (void)system_id, (void)public_id, (void)internal;
    stop(arg, "document type declarations are not allowed");
}

static unsigned long line_of(XML_Parser parser)
{
#if XML_MAJOR_VERSION > 2 || XML_MINOR_VERSION >= 9
    return (unsigned long)XML_GetCurrentLineNumber64(parser);
#else
    return (unsigned long)XML_GetCurrentLineNumber(parser);
#endif
}

static bool parse(struct xml *x, const char *data, size_t size)
{
    return XML_Parse(x->parser, data, (int)size, XML_TRUE) == XML_STATUS_OK ||
           (x->has_ended && x->reader->dialect == XML_LENIENT);
}

enum err xml_read(const char *data, size_t size, const struct xml_reader *r, struct why *why)
{
    struct xml x = { .reader = r };
    struct arena a;
    enum xml_encoding encoding;
    enum err e = OK;

    arena_init(&a);
    budget_begin(size);
    bool translated =
        size <= XML_BYTES_MOST && xml_dialect_translate(&a, r->dialect, &data, &size, &encoding);
    x.parser = translated ? xml_parser_for(&encoding) : XML_ParserCreate(NULL);
    check(x.parser != NULL);
    buf_init(&x.text, r->text_limit ? r->text_limit : KIB(4));
    XML_SetUserData(x.parser, &x);
    XML_SetElementHandler(x.parser, on_start, on_end);
    XML_SetCharacterDataHandler(x.parser, on_text);
    XML_SetStartDoctypeDeclHandler(x.parser, on_doctype);
    if (size > XML_BYTES_MOST)
        e = fail(why, ERR_TOO_BIG, "too large to parse as XML (%zu bytes)", size);
    else if (!parse(&x, data, size))
        e = fail(why, ERR_BAD_REQUEST, "not valid XML at line %lu: %s", line_of(x.parser),
                 x.problem ? x.problem : XML_ErrorString(XML_GetErrorCode(x.parser)));
    XML_ParserFree(x.parser);
    buf_free(&x.text);
    arena_release(&a);
    return budget_end(e, "the XML document", why);
}

const char *xml_attribute(const char *const *attributes, const char *name)
{
    for (; *attributes; attributes += 2)
        if (strcmp(attributes[0], name) == 0)
            return attributes[1];
    return "";
}

/* How a character is written; NULL: as it is. *ret_size: its bytes. */
static const char *escaped(const char *c, size_t left, size_t *ret_size)
{
    *ret_size = 1;
    switch (*c) {
    case '&': return "&amp;";
    case '<': return "&lt;";
    case '>': return "&gt;";
    case '"': return "&quot;";
    case '\'': return "&apos;";
    case '\t':
    case '\n': return NULL;
    }
    if ((unsigned char)*c < ' ')
        return "";
    size_t n = utf8_sequence(c, left);
    bool good = n && (n != 3 || memcmp(c, "\xef\xbf\xbe", 3) < 0 || *c != '\xef'); /* not U+FFFE, U+FFFF */
    *ret_size = n ? n : 1;
    return good ? NULL : "\xef\xbf\xbd"; /* U+FFFD */
}

void xml_puts(struct buf *b, const char *text)
{
    size_t left = strlen(text), plain = 0, size;

    for (const char *c = text; left; c += size, left -= size) {
        const char *instead = escaped(c, left, &size);
        if (!instead) {
            plain += size;
            continue;
        }
        (void)buf_add(b, c - plain, plain);
        (void)buf_puts(b, instead);
        plain = 0;
    }
    (void)buf_add(b, text + strlen(text) - plain, plain);
}
