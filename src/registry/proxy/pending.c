/* SPDX-License-Identifier: Apache-2.0 */
/* The files that clients have already got, but whose rows are not stored yet. The list limits how far
 * clients can run ahead of the store, and lets readers of rows wait for them. Shared by the process. */
#include <pthread.h>

#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "src/registry/proxy/flying.h"

#define PENDING_BYTES_MAX MIB(64)
enum {
    PENDING_MAX = 128,         /* each has a descriptor or a connection to the store */
    WORTH_WAITING_US = 1000000 /* a store that needs longer is failing, and must not stall the API */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct pending *first;
static unsigned count;
static int64_t bytes;

bool pending_add(struct pending *p, int64_t size_bytes, bool if_room)
{
    pthread_mutex_lock(&lock);
    bool added = !if_room || (count < PENDING_MAX && bytes + size_bytes <= (int64_t)PENDING_BYTES_MAX);
    if (added) {
        *p = (struct pending){
            .next = first, .at = &first, .size_bytes = size_bytes, .since_us = clock_mono_us()
        };
        if (first)
            first->at = &p->next;
        first = p;
        count++;
        bytes += size_bytes;
    }
    pthread_mutex_unlock(&lock);
    return added;
}

void pending_remove(struct pending *p)
{
    pthread_mutex_lock(&lock);
    if (p->at) {
        *p->at = p->next;
        if (p->next)
            p->next->at = p->at;
        p->at = NULL;
        count--;
        bytes -= p->size_bytes;
    }
    pthread_mutex_unlock(&lock);
}

bool registry_copies_pending(uint64_t before_us)
{
    pthread_mutex_lock(&lock);
    const struct pending *p = first; /* the newest */
    while (p && p->since_us > before_us)
        p = p->next;
    bool pending = p && clock_mono_us() - p->since_us < WORTH_WAITING_US;
    pthread_mutex_unlock(&lock);
    return pending;
}
