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

/* All strings are borrowed until the call returns. `path` is like "metadata/versioning/latest". */
struct xml_reader {
    /* `attributes`: name, value, name, value, ..., NULL. May be NULL. */
    void (*on_open)(void *arg, const char *path, const char *const *attributes);
    /* `text`: the element's text after its last child, without surrounding blanks. May be NULL. */
    void (*on_close)(void *arg, const char *path, const char *text);
    void *arg;
    size_t text_limit; /* bytes of one element's text; 0: 4 KiB */
};
enum err xml_read(const char *data, size_t size, const struct xml_reader *r, struct why *why);
/* The value of an attribute, or "". */
const char *xml_attribute(const char *const *attributes, const char *name);
/* Writes text and escapes &, <, > and quotes. Leaves out control characters, which XML cannot contain, and
 * replaces invalid UTF-8 by U+FFFD. */
void xml_puts(struct buf *b, const char *text);

#endif
