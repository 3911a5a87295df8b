/* SPDX-License-Identifier: Apache-2.0 */
/* Takes an exchange back to an earlier point, so that its request can be handled once more.
 *
 * http_checkpoint saves the state, and http_restart asks to go back to it. conn.c then calls
 * exchange_restart, which restores the state and calls the handler's on_restart. */
#include "pantera/http/restart.h"

#include "conn.h"

struct checkpoint {
    struct http_request req;
    struct hook *hooks;
    struct extra **extras_tail;
    size_t extras_size;
    const char *lifetime;
    bool own_policy;
    void (*on_restart)(struct http_request *req);
};

void http_checkpoint(struct http_request *req, void (*on_restart)(struct http_request *req))
{
    struct exchange *ex = exchange_of(req);

    ex->checkpoint = arena_alloc(&req->arena, sizeof *ex->checkpoint);
    *ex->checkpoint = (struct checkpoint){ .req = *req,
                                           .hooks = ex->hooks,
                                           .extras_tail = ex->extras_tail,
                                           .extras_size = ex->extras_size,
                                           .lifetime = ex->lifetime,
                                           .own_policy = ex->own_policy,
                                           .on_restart = on_restart };
}

bool http_restart(struct http_request *req)
{
    struct exchange *ex = exchange_of(req);

    if (!ex->checkpoint || ex->begun || ex->reader || ex->conn->broken)
        return false;
    ex->is_restarting = true;
    conn_kick(ex->conn);
    return true;
}

/* The arena keeps its memory, because hooks of arena_on_release may still need it. */
static void request_restore(struct http_request *req, const struct http_request *earlier)
{
    struct arena arena = req->arena;
    bool is_charged = req->record.is_charged;

    *req = *earlier;
    req->arena = arena;
    req->record.is_charged = is_charged;
}

void exchange_restart(struct exchange *ex)
{
    const struct checkpoint *earlier = ex->checkpoint;

    exchange_run_hooks(ex, earlier->hooks);
    request_restore(&ex->req, &earlier->req);
    ex->extras_tail = earlier->extras_tail;
    *ex->extras_tail = NULL;
    ex->extras_size = earlier->extras_size;
    ex->lifetime = earlier->lifetime;
    ex->own_policy = earlier->own_policy;
    ex->instead = NULL;
    ex->rehearsed = ex->is_restarting = false;
    earlier->on_restart(&ex->req);
}
