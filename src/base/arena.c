/* SPDX-License-Identifier: Apache-2.0 */
/* Bump allocation from a list of blocks, newest first. Single allocations cannot be freed. */
#include "pantera/base/arena.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/log.h"

enum { FIRST_BLOCK = 4096 - 64, SMALL_BLOCK = 256, ALIGNMENT = 16 };

/* AddressSanitizer knows only the blocks. With a poisoned gap after each allocation, it also sees an overflow
 * inside a block. */
#if defined(__has_feature)
#if __has_feature(address_sanitizer)
#define WITH_ASAN
#endif
#endif
#if defined(WITH_ASAN) || defined(__SANITIZE_ADDRESS__)
#include <sanitizer/asan_interface.h>
enum { GAP = ALIGNMENT };
#else
#define ASAN_POISON_MEMORY_REGION(at, size) ((void)0)
#define ASAN_UNPOISON_MEMORY_REGION(at, size) ((void)0)
enum { GAP = 0 };
#endif

struct arena_block {
    struct arena_block *older;
    size_t size;
    char bytes[] __attribute__((aligned(ALIGNMENT)));
};

struct arena_hook {
    struct arena_hook *older;
    void (*dispose)(void *arg);
    void *arg;
};

void arena_init(struct arena *a)
{
    *a = (struct arena){ 0 };
}

void arena_init_in(struct arena *a, char *room, size_t size)
{
    arena_init(a);
    if (GAP) /* AddressSanitizer sees more in blocks */
        return;
    a->next = room;
    a->end = room + size;
}

size_t arena_size(const struct arena *a)
{
    size_t size = 0;

    for (const struct arena_block *block = a->head; block; block = block->older)
        size += sizeof *block + block->size;
    return size;
}

static void run_hooks(struct arena *a)
{
    while (a->hooks) {
        struct arena_hook *hook = a->hooks;
        a->hooks = hook->older;
        hook->dispose(hook->arg);
    }
}

static void block_free(struct arena_block *block)
{
    budget_return(block->size);
    free(block);
}

void arena_release(struct arena *a)
{
    run_hooks(a);
    while (a->head) {
        struct arena_block *older = a->head->older;
        block_free(a->head);
        a->head = older;
    }
    arena_init(a);
}

void arena_reset(struct arena *a)
{
    run_hooks(a);
    struct arena_block *first = a->head;
    while (first && first->older) {
        struct arena_block *older = first->older;
        block_free(first);
        first = older;
    }
    if (first && first->size > FIRST_BLOCK) { /* do not keep the memory of one big request */
        block_free(first);
        first = NULL;
    }
    arena_init(a);
    if (first) {
        a->head = first;
        a->next = first->bytes;
        a->end = first->bytes + first->size;
        ASAN_POISON_MEMORY_REGION(first->bytes, first->size);
    }
}

static void add_block(struct arena *a, size_t least)
{
    size_t size = a->head ? a->head->size * 2 : FIRST_BLOCK;
    if (!a->head && a->next) /* the room of arena_init_in was a little too small */
        size = SMALL_BLOCK;
    if (size > 65536)
        size = 65536;
    if (size < least)
        size = least;
    struct arena_block *block = malloc(sizeof *block + size);
    if (!block)
        log_fatal("base", "out of memory while allocating %zu bytes", size);
    budget_take(size);
    block->older = a->head;
    block->size = size;
    a->head = block;
    a->next = block->bytes;
    a->end = block->bytes + size;
    ASAN_POISON_MEMORY_REGION(block->bytes, size);
}

void *arena_alloc(struct arena *a, size_t size)
{
    size_t rounded = (size + GAP + ALIGNMENT - 1) & ~(size_t)(ALIGNMENT - 1);
    if ((size_t)(a->end - a->next) < rounded || !a->next)
        add_block(a, rounded);
    void *p = a->next;
    a->next += rounded;
    ASAN_UNPOISON_MEMORY_REGION(p, size);
    return memset(p, 0, size);
}

void *arena_memdup(struct arena *a, const void *data, size_t size)
{
    void *p = arena_alloc(a, size ? size : 1);
    if (size)
        memcpy(p, data, size);
    return p;
}

/* There is room for GROW_FIRST items, then for the next power of two: the size follows from `count`. */
void *arena_grow(struct arena *a, void *array, size_t count, size_t item_size)
{
    enum { GROW_FIRST = 8 };

    if (count && (count < GROW_FIRST || (count & (count - 1))))
        return array;
    void *larger = arena_alloc(a, (count ? 2 * count : GROW_FIRST) * item_size);
    if (count)
        memcpy(larger, array, count * item_size);
    return larger;
}

char *arena_strndup(struct arena *a, const char *s, size_t length)
{
    char *p = arena_alloc(a, length + 1);
    memcpy(p, s, length);
    return p;
}

const char *arena_strdup_or_null(struct arena *a, const char *s)
{
    return s ? arena_strdup(a, s) : NULL;
}

char *arena_strdup(struct arena *a, const char *s)
{
    return arena_strndup(a, s, strlen(s));
}

/* Most formats only join texts, and vsnprintf takes several times as long for that. -1: the format has
 * another conversion, or the result needs more room. */
static int texts_join(char *ret, size_t room, const char *fmt, va_list args)
{
    size_t length = 0;

    for (; *fmt && length < room; fmt++) {
        if (*fmt != '%') {
            ret[length++] = *fmt;
            continue;
        }
        const char *text = *++fmt == 's' ? va_arg(args, const char *) : NULL;
        if (!text)
            return -1;
        size_t size = strnlen(text, room - length);
        memcpy(ret + length, text, size);
        length += size;
    }
    return length < room ? (int)length : -1;
}

char *arena_printf(struct arena *a, const char *fmt, ...)
{
    char first[256]; /* most texts fit, and are formatted only once */
    va_list args;

    va_start(args, fmt);
    int length = texts_join(first, sizeof first, fmt, args);
    va_end(args);
    if (length < 0) {
        va_start(args, fmt);
        length = vsnprintf(first, sizeof first, fmt, args);
        va_end(args);
    }
    check(length >= 0);
    if ((size_t)length < sizeof first)
        return arena_strndup(a, first, (size_t)length);
    char *p = arena_alloc(a, (size_t)length + 1);
    va_start(args, fmt);
    vsnprintf(p, (size_t)length + 1, fmt, args);
    va_end(args);
    return p;
}

void arena_on_release(struct arena *a, void (*dispose)(void *arg), void *arg)
{
    struct arena_hook *hook = arena_alloc(a, sizeof *hook);
    *hook = (struct arena_hook){ a->hooks, dispose, arg };
    a->hooks = hook;
}
