/* SPDX-License-Identifier: Apache-2.0 */
/* Measures how long event loops are kept from their timers. loop_start does it for its loop.
 * Threads: stall_metrics on any, the rest on the loop's thread. */
#ifndef PANTERA_STALL_H
#define PANTERA_STALL_H

#include "pantera/base/loop.h"

struct scrape;

struct stall_watch { /* private; must live until the loop has closed its handles */
    struct stall_watch *next;
    const struct loop *loop;
    uv_timer_t timer;
    _Atomic uint64_t due_ms, longest_ms, longest_before_ms;
    uint64_t window_end_ms;
};

void stall_watch_start(struct stall_watch *watch, struct loop *loop);
void stall_watch_stop(struct stall_watch *watch);
void stall_metrics(struct scrape *s);

#endif
