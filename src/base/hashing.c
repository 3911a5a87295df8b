/* SPDX-License-Identifier: Apache-2.0 */
/* Runs one digester for each kind of digest (pantera/base/hashing.h). */
#include "pantera/base/hashing.h"

#include "pantera/base/limits.h"

#define SPLIT_FROM KIB(128) /* A smaller piece is hashed before another thread has woken up. */

_Static_assert(DIGEST_SHA256 == 1 && DIGEST_GIT_BLOB == 1 << (HASHING_LANES_MAX - 1),
               "SHA-256 must have the first lane, and every kind must have one");

void hashing_init(struct hashing *h, unsigned kinds, int64_t size)
{
    *h = (struct hashing){ .lane_count = 0 };
    for (unsigned kind = DIGEST_SHA256; kind <= DIGEST_GIT_BLOB; kind <<= 1)
        if ((kinds | DIGEST_SHA256) & kind)
            h->lanes[h->lane_count++] =
                (struct hashing_lane){ .hashing = h, .digester = digester_new_sized(kind, size) };
}

void hashing_release(struct hashing *h)
{
    while (h->lane_count)
        digester_free(h->lanes[--h->lane_count].digester);
}

void hashing_update(struct hashing *h, const void *data, size_t size)
{
    for (unsigned i = 0; i < h->lane_count; i++)
        digester_update(h->lanes[i].digester, data, size);
}

static void one_lane_run(struct work *work)
{
    const struct hashing_lane *lane = container_of(work, struct hashing_lane, work);

    digester_update(lane->digester, lane->hashing->data, lane->hashing->size);
}

static void all_lanes_run(struct work *work)
{
    struct hashing *h = container_of(work, struct hashing_lane, work)->hashing;

    hashing_update(h, h->data, h->size);
}

static void on_job_done(struct work *work)
{
    struct hashing *h = container_of(work, struct hashing_lane, work)->hashing;

    if (--h->running == 0)
        h->done(h);
}

void hashing_submit(struct hashing *h, struct loop *loop, const void *data, size_t size,
                    void (*done)(struct hashing *h))
{
    bool splits = size >= SPLIT_FROM;

    check(h->running == 0);
    h->data = data;
    h->size = size;
    h->done = done;
    h->running = splits ? h->lane_count : 1;
    for (unsigned i = 0; i < h->running; i++)
        work_submit(&h->lanes[i].work, loop, splits ? one_lane_run : all_lanes_run, on_job_done);
}

void hashing_sha256_so_far(const struct hashing *h, unsigned char ret[32])
{
    digester_sha256_so_far(h->lanes[0].digester, ret);
}

/* Each digester fills only its own member of `ret`. */
void hashing_final(struct hashing *h, struct digest_values *ret)
{
    unsigned kinds = 0;

    for (unsigned i = 0; i < h->lane_count; i++) {
        digester_final(h->lanes[i].digester, ret);
        kinds |= ret->kinds;
    }
    ret->kinds = kinds;
}
