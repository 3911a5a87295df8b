/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a text that is being written continue in a file when it gets large.
 * What:    the writer appends to a buffer and calls spool_drain from time to time. The text is then the
 *          `size` bytes of the file, followed by the buffer. A short text never touches the file.
 * Errors:  if the file takes no byte at all, the text stays in the buffer. A later error stays in `err`, and
 *          makes the buffer fail too, so that the writer stops.
 * Threads: writing blocks, so use a pool thread. */
#ifndef PANTERA_SPOOL_H
#define PANTERA_SPOOL_H

#include "pantera/base/input.h"

#define SPOOL_FROM MIB(4)    /* a text of this size goes to the file */
#define SPOOL_MOST MIB(2048) /* TOO_BIG beyond */

struct spool {
    int fd; /* an empty file that the caller lends, or -1 for no file */
    size_t size;
    enum err err;
};

/* An empty file without a name on the volume of `folder`, or -1. */
int spool_file_open(const char *folder);
/* NO_SPACE: the volume would have too little room left. */
MUST_USE enum err spool_file_write(int fd, const char *data, size_t size, int64_t offset);
MUST_USE enum err spool_write(struct spool *s, const char *data, size_t size); /* appends to the file */
MUST_USE enum err spool_read(const struct spool *s, char *ret); /* all `size` bytes of the file */

/* For the functions below, a spool of NULL means that the text stays in the buffer. */
void spool_drain(struct spool *s, struct buf *b);
/* Afterwards the whole text is either in the file, if `size` is not 0, or in the buffer. */
void spool_finish(struct spool *s, struct buf *b);
size_t spool_length(const struct spool *s, const struct buf *b); /* of the whole text */
/* Appends the rest of an input. */
void spool_copy(struct spool *s, struct buf *b, struct input *in);

#endif
