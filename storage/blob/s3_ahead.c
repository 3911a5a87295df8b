/* SPDX-License-Identifier: Apache-2.0 */
/* Reads ahead in a large S3 object with parallel range requests. Each request fills its own buffer. When
 * the reader has consumed a buffer, that buffer is reused for the next range. */
#include "s3_ahead.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/memory.h"

/* Read-ahead shares its memory budget with multipart uploads, and leaves them at least a quarter. */
enum { AHEAD_BYTES_MAX = S3_BUFFERED_BYTES / 4 * 3 };
/* A reader that leaves a whole range waiting for so long gains nothing from further ones. */
enum { SLOW_READER_MS = 1000 };

struct s3_range {
    struct s3_call call;
    struct s3_ahead *owner; /* NULL: the read-ahead has stopped */
    struct s3_range *next;
    size_t filled, taken;
    uint64_t ended_ms; /* 0: the call is running */
    enum err err;
    char data[];
};

static struct s3_range *range_new(void)
{
    if (memory_reserved(MEMORY_PARTS_FILLING) + S3_RANGE_BYTES > AHEAD_BYTES_MAX ||
        !memory_reserve(MEMORY_PARTS_FILLING, S3_RANGE_BYTES))
        return NULL;
    struct s3_range *r = malloc(sizeof *r + S3_RANGE_BYTES);
    if (!r)
        memory_release(MEMORY_PARTS_FILLING, S3_RANGE_BYTES);
    return r;
}

static void range_free(struct s3_range *r)
{
    memory_release(MEMORY_PARTS_FILLING, S3_RANGE_BYTES);
    free(r);
}

static bool on_range_data(struct s3_call *call, const void *data, size_t size)
{
    struct s3_range *r = container_of(call, struct s3_range, call);

    memcpy(r->data + r->filled, data, size);
    r->filled += size;
    if (r->owner && r == r->owner->first)
        r->owner->on_ready(r->owner);
    return true;
}

static void on_range_done(struct s3_call *call, enum err e, const struct why *why)
{
    struct s3_range *r = container_of(call, struct s3_range, call);

    if (!r->owner) {
        range_free(r);
        return;
    }
    r->ended_ms = clock_mono_ms();
    r->err = e;
    r->owner->on_ready(r->owner);
}

static void range_start(struct s3_ahead *a, struct s3_range *r)
{
    struct s3_range **last = &a->first;

    *r = (struct s3_range){ .owner = a };
    while (*last)
        last = &(*last)->next;
    *last = r;
    s3_call_prepare(&r->call, a->store, "GET", a->key, on_range_done);
    r->call.ranged = r->call.continues = true;
    r->call.object_size = a->object_size;
    r->call.offset = a->next;
    r->call.length = a->end - a->next < S3_RANGE_BYTES ? a->end - a->next : S3_RANGE_BYTES;
    r->call.on_data = on_range_data;
    a->next += r->call.length;
    s3_call_start(&r->call);
}

void s3_ahead_start(struct s3_ahead *a)
{
    for (struct s3_range *r; a->next < a->end && (r = range_new());)
        range_start(a, r);
}

size_t s3_ahead_read(struct s3_ahead *a, char *ret, size_t room)
{
    struct s3_range *r;

    while ((r = a->first) && r->ended_ms && r->taken == r->filled) {
        if (r->err != OK) { /* The failure may be long past, or caused by the number of connections. */
            int64_t first_missing = r->call.offset + (int64_t)r->filled;
            s3_ahead_stop(a);
            a->next = first_missing;
            return 0;
        }
        a->first = r->next;
        if (a->next < a->end && clock_mono_ms() - r->ended_ms < SLOW_READER_MS)
            range_start(a, r);
        else
            range_free(r);
    }
    if (!r)
        return 0;
    size_t size = r->filled - r->taken < room ? r->filled - r->taken : room;
    memcpy(ret, r->data + r->taken, size);
    r->taken += size;
    return size;
}

void s3_ahead_stop(struct s3_ahead *a)
{
    a->next = a->end;
    for (struct s3_range *r; (r = a->first);) {
        a->first = r->next;
        r->owner = NULL;
        if (r->ended_ms)
            range_free(r);
        else
            s3_call_cancel(&r->call);
    }
}
