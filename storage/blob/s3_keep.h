/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the parts of an upload to this node's cache, so that the node need not read the object back.
 * Errors:  none. If the cache has no room, the copy is dropped.
 * Threads: the store's loop. All disk work runs on the pool, one step at a time. */
#ifndef BLOB_S3_KEEP_H
#define BLOB_S3_KEEP_H

#include "s3.h"

struct kept_copy;

/* `size` is the number of bytes that are known so far. `on_step` runs after each append. The result is NULL
 * if the object will not be cached. */
struct kept_copy *kept_copy_new(struct s3_store *s, const char *key, uint64_t size,
                                void (*on_step)(void *arg), void *arg);
/* `data` is borrowed until on_step. After the last piece, readers can find the copy. */
void kept_copy_append(struct kept_copy *c, const char *data, size_t size, bool is_last);
void kept_copy_free(struct kept_copy *c); /* when no append runs; `c` may be NULL */

#endif
