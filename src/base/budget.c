/* SPDX-License-Identifier: Apache-2.0 */
/* Counts the memory and processor time that the current thread spends on untrusted input. Nothing is
 * interrupted, because a parser that is cut off would leak its memory. Parsers poll budget_spent instead. */
#include "pantera/base/budget.h"

#include <stdint.h>
#include <time.h>

#include "pantera/base/claim.h"
#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/base/memory.h"
#include "pantera/base/sanitizers.h"

#define MEMORY_BASE MIB(64)
#define LOOP_CLAIM KIB(256) /* a usual body needs less, and is never refused */
enum { MEMORY_PER_BYTE = 32, TIME_BASE_US = 500000, TIME_PER_FILE_US = 30000000, BYTES_PER_US = 2 };

enum { SLOWDOWN = SANITIZED ? 10 : 1 };

static _Thread_local struct budget {
    unsigned depth; /* calls of budget_begin that have not ended; 0: there is no budget */
    enum { NOT_SPENT, MEMORY_SPENT, TIME_SPENT, NODE_IS_FULL } spent;
    size_t memory_allowed;
    int64_t memory_used; /* negative if the work has freed older memory */
    size_t largest_buffer;
    bool has_own_claim, may_overdraw, is_overdrawn;
    uint64_t cpu_start_us, cpu_allowed_us;
    uint64_t look_at_us; /* by clock_mono_us: the processor time cannot be over earlier */
} budget;

static uint64_t cpu_now_us(void)
{
    struct timespec t;

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

void budget_add_unpacked(size_t bytes)
{
    uint64_t us = bytes / BYTES_PER_US;

    budget.cpu_allowed_us += SLOWDOWN * (us < TIME_PER_FILE_US ? us : TIME_PER_FILE_US);
}

void budget_add_input(size_t bytes)
{
    size_t room = claim_large_most() - budget.memory_allowed;

    budget.memory_allowed += bytes < room / MEMORY_PER_BYTE ? bytes * MEMORY_PER_BYTE : room;
    budget_add_unpacked(bytes);
}

void budget_begin(size_t input_bytes)
{
    if (budget.depth++)
        return;
    budget = (struct budget){ .depth = 1,
                              .memory_allowed =
                                  MEMORY_BASE < claim_large_most() ? MEMORY_BASE : claim_large_most(),
                              .cpu_start_us = cpu_now_us(),
                              .cpu_allowed_us = TIME_BASE_US,
                              .look_at_us = clock_mono_us() + TIME_BASE_US };
    budget_add_input(input_bytes);
}

static void begin_with_claim(size_t input_bytes, enum claim_lane lane, size_t estimate)
{
    check(!budget.depth);
    claim_begin(lane, estimate);
    budget_begin(input_bytes);
    budget.has_own_claim = true;
}

void budget_begin_on_loop(size_t input_bytes)
{
    begin_with_claim(input_bytes, LANE_LOOP, LOOP_CLAIM);
}

void budget_begin_waiting(size_t input_bytes)
{
    size_t estimate = claim_estimate(input_bytes);

    begin_with_claim(input_bytes, claim_lane_for(estimate), estimate);
}

void budget_begin_for_json(size_t input_bytes)
{
    budget_begin(input_bytes);
    if (budget.depth == 1)
        budget.may_overdraw = true;
}

static bool node_is_full(void)
{
    size_t needed = budget_memory_used() + budget.largest_buffer;

    if (!budget.is_overdrawn)
        budget.is_overdrawn = !claim_cover(needed, needed);
    return budget.is_overdrawn && !budget.may_overdraw;
}

/* Reading the processor time is a system call, so this does it only when that much real time has passed. */
static bool time_is_over(void)
{
    uint64_t now_us = clock_mono_us();

    if (now_us < budget.look_at_us)
        return false;
    uint64_t used_us = cpu_now_us() - budget.cpu_start_us;
    if (used_us >= budget.cpu_allowed_us)
        return true;
    budget.look_at_us = now_us + (budget.cpu_allowed_us - used_us);
    return false;
}

bool budget_spent(void)
{
    if (!budget.depth)
        return false;
    if (!budget.spent && budget.memory_used > (int64_t)budget.memory_allowed)
        budget.spent = MEMORY_SPENT;
    if (!budget.spent && node_is_full())
        budget.spent = NODE_IS_FULL;
    if (!budget.spent && time_is_over())
        budget.spent = TIME_SPENT;
    return budget.spent != NOT_SPENT;
}

bool budget_half_spent(void)
{
    return budget.depth && (budget.memory_used > (int64_t)budget.memory_allowed / 2 ||
                            cpu_now_us() - budget.cpu_start_us > budget.cpu_allowed_us / 2);
}

static enum err refuse(const char *what, struct why *why)
{
    if (budget.spent == NODE_IS_FULL)
        return memory_refuse(why);
    if (budget.spent == MEMORY_SPENT)
        return fail(why, ERR_TOO_BIG,
                    "%s needs too much memory to read; the limit for an input of this size is %zu MiB", what,
                    budget.memory_allowed >> 20);
    return fail(why, ERR_TOO_BIG,
                "%s takes too much CPU time to read; the limit for an input of this size is %.1f s", what,
                (double)budget.cpu_allowed_us / 1e6);
}

enum err budget_check(const char *what, struct why *why)
{
    return budget_spent() ? refuse(what, why) : OK;
}

enum err budget_end(enum err e, const char *what, struct why *why)
{
    check(budget.depth > 0);
    if (--budget.depth == 0 && budget.has_own_claim)
        claim_end();
    return budget.spent ? refuse(what, why) : e;
}

unsigned budget_time_ms(void)
{
    return budget.depth ? (unsigned)(budget.cpu_allowed_us / 1000) : 0;
}

size_t budget_memory_used(void)
{
    return budget.memory_used > 0 ? (size_t)budget.memory_used : 0;
}

void budget_note_buffer(size_t bytes)
{
    if (bytes > budget.largest_buffer)
        budget.largest_buffer = bytes;
}

void budget_take(size_t bytes)
{
    budget.memory_used += (int64_t)bytes;
}

void budget_return(size_t bytes)
{
    budget.memory_used -= (int64_t)bytes;
}

bool budget_out_of_memory(void)
{
    if (budget.depth)
        budget.spent = MEMORY_SPENT;
    return budget.depth > 0;
}
