/* SPDX-License-Identifier: Apache-2.0 */
/* Turns texts of other programs into UTF-8. A text is UTF-8 unless its format or a byte order mark says
 * otherwise.
 * Not here: iconv, which loads its tables from files. The sandbox cannot open files, and the portable
 *           archive has no tables. Encodings that an XML document declares are read by xml.h.
 * Threads:  any. */
#ifndef PANTERA_CHARSET_H
#define PANTERA_CHARSET_H

#include <stddef.h>

#include "pantera/base/strbuf.h"

#define CHARSET_REPLACEMENT "\xef\xbf\xbd" /* U+FFFD */

enum charset {
    CHARSET_UTF8,
    CHARSET_UTF16_LE,
    CHARSET_UTF16_BE,
    CHARSET_UTF32_LE,
    CHARSET_UTF32_BE,
    CHARSET_LATIN1,
};

/* The encoding of the text's byte order mark, or UTF-8. */
enum charset charset_of_text(const char *data, size_t size);
/* In XML, the width of a leading '<' can replace the mark (XML 1.0, appendix F). */
enum charset charset_of_xml(const char *data, size_t size);
/* The text in UTF-8, without a byte order mark. Invalid bytes become U+FFFD. The arena owns the result. */
struct strbuf charset_decode(struct arena *a, enum charset from, const char *data, size_t size);
/* The same for a text that does not name its encoding. */
struct strbuf charset_decode_text(struct arena *a, const char *data, size_t size);

#endif
