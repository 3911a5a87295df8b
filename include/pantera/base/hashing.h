/* SPDX-License-Identifier: Apache-2.0 */
/* Computes the digests of a long stream on the pool. Each digest gets its own job, so a file with three
 * digests takes as long as the slowest of them, if the node has the cores.
 * Threads:   hashing_submit is for a loop, and the rest for any thread while no job runs.
 * Ownership: embed it in your own struct. */
#ifndef PANTERA_HASHING_H
#define PANTERA_HASHING_H

#include "pantera/base/digest.h"
#include "pantera/base/loop.h"

enum { HASHING_LANES_MAX = 7 }; /* one for each digest_kind */

struct hashing;
struct hashing_lane {
    struct work work;
    struct hashing *hashing;
    struct digester *digester;
};
struct hashing { /* private */
    struct hashing_lane lanes[HASHING_LANES_MAX];
    unsigned lane_count, running;
    const void *data;
    size_t size;
    void (*done)(struct hashing *h);
};

/* The arguments are those of digester_new_sized. SHA-256 is always computed. */
void hashing_init(struct hashing *h, unsigned kinds, int64_t size);
void hashing_release(struct hashing *h);

/* Borrows the bytes until `done` is called, which is never inside this call. One piece at a time. */
void hashing_submit(struct hashing *h, struct loop *loop, const void *data, size_t size,
                    void (*done)(struct hashing *h));
/* The same on the calling thread, for a job that is on the pool anyway. */
void hashing_update(struct hashing *h, const void *data, size_t size);

void hashing_sha256_so_far(const struct hashing *h, unsigned char ret[32]);
void hashing_final(struct hashing *h, struct digest_values *ret); /* call it only once */

#endif
