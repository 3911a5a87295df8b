/* SPDX-License-Identifier: Apache-2.0 */
/* Passes request bodies to handlers, no faster than the handlers read them. */
#include <string.h>

#include "conn.h"
#include "pantera/base/buf.h"
#include "pantera/base/memory.h"

bool body_wanted(const struct exchange *ex)
{
    return ex->reader && ex->paused == 0 && !ex->body_done && !ex->body_err && !ex->replied;
}

void http_body_read(struct http_request *req, int64_t limit, http_chunk_cb *on_chunk, void *arg)
{
    struct exchange *ex = exchange_of(req);
    ex->reader = on_chunk;
    ex->reader_arg = arg;
    ex->body_limit = limit;
    if (limit >= 0 && req->content_length > limit) {
        ex->body_err = ERR_TOO_BIG;
    } else if (ex->expects_continue && !ex->begun) {
        static const char interim[] = "HTTP/1.1 100 Continue\r\n\r\n";
        ex->expects_continue = false;
        ex->out.segments[SEG_INTERIM] = (struct span){ interim, sizeof interim - 1 };
        output_flush(ex);
    }
    conn_kick(ex->conn);
}

int64_t http_body_limit_exceeded(struct http_request *req)
{
    const struct exchange *ex = exchange_of(req);
    return ex->limit_hit ? ex->body_limit : -1;
}

void http_body_pause(struct http_request *req)
{
    exchange_of(req)->paused++;
}

void http_body_resume(struct http_request *req)
{
    struct exchange *ex = exchange_of(req);
    check(ex->paused > 0);
    if (--ex->paused == 0)
        conn_kick(ex->conn);
}

void body_give(struct exchange *ex, const char *data, size_t size)
{
    struct http_request *req = &ex->req;
    req->bytes_in += size;
    if (ex->body_limit >= 0 && req->bytes_in > (uint64_t)ex->body_limit)
        ex->body_err = ERR_TOO_BIG; /* body_tell reports it */
    else
        ex->reader(req, data, size, OK, ex->reader_arg);
}

bool body_tell(struct exchange *ex)
{
    bool broken = ex->conn->broken;
    if (!ex->reader || ex->body_told)
        return false;
    if (ex->upgraded && ex->conn->server->draining) /* it would never end by itself */
        ex->body_err = ERR_UNAVAILABLE;
    bool waits = ex->paused && !ex->upgraded;
    if (!broken && (waits || (!ex->body_done && !ex->body_err)))
        return false;
    enum err e = ex->body_err ? ex->body_err : ex->body_done ? OK : ERR_CLOSED;
    if (broken && e == OK)
        return false; /* the client is gone: the hooks of http_on_end tell the handler */
    if (e == ERR_TOO_BIG)
        ex->limit_hit = true;
    ex->body_told = true;
    ex->reader(&ex->req, NULL, 0, e, ex->reader_arg);
    return true;
}

/* --- collected --- */
struct collect {
    struct buf data;
    struct body_memory memory;
    http_body_cb *done;
    void *arg;
};

static void free_collected(void *arg)
{
    struct collect *collect = arg;
    buf_free(&collect->data);
    body_memory_release(&collect->memory);
}

/* After a refusal the rest is dropped, because clients do not read a reply while they send. */
static void collect_add(struct http_request *req, struct collect *collect, const void *data, size_t size)
{
    struct why why;

    if (req->body_refusal)
        return;
    if (body_memory_grow(&collect->memory, collect->data.length + size, &why)) {
        req->body_refusal = arena_strdup(&req->arena, why.text);
        free_collected(collect);
        return;
    }
    check(buf_add(&collect->data, data, size) == OK); /* http_body_read has the same limit */
}

static void on_collected(struct http_request *req, const void *data, size_t size, enum err e, void *arg)
{
    struct collect *collect = arg;
    if (size) {
        collect_add(req, collect, data, size);
        return;
    }
    if (!e && req->body_refusal)
        e = ERR_UNAVAILABLE;
    if (e == ERR_CLOSED) /* RFC 9112 §8: an incomplete message is the client's error */
        e = ERR_BAD_REQUEST;
    if (e)
        collect->done(req, NULL, 0, e, collect->arg);
    else
        collect->done(req, collect->data.length ? collect->data.data : arena_strdup(&req->arena, ""),
                      collect->data.length, OK, collect->arg);
}

void http_body_collect(struct http_request *req, size_t limit, http_body_cb *done, void *arg)
{
    struct collect *collect = arena_alloc(&req->arena, sizeof *collect);
    buf_init(&collect->data, limit ? limit : 1);
    collect->done = done;
    collect->arg = arg;
    arena_on_release(&req->arena, free_collected, collect);
    http_body_read(req, (int64_t)limit, on_collected, collect);
}
