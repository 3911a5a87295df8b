/* SPDX-License-Identifier: Apache-2.0 */
/* Rewrites a document that a format's client accepts into one that expat accepts. */
#ifndef PARSE_XML_DIALECT_H
#define PARSE_XML_DIALECT_H

#include "pantera/base/arena.h"
#include "pantera/parse/xml.h"
#include "src/parse/xml_encoding.h"

/* True: *data and *size now describe a copy in *ret_encoding, whatever its declaration says. The arena owns
 * the copy, and its lines have the same numbers. False: expat can take the document as it is. */
bool xml_dialect_translate(struct arena *a, enum xml_dialect dialect, const char **data, size_t *size,
                           enum xml_encoding *ret_encoding);

#endif
