/* SPDX-License-Identifier: Apache-2.0 */
/* Puts an object into this node's cache from bytes that the caller already has. Without this, the second
 * download of a proxied file would fetch it from the bucket, and wait behind all uploads to that bucket. */
#include <stdlib.h>
#include <string.h>

#include "s3.h"

struct keep_job {
    struct work work;
    struct s3_store *store;
    struct cache_fill *fill;
    size_t size;
    char data[];
};

static void keep_run(struct work *work)
{
    struct keep_job *j = container_of(work, struct keep_job, work);

    cache_fill_write(j->fill, j->data, j->size);
    cache_fill_commit(j->fill);
}

static void on_kept(struct work *work)
{
    struct keep_job *j = container_of(work, struct keep_job, work);

    s3_unref(j->store);
    free(j);
}

void s3_keep_copy(struct blob_store *store, const char *key, const void *data, size_t size)
{
    struct s3_store *s = s3_of(store);
    struct keep_job *j = s->cache ? malloc(sizeof *j + size) : NULL;

    if (!j)
        return;
    *j = (struct keep_job){ .store = s, .fill = blob_cache_fill(s->cache, key, size), .size = size };
    if (!j->fill) {
        free(j);
        return;
    }
    memcpy(j->data, data, size);
    s3_ref(s);
    work_submit(&j->work, store->loop, keep_run, on_kept);
}
