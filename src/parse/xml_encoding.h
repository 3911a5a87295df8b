/* SPDX-License-Identifier: Apache-2.0 */
/* Describes to expat the encodings that Java and .NET know and expat does not. windows-1252 and ISO-8859-15
 * are exact. In the others ASCII is exact, and every other byte becomes U+FFFD. */
#ifndef PARSE_XML_ENCODING_H
#define PARSE_XML_ENCODING_H

#include <expat.h>

#include "pantera/base/strbuf.h"

enum xml_encoding {
    XML_ENCODING_UTF8,
    XML_ENCODING_WINDOWS_1252, /* also for ISO-8859-1 and ASCII, as in browsers */
    XML_ENCODING_LATIN9,
    XML_ENCODING_ABOVE_ASCII, /* characters outside ASCII have only bytes outside ASCII */
    XML_ENCODING_SHIFT_JIS,   /* like the next one, but its narrow katakana have one byte */
    XML_ENCODING_DOUBLE_BYTE, /* the second byte of a character can look like ASCII */
    XML_ENCODING_UNKNOWN,
};

/* The encoding in <?xml version="1.0" encoding="NAME"?>, or UTF-8. A document that can name UTF-16 in ASCII
 * is not written in it, so that name is unknown. */
enum xml_encoding xml_encoding_declared(struct arena *a, const char *data, size_t size);
/* Overwrites the second bytes of characters, so that they cannot be mistaken for markup. */
void xml_second_bytes_hide(enum xml_encoding encoding, struct strbuf *text);
/* A parser that ignores the document's declaration. `encoding` must outlive it. */
XML_Parser xml_parser_for(enum xml_encoding *encoding);

#endif
