/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster thread's side of pantera/cluster/quarantine.h. A part of internal.h. */
#ifndef CLUSTER_QUARANTINE_H
#define CLUSTER_QUARANTINE_H

#include <jansson.h>
#include <pthread.h>
#include <stdint.h>

#include "pantera/cluster/quarantine.h"

enum { QUARANTINE_ENTRIES = 32, SUSPECT_BYTES = 512 };

struct quarantine_entry {
    uint64_t suspect_hash;
    int64_t since_ms, length_ms; /* by the wall clock, because entries outlast the process */
};

struct quarantine {
    pthread_mutex_t lock; /* of the entries */
    struct quarantine_entry entries[QUARANTINE_ENTRIES];
    bool has_told_crash; /* of this process */
};

void quarantine_open(struct cluster *c); /* blocks */
void quarantine_step(struct cluster *c);
bool quarantine_told(struct cluster *c, int from, const void *data, size_t size);
/* Any thread. The text is the same when a client repeats its request. */
void operation_suspect(const char *op, const json_t *args, char ret[SUSPECT_BYTES]);

#endif
