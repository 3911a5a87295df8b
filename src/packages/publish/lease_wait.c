/* SPDX-License-Identifier: Apache-2.0 */
/* An upload that changes nothing, such as a Maven checksum, is answered from this node's replica, so it needs
 * a lease. It cannot start over at the gate, because its body has been read. Instead it waits here, for as
 * long as a new request would, and is then compared again. */
#include <stdlib.h>

#include "pantera/base/clock.h"
#include "pantera/http/record.h"
#include "src/packages/publish/publication.h"

enum { LOOK_MS = 5 };

struct lease_wait {
    uv_timer_t timer;
    struct publication *publication;
};

static void on_closed(uv_handle_t *timer)
{
    free(container_of(timer, struct lease_wait, timer));
}

static void look(uv_timer_t *timer)
{
    struct publication *p = container_of(timer, struct lease_wait, timer)->publication;

    if (!cluster_current(p->worker->cluster) && clock_mono_ms() < p->lease_wait_ends_ms)
        return;
    uv_close((uv_handle_t *)timer, on_closed);
    record_wait(p->req, WAIT_STORE);
    compare_enter(p);
}

bool lease_wait_begin(struct publication *p)
{
    uint64_t now_ms = clock_mono_ms();

    if (!p->lease_wait_ends_ms)
        p->lease_wait_ends_ms = now_ms + p->worker->config->wait_ms;
    if (!p->req || now_ms >= p->lease_wait_ends_ms)
        return false;
    struct lease_wait *w = malloc(sizeof *w);
    check(w != NULL);
    w->publication = p;
    check(uv_timer_init(&p->worker->loop.uv, &w->timer) == 0);
    check(uv_timer_start(&w->timer, look, LOOK_MS, LOOK_MS) == 0);
    record_wait(p->req, WAIT_LEASE);
    return true;
}
