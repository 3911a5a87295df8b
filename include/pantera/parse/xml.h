/* SPDX-License-Identifier: Apache-2.0 */
/* Reads XML that clients and upstreams send, element by element.
 * What:    the position of each element as a path of local names, its attributes and its own text.
 * Not here: namespaces (prefixes are cut off), document types (refused, because they can define entities that
 *          grow without limit).
 * Errors:  BAD_REQUEST: not well-formed, deeper than 32 elements, or a text over the limit.
 * Threads: any. */
#ifndef PANTERA_XML_H
#define PANTERA_XML_H

#include "pantera/base/buf.h"

/* A document must be read as its format's client reads it. */
enum xml_dialect {
    XML_STRICT,       /* in UTF-8, UTF-16 or ISO-8859-1. Required if the bytes go into another document */
    XML_ANY_ENCODING, /* also in UTF-32, and in code pages that contain ASCII */
    /* In any encoding, and with what Maven allows: HTML's entities, control characters, bytes that are not
     * UTF-8, and blanks before the declaration. A document type, elements that are nested too deep and text
     * behind the root are skipped. */
    XML_LENIENT,
};

/* All strings are borrowed until the call returns. `path` is like "metadata/versioning/latest". */
struct xml_reader {
    /* `attributes`: name, value, name, value, ..., NULL. May be NULL. */
    void (*on_open)(void *arg, const char *path, const char *const *attributes);
    /* `text`: the element's text after its last child, without surrounding blanks. May be NULL. */
    void (*on_close)(void *arg, const char *path, const char *text);
    void *arg;
    size_t text_limit; /* bytes of one element's text; 0: 4 KiB */
    enum xml_dialect dialect;
};
enum err xml_read(const char *data, size_t size, const struct xml_reader *r, struct why *why);
/* The value of an attribute, or "". */
const char *xml_attribute(const char *const *attributes, const char *name);
/* Writes text and escapes &, <, > and quotes. Leaves out control characters, which XML cannot contain, and
 * replaces invalid UTF-8 by U+FFFD. */
void xml_puts(struct buf *b, const char *text);

#endif
