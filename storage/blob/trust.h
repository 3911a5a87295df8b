/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers which local files this process has written or verified, so that a warm download costs no hashing.
 * Rule:    trust ends when the file's size or times change, and after some minutes in any case, because a
 *          disk can also change bytes silently.
 * Threads: any. */
#ifndef BLOB_TRUST_H
#define BLOB_TRUST_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

/* `file` is the status from before the bytes were read. `first` and `end` are borders of blocks. */
void trust_add(const char *key, const struct stat *file, int64_t first, int64_t end);
/* Call it after the last change of a file whose bytes are known to be right. Blocks. */
void trust_add_written(const char *key, int fd);
bool trust_covers(const char *key, const struct stat *file, int64_t first, int64_t end);

#endif
