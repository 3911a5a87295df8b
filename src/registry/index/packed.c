/* SPDX-License-Identifier: Apache-2.0 */
/* Compresses a composed document when the first client accepts that. The result is a document of the same
 * cache, whose key is the digest of the text. So an index that is composed again with equal bytes is not
 * compressed again. A client waits for this, so it uses ISA-L, which is several times as fast as zlib. */
#include <isa-l/igzip_lib.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/work.h"
#include "src/registry/index/compose.h"

enum { STEP = 64 << 10 };
#define PACKED_FROM KIB(1)

struct packing {
    struct work work;
    struct composed *text, *packed;
    const char *folder;
    struct spool spool;
    struct buf out;
    struct isal_zstream z;
    uint8_t tables[ISAL_DEF_LVL1_DEFAULT];
    char in[STEP];
};

/* Clients of a kind with a digest_header compare digest and length with the bytes as they arrive. */
bool composed_is_packable(const struct composed *c)
{
    const char *type = c->answer.content_type;

    if (c->size < PACKED_FROM || !type || c->answer.file_count || c->kind->digest_header)
        return false;
    return strncmp(type, "text/", 5) == 0 || strstr(type, "json") || strstr(type, "xml") ||
           strstr(type, "yaml") || strstr(type, "html");
}

static enum err piece_pack(struct packing *p, size_t from, size_t size)
{
    const struct composed *text = p->text;
    char *room;

    if (text->file && pread(text->file->fd, p->in, size, (off_t)(text->offset + from)) != (ssize_t)size)
        return ERR_IO;
    p->z.next_in = (uint8_t *)(text->file ? p->in : text->data + from);
    p->z.avail_in = (uint32_t)size;
    p->z.end_of_stream = from + size == text->size;
    do {
        if (buf_reserve(&p->out, STEP, &room) != OK)
            return ERR_TOO_BIG;
        p->z.next_out = (uint8_t *)room;
        p->z.avail_out = STEP;
        check(isal_deflate(&p->z) == COMP_OK);
        buf_advance(&p->out, STEP - p->z.avail_out);
    } while (p->z.end_of_stream ? p->z.internal_state.state != ZSTATE_END : p->z.avail_in > 0);
    spool_drain(&p->spool, &p->out);
    return p->spool.err;
}

static void pack_run(struct work *work)
{
    struct packing *p = container_of(work, struct packing, work);
    size_t size = p->text->size;
    enum err e = OK;

    buf_init(&p->out, MIB(64));
    int fd = size >= SPOOL_FROM ? spool_file_open(p->folder) : -1;
    p->spool.fd = fd; /* the spool forgets it if the volume is full */
    isal_deflate_init(&p->z);
    p->z.gzip_flag = IGZIP_GZIP;
    p->z.level = 1;
    p->z.level_buf = p->tables;
    p->z.level_buf_size = sizeof p->tables;
    for (size_t from = 0; from < size && e == OK; from += STEP)
        e = piece_pack(p, from, size - from < STEP ? size - from : STEP);
    spool_finish(&p->spool, &p->out);
    composed_set_error(p->packed, e ? e : p->spool.err, &(struct why){ "" });
    if (p->packed->err == OK)
        composed_take_bytes(p->packed, &p->spool, &p->out, p->folder);
    if (fd >= 0 && (p->packed->err || !p->spool.size))
        close(fd);
    buf_free(&p->out);
}

static void on_packed(struct work *work)
{
    struct packing *p = container_of(work, struct packing, work);

    composed_finish(p->packed);
    composed_release(p->text);
    free(p);
}

struct composed *composed_packed(struct composed *text, struct worker *w, struct compose_wait *wait)
{
    struct composed *making, *ready = composed_join(text->packed_key, wait, &w->loop, &making);

    if (!making)
        return ready;
    struct packing *p = calloc(1, sizeof *p);
    check(p != NULL);
    text->refs++;
    making->subject = ~text->subject;
    p->text = text;
    p->packed = making;
    p->folder = w->config->cache_dir;
    work_submit_parser(WORK_INDEXES, (struct work_input){ .streamed = text->size }, &p->work, &w->loop,
                       pack_run, on_packed);
    return NULL;
}
