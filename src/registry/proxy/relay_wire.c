/* SPDX-License-Identifier: Apache-2.0 */
/* This file encodes and decodes the messages of relay.h. A later release may append members to the head. */
#include <string.h>

#include "src/registry/proxy/relay.h"

void relay_text_write(struct buf *b, const char *text)
{
    buf_blob(b, text ? text : "", text ? strlen(text) : 0);
}

const char *relay_text_read(struct cursor *c, struct arena *a)
{
    size_t size = 0;
    const char *text = cursor_blob(c, &size);

    return text && size ? arena_strndup(a, text, size) : NULL;
}

static void relay_digests_write(struct buf *b, const struct digest_values *d)
{
    buf_u32(b, d->kinds);
    buf_add(b, d->sha256, sizeof d->sha256);
    buf_add(b, d->sha1, sizeof d->sha1);
    buf_add(b, d->md5, sizeof d->md5);
    buf_add(b, d->sha512, sizeof d->sha512);
    buf_add(b, d->sha224, sizeof d->sha224);
    buf_add(b, d->sha384, sizeof d->sha384);
    buf_add(b, d->git_blob, sizeof d->git_blob);
}

static void relay_digest_read(struct cursor *c, unsigned char *ret, size_t size)
{
    const void *bytes = cursor_bytes(c, size);

    if (bytes)
        memcpy(ret, bytes, size);
}

static void relay_digests_read(struct cursor *c, struct digest_values *ret)
{
    *ret = (struct digest_values){ .kinds = cursor_u32(c) };
    relay_digest_read(c, ret->sha256, sizeof ret->sha256);
    relay_digest_read(c, ret->sha1, sizeof ret->sha1);
    relay_digest_read(c, ret->md5, sizeof ret->md5);
    relay_digest_read(c, ret->sha512, sizeof ret->sha512);
    relay_digest_read(c, ret->sha224, sizeof ret->sha224);
    relay_digest_read(c, ret->sha384, sizeof ret->sha384);
    relay_digest_read(c, ret->git_blob, sizeof ret->git_blob);
}

void relay_head_write(struct buf *b, const struct relay_head *h)
{
    buf_u8(b, h->has_bytes);
    buf_u8(b, h->avoids_ranges);
    buf_u64(b, (uint64_t)h->length);
    buf_u64(b, (uint64_t)h->released_ms);
    relay_text_write(b, h->remote_url);
    relay_text_write(b, h->final_url);
    relay_text_write(b, h->asked_url);
    relay_text_write(b, h->etag);
    relay_text_write(b, h->last_modified);
    relay_text_write(b, h->content_type);
    relay_text_write(b, h->validator);
    relay_digests_write(b, &h->announced);
    relay_digests_write(b, &h->wanted);
    relay_text_write(b, h->link);
    relay_text_write(b, h->accept);
}

bool relay_head_read(struct cursor *c, struct arena *a, struct relay_head *ret)
{
    ret->has_bytes = cursor_u8(c) != 0;
    ret->avoids_ranges = cursor_u8(c) != 0;
    ret->length = (int64_t)cursor_u64(c);
    ret->released_ms = (int64_t)cursor_u64(c);
    ret->remote_url = relay_text_read(c, a);
    ret->final_url = relay_text_read(c, a);
    ret->asked_url = relay_text_read(c, a);
    ret->etag = relay_text_read(c, a);
    ret->last_modified = relay_text_read(c, a);
    ret->content_type = relay_text_read(c, a);
    ret->validator = relay_text_read(c, a);
    relay_digests_read(c, &ret->announced);
    relay_digests_read(c, &ret->wanted);
    ret->link = cursor_left(c) ? relay_text_read(c, a) : NULL;
    ret->accept = cursor_left(c) ? relay_text_read(c, a) : NULL;
    return !c->bad && ret->remote_url && ret->length >= -1;
}
