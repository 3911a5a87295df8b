/* SPDX-License-Identifier: Apache-2.0 */
/* Unpacks gzip with zlib, because libarchive does not check its CRC and length. */
#ifndef ARCHIVE_GZIP_H
#define ARCHIVE_GZIP_H

#include <archive.h>

struct gzip_reader;

/* Gives `reader` the unpacked bytes of `source`. Free the result after `reader`. */
struct gzip_reader *gzip_reader_attach(struct archive *reader, archive_read_callback *source, void *arg);
void gzip_reader_free(struct gzip_reader *g); /* NULL is fine */

#endif
