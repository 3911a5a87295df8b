/* SPDX-License-Identifier: Apache-2.0 */
/* The one account of a node's memory (docs/adr/0022).
 * What:     the total is what the kernel reports for the server, plus what is promised to running jobs. So it
 *           includes memory that nobody has thought of. A share limits one kind of data that waits in memory,
 *           so that it cannot crowd out the jobs that it waits for.
 * Not here: the node's limit (resources.h); how a job gets its promise (claim.h); the limits of a single
 *           input (budget.h).
 * Threads:  any. Nothing here waits. */
#ifndef PANTERA_MEMORY_H
#define PANTERA_MEMORY_H

#include <stddef.h>
#include <stdint.h>

#include "pantera/base/arena.h"
#include "pantera/base/err.h"

struct scrape;

/* Call it once in each process that counts its memory, while it can still open files. */
void memory_open(void);
/* The private memory of this process; 0 without memory_open. Safe in a signal handler. */
size_t memory_resident(void);
/* So many sixteenths of the node's memory. */
size_t memory_part(unsigned sixteenths);

/* The total stays below this part of the node's memory. The rest is for the kernel's socket buffers, the
 * program's code, and the one job of each lane that runs anyway (claim.h). */
enum { MEMORY_CEILING = 13 };
size_t memory_total(void);
bool memory_has_room(size_t bytes); /* below the ceiling */
/* True if, with `more` bytes, the server would leave less than the largest job may need: half of the node. */
bool memory_is_short(size_t more);
void memory_promise(size_t bytes);
void memory_withdraw(size_t bytes);
/* Counts a request that fails for lack of memory, and returns UNAVAILABLE. */
enum err memory_refuse(struct why *why);

enum memory_share {
    MEMORY_NONE,
    MEMORY_BODIES,        /* a client that pauses keeps this memory, so nothing may wait for it */
    MEMORY_BUFFERS,       /* the same; uploads without it go on with small buffers */
    MEMORY_PARTS_FILLING, /* the same; parts without it go to the disk */
    MEMORY_PARTS_SENDING,
    MEMORY_UPLOADS, /* what was read from uploads and is not stored yet */
    MEMORY_AUDITS,  /* parsed audit requests that wait for upstreams */
    MEMORY_SENDERS, /* the small buffers of uploads, which count before they are filled */
    MEMORY_LOADS,   /* files that are being read from the storage */
    MEMORY_SHARES
};
/* False: the share or the node has no room. An unused share grants more than its limit, so that everyone gets
 * a turn. One part can always be sent, because it has no way to do with less. */
MUST_USE bool memory_reserve(enum memory_share share, size_t bytes);
void memory_release(enum memory_share share, size_t bytes);
uint64_t memory_reserved(enum memory_share share);
/* Counts memory that is in use already. */
void memory_charge(enum memory_share share, size_t bytes);
/* The same, until the arena is released. */
void memory_keep(enum memory_share share, struct arena *a, size_t bytes);
/* True: the share is at its limit, or it is in use while the node is short of memory. */
bool memory_share_is_full(enum memory_share share);

/* Admit a request, unless the buffers of the unfinished ones could fill the node. An upload counts in
 * MEMORY_SENDERS until the arena is released. `unfinished` is the number of requests of one worker. */
MUST_USE enum err memory_admit_upload(struct arena *a, struct why *why);
MUST_USE enum err memory_admit_request(unsigned unfinished, struct why *why);

/* The part of a request's body that is kept in memory. It begins zeroed. */
struct body_memory {
    size_t reserved;
};
/* Call it before the part grows to `bytes`. Only a body that is alone can exceed MEMORY_BODIES. */
MUST_USE enum err body_memory_grow(struct body_memory *m, size_t bytes, struct why *why);
void body_memory_release(struct body_memory *m);

void memory_metrics(struct scrape *s);

#endif
