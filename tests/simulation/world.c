/* SPDX-License-Identifier: Apache-2.0 */
/* The events of the simulated world, ordered by time, and its random numbers. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/simulation/sim.h"

struct world world;

struct event {
    uint64_t at_us, number; /* events of the same time run in the order in which they were made */
    struct machine *on;
    unsigned life;
    bool turn;
    void (*run)(void *arg);
    void *arg;
};

static struct {
    struct event *heap; /* a binary heap, the next event first */
    size_t count, room;
    uint64_t made;
} events;

/* xorshift128+ */
uint64_t chance(uint64_t bound)
{
    uint64_t x = world.random[0], y = world.random[1];
    world.random[0] = y;
    x ^= x << 23;
    world.random[1] = x ^ y ^ (x >> 17) ^ (y >> 26);
    return (world.random[1] + y) % bound;
}

uint64_t between(uint64_t least, uint64_t most)
{
    return least + chance(most - least + 1);
}

static bool before(const struct event *a, const struct event *b)
{
    return a->at_us != b->at_us ? a->at_us < b->at_us : a->number < b->number;
}

static void add(struct event e)
{
    if (events.count == events.room) {
        events.room = events.room ? 2 * events.room : 1024;
        events.heap = realloc(events.heap, events.room * sizeof *events.heap);
        check(events.heap != NULL);
    }
    size_t i = events.count++;
    for (; i && before(&e, &events.heap[(i - 1) / 2]); i = (i - 1) / 2)
        events.heap[i] = events.heap[(i - 1) / 2];
    events.heap[i] = e;
}

static struct event take(void)
{
    struct event first = events.heap[0], last = events.heap[--events.count];
    size_t i = 0;
    for (size_t child; (child = 2 * i + 1) < events.count; i = child) {
        if (child + 1 < events.count && before(&events.heap[child + 1], &events.heap[child]))
            child++;
        if (!before(&events.heap[child], &last))
            break;
        events.heap[i] = events.heap[child];
    }
    events.heap[i] = last;
    return first;
}

static void plan(uint64_t delay_us, struct machine *on, void (*run)(void *), void *arg, bool turn)
{
    add((struct event){ .at_us = world.now_us + delay_us,
                        .number = events.made++,
                        .on = on,
                        .life = on ? on->life : 0,
                        .turn = turn,
                        .run = run,
                        .arg = arg });
}

void at(uint64_t delay_us, struct machine *on, void (*run)(void *arg), void *arg)
{
    plan(delay_us, on, run, arg, true);
}

void at_thread(uint64_t delay_us, struct machine *on, void (*run)(void *arg), void *arg)
{
    plan(delay_us, on, run, arg, false);
}

static void step(void)
{
    struct event e = take();
    world.now_us = e.at_us;
    world.events++;
    if (!e.on) {
        struct machine *outer = world.at; /* a process may be waiting (run_while) */
        world.at = NULL;
        e.run(e.arg);
        world.at = outer;
    } else if (e.life != e.on->life) {
        return; /* that process has ended */
    } else if (e.on->paused_until_us > world.now_us) {
        e.at_us = e.on->paused_until_us;
        add(e);
    } else {
        in_process(e.on, e.run, e.arg, e.turn);
    }
}

void run_until(uint64_t now_us)
{
    while (!*world.violation && events.count && events.heap[0].at_us <= now_us)
        step();
    world.now_us = now_us;
}

void run_while(const volatile bool *wait)
{
    struct machine *m = world.at;
    unsigned life = m->life;
    while (*wait && !*world.violation) {
        step();
        if (m->life != life)
            longjmp(*world.end, 1); /* this process has ended while it waited */
    }
}

void violated(const char *fmt, ...)
{
    va_list args;
    if (*world.violation)
        return;
    va_start(args, fmt);
    vsnprintf(world.violation, sizeof world.violation, fmt, args);
    va_end(args);
    trace("VIOLATION: %s", world.violation);
}

void trace(const char *fmt, ...)
{
    va_list args;
    if (!world.trace)
        return;
    printf("%9.4f ", (double)world.now_us / SECOND);
    if (world.at)
        printf("node %d ", world.at->id);
    else
        printf("       ");
    va_start(args, fmt);
    vprintf(fmt, args);
    va_end(args);
    putchar('\n');
}
