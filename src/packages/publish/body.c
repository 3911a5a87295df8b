/* SPDX-License-Identifier: Apache-2.0 */
/* Forms, length-prefixed frames, and objects with a file inside. */
#include "src/packages/publish/body.h"

#include <string.h>

enum { FRAME_COUNT = 2 };

static const char *kept_name(struct body *b, const char *name)
{
    return arena_strdup(&b->upload->arena, name);
}

static enum err text_add(struct body *b, const void *data, size_t size, struct why *why)
{
    b->text_size += size;
    if (b->text_size > b->kind->text_limit || buf_add(&b->text, data, size))
        return fail(why, ERR_TOO_BIG, "the upload exceeds %zu bytes, not counting the file",
                    b->kind->text_limit);
    return OK;
}

static void text_end(struct body *b, const char *name, struct buf *text)
{
    struct upload *u = b->upload;
    char *data = arena_alloc(&u->arena, text->length + 1);

    if (text->length)
        memcpy(data, text->data, text->length);
    u->parts = arena_grow(&u->arena, u->parts, u->part_count, sizeof *u->parts);
    u->parts[u->part_count++] = (struct part){ name, data, text->length };
    buf_free(text);
}

/* --- forms --- */

static enum err on_part(const struct multipart_part *part, void *arg, struct why *why)
{
    struct body *b = arg;
    const char *field = b->kind->file_field;

    b->in_file = field ? strcmp(part->name, field) == 0 : part->has_file_name;
    if (b->in_file && b->upload->file_name)
        return fail(why, ERR_BAD_REQUEST, "the upload has more than one file");
    if (b->in_file)
        b->upload->file_name = kept_name(b, part->file_name);
    /* Each part costs memory for its name, even without a value. */
    b->text_size += sizeof(struct part) + strlen(part->name);
    return OK;
}

static enum err on_part_data(const void *data, size_t size, void *arg, struct why *why)
{
    struct body *b = arg;

    return b->in_file ? b->file(data, size, b->arg, why) : text_add(b, data, size, why);
}

static enum err on_part_end(void *arg, struct why *why)
{
    struct body *b = arg;

    (void)why;
    if (!b->in_file)
        text_end(b, kept_name(b, b->multipart.part.name), &b->text);
    return OK;
}

/* --- frames: u32 length, text, u32 length, file --- */

static enum err frame_begin(struct body *b, struct why *why)
{
    const unsigned char *n = b->length;

    b->left = n[0] | (uint32_t)n[1] << 8 | (uint32_t)n[2] << 16 | (uint32_t)n[3] << 24;
    b->length_bytes = 0;
    b->in_file = ++b->frame == FRAME_COUNT;
    if (b->frame > FRAME_COUNT)
        return fail(why, ERR_BAD_REQUEST, "the upload has unexpected data after the file");
    if (b->in_file)
        b->upload->file_name = "";
    else if (!b->left)
        text_end(b, "", &b->text);
    return OK;
}

static enum err frames_feed(struct body *b, const unsigned char *data, size_t size, struct why *why)
{
    enum err e = OK;

    while (!e && size) {
        if (!b->left) {
            b->length[b->length_bytes++] = *data++;
            size--;
            if (b->length_bytes == sizeof b->length)
                e = frame_begin(b, why);
            continue;
        }
        size_t n = size < b->left ? size : b->left;
        e = b->in_file ? b->file(data, n, b->arg, why) : text_add(b, data, n, why);
        data += n;
        size -= n;
        b->left -= (uint32_t)n;
        if (!b->left && !b->in_file)
            text_end(b, "", &b->text);
    }
    return e;
}

/* --- all bodies --- */

static enum err json_finish(struct body *b, struct why *why)
{
    enum err e = json_file_finish(&b->json, why);

    if (e)
        return e;
    if (b->json.found)
        b->upload->file_name = "";
    text_end(b, "", &b->json.kept);
    return OK;
}

enum err body_init(struct body *b, const char *content_type, struct why *why)
{
    static const struct multipart_calls calls = { on_part, on_part_data, on_part_end };

    buf_init(&b->text, b->kind->text_limit);
    if (b->kind->body == PUBLISH_JSON)
        json_file_init(&b->json, b->kind->file_field, b->kind->text_limit, b->file, b->arg);
    return b->kind->body == PUBLISH_FORM ? multipart_init(&b->multipart, content_type, &calls, b, why) : OK;
}

static enum err divide(struct body *b, const void *data, size_t size, struct why *why)
{
    switch (b->kind->body) {
    case PUBLISH_FORM: return multipart_feed(&b->multipart, data, size, why);
    case PUBLISH_JSON: return json_file_feed(&b->json, data, size, why);
    default: return frames_feed(b, data, size, why);
    }
}

enum err body_feed(struct body *b, const void *data, size_t size, struct why *why)
{
    enum err e = divide(b, data, size, why);

    if (!e)
        e = body_memory_grow(&b->memory, b->text_size + b->json.kept.length, why);
    if (e) { /* The rest of the body can take long to arrive. */
        buf_free(&b->text);
        buf_free(&b->json.kept);
        body_memory_release(&b->memory);
    }
    return e;
}

enum err body_finish(struct body *b, struct why *why)
{
    if (b->kind->body == PUBLISH_FORM)
        return multipart_finish(&b->multipart, why);
    if (b->kind->body == PUBLISH_JSON)
        return json_finish(b, why);
    if (b->frame != FRAME_COUNT || b->left || b->length_bytes)
        return fail(why, ERR_BAD_REQUEST, "the request body is incomplete");
    return OK;
}

void body_free(struct body *b)
{
    if (b->kind->body == PUBLISH_FORM)
        multipart_free(&b->multipart);
    if (b->kind->body == PUBLISH_JSON)
        json_file_free(&b->json);
    buf_free(&b->text);
    body_memory_release(&b->memory);
}
