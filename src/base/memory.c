/* SPDX-License-Identifier: Apache-2.0 */
/* Adds up a node's memory, and counts the shares of data that waits in it. */
#include "pantera/base/memory.h"

#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/base/metrics.h"
#include "pantera/base/resources.h"
#include "pantera/base/sanitizers.h"

/* Smaller data belongs to no share. Like the buffer of its connection, it is only part of the total. */
#define KEPT_FREE KIB(64)
#define SENDER_BYTES KIB(256)
enum { FEW_REQUESTS = 64, READING_VALID_MS = 10 };

static const struct {
    const char *name;
    unsigned sixteenths;
} shares[MEMORY_SHARES] = {
    [MEMORY_BODIES] = { "bodies", 2 },
    [MEMORY_BUFFERS] = { "buffers", 1 },
    [MEMORY_PARTS_FILLING] = { "parts_filling", 1 },
    [MEMORY_PARTS_SENDING] = { "parts_sending", 1 },
    [MEMORY_UPLOADS] = { "uploads", 1 },
    [MEMORY_AUDITS] = { "audits", 1 },
    [MEMORY_SENDERS] = { "senders", 1 },
    [MEMORY_LOADS] = { "loads", 1 },
};

static int statm = -1;
static size_t page_bytes;
static _Atomic uint64_t promised, refusals, reserved[MEMORY_SHARES];

/* --- the total --- */

void memory_open(void)
{
    if (SANITIZED) /* most of the memory is the sanitizer's own */
        return;
    page_bytes = (size_t)sysconf(_SC_PAGESIZE);
    statm = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
}

size_t memory_resident(void)
{
    char line[128], *at = line;
    ssize_t length = statm < 0 ? -1 : pread(statm, line, sizeof line - 1, 0);
    size_t pages[3]; /* all, the resident ones, and the resident ones that belong to files */

    if (length <= 0)
        return 0;
    line[length] = 0;
    for (size_t i = 0; i < sizeof pages / sizeof *pages; i++)
        pages[i] = strtoul(at, &at, 10);
    return (pages[1] - pages[2]) * page_bytes;
}

size_t memory_part(unsigned sixteenths)
{
    return resources_get().memory_bytes / 16 * sixteenths;
}

/* Every job asks, and a reading is a slow system call. Far below the ceiling, a recent one will do. */
static size_t resident_lately(void)
{
    static _Atomic size_t last;
    static _Atomic uint64_t valid_until_ms;
    const uint64_t now_ms = clock_mono_ms();

    if (now_ms < valid_until_ms && last + promised < memory_part(4))
        return last;
    const size_t resident = memory_resident();
    last = resident;
    valid_until_ms = now_ms + READING_VALID_MS;
    return resident;
}

size_t memory_total(void)
{
    return resident_lately() + promised;
}

bool memory_has_room(size_t bytes)
{
    return memory_total() + bytes <= memory_part(MEMORY_CEILING);
}

bool memory_is_short(size_t more)
{
    return memory_resident() + more > memory_part(MEMORY_CEILING - 8);
}

void memory_promise(size_t bytes)
{
    promised += bytes;
}

void memory_withdraw(size_t bytes)
{
    promised -= bytes;
}

enum err memory_refuse(struct why *why)
{
    refusals++;
    return fail(why, ERR_UNAVAILABLE,
                "this node does not have enough free memory for the request; try again, or give the node "
                "more than %zu MiB",
                memory_part(16) >> 20);
}

/* --- shares --- */

/* `own` is what the caller has of the share already. */
static bool share_add(enum memory_share share, size_t own, size_t bytes)
{
    uint64_t most = memory_part(shares[share].sixteenths), before = reserved[share];

    do {
        if (before > own && before + bytes > most)
            return false;
    } while (!atomic_compare_exchange_weak(&reserved[share], &before, before + bytes));
    return true;
}

bool memory_reserve(enum memory_share share, size_t bytes)
{
    bool is_last_resort = share == MEMORY_PARTS_SENDING && !reserved[share];

    return (is_last_resort || memory_has_room(bytes)) && share_add(share, 0, bytes);
}

void memory_release(enum memory_share share, size_t bytes)
{
    reserved[share] -= bytes;
}

uint64_t memory_reserved(enum memory_share share)
{
    return reserved[share];
}

void memory_charge(enum memory_share share, size_t bytes)
{
    reserved[share] += bytes;
}

struct kept {
    enum memory_share share;
    size_t bytes;
};

static void kept_release(void *arg)
{
    const struct kept *kept = arg;

    memory_release(kept->share, kept->bytes);
}

void memory_keep(enum memory_share share, struct arena *a, size_t bytes)
{
    if (bytes < KEPT_FREE)
        return;
    memory_charge(share, bytes);
    arena_on_release(a, kept_release, arena_memdup(a, &(struct kept){ share, bytes }, sizeof(struct kept)));
}

bool memory_share_is_full(enum memory_share share)
{
    return reserved[share] > memory_part(shares[share].sixteenths) || (reserved[share] && memory_is_short(0));
}

/* --- requests; they may pass the ceiling, so that jobs are the first to wait --- */

/* Senders that have filled their buffers count twice, which leaves room for other requests. */
enum err memory_admit_upload(struct arena *a, struct why *why)
{
    uint64_t senders = reserved[MEMORY_SENDERS];

    if (senders > memory_part(shares[MEMORY_SENDERS].sixteenths) &&
        memory_total() + senders > memory_part(MEMORY_CEILING + 1))
        return memory_refuse(why);
    memory_keep(MEMORY_SENDERS, a, SENDER_BYTES);
    return OK;
}

enum err memory_admit_request(unsigned unfinished, struct why *why)
{
    return unfinished > FEW_REQUESTS && memory_total() > memory_part(MEMORY_CEILING + 1) ? memory_refuse(why)
                                                                                         : OK;
}

/* --- bodies --- */

enum err body_memory_grow(struct body_memory *m, size_t bytes, struct why *why)
{
    if (bytes <= KEPT_FREE || bytes <= m->reserved)
        return OK;
    size_t more = bytes - m->reserved;
    if (!memory_has_room(more) || !share_add(MEMORY_BODIES, m->reserved, more))
        return memory_refuse(why);
    m->reserved = bytes;
    return OK;
}

void body_memory_release(struct body_memory *m)
{
    if (m->reserved)
        memory_release(MEMORY_BODIES, m->reserved);
    m->reserved = 0;
}

void memory_metrics(struct scrape *s)
{
    metric_set(s, METRIC_MEMORY_USED_BYTES, (double)memory_total(), NULL);
    metric_set(s, METRIC_MEMORY_REFUSALS_TOTAL, (double)refusals, NULL);
    metric_set(s, METRIC_MEMORY_RESERVED_BYTES, (double)promised, LABELS("jobs"));
    for (unsigned i = MEMORY_NONE + 1; i < MEMORY_SHARES; i++)
        metric_set(s, METRIC_MEMORY_RESERVED_BYTES, (double)reserved[i], LABELS(shares[i].name));
}
