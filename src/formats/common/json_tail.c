/* SPDX-License-Identifier: Apache-2.0 */
/* Splices the text of JSON documents (json_tail.h). */
#include "src/formats/common/json_tail.h"

#include <string.h>

enum err json_tail_read(struct arena *a, const struct buf *base, const struct buf *tail,
                        struct json_tail *ret)
{
    const char *end = tail->data + tail->length;

    *ret = (struct json_tail){ .base = { base->data, base->length } };
    for (const char *line = tail->data; line < end;) {
        const char *line_end = memchr(line, '\n', (size_t)(end - line));
        struct span entry;
        if (!line_end || !span_read(line, (size_t)(line_end - line), &entry) || !span_object(entry))
            return ERR_INTERNAL;
        ret->entries = arena_grow(a, ret->entries, ret->count, sizeof entry);
        ret->entries[ret->count++] = entry;
        line = line_end + 1;
    }
    return ret->count > 0 && span_object(ret->base) ? OK : ERR_INTERNAL;
}

static void comma_put(struct buf *out)
{
    if (out->length > 0 && !strchr("{[", out->data[out->length - 1]))
        (void)buf_puts(out, ",");
}

void json_put_key(struct buf *out, struct span key)
{
    comma_put(out);
    (void)buf_printf(out, "\"%.*s\":", (int)key.size, key.at);
}

void json_put_item(struct buf *out, struct span value)
{
    if (value.size == 0)
        return;
    comma_put(out);
    (void)buf_add(out, value.at, value.size);
}

/* The server writes these documents without blanks, so an empty container has two bytes. */
void json_put_contents(struct buf *out, struct span object_or_array)
{
    if (object_or_array.size > 2)
        json_put_item(out, (struct span){ object_or_array.at + 1, object_or_array.size - 2 });
}

void json_tail_put_members(struct buf *out, struct span base_object, const struct json_tail *tail,
                           const char *name)
{
    (void)buf_puts(out, "{");
    json_put_contents(out, base_object);
    for (unsigned i = 0; i < tail->count; i++)
        json_put_contents(out, span_get(tail->entries[i], name));
    (void)buf_puts(out, "}");
}
