/* SPDX-License-Identifier: Apache-2.0 */
/* Moves the cache's large files from memory to the disk at a pace that leaves room for the log.
 * Why:     left alone, the kernel writes them half a minute later and all at once. On a volume with a limited
 *          rate, each write of the log then waits for up to a second.
 * Not:     durability. The cache needs none.
 * Threads: any; no function blocks. */
#ifndef BLOB_WRITEBACK_H
#define BLOB_WRITEBACK_H

#include <stdbool.h>
#include <stdint.h>

struct writeback;

/* For an empty file that will have `size` bytes. NULL, which the other functions accept: the file is left to
 * the kernel. */
struct writeback *writeback_begin(int fd, uint64_t size);
/* The file has grown. False: the disk is too far behind, so give the file up. */
bool writeback_add(struct writeback *w, uint64_t bytes);
void writeback_end(struct writeback *w, bool is_kept);

#endif
