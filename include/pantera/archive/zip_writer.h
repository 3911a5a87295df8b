/* SPDX-License-Identifier: Apache-2.0 */
/* Writes a zip file. It has no dates, owners or folders, so the same files give the same bytes.
 * Errors:  the writer remembers the first error, and zip_writer_end returns it.
 * Threads: it blocks, so it is for the command line or a pool thread. */
#ifndef PANTERA_ARCHIVE_ZIP_WRITER_H
#define PANTERA_ARCHIVE_ZIP_WRITER_H

#include <stddef.h>
#include <stdint.h>

#include "pantera/base/err.h"

struct zip_writer;

struct zip_writer *zip_writer_new(int fd); /* borrows the descriptor of an empty file */
/* Begins the next file. zip_writer_add must then get exactly `size` bytes. */
void zip_writer_begin_file(struct zip_writer *w, const char *path, int64_t size);
void zip_writer_add(struct zip_writer *w, const void *data, size_t size);
/* Completes the zip file and frees the writer. IO. */
MUST_USE enum err zip_writer_end(struct zip_writer *w, struct why *why);

#endif
