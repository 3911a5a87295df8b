/* SPDX-License-Identifier: Apache-2.0 */
/* Turns texts of other programs into UTF-8.
 * What:     UTF-8, UTF-16, UTF-32, ISO-8859-1, ISO-8859-15 and windows-1252 are exact. In other encodings
 *           ASCII is exact, and every other character becomes U+FFFD.
 * Not here: iconv, which loads its tables from files. The sandbox cannot open files, and the portable
 *           archive has no tables.
 * Threads:  any. */
#ifndef PANTERA_CHARSET_H
#define PANTERA_CHARSET_H

#include <stdbool.h>
#include <stddef.h>

#include "pantera/base/strbuf.h"

#define CHARSET_REPLACEMENT "\xef\xbf\xbd" /* U+FFFD */

enum charset {
    CHARSET_UNKNOWN,
    CHARSET_UTF8, /* a byte that is not valid UTF-8 is read as windows-1252 */
    CHARSET_UTF16_LE,
    CHARSET_UTF16_BE,
    CHARSET_UTF32_LE,
    CHARSET_UTF32_BE,
    CHARSET_WINDOWS_1252, /* also for ISO-8859-1 and ASCII, as in browsers */
    CHARSET_LATIN9,
    CHARSET_ABOVE_ASCII, /* characters outside ASCII have only bytes outside ASCII */
    CHARSET_DOUBLE_BYTE, /* the second byte of a character can look like ASCII */
    CHARSET_SHIFT_JIS,
};

/* The encoding with this name, in any case and with any punctuation. A text that can name UTF-16 or UTF-32 in
 * ASCII is not written in them, so these names are unknown. */
enum charset charset_named(const char *name, size_t length);
/* UTF-16 or UTF-32 if the text begins with their byte order mark or with ASCII in them; otherwise UTF-8. */
enum charset charset_detect(const char *data, size_t size);
/* The text in valid UTF-8, without a byte order mark. The arena owns it. */
struct strbuf charset_decode(struct arena *a, enum charset from, const char *data, size_t size);
/* The same for a text that does not name its encoding. */
struct strbuf charset_decode_any(struct arena *a, const char *data, size_t size);

#endif
