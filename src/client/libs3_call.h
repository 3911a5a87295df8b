/* SPDX-License-Identifier: Apache-2.0 */
/* One request through libs3. libs3.c is the side of the loop, and libs3_call.c that of the thread. */
#ifndef CLIENT_LIBS3_CALL_H
#define CLIENT_LIBS3_CALL_H

#include <stdatomic.h>

#include "pantera/client/libs3.h"
#include "private.h"

struct libs3_call {
    /* The thread owns this until it is done, apart from `is_canceled`. */
    struct client_private shared; /* has the request, and the headers of the response */
    struct libs3_target target;
    struct buf body;
    int status;
    int64_t length;
    CURLcode code;
    atomic_bool is_canceled;
    /* for the loop */
    struct work work;
    struct task later;
    struct loop *loop;
    size_t delivered;
    bool is_paused;
};

/* Blocks until the response is complete. Only builds with libs3 have it. */
void libs3_call_run(struct libs3_call *call);

/* For client_resume and client_cancel. */
void libs3_resume(struct client_private *p);
void libs3_cancel(struct client_private *p);

#endif
