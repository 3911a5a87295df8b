/* SPDX-License-Identifier: Apache-2.0 */
/* Holds requests back while this node cannot prove that it is current, for up to
 * meta.cluster.wait_ms, instead of responding 503 at once. That is long enough for an election or a
 * stalled process; a node that is cut off responds 503 after the wait (ADR 0007). A read that loses the
 * lease later, before its reply has begun, comes back here and starts over (src/reply/reply.c).
 *
 * A proxy sends a file before its row is stored. Requests that read or delete such rows wait here for the
 * files that were sent before they came, so a client finds what it has just downloaded.
 *
 * Each worker has its own list, oldest request first, and checks it every few milliseconds unless
 * it is empty. An entry is in its request's memory and leaves the list when the request ends. */
#include "api/internal.h"
#include "pantera/base/memory.h"
#include "pantera/http/record.h"
#include "pantera/http/restart.h"
#include "pantera/registry/download_recorder.h"
#include "pantera/base/clock.h"
#include "pantera/registry.h"
#include "pantera/registry/owner.h"

enum { LOOK_MS = 5 };

struct gate_waiter {
    struct gate_waiter *next, **at;
    struct http_request *req;
    uint64_t until_ms;
    uint64_t copies_us; /* it waits for the copies that were pending at this time; 0: for none */
};

static void leave(void *arg)
{
    struct gate_waiter *w = arg;
    struct gate *gate = &worker_of(w->req)->gate;

    if (!w->at)
        return;
    *w->at = w->next;
    if (w->next)
        w->next->at = w->at;
    else
        gate->tail = w->at;
    w->at = NULL;
    if (!gate->first)
        uv_timer_stop(&gate->timer);
}

/* Before the first administrator exists, a new cluster would answer the right password with 401. */
static bool is_current(struct worker *w)
{
    if (!cluster_current(w->cluster) || owner_standing(w) == STANDING_UNKNOWN)
        return false;
    w->gate.founded = w->gate.founded || auth_bootstrapped(w->reader);
    return w->gate.founded;
}

/* Requests wait for these writes, but are served without them when the time is over. */
static bool writes_pending(uint64_t copies_us)
{
    return download_recorder_is_announcing() || (copies_us && registry_copies_pending(copies_us));
}

/* Also lets requests in whose time is over: the lease check of their handler then sends the 503, in the
 * form of their protocol, even if the lease has come back by then. */
static void look(uv_timer_t *timer)
{
    struct worker *worker = timer->data;
    struct gate *gate = &worker->gate;
    bool current = is_current(worker);
    uint64_t now = clock_mono_ms();

    while (gate->first &&
           ((current && !writes_pending(gate->first->copies_us)) || gate->first->until_ms <= now)) {
        struct gate_waiter *w = gate->first;
        leave(w);
        record_wait(w->req, WAIT_NONE);
        if (w->req->began_stale || !current) {
            metrics_waited(w->req, current);
            w->req->gate_pass->wait_left_ms = w->until_ms > now ? (unsigned)(w->until_ms - now) : 0;
        }
        w->req->began_stale = !current;
        w->req->gate_pass->enter(w->req);
        current = is_current(worker);
    }
}

static void wait_begin(struct http_request *req, uint64_t copies_us)
{
    struct gate *gate = &worker_of(req)->gate;
    struct gate_waiter *w = arena_alloc(&req->arena, sizeof *w);

    *w = (struct gate_waiter){
        .at = gate->tail,
        .req = req,
        .until_ms = clock_mono_ms() + req->gate_pass->wait_left_ms,
        .copies_us = copies_us,
    };
    record_wait(req, req->began_stale ? WAIT_LEASE : WAIT_COMMIT);
    *gate->tail = w;
    gate->tail = &w->next;
    http_on_end(req, leave, w);
    if (!uv_is_active((uv_handle_t *)&gate->timer))
        check(uv_timer_start(&gate->timer, look, LOOK_MS, LOOK_MS) == 0);
}

/* It waits even if the lease is back already, so that each restart uses up some of its time. */
static void on_restart(struct http_request *req)
{
    req->began_stale = true;
    wait_begin(req, 0);
}

static enum err memory_check(struct http_request *req, struct why *why)
{
    bool is_upload = req->content_length < 0 || req->content_length > (int64_t)KIB(64);

    return is_upload ? memory_admit_upload(&req->arena, why)
                     : memory_admit_request(http_server_requests(req->server), why);
}

void gate_enter(struct http_request *req, bool needs_copies, void (*enter)(struct http_request *req))
{
    struct worker *worker = worker_of(req);
    uint64_t copies_us = needs_copies ? clock_mono_us() : 0;
    struct why why;

    if (memory_check(req, &why)) {
        reply_fail(req, ERR_UNAVAILABLE, &why);
        return;
    }
    req->gate_pass = arena_alloc(&req->arena, sizeof *req->gate_pass);
    *req->gate_pass = (struct gate_pass){ .enter = enter, .wait_left_ms = worker->config->wait_ms };
    http_checkpoint(req, on_restart);
    req->began_stale = !is_current(worker);
    if (worker->config->wait_ms && (req->began_stale || writes_pending(copies_us)))
        wait_begin(req, copies_us);
    else
        enter(req);
}

void gate_start(struct worker *w)
{
    w->gate.first = NULL;
    w->gate.tail = &w->gate.first;
    check(uv_timer_init(&w->loop.uv, &w->gate.timer) == 0);
    w->gate.timer.data = w;
}

void gate_stop(struct worker *w)
{
    uv_close((uv_handle_t *)&w->gate.timer, NULL);
}
