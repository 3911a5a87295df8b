/* SPDX-License-Identifier: Apache-2.0 */
/* Many small allocations that are freed together.
 * What:      bump allocation in blocks, for memory that lives as long as one request or operation.
 * Ownership: allocations are valid until arena_release, which also runs the dispose hooks, newest
 *            first.
 * Errors:    aborts when there is no memory. Callers only allocate bounded sizes (limits.h).
 * Threads:   one thread at a time.
 *
 *     struct arena a; arena_init(&a);
 *     char *s = arena_printf(&a, "%s/%s", dir, name);
 *     arena_release(&a); */
#ifndef PANTERA_ARENA_H
#define PANTERA_ARENA_H

#include <stdarg.h>
#include <stddef.h>

#include "pantera/base/err.h"

struct arena_block;
struct arena_hook;
struct arena {
    struct arena_block *head;
    char *next, *end;
    struct arena_hook *hooks;
};

void arena_init(struct arena *a);
/* Begins in the caller's memory, which saves a block of 4 KiB where a few texts are usual. */
#define ARENA_ROOM(name, size) char name[size] __attribute__((aligned(16)))
void arena_init_in(struct arena *a, char *room, size_t size);
size_t arena_size(const struct arena *a); /* of its blocks */
void arena_release(struct arena *a);      /* the empty arena can be used again */
/* Like arena_release, but keeps the first block for the next request of a connection. */
void arena_reset(struct arena *a);
void *arena_alloc(struct arena *a, size_t size); /* zeroed, aligned for anything */
char *arena_strdup(struct arena *a, const char *s);
const char *arena_strdup_or_null(struct arena *a, const char *s); /* NULL stays NULL */
char *arena_strndup(struct arena *a, const char *s, size_t length);
void *arena_memdup(struct arena *a, const void *data, size_t size);
char *arena_printf(struct arena *a, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* For an array that gets its items one by one. Returns it with room for one more after the first `count`; the
 * old array can be too small then. `array` NULL: there is none yet. */
void *arena_grow(struct arena *a, void *array, size_t count, size_t item_size);
/* Calls `dispose(arg)` when the arena is released. */
void arena_on_release(struct arena *a, void (*dispose)(void *arg), void *arg);

#endif
