/* SPDX-License-Identifier: Apache-2.0 */
/* A growing byte buffer with a size limit, which buf_init sets.
 * Errors:  an append over the limit fails with ERR_TOO_BIG and sets `failed` for good. A writer can
 *          therefore ignore the results of many appends and check buf_err once at the end.
 * Strings: there is always a NUL behind the `length` bytes.
 *
 *     struct buf b; buf_init(&b, LIMIT_API_BODY);
 *     buf_printf(&b, "%d", n); ... buf_free(&b); */
#ifndef PANTERA_BUF_H
#define PANTERA_BUF_H

#include <stddef.h>
#include <stdint.h>

#include "pantera/base/err.h"

struct buf {
    char *data;
    size_t length, capacity, limit;
    bool failed;
};

void buf_init(struct buf *b, size_t limit_bytes);
void buf_free(struct buf *b);
void buf_clear(struct buf *b); /* keeps the memory */
enum err buf_add(struct buf *b, const void *data, size_t size);
enum err buf_puts(struct buf *b, const char *s);
enum err buf_printf(struct buf *b, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Makes room for `more` bytes at *ret_at. Write them, then call buf_advance with their number. */
enum err buf_reserve(struct buf *b, size_t more, char **ret_at);
void buf_advance(struct buf *b, size_t size);
void buf_drop_front(struct buf *b, size_t size);
char *buf_detach(struct buf *b, size_t *ret_length); /* the caller frees the result with free() */
enum err buf_err(const struct buf *b);
/* Little-endian integers, for wire formats. */
void buf_u8(struct buf *b, uint8_t v);
void buf_u16(struct buf *b, uint16_t v);
void buf_u32(struct buf *b, uint32_t v);
void buf_u64(struct buf *b, uint64_t v);
void buf_blob(struct buf *b, const void *data, size_t size); /* u32 length, bytes */

/* Reads what the functions above wrote. A read past the end gives 0 or NULL and sets `bad`,
 * which the caller checks once at the end. Borrows the bytes. */
struct cursor {
    const unsigned char *at, *end;
    bool bad;
};
struct cursor cursor_of(const void *data, size_t size);
uint8_t cursor_u8(struct cursor *c);
uint16_t cursor_u16(struct cursor *c);
uint32_t cursor_u32(struct cursor *c);
uint64_t cursor_u64(struct cursor *c);
const void *cursor_bytes(struct cursor *c, size_t size);
const void *cursor_blob(struct cursor *c, size_t *ret_size);
size_t cursor_left(const struct cursor *c);

#endif
