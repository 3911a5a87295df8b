/* SPDX-License-Identifier: Apache-2.0 */
/* The files that hold composed documents. They have no name, so they end with the process, and no start finds
 * bytes that it would have to doubt. A large document has a file of its own. Small ones share files, so that
 * any number of them needs few descriptors and no request opens one.
 * Threads: any. */
#ifndef REGISTRY_RESULT_FILE_H
#define REGISTRY_RESULT_FILE_H

#include <stdatomic.h>

#include "pantera/base/spool.h"

struct composed;
struct result_file {
    atomic_uint refs;
    int fd;
    bool shared;
    /* For composed.c, under its lock. */
    struct composed *documents; /* that the cache has in it */
    struct result_file *next;
    size_t size;
    uint64_t used; /* grows with each use of the cache */
};

struct result_file *result_file_new(int fd); /* takes `fd` */
/* Writes bytes to a shared file in `folder`, and returns it with a reference. NULL: the disk does not take
 * them. Blocks. */
struct result_file *result_file_append(const char *folder, const char *data, size_t size, size_t *ret_offset);
void result_file_release(struct result_file *f); /* NULL is fine */
void result_file_retire(
    struct result_file *f); /* nothing more is appended to it; NULL: to any present file */

/* Closes a large file without blocking. -1 is allowed. */
void result_file_close(int fd);

#endif
