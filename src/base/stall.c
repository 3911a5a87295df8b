/* SPDX-License-Identifier: Apache-2.0 */
/* Measures for how long each event loop is blocked, by a timer that notes how late it runs. The metric is
 * the longest stall of the current and the previous minute, so that every scraper sees a stall, and a
 * scrape changes nothing. */
#include "pantera/base/stall.h"

#include <pthread.h>
#include <stdio.h>

#include "pantera/base/clock.h"
#include "pantera/base/metrics.h"

enum { TICK_MS = 100, WINDOW_MS = 60000 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct stall_watch *watches;

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static uint64_t late_ms(const struct stall_watch *watch, uint64_t now_ms)
{
    uint64_t due_ms = watch->due_ms;

    return now_ms > due_ms ? now_ms - due_ms : 0;
}

static void on_tick(uv_timer_t *timer)
{
    struct stall_watch *watch = container_of(timer, struct stall_watch, timer);
    uint64_t now_ms = clock_mono_ms();

    if (now_ms >= watch->window_end_ms) {
        watch->window_end_ms = now_ms + WINDOW_MS;
        watch->longest_before_ms = watch->longest_ms;
        watch->longest_ms = 0;
    }
    watch->longest_ms = larger(watch->longest_ms, late_ms(watch, now_ms));
    watch->due_ms = now_ms + TICK_MS;
}

void stall_watch_start(struct stall_watch *watch, struct loop *loop)
{
    *watch = (struct stall_watch){ .loop = loop, .due_ms = clock_mono_ms() + TICK_MS };
    uv_timer_init(&loop->uv, &watch->timer);
    uv_timer_start(&watch->timer, on_tick, TICK_MS, TICK_MS);
    uv_unref((uv_handle_t *)&watch->timer);
    pthread_mutex_lock(&lock);
    watch->next = watches;
    watches = watch;
    pthread_mutex_unlock(&lock);
}

void stall_watch_stop(struct stall_watch *watch)
{
    struct stall_watch **at = &watches;

    uv_timer_stop(&watch->timer);
    pthread_mutex_lock(&lock);
    while (*at != watch)
        at = &(*at)->next;
    *at = watch->next;
    pthread_mutex_unlock(&lock);
}

void stall_metrics(struct scrape *s)
{
    pthread_mutex_lock(&lock);
    for (const struct stall_watch *watch = watches; watch; watch = watch->next) {
        uint64_t ms = late_ms(watch, clock_mono_ms()); /* a stall that still lasts */
        ms = larger(ms, larger(watch->longest_ms, watch->longest_before_ms));
        char name[64];
        if (watch->loop->index >= 0)
            (void)snprintf(name, sizeof name, "%s-%d", watch->loop->name, watch->loop->index);
        else
            (void)snprintf(name, sizeof name, "%s", watch->loop->name);
        metric_set(s, METRIC_LOOP_STALL_SECONDS, (double)ms / 1000, LABELS(name));
    }
    pthread_mutex_unlock(&lock);
}
