/* SPDX-License-Identifier: Apache-2.0 */
/* Translates CycloneDX from XML into JSON, so that one reader serves both. It builds no tree. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/parse/xml.h"
#include "src/formats/common/inventory/sbom.h"

enum { DEPTH_MAX = 64 }; /* more than xml_read allows */
enum shape { SHAPE_SKIPPED, SHAPE_OBJECT, SHAPE_LIST, SHAPE_TEXT, SHAPE_NUMBER };

struct translation {
    struct strbuf json;
    enum shape open[DEPTH_MAX];
    unsigned depth;
};

static enum shape shape_of(enum shape parent, const char *element)
{
    static const struct {
        const char *element;
        enum shape shape;
    } shapes[] = {
        { "metadata", SHAPE_OBJECT },  { "component", SHAPE_OBJECT }, { "tools", SHAPE_OBJECT },
        { "tool", SHAPE_OBJECT },      { "source", SHAPE_OBJECT },    { "analysis", SHAPE_OBJECT },
        { "components", SHAPE_LIST },  { "properties", SHAPE_LIST },  { "vulnerabilities", SHAPE_LIST },
        { "references", SHAPE_LIST },  { "ratings", SHAPE_LIST },     { "affects", SHAPE_LIST },
        { "versions", SHAPE_LIST },    { "name", SHAPE_TEXT },        { "version", SHAPE_TEXT },
        { "purl", SHAPE_TEXT },        { "group", SHAPE_TEXT },       { "id", SHAPE_TEXT },
        { "ref", SHAPE_TEXT },         { "severity", SHAPE_TEXT },    { "method", SHAPE_TEXT },
        { "vector", SHAPE_TEXT },      { "state", SHAPE_TEXT },       { "status", SHAPE_TEXT },
        { "description", SHAPE_TEXT }, { "detail", SHAPE_TEXT },      { "recommendation", SHAPE_TEXT },
        { "score", SHAPE_NUMBER },     { "range", SHAPE_TEXT },
    };

    if (parent == SHAPE_LIST)
        return SHAPE_OBJECT;
    for (size_t i = 0; parent == SHAPE_OBJECT && i < sizeof shapes / sizeof *shapes; i++)
        if (strcmp(shapes[i].element, element) == 0)
            return shapes[i].shape;
    return SHAPE_SKIPPED;
}

/* `key` is NULL in a list. */
static void value_write(struct strbuf *json, const char *key, const char *value)
{
    if (!strchr("{[", json->text[json->length - 1]))
        strbuf_puts(json, ",");
    if (key)
        strbuf_printf(json, "\"%s\":", key);
    strbuf_puts(json, value);
}

static void text_write(struct strbuf *json, const char *key, const char *text)
{
    if (*text)
        value_write(json, key, json_text(json->arena, json_string(text)));
}

static void on_open(void *translation, const char *path, const char *const *attributes)
{
    static const char *const wanted[] = { "bom-ref", "type", "name" };
    struct translation *t = translation;
    const char *element = path_file_name(path);

    if (strcmp(path, "bom") == 0) {
        t->open[++t->depth] = SHAPE_OBJECT;
        text_write(&t->json, "bomFormat", "CycloneDX");
        return;
    }
    enum shape parent = t->open[t->depth], shape = shape_of(parent, element);
    check(t->depth + 1 < DEPTH_MAX);
    t->open[++t->depth] = shape;
    if (shape == SHAPE_LIST)
        value_write(&t->json, element, "[");
    if (shape != SHAPE_OBJECT)
        return;
    value_write(&t->json, parent == SHAPE_LIST ? NULL : element, "{");
    for (size_t i = 0; i < sizeof wanted / sizeof *wanted; i++)
        text_write(&t->json, wanted[i], xml_attribute(attributes, wanted[i]));
}

static void on_close(void *translation, const char *path, const char *text)
{
    struct translation *t = translation;
    enum shape shape = t->open[t->depth--];
    struct span number;

    if (t->depth == 0) {
        strbuf_puts(&t->json, "}");
    } else if (shape == SHAPE_OBJECT) {
        text_write(&t->json, "value", text); /* of a property */
        strbuf_puts(&t->json, "}");
    } else if (shape == SHAPE_LIST) {
        strbuf_puts(&t->json, "]");
    } else if (shape == SHAPE_TEXT) {
        text_write(&t->json, path_file_name(path), text);
    } else if (shape == SHAPE_NUMBER && span_read(text, strlen(text), &number)) {
        value_write(&t->json, path_file_name(path), text);
    }
}

enum err cyclonedx_from_xml(struct arena *a, struct span xml, struct span *ret, struct why *why)
{
    struct translation t = { .json = strbuf_in(a) };
    const struct xml_reader reader = {
        .on_open = on_open, .on_close = on_close, .arg = &t, .text_limit = MIB(1), .dialect = XML_ANY_ENCODING
    };

    strbuf_puts(&t.json, "{");
    enum err e = xml_read(xml.at, xml.size, &reader, why);
    *ret = (struct span){ t.json.text, t.json.length };
    return e;
}
