/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when a job gets its memory. Nobody can wait for ever: a job that has not started waits for the
 * running jobs of its lane, a small job that has grown waits for the large ones, and a large one waits for at
 * most PATIENCE_MS. */
#include "pantera/base/claim.h"

#include <malloc.h>
#include <pthread.h>
#include <stdint.h>
#include <time.h>

#include "pantera/base/clock.h"

#define CLAIM_LEAST MIB(8) /* enough for a parser with a small input */
#define LARGE_MOST MIB(768)
enum { POLL_MS = 20, TRIM_EVERY_MS = 250, PATIENCE_MS = 3000, SHARE_PATIENCE_MS = 30000 };
enum { BYTES_PER_TEXT_BYTE = 32 }; /* as much as a budget allows */

static struct lane {
    unsigned ceiling; /* sixteenths of the node's memory */
    unsigned running;
    uint64_t tickets, turn;
} lanes[LANES] = {
    [LANE_SMALL] = { .ceiling = MEMORY_CEILING },
    [LANE_LARGE] = { .ceiling = MEMORY_CEILING - 2 },
    [LANE_PASSWORDS] = { .ceiling = MEMORY_CEILING },
};

static unsigned moving; /* small jobs that have grown, and wait to enter LANE_LARGE */

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* of the above */
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;

static _Thread_local struct {
    enum claim_lane lane;
    size_t size;
} own;

static size_t smaller(size_t a, size_t b)
{
    return a < b ? a : b;
}

size_t claim_large_most(void)
{
    return smaller(memory_part(8), LARGE_MOST);
}

/* About what the large lane leaves free. */
static size_t small_most(void)
{
    return memory_part(2);
}

size_t claim_for_text(size_t text_bytes)
{
    return smaller(CLAIM_LEAST + text_bytes * BYTES_PER_TEXT_BYTE, claim_large_most());
}

size_t claim_estimate(size_t text_bytes)
{
    return smaller(claim_for_text(text_bytes), text_bytes < LARGE_INPUT_FROM ? small_most() : SIZE_MAX);
}

enum claim_lane claim_lane_for(size_t estimate)
{
    return estimate > small_most() ? LANE_LARGE : LANE_SMALL;
}

size_t claim_size(void)
{
    return own.lane ? own.size : SIZE_MAX;
}

static void size_raise(size_t size)
{
    if (size <= own.size)
        return;
    memory_promise(size - own.size);
    own.size = size;
}

/* The size that the claim can have now. The total counts `in_server` twice, as resident and as promised. */
static size_t size_possible(unsigned ceiling, size_t in_server)
{
    size_t twice = smaller(in_server, own.size), others = memory_total() - own.size;
    size_t most = memory_part(ceiling) + twice;

    return most > others ? most - others : 0;
}

/* --- the caller holds the lock --- */

/* malloc keeps freed memory, which the kernel still counts. */
static void heap_trim(void)
{
    static uint64_t next_ms;

    if (clock_mono_ms() < next_ms)
        return;
    next_ms = clock_mono_ms() + TRIM_EVERY_MS;
    pthread_mutex_unlock(&lock);
    malloc_trim(0);
    pthread_mutex_lock(&lock);
}

static bool fits(unsigned ceiling, size_t size, size_t in_server)
{
    if (size <= size_possible(ceiling, in_server))
        return true;
    heap_trim();
    return size <= size_possible(ceiling, in_server);
}

/* Memory is also freed outside of jobs, which nobody announces. */
static void change_await(void)
{
    struct timespec until;

    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_nsec += POLL_MS * 1000000L;
    until.tv_sec += until.tv_nsec / 1000000000;
    until.tv_nsec %= 1000000000;
    pthread_cond_clockwait(&changed, &lock, CLOCK_MONOTONIC, &until);
}

static void lane_leave(void)
{
    lanes[own.lane].running--;
    pthread_cond_broadcast(&changed);
}

static void lane_enter(enum claim_lane which, size_t size, size_t in_server)
{
    struct lane *lane = &lanes[which];
    const uint64_t ticket = lane->tickets++;

    while (lane->turn != ticket || (!fits(lane->ceiling, size, in_server) && lane->running))
        change_await();
    if (which != LANE_PASSWORDS) /* A parser can start with less, because it asks before it grows. */
        size = smaller(size, size_possible(lane->ceiling, in_server));
    size_raise(size > CLAIM_LEAST ? size : CLAIM_LEAST);
    if (own.lane)
        lane_leave();
    own.lane = which;
    lane->running++;
    lane->turn++;
    pthread_cond_broadcast(&changed);
}

static bool grow_now(size_t needed, size_t in_server)
{
    size_t possible = size_possible(MEMORY_CEILING, in_server);

    if (needed <= possible)
        size_raise(smaller(needed + CLAIM_LEAST, possible));
    return needed <= own.size;
}

static bool others_run(void)
{
    return lanes[LANE_LARGE].running + lanes[LANE_SMALL].running + lanes[LANE_PASSWORDS].running > 1 + moving;
}

/* Other running jobs end soon. Data that waits in the server may be waiting for this very lane. */
static bool grow_patiently(size_t needed, size_t in_server)
{
    const uint64_t until_ms = clock_mono_ms() + PATIENCE_MS;

    while (!fits(MEMORY_CEILING, needed, in_server) && others_run() && clock_mono_ms() < until_ms)
        change_await();
    return grow_now(needed, in_server);
}

/* --- entrances --- */

void claim_await_share(enum memory_share share)
{
    if (!memory_share_is_full(share))
        return;
    const uint64_t until_ms = clock_mono_ms() + SHARE_PATIENCE_MS;
    pthread_mutex_lock(&lock);
    while (memory_share_is_full(share) && clock_mono_ms() < until_ms)
        change_await();
    pthread_mutex_unlock(&lock);
}

void claim_begin(enum claim_lane lane, size_t estimate)
{
    check(!own.lane);
    if (lane == LANE_LOOP) {
        own.lane = lane;
        size_raise(estimate);
        return;
    }
    pthread_mutex_lock(&lock);
    lane_enter(lane, estimate, 0);
    pthread_mutex_unlock(&lock);
}

bool claim_cover(size_t needed, size_t in_server)
{
    if (needed <= claim_size())
        return true;
    if (own.lane == LANE_LOOP)
        return grow_now(needed, in_server);
    pthread_mutex_lock(&lock);
    if (own.lane == LANE_SMALL && (claim_lane_for(needed) == LANE_LARGE || !grow_now(needed, in_server))) {
        moving++;
        lane_enter(LANE_LARGE, claim_large_most(), in_server);
        moving--;
    }
    bool covered = needed <= own.size || grow_patiently(needed, in_server);
    pthread_mutex_unlock(&lock);
    return covered;
}

size_t claim_pass_on(void)
{
    size_t size = own.size;

    own.size = 0;
    return size;
}

void claim_end(void)
{
    if (own.lane == LANE_NONE)
        return;
    if (own.lane == LANE_LARGE)
        malloc_trim(0);
    memory_withdraw(own.size);
    if (own.lane != LANE_LOOP) {
        pthread_mutex_lock(&lock);
        lane_leave();
        pthread_mutex_unlock(&lock);
    }
    own.lane = LANE_NONE;
    own.size = 0;
}

void claim_requeue(void)
{
    if (own.lane == LANE_NONE)
        return;
    claim_end();
    claim_begin(LANE_LARGE, claim_large_most());
}

/* --- loads --- */

/* A second buffer exists while a document's tail is merged, and when the caller copies the text. */
static size_t load_bytes(size_t file_bytes)
{
    return 2 * file_bytes;
}

static void load_begin(size_t bytes)
{
    memory_charge(MEMORY_LOADS, bytes);
    memory_promise(bytes);
}

bool claim_try_load(size_t file_bytes)
{
    size_t bytes = load_bytes(file_bytes);

    if (memory_is_short(memory_reserved(MEMORY_LOADS) + bytes) || !memory_has_room(bytes))
        return false;
    load_begin(bytes);
    return true;
}

enum err claim_await_load(size_t file_bytes, struct why *why)
{
    const uint64_t until_ms = clock_mono_ms() + PATIENCE_MS;

    if (claim_try_load(file_bytes))
        return OK;
    pthread_mutex_lock(&lock);
    while (memory_reserved(MEMORY_LOADS) && clock_mono_ms() < until_ms)
        change_await();
    lane_enter(LANE_LARGE, claim_large_most(), 0);
    bool has_room = grow_patiently(load_bytes(file_bytes), 0);
    pthread_mutex_unlock(&lock);
    if (has_room)
        load_begin(load_bytes(file_bytes));
    claim_end();
    return has_room ? OK : memory_refuse(why);
}

void claim_end_load(size_t file_bytes)
{
    memory_withdraw(load_bytes(file_bytes));
    memory_release(MEMORY_LOADS, load_bytes(file_bytes));
}
