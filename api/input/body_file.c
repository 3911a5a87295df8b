/* SPDX-License-Identifier: Apache-2.0 */
/* Receives a large request body into a temporary file, so that it needs no memory while it waits. */
#include "api/input/body_file.h"

#include <unistd.h>

#include "api/internal.h"
#include "pantera/base/spool.h"
#include "pantera/worker/task.h"

struct body_file {
    struct request_task task;
    struct work work;
    bool is_writing, is_complete;
    struct buf piece;
    struct spool spool;
    enum err err;
    body_file_cb *done;
};

static void body_file_free(struct body_file *b)
{
    if (b->spool.fd >= 0)
        close(b->spool.fd);
    buf_free(&b->piece);
    task_free(&b->task);
}

static void on_request_end(void *task)
{
    struct body_file *b = task;

    if (!b->is_writing)
        body_file_free(b);
}

/* Pool thread. */
static void piece_write(struct work *work)
{
    struct body_file *b = container_of(work, struct body_file, work);

    if (b->spool.fd < 0)
        b->spool.fd = spool_file_open(b->task.worker->config->cache_dir);
    b->err = b->spool.fd < 0 ? ERR_IO : spool_write(&b->spool, b->piece.data, b->piece.length);
    buf_clear(&b->piece);
}

static void on_piece_written(struct work *work)
{
    struct body_file *b = container_of(work, struct body_file, work);
    struct http_request *req = b->task.req;
    const int fd = b->spool.fd;

    b->is_writing = false;
    if (!req) {
        body_file_free(b);
    } else if (b->err) {
        reply_fail_text(req, b->err, "cannot write the request body to the cache folder: %s",
                        b->err == ERR_NO_SPACE ? "its volume is nearly full" : "disk error");
    } else if (b->is_complete) {
        b->spool.fd = -1;
        b->done(req, fd, b->spool.size);
    } else {
        http_body_resume(req);
    }
}

static void on_chunk(struct http_request *req, const void *data, size_t size, enum err e, void *arg)
{
    struct body_file *b = arg;

    if (!e) /* An error can also come while a piece is being written. */
        e = buf_add(&b->piece, data, size);
    if (e) {
        reply_fail(req, e == ERR_CLOSED ? ERR_BAD_REQUEST : e, NULL);
        return;
    }
    b->is_complete = size == 0;
    b->is_writing = true;
    http_body_pause(req);
    work_submit(&b->work, &b->task.worker->loop, piece_write, on_piece_written);
}

void body_file_receive(struct http_request *req, body_file_cb *done)
{
    const struct api_route *route = req->route;
    struct body_file *b = task_begin(sizeof *b, req, on_request_end);

    b->done = done;
    b->spool.fd = -1;
    buf_init(&b->piece, route->body_limit);
    http_body_read(req, (int64_t)route->body_limit, on_chunk, b);
}
