/* SPDX-License-Identifier: Apache-2.0 */
/* The queues of the pool (docs/adr/0022). Each has threads of its own, so work that piles up or hangs delays
 * only its own kind. loop.h has `struct work`, and work_submit for WORK_SHORT.
 * Threads: any. */
#ifndef PANTERA_WORK_H
#define PANTERA_WORK_H

#include "pantera/base/loop.h"

struct scrape;

enum work_queue {
    WORK_SHORT,
    WORK_PASSWORDS,
    WORK_UPLOADS, /* reads packages and reports, and waits while earlier results fill MEMORY_UPLOADS */
    WORK_LARGE_UPLOADS,
    WORK_REWRITES, /* changes hosted indexes, and does other work for which such results wait */
    WORK_LARGE_REWRITES,
    WORK_INDEXES, /* reads and composes indexes, and other documents that a client asks for */
    WORK_LARGE_INDEXES,
    WORK_AUDITS, /* reads audit requests, and waits in the same way for MEMORY_AUDITS */
    WORK_LOADS,  /* lets large files into memory, one after the other */
    WORK_SEARCHES,
    WORK_UPKEEP, /* long work of the node itself, such as inspecting the replica */
    WORK_WRITER, /* all writes to the replica (cluster/writer.c) */
    WORK_DIRECTORY,
    WORK_MAIL,
    WORK_LIBS3, /* each thread makes one request to a bucket */
    WORK_NAMES, /* has no `home` and no `done`, and the end of the process does not wait for it */
    WORK_QUEUES
};

typedef void work_fn(struct work *work);

void work_submit_to(enum work_queue queue, struct work *work, struct loop *home, work_fn *run, work_fn *done);
/* False: the queue is full or closed, or has no thread. Then nothing is called. */
MUST_USE bool work_try_submit(enum work_queue queue, struct work *work, struct loop *home, work_fn *run,
                              work_fn *done);
bool work_queue_full(enum work_queue queue);
void work_queue_close(enum work_queue queue); /* for work_try_submit, when the process ends */

/* The input of a parser, in bytes. */
struct work_input {
    size_t parsed;   /* is in memory as a whole */
    size_t streamed; /* is read piece by piece */
};
/* Work that reads documents waits for its memory, and runs with a claim (claim.h). With a large input, it
 * goes to the queue's LARGE twin if there is one. */
void work_submit_parser(enum work_queue queue, struct work_input input, struct work *work, struct loop *home,
                        work_fn *run, work_fn *done);

void work_metrics(struct scrape *s);

#endif
