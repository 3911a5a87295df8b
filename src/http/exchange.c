/* SPDX-License-Identifier: Apache-2.0 */
/* An exchange: one request and its reply, from the first byte of the head to the hooks. The server
 * reuses the struct and its arena's first block for a later exchange. */
#include <stdio.h>
#include <string.h>

#include "conn.h"
#include "pantera/base/clock.h"
#include "pantera/http/record.h"

/* "prefix-counter": unique in a process and, by the random prefix, across processes. */
static void make_id(struct http_server *s, char ret[HTTP_ID_MOST + 1])
{
    static const char digits[] = "0123456789abcdef";
    memcpy(ret, s->id_prefix, 12);
    char *at = ret + 12;
    *at++ = '-';
    uint64_t n = s->id_next++;
    for (int shift = 36; shift >= 0; shift -= 4)
        *at++ = digits[(n >> shift) & 15];
    *at = '\0';
}

struct exchange *exchange_new(struct http_conn *c)
{
    struct exchange *ex = server_take_exchange(c->server);
    struct http_request *req = &ex->req;
    ex->conn = c;
    ex->out.file = -1;
    ex->body_limit = -1;
    ex->extras_tail = &ex->extras;
    req->method = HTTP_M_OTHER;
    req->method_text = req->target = req->query = req->host = "";
    req->tls = c->tls != NULL;
    req->peer = c->peer;
    req->listener = c->listener;
    req->server = c->server;
    req->record.waits = &ex->waits;
    req->started_us = clock_mono_us();
    return ex;
}

/* RFC 9110 §9.3.7: "*" asks about the whole server, so no handler is needed. */
static void reply_options_star(struct http_request *req)
{
    http_set_header(req, "Allow", "GET, HEAD, PUT, POST, DELETE, PATCH, OPTIONS");
    http_reply(req, 204, NULL, NULL, 0);
}

void exchange_dispatch(struct exchange *ex)
{
    struct http_request *req = &ex->req;
    ex->conn->state = CONN_EXCHANGE;
    if (!req->id[0])
        make_id(req->server, req->id);
    if (req->target[0] == '*') {
        reply_options_star(req);
        return;
    }
    if (!ex->conn->nameless)
        forwarded_apply(req);
    req->listener->on_request(req);
}

void exchange_refuse(struct exchange *ex, enum err e, const char *text)
{
    struct http_request *req = &ex->req;
    struct http_conn *c = ex->conn;
    c->state = CONN_EXCHANGE;
    c->input_dead = true; /* the beginning of the next request is unknown */
    ex->refused = true;
    ex->body_done = true;
    req->has_body = false;
    req->content_length = 0;
    if (!req->id[0])
        make_id(req->server, req->id);
    if (!req->headers)
        req->headers = ex->headers; /* header_count is 0 */
    if (req->listener->on_refused)
        req->listener->on_refused(req, e, text);
    else
        http_reply(req, err_status(e), "text/plain", text, strlen(text));
}

void exchange_run_hooks(struct exchange *ex, const struct hook *kept)
{
    while (ex->hooks != kept) {
        struct hook *hook = ex->hooks;
        ex->hooks = hook->older;
        hook->fn(hook->arg);
    }
}

void exchange_finish(struct exchange *ex)
{
    struct http_request *req = &ex->req;
    struct http_conn *c = ex->conn;
    /* Without the head. 100-continue and chunk frames count as body. */
    req->bytes_out -= req->bytes_out < ex->head_size ? req->bytes_out : ex->head_size;
    record_finish(ex);
    if (req->id[0] && req->listener->on_finished)
        req->listener->on_finished(req);
    exchange_run_hooks(ex, NULL);
    c->ex = NULL;
    server_give_exchange(c->server, ex);
}

struct http_request *http_own_request(struct http_server *s, const struct http_listener_options *options,
                                      const char *id)
{
    struct exchange *ex = server_take_exchange(s);
    struct http_request *req = &ex->req;
    struct http_conn *c = arena_alloc(&req->arena, sizeof *c);
    /* As if the client had gone: replies do nothing. */
    *c = (struct http_conn){
        .server = s, .listener = options, .ex = ex, .broken = true, .fd = -1, .state = CONN_CLOSED
    };
    ex->conn = c;
    ex->out.file = -1;
    ex->body_done = true;
    ex->extras_tail = &ex->extras;
    req->method = HTTP_M_OTHER;
    req->method_text = req->target = req->query = req->host = req->peer = "";
    req->headers = ex->headers;
    req->listener = options;
    req->server = s;
    req->started_us = clock_mono_us();
    snprintf(req->id, sizeof req->id, "%s", id);
    return req;
}

void http_own_end(struct http_request *req)
{
    struct exchange *ex = exchange_of(req);
    exchange_run_hooks(ex, NULL);
    server_give_exchange(req->server, ex);
}

const char *http_header(const struct http_request *req, const char *lower_case_name)
{
    for (unsigned i = 0; i < req->header_count; i++)
        if (req->headers[i].name[0] == lower_case_name[0] &&
            strcmp(req->headers[i].name, lower_case_name) == 0)
            return req->headers[i].value;
    return NULL;
}

const char *http_cookie(struct http_request *req, const char *name)
{
    size_t n = strlen(name);
    for (unsigned i = 0; i < req->header_count; i++) {
        const char *at = strcmp(req->headers[i].name, "cookie") == 0 ? req->headers[i].value : "";
        for (; *at; at += strcspn(at, ";"), at += strspn(at, "; "))
            if (strncmp(at, name, n) == 0 && at[n] == '=')
                return arena_strndup(&req->arena, at + n + 1, strcspn(at + n + 1, ";"));
    }
    return NULL;
}

void http_on_end(struct http_request *req, void (*fn)(void *arg), void *arg)
{
    struct exchange *ex = exchange_of(req);
    struct hook *hook = arena_alloc(&req->arena, sizeof *hook);
    *hook = (struct hook){ ex->hooks, fn, arg };
    ex->hooks = hook;
}

bool http_aborted(const struct http_request *req)
{
    return exchange_of(req)->conn->broken;
}

bool http_client_closed(const struct http_request *req)
{
    return exchange_of(req)->conn->eof;
}
