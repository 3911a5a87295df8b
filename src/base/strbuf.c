/* SPDX-License-Identifier: Apache-2.0 */
/* A string builder in an arena. It doubles its capacity, so all outgrown copies together are smaller than the
 * last one. */
#include "pantera/base/strbuf.h"

#include <stdio.h>
#include <string.h>

enum { FIRST_CAPACITY = 32 };

struct strbuf strbuf_in(struct arena *a)
{
    return (struct strbuf){ .arena = a, .text = arena_alloc(a, FIRST_CAPACITY), .capacity = FIRST_CAPACITY };
}

/* Makes the text `more` bytes longer and returns their place. The arena has zeroed the byte behind them. */
static char *strbuf_extend(struct strbuf *s, size_t more)
{
    size_t before = s->length;

    s->length += more;
    if (s->length >= s->capacity) {
        s->capacity = s->length < 2 * s->capacity ? 2 * s->capacity : s->length + 1;
        s->text = memcpy(arena_alloc(s->arena, s->capacity), s->text, before);
    }
    return s->text + before;
}

void strbuf_add(struct strbuf *s, const char *piece, size_t length)
{
    if (length)
        memcpy(strbuf_extend(s, length), piece, length);
}

void strbuf_puts(struct strbuf *s, const char *piece)
{
    strbuf_add(s, piece, strlen(piece));
}

void strbuf_printf(struct strbuf *s, const char *fmt, ...)
{
    va_list args;

    va_start(args, fmt);
    int length = vsnprintf(NULL, 0, fmt, args);
    va_end(args);
    check(length >= 0);
    va_start(args, fmt);
    (void)vsnprintf(strbuf_extend(s, (size_t)length), (size_t)length + 1, fmt, args);
    va_end(args);
}
