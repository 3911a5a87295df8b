/* SPDX-License-Identifier: Apache-2.0 */
/* Unpacks gzip (RFC 1952). Like the program gzip, it joins several members and ignores what follows them. */
#include "src/archive/gzip.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#define ZLIB_CONST
#include <zlib.h>

#include "pantera/base/err.h"

enum { BLOCK_BYTES = 65536, ONLY_GZIP = 16, MAGIC_BYTES = 2 };

struct gzip_reader {
    z_stream stream;
    archive_read_callback *source;
    void *arg;
    bool has_member, has_ended;
    unsigned char block[BLOCK_BYTES];
};

static la_ssize_t gzip_read(struct archive *reader, void *arg, const void **ret)
{
    struct gzip_reader *g = arg;
    z_stream *z = &g->stream;

    z->next_out = g->block;
    z->avail_out = sizeof g->block;
    while (z->avail_out && !g->has_ended) {
        if (!z->avail_in) {
            const void *packed = NULL;
            la_ssize_t size = g->source(reader, g->arg, &packed);
            if (size < 0)
                return -1;
            z->next_in = packed;
            z->avail_in = (unsigned)size;
        }
        int status = inflate(z, Z_NO_FLUSH);
        if (status == Z_STREAM_END) {
            g->has_member = true;
            check(inflateReset(z) == Z_OK);
        } else if (status != Z_OK && g->has_member && z->total_in <= MAGIC_BYTES) {
            g->has_ended = true; /* no further member begins here */
        } else if (status != Z_OK) {
            archive_set_error(reader, EINVAL, "damaged gzip: %s", z->msg ? z->msg : "truncated input");
            return -1;
        }
    }
    *ret = g->block;
    return (la_ssize_t)(sizeof g->block - z->avail_out);
}

struct gzip_reader *gzip_reader_attach(struct archive *reader, archive_read_callback *source, void *arg)
{
    struct gzip_reader *g = calloc(1, sizeof *g);

    check(g != NULL && inflateInit2(&g->stream, MAX_WBITS + ONLY_GZIP) == Z_OK);
    g->source = source;
    g->arg = arg;
    archive_read_set_callback_data(reader, g);
    archive_read_set_read_callback(reader, gzip_read);
    return g;
}

void gzip_reader_free(struct gzip_reader *g)
{
    if (g)
        inflateEnd(&g->stream);
    free(g);
}
