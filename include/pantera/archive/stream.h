/* SPDX-License-Identifier: Apache-2.0 */
/* Unpacks and packs a text piece by piece, for texts that are too large for memory.
 * Threads: pool. Errors: as in pantera/archive.h. */
#ifndef PANTERA_ARCHIVE_STREAM_H
#define PANTERA_ARCHIVE_STREAM_H

#include "pantera/base/input.h"

/* Makes a new input give the text inside one layer of gzip, bzip2, xz or zstd. The limits are those of
 * archive_unpack. The input reports the errors. */
void archive_unpack_input(struct input *in);

/* Do these first bytes begin gzip, bzip2, xz or zstd? Any thread may ask. */
bool archive_is_packed(const void *data, size_t size);
/* True only if the compressed stream lacks its end. Other damage, trailing bytes, a limit and half of the
 * budget give false. Reads `fd` if `data` is NULL. */
bool archive_packed_is_cut(const char *data, int fd, size_t size);

/* Appends one zstd frame to `ret`. The caller may take bytes out of `ret` between two calls. */
struct archive_packer;
struct archive_packer *archive_packer_new(struct buf *ret);
void archive_packer_add(struct archive_packer *p, const void *data, size_t size);
/* Ends the frame and frees the packer. TOO_BIG over the limit of `ret`. */
MUST_USE enum err archive_packer_end(struct archive_packer *p);

/* archive_zstd for very many texts. A short one is only wrapped in a frame, because starting the compressor
 * would cost more than sending it. */
MUST_USE enum err archive_zstd_quickly(const void *data, size_t size, struct buf *ret);

#endif
