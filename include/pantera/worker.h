/* SPDX-License-Identifier: Apache-2.0 */
/* pantera/worker.h: an HTTP worker: a thread with its own loop, caches and connections. A
 * handler gets its worker with worker_of(req). */
#ifndef PANTERA_WORKER_H
#define PANTERA_WORKER_H

#include "pantera/base/loop.h"
#include "pantera/client.h"
#include "pantera/cluster.h"
#include "pantera/config.h"
#include "pantera/http.h"
#include "pantera/meta.h"

struct auth;
struct registry;
struct upstream;

/* The requests that wait until this node is current again: api/gate.c. */
struct gate {
    struct gate_waiter *first, **tail;
    uv_timer_t timer;
    bool founded; /* this worker has seen that the cluster's first start is complete */
};

/* A request comes back to the gate if this node loses its lease before the reply. */
struct gate_pass {
    void (*enter)(struct http_request *req);
    unsigned wait_left_ms; /* of meta.cluster.wait_ms, for all of its waits for a lease */
};

struct worker {
    struct loop loop;
    const struct config *config;
    struct cluster *cluster;
    struct http_server *http;
    struct client *client;
    struct upstream *upstream; /* upstream.h */
    struct meta_reader *reader;
    unsigned descriptors; /* file descriptors that this worker may open; 0: unknown */
    struct auth *auth;
    struct registry *registry;
    uv_timer_t api_timer; /* api_worker_start */
    struct gate gate;
};

/* Every listener's options.context is its worker. */
static inline struct worker *worker_of(const struct http_request *req)
{
    return req->listener->context;
}

/* True if what was read for this request may be its answer. Call it after reading. */
static inline bool request_current(const struct http_request *req)
{
    return !req->began_stale && cluster_current(worker_of(req)->cluster);
}

#endif
