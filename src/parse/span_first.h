/* SPDX-License-Identifier: Apache-2.0 */
/* The validator of span.c, for span_stream.c. */
#ifndef PARSE_SPAN_FIRST_H
#define PARSE_SPAN_FIRST_H

#include <stdbool.h>
#include <stddef.h>

/* The size of the value at the beginning of `text`, which may be at most `levels` deep. 0: it is invalid or
 * incomplete. `mend`: overwrites unpaired surrogates with U+FFFD. */
size_t span_first(char *text, size_t size, unsigned levels, bool mend);

#endif
