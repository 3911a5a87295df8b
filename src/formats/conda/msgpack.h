/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conda/msgpack.h: the part of MessagePack (its spec.md) that channels use.
 * Pure. A reader never leaves its bytes: after an error `bad` is set and all values are empty. */
#ifndef FORMATS_CONDA_MSGPACK_H
#define FORMATS_CONDA_MSGPACK_H

#include "pantera/base/buf.h"
#include "pantera/parse/span.h"

/* --- writing --- */

void msgpack_map(struct buf *b, uint32_t count);   /* then `count` times a key and a value */
void msgpack_array(struct buf *b, uint32_t count); /* then `count` values */
/* For a map whose count is known only afterwards. Returns the `head` for msgpack_count_set. */
size_t msgpack_map_begin(struct buf *b);
void msgpack_count_set(struct buf *b, size_t head, uint32_t count);
void msgpack_text(struct buf *b, const char *text);
void msgpack_bytes(struct buf *b, const void *data, size_t size); /* up to 255 */
/* Any JSON value. `hex`: members of objects with these names are texts in hex, and become bytes;
 * NULL-terminated. */
void msgpack_json(struct buf *b, struct span value, const char *const *hex);
void msgpack_json_key(struct buf *b, struct span key); /* as span_next gives it */

struct msgpack_pairs { /* of a map that is being written */
    uint32_t count;
    struct buf bytes;
};

/* --- reading --- */

enum { MSGPACK_FALSE = 0xc2, MSGPACK_TRUE = 0xc3 }; /* whole values */
enum msgpack_type { MSGPACK_OTHER, MSGPACK_TEXT, MSGPACK_BYTES, MSGPACK_ARRAY, MSGPACK_MAP };
struct msgpack_item {
    enum msgpack_type type;
    uint32_t size; /* bytes of `data`, or the number of values or pairs that follow */
    const char *data;
    int64_t number; /* the value of an integer that is not negative; otherwise 0 */
};
/* For maps and arrays only the head. */
struct msgpack_item msgpack_next(struct cursor *c);
void msgpack_skip(struct cursor *c); /* a whole value */
bool msgpack_is(const struct msgpack_item *i, const char *text);
/* Moves the cursor from a map to the value of `key`. False: the map has no such key. */
bool msgpack_enter(struct cursor *c, const char *key);

#endif
