/* SPDX-License-Identifier: Apache-2.0 */
/* Builds a text from many pieces in an arena.
 * What:      needs time and memory in proportion to the text. Appending with arena_printf keeps a copy of
 *            every earlier state, which is quadratic; scripts/lint refuses that in a loop.
 * Not here:  bytes whose size needs a limit, or that outlive the arena (buf.h).
 * Ownership: `text` belongs to the arena. It is never NULL, and an append may change or move it.
 *
 *     struct strbuf list = strbuf_in(a);
 *     for (...)
 *         strbuf_printf(&list, "%s%s", list.length ? ", " : "", name);
 *     return list.text; */
#ifndef PANTERA_STRBUF_H
#define PANTERA_STRBUF_H

#include "pantera/base/arena.h"

struct strbuf {
    struct arena *arena;
    char *text;
    size_t length, capacity;
};

struct strbuf strbuf_in(struct arena *a);
void strbuf_add(struct strbuf *s, const char *piece, size_t length);
void strbuf_puts(struct strbuf *s, const char *piece);
/* No argument may point into the text itself. */
void strbuf_printf(struct strbuf *s, const char *fmt, ...) PRINTF_LIKE(2, 3);

#endif
