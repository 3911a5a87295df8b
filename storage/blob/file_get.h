/* SPDX-License-Identifier: Apache-2.0 */
/* Serves a read from a local file, and verifies the bytes before the sink gets them.
 * Threads: the store's loop. */
#ifndef BLOB_FILE_GET_H
#define BLOB_FILE_GET_H

#include <sys/stat.h>

#include "store.h"

enum file_role {
    FILE_IS_OBJECT, /* of a folder, or parked */
    FILE_IS_COPY,   /* If it is wrong, the read continues in the store, and the copy is dropped. */
};

/* Takes `fd`, and sets g->file. */
void file_get_begin(struct blob_get *g, int fd, enum file_role role);
void file_get_more(struct file_get *f);
void file_get_close(struct file_get *f);

/* True if the whole file is known to be right. Verifies a small one if the kernel has it in memory. */
bool file_is_verified(struct blob_store *s, int fd, const struct stat *file, const char *key,
                      const unsigned char sha256[32]);

#endif
