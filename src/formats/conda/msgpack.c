/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conda/msgpack.c: reads and writes MessagePack (msgpack.h). All numbers are big-endian. */
#include "src/formats/conda/msgpack.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/text.h"

/* --- writing --- */

static void number_store(unsigned char *ret, uint64_t value, unsigned size)
{
    while (size--)
        *ret++ = (uint8_t)(value >> 8 * size);
}

static void number(struct buf *b, unsigned char head, uint64_t value, unsigned size)
{
    unsigned char bytes[9] = { head };

    number_store(bytes + 1, value, size);
    (void)buf_add(b, bytes, 1 + size);
}

void msgpack_map(struct buf *b, uint32_t count)
{
    number(b, 0xdf, count, 4);
}

void msgpack_array(struct buf *b, uint32_t count)
{
    number(b, 0xdd, count, 4);
}

size_t msgpack_map_begin(struct buf *b)
{
    size_t head = b->length;

    msgpack_map(b, 0);
    return head;
}

void msgpack_count_set(struct buf *b, size_t head, uint32_t count)
{
    if (!buf_err(b))
        number_store((unsigned char *)b->data + head + 1, count, 4);
}

static void text_write(struct buf *b, const char *text, size_t size)
{
    if (size < 32)
        buf_u8(b, (uint8_t)(0xa0 | size));
    else
        number(b, 0xdb, size, 4);
    (void)buf_add(b, text, size);
}

void msgpack_text(struct buf *b, const char *text)
{
    text_write(b, text, strlen(text));
}

void msgpack_bytes(struct buf *b, const void *data, size_t size)
{
    number(b, 0xc4, size, 1);
    (void)buf_add(b, data, size);
}

static void integer(struct buf *b, int64_t value)
{
    if (value >= 0 && value < 128)
        buf_u8(b, (uint8_t)value);
    else
        number(b, value < 0 ? 0xd3 : 0xcf, (uint64_t)value, 8);
}

void msgpack_json_key(struct buf *b, struct span key)
{
    struct arena a;

    if (!memchr(key.at, '\\', key.size)) {
        text_write(b, key.at, key.size);
        return;
    }
    arena_init(&a);
    const char *quoted = arena_printf(&a, "\"%.*s\"", (int)key.size, key.at);
    const char *text = span_text(&a, (struct span){ quoted, key.size + 2 });
    msgpack_text(b, text ? text : "");
    arena_release(&a);
}

static bool is_hex(struct span name, struct span value, const char *const *hex, char ret[64])
{
    while (*hex && !span_is(name, *hex))
        hex++;
    return *hex && span_is_string(value) && value.size - 2 <= 2 * 64 &&
           hex_decode(value.at + 1, value.size - 2, ret);
}

static void object(struct buf *b, struct span value, const char *const *hex)
{
    struct span_walk members = span_walk(value);
    size_t head = msgpack_map_begin(b);
    uint32_t count = 0;
    char bytes[64];

    for (struct span name, member; span_next(&members, &name, &member); count++) {
        msgpack_json_key(b, name);
        if (is_hex(name, member, hex, bytes))
            msgpack_bytes(b, bytes, (member.size - 2) / 2);
        else
            msgpack_json(b, member, hex);
    }
    msgpack_count_set(b, head, count);
}

static void array(struct buf *b, struct span value, const char *const *hex)
{
    struct span_walk items = span_items(value);
    size_t head = b->length;
    uint32_t count = 0;

    msgpack_array(b, 0);
    for (struct span item; span_next_item(&items, &item); count++)
        msgpack_json(b, item, hex);
    msgpack_count_set(b, head, count);
}

/* The text of a valid value goes on with a delimiter or a NUL, at which the conversion stops. */
static void json_number(struct buf *b, struct span value)
{
    char *end;
    int64_t whole = strtoll(value.at, &end, 10);
    uint64_t bits;

    if (end == value.at + value.size) {
        integer(b, whole);
        return;
    }
    double real = strtod(value.at, NULL);
    memcpy(&bits, &real, sizeof bits);
    number(b, 0xcb, bits, 8);
}

void msgpack_json(struct buf *b, struct span value, const char *const *hex)
{
    switch (*value.at) {
    case '{': object(b, value, hex); break;
    case '[': array(b, value, hex); break;
    case '"': msgpack_json_key(b, (struct span){ value.at + 1, value.size - 2 }); break;
    case 't': buf_u8(b, MSGPACK_TRUE); break;
    case 'f': buf_u8(b, MSGPACK_FALSE); break;
    case 'n': buf_u8(b, 0xc0); break;
    default: json_number(b, value);
    }
}

/* --- reading --- */

/* What follows the heads 0xc0 to 0xdf: a number of `length` bytes, and `more` bytes besides the content. */
static const struct {
    unsigned char type, length, more;
} heads[32] = {
    [0x04] = { MSGPACK_BYTES, 1, 0 }, [0x05] = { MSGPACK_BYTES, 2, 0 }, [0x06] = { MSGPACK_BYTES, 4, 0 },
    [0x07] = { MSGPACK_BYTES, 1, 1 }, [0x08] = { MSGPACK_BYTES, 2, 1 }, [0x09] = { MSGPACK_BYTES, 4, 1 },
    [0x0a] = { MSGPACK_OTHER, 0, 4 }, [0x0b] = { MSGPACK_OTHER, 0, 8 }, [0x0c] = { MSGPACK_OTHER, 0, 1 },
    [0x0d] = { MSGPACK_OTHER, 0, 2 }, [0x0e] = { MSGPACK_OTHER, 0, 4 }, [0x0f] = { MSGPACK_OTHER, 0, 8 },
    [0x10] = { MSGPACK_OTHER, 0, 1 }, [0x11] = { MSGPACK_OTHER, 0, 2 }, [0x12] = { MSGPACK_OTHER, 0, 4 },
    [0x13] = { MSGPACK_OTHER, 0, 8 }, [0x14] = { MSGPACK_OTHER, 0, 2 }, [0x15] = { MSGPACK_OTHER, 0, 3 },
    [0x16] = { MSGPACK_OTHER, 0, 5 }, [0x17] = { MSGPACK_OTHER, 0, 9 }, [0x18] = { MSGPACK_OTHER, 0, 17 },
    [0x19] = { MSGPACK_TEXT, 1, 0 },  [0x1a] = { MSGPACK_TEXT, 2, 0 },  [0x1b] = { MSGPACK_TEXT, 4, 0 },
    [0x1c] = { MSGPACK_ARRAY, 2, 0 }, [0x1d] = { MSGPACK_ARRAY, 4, 0 }, [0x1e] = { MSGPACK_MAP, 2, 0 },
    [0x1f] = { MSGPACK_MAP, 4, 0 },
};

/* The bytes behind the heads 0xcc to 0xcf are unsigned, those behind 0xd0 to 0xd3 signed. */
static int64_t integer_read(uint8_t head, const unsigned char *bytes, unsigned size)
{
    uint64_t value = 0;

    if (!bytes || head < 0xcc || head > 0xd3 || (head >= 0xd0 && *bytes & 0x80))
        return 0;
    for (unsigned i = 0; i < size; i++)
        value = value << 8 | bytes[i];
    return value > INT64_MAX ? 0 : (int64_t)value;
}

static struct msgpack_item head_read(struct cursor *c)
{
    uint8_t head = cursor_u8(c);
    struct msgpack_item i = { .type = MSGPACK_OTHER };

    if (head >= 0xc0 && head < 0xe0) {
        i.type = heads[head & 31].type;
        for (unsigned n = 0; n < heads[head & 31].length; n++)
            i.size = i.size << 8 | cursor_u8(c);
        i.number = integer_read(head, cursor_bytes(c, heads[head & 31].more), heads[head & 31].more);
    } else if (head >= 0x80 && head < 0xc0) {
        i.type = head < 0x90 ? MSGPACK_MAP : head < 0xa0 ? MSGPACK_ARRAY : MSGPACK_TEXT;
        i.size = head & (head < 0xa0 ? 15 : 31);
    } else if (head < 0x80) {
        i.number = head;
    }
    return i;
}

struct msgpack_item msgpack_next(struct cursor *c)
{
    struct msgpack_item i = head_read(c);

    if (i.type == MSGPACK_TEXT || i.type == MSGPACK_BYTES)
        i.data = cursor_bytes(c, i.size);
    return c->bad ? (struct msgpack_item){ .type = MSGPACK_OTHER } : i;
}

void msgpack_skip(struct cursor *c)
{
    for (uint64_t left = 1; left && !c->bad; left--) {
        struct msgpack_item i = msgpack_next(c);
        left += i.type == MSGPACK_ARRAY ? i.size : i.type == MSGPACK_MAP ? 2 * (uint64_t)i.size : 0;
    }
}

bool msgpack_is(const struct msgpack_item *i, const char *text)
{
    return i->type == MSGPACK_TEXT && i->size == strlen(text) && memcmp(i->data, text, i->size) == 0;
}

bool msgpack_enter(struct cursor *c, const char *key)
{
    struct msgpack_item map = msgpack_next(c);

    for (uint32_t i = 0; map.type == MSGPACK_MAP && i < map.size && !c->bad; i++) {
        struct msgpack_item name = msgpack_next(c);
        if (msgpack_is(&name, key))
            return true;
        msgpack_skip(c);
    }
    return false;
}
