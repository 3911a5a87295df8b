/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the next ranges of a large object at the same time, because a distant bucket limits the rate of each
 * connection. It stops when the node has no memory for it, the reader is slow or a range has failed. The
 * owner then reads from `next` on by itself.
 * Threads: the store's loop. */
#ifndef BLOB_S3_AHEAD_H
#define BLOB_S3_AHEAD_H

#include "s3.h"

enum { S3_RANGE_BYTES = 8 << 20, S3_AHEAD_FROM = 4 * S3_RANGE_BYTES };

/* Zero it, and set the first six members. */
struct s3_ahead {
    struct s3_store *store;
    const char *key;
    int64_t object_size;
    int64_t next, end;                    /* the bytes that no request has asked for yet */
    void (*on_ready)(struct s3_ahead *a); /* s3_ahead_read can go on; do not call it from here */
    struct s3_range *first;               /* NULL: nothing is under way */
};

void s3_ahead_start(struct s3_ahead *a);
/* Copies the next bytes that have arrived, and returns their number, which can be 0. */
size_t s3_ahead_read(struct s3_ahead *a, char *ret, size_t room);
/* Gives the rest up. `a` can be freed at once. */
void s3_ahead_stop(struct s3_ahead *a);

#endif
