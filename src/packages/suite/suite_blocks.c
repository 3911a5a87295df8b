/* SPDX-License-Identifier: Apache-2.0 */
/* Cuts an index into blocks, stores them and reads them back (suite_blocks.h).
 *
 *   document  records, each a u32 size and then:
 *   record    u32 damaged entries so far; the blobs: first damage, failure, entries, text, packed text
 *   entry     u32 size of its text, u64 date; the strings: package, version, key, source package, a
 *             download's path and digest */
#include "src/packages/suite/suite_blocks.h"

#include <string.h>

#include "pantera/packages/gzip.h"

#define BLOCK_SIZE KIB(512)
#define PACKED_FROM KIB(64) /* a smaller block packs better together with its neighbours */

static void string_write(struct buf *b, const char *text)
{
    buf_blob(b, text, strlen(text) + 1);
}

static const char *string_read(struct cursor *c)
{
    size_t size;
    const char *text = cursor_blob(c, &size);

    return size ? text : "";
}

/* --- from text --- */

static void entry_write(struct suite_blocks *b, const struct suite_entry *e)
{
    buf_u32(&b->entries, (uint32_t)e->size);
    buf_u64(&b->entries, (uint64_t)e->released_ms);
    string_write(&b->entries, e->package);
    string_write(&b->entries, e->version);
    string_write(&b->entries, e->key);
    string_write(&b->entries, e->source ? e->source : "");
    string_write(&b->entries, e->download_count ? e->downloads->path : "");
    string_write(&b->entries, e->download_count && e->downloads->digest ? e->downloads->digest : "");
    (void)buf_add(&b->text, e->text, e->size);
}

static bool block_cut(struct suite_blocks *b, struct suite_block *ret)
{
    struct suite_entry e;

    buf_clear(&b->entries);
    buf_clear(&b->text);
    while (b->text.length < BLOCK_SIZE && suite_reader_next(&b->reader, &e)) {
        if (!e.damage)
            entry_write(b, &e);
        else if (!b->damaged++)
            (void)fail(&b->damage, ERR_UPSTREAM, "%s", e.damage);
    }
    *ret = (struct suite_block){ .entries = cursor_of(b->entries.data, b->entries.length),
                                 .text = b->text.data,
                                 .size = b->text.length };
    return ret->size > 0;
}

static void blocks_init(struct suite_blocks *b)
{
    *b = (struct suite_blocks){ 0 };
    buf_init(&b->entries, SUITE_TEXT_MOST);
    buf_init(&b->text, SUITE_TEXT_MOST);
}

/* --- the document --- */

static void record_write(const struct suite_blocks *b, const struct suite_block *block, const char *failure,
                         struct buf *ret)
{
    struct buf record, packed;

    buf_init(&record, SUITE_TEXT_MOST);
    buf_init(&packed, SUITE_TEXT_MOST);
    if (block->size >= PACKED_FROM && !b->reader.kind->write)
        (void)gzip_pack(block->text, block->size, &packed);
    buf_u32(&record, b->damaged);
    string_write(&record, b->damage.text);
    string_write(&record, failure);
    buf_blob(&record, block->entries.at, cursor_left(&block->entries));
    buf_blob(&record, block->text, block->size);
    buf_blob(&record, packed.data, packed.length);
    buf_blob(ret, record.data, record.length);
    buf_free(&packed);
    buf_free(&record);
}

static bool record_read(struct suite_blocks *b, struct suite_block *ret)
{
    if (!input_need(&b->in, sizeof(uint32_t)))
        return false;
    struct cursor c = cursor_of(b->in.at, sizeof(uint32_t));
    size_t size = cursor_u32(&c), entries_size;
    b->in.at += sizeof(uint32_t);
    if (!input_need(&b->in, size))
        return false;
    c = cursor_of(b->in.at, size);
    b->in.at += size;
    b->damaged = cursor_u32(&c);
    (void)fail(&b->damage, ERR_UPSTREAM, "%s", string_read(&c));
    (void)fail(&b->failure, ERR_UPSTREAM, "%s", string_read(&c));
    const void *entries = cursor_blob(&c, &entries_size);
    *ret = (struct suite_block){ .entries = cursor_of(entries, entries_size) };
    ret->text = cursor_blob(&c, &ret->size);
    ret->packed = cursor_blob(&c, &ret->packed_size);
    return true;
}

/* The variant: "packed " or "plain ", and the name of the index. An index that cannot be read gives a last
 * record with the reason, so that this result is cached too. */
enum err suite_blocks_compose(const struct document_request *q, const struct document_source *sources,
                              unsigned count, struct buf *ret, struct document_answer *answer,
                              struct why *why)
{
    const struct suite_joint *j =
        (const void *)((const char *)q->kind - offsetof(struct suite_joint, blocks));
    struct suite_blocks b;

    (void)count, (void)answer;
    /* A single index may have been replaced since it was verified as the root. */
    if (j->verify && suite_member_verify(j, sources, why) != OK)
        return ERR_UPSTREAM;
    blocks_init(&b);
    suite_reader_open(&b.reader, j, sources, strchr(q->variant, ' ') + 1,
                      strncmp(q->variant, "packed ", strlen("packed ")) == 0);
    for (struct suite_block block; !buf_err(ret) && block_cut(&b, &block);) {
        record_write(&b, &block, "", ret);
        spool_drain(q->spool, ret);
    }
    enum err e = suite_blocks_close(&b, why);
    if (e && e != ERR_BAD_REQUEST && e != ERR_TOO_BIG)
        return e;
    record_write(&b, &(struct suite_block){ 0 }, e ? why_text(why, e) : "", ret);
    return OK;
}

/* --- reading --- */

void suite_blocks_open(struct suite_blocks *b, const struct suite_joint *j, const struct suite_member *m,
                       unsigned part)
{
    const struct document_source *s = &m->source->parts[part];

    blocks_init(b);
    b->stored = s->proxied;
    if (b->stored)
        document_input(s, &b->in);
    else
        suite_reader_open(&b->reader, j, s, m->parts.list[part].index, false);
}

bool suite_blocks_next(struct suite_blocks *b, struct suite_block *ret)
{
    return b->stored ? record_read(b, ret) : block_cut(b, ret);
}

enum err suite_blocks_close(struct suite_blocks *b, struct why *why)
{
    buf_free(&b->entries);
    buf_free(&b->text);
    if (!b->stored)
        return suite_reader_close(&b->reader, why);
    return input_end(&b->in, *b->failure.text ? fail(why, ERR_UPSTREAM, "%s", b->failure.text) : OK, why);
}

bool suite_block_entry(struct suite_block *block, struct suite_entry *ret, struct suite_download *download)
{
    struct cursor *c = &block->entries;

    if (!cursor_left(c))
        return false;
    *ret =
        (struct suite_entry){ .text = block->text + block->read, .downloads = download, .download_count = 1 };
    ret->size = cursor_u32(c);
    ret->released_ms = (int64_t)cursor_u64(c);
    ret->package = string_read(c);
    ret->version = string_read(c);
    ret->key = string_read(c);
    ret->source = string_read(c);
    *download = (struct suite_download){ .path = string_read(c) };
    download->digest = string_read(c);
    block->read += ret->size;
    return true;
}
