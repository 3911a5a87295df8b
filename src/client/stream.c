/* SPDX-License-Identifier: Apache-2.0 */
/* Raw bytes over a connection that libcurl has opened. libcurl stops watching the socket once it has
 * connected, so this file does. The easy handle stays in the multi handle, because removing it would close
 * the connection. */
#include "pantera/client/stream.h"

#include <stdlib.h>

#include "private.h"

enum {
    RECORD_BYTES = 16 << 10, /* the largest TLS record */
    TURNS = 16               /* reads or writes before other connections run */
};

struct client_stream {
    uv_poll_t poll;
    struct client_request *request;
    size_t input_size; /* received, but not yet taken by on_data */
    size_t output_size, output_sent;
    /* OpenSSL requires that a write is repeated with the same bytes at the same address. */
    char input[RECORD_BYTES], output[RECORD_BYTES];
};

enum err client_stream_submit(struct client *c, struct client_request *r, struct why *why)
{
    r->connect_only = true;
    enum err e = client_submit(c, r, why);
    if (e == OK)
        r->priv->wants_stream = true;
    return e;
}

CURLcode stream_start(struct client_private *p)
{
    curl_socket_t fd = CURL_SOCKET_BAD;
    struct client_stream *s = calloc(1, sizeof *s);

    curl_easy_getinfo(p->easy, CURLINFO_ACTIVESOCKET, &fd);
    if (!s || fd == CURL_SOCKET_BAD || uv_poll_init(&p->client->loop->uv, &s->poll, fd) != 0) {
        free(s);
        return CURLE_COULDNT_CONNECT;
    }
    s->request = p->request;
    p->stream = s;
    return stream_run(p);
}

static void on_closed(uv_handle_t *handle)
{
    free(container_of((uv_poll_t *)handle, struct client_stream, poll));
}

void stream_end(struct client_private *p)
{
    if (p->stream)
        uv_close((uv_handle_t *)&p->stream->poll, on_closed);
}

/* Both directions return CURLE_AGAIN if the stream continues, and add what they wait for to *events. */
static CURLcode stream_receive(struct client_private *p, int *events)
{
    struct client_stream *s = p->stream;

    for (int turn = 0; turn < TURNS && !p->canceled; turn++) {
        if (s->input_size == 0) {
            CURLcode code = curl_easy_recv(p->easy, s->input, sizeof s->input, &s->input_size);
            if (code == CURLE_AGAIN)
                *events |= UV_READABLE;
            if (code != CURLE_OK || s->input_size == 0)
                return code;
            p->head_done = true;
        }
        if (!s->request->on_data(s->request, s->input, s->input_size))
            return CURLE_AGAIN;
        s->input_size = 0;
    }
    *events |= UV_READABLE | UV_WRITABLE; /* continue soon, even if the rest waits in OpenSSL's buffer */
    return CURLE_AGAIN;
}

static CURLcode stream_send(struct client_private *p, int *events)
{
    struct client_stream *s = p->stream;

    for (int turn = 0; turn < TURNS && !p->canceled; turn++) {
        bool later = false;
        size_t sent = 0;

        if (s->output_sent == s->output_size) {
            s->output_sent = 0;
            s->output_size = s->request->read_body(s->request, s->output, sizeof s->output, &later);
        }
        if (s->output_size == 0)
            return CURLE_AGAIN;
        CURLcode code =
            curl_easy_send(p->easy, s->output + s->output_sent, s->output_size - s->output_sent, &sent);
        if (code == CURLE_AGAIN)
            break;
        if (code != CURLE_OK)
            return code;
        s->output_sent += sent;
    }
    *events |= UV_WRITABLE;
    return CURLE_AGAIN;
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
    client_resume(container_of(poll, struct client_stream, poll)->request);
}

CURLcode stream_run(struct client_private *p)
{
    int events = 0;
    CURLcode code = stream_receive(p, &events);

    /* A peer that has closed refuses writes. What it has sent is still to be read, and then the end. */
    if (code == CURLE_AGAIN && stream_send(p, &events) != CURLE_AGAIN)
        p->stream->output_sent = p->stream->output_size;
    if (code == CURLE_AGAIN && uv_poll_start(&p->stream->poll, events, on_poll) != 0)
        return CURLE_RECV_ERROR;
    return code;
}
