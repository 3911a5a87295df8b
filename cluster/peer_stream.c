/* SPDX-License-Identifier: Apache-2.0 */
/* Streams between members (pantera/cluster/peer_stream.h). Each has a TLS connection of its own:
 *
 *   1. peer_stream_dial connects to the *route*, the address of the open link to that node. The first bytes
 *      that it queues are a FRAME_STREAM with the request, where a link would send a HELLO.
 *   2. On the other node, link.c checks that frame with stream_sender, and gives the connection to
 *      stream_accepted.
 *   3. Both sides call peer_stream_start on a loop. on_stream_poll completes the dialler's handshake, writes
 *      what is queued, and calls `on_ready`. Each message is a u32 length and so many bytes.
 *
 * After any failure the stream is *broken*, and its owner closes it. */
#include "pantera/cluster/peer_stream.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cluster/internal.h"

enum {
    HANDSHAKES_MAX = 4, /* Each TLS handshake costs time on the other node's cluster thread. */
    LENGTH_BYTES = 4,
    DIALLED_GONE_MS = 5000,
    ACCEPTED_GONE_MS = 60000, /* The kernel also counts the time in which the other side does not read. */
};

struct peer_stream {
    int fd, node;
    struct tls *tls;
    struct stream_route *handshaking; /* NULL once the peer is authenticated */
    uv_poll_t poll;
    int events;
    bool is_polled, is_broken, has_message;
    struct buf in, out;
    size_t out_sent;
    void (*on_ready)(void *arg);
    void *arg;
};

static pthread_mutex_t routes_lock = PTHREAD_MUTEX_INITIALIZER;

static struct peer_stream *stream_new(int fd, struct tls *tls, unsigned gone_ms)
{
    struct peer_stream *s = calloc(1, sizeof *s);

    check(s != NULL);
    s->fd = fd;
    s->tls = tls;
    buf_init(&s->in, PEER_MESSAGE_MAX + LENGTH_BYTES);
    buf_init(&s->out, PEER_MESSAGE_MAX + LENGTH_BYTES);
    link_socket_tune(fd, gone_ms);
    return s;
}

/* --- on the cluster thread --- */

void stream_route_set(struct cluster *c, const struct peer *p, int fd)
{
    struct stream_route *route = &c->stream_routes[p - c->peers];

    pthread_mutex_lock(&routes_lock);
    route->size = sizeof route->address;
    bool is_known = fd >= 0 && getpeername(fd, (struct sockaddr *)&route->address, &route->size) == 0;
    route->node = is_known ? p->id : 0;
    pthread_mutex_unlock(&routes_lock);
}

int stream_sender(struct cluster *c, struct cursor *frame)
{
    size_t size = 0;
    int id = (int)cursor_u32(frame);
    const char *cluster_id = cursor_blob(frame, &size);

    if (frame->bad || !c->running || !c->stream_accept || size != strlen(c->cluster_id) ||
        memcmp(cluster_id, c->cluster_id, size) != 0)
        return 0;
    return id > 0 && admission_member(c, id) ? id : 0;
}

void stream_accepted(struct cluster *c, int fd, struct tls *tls, struct cursor request)
{
    peer_stream_accept_cb *accept = c->stream_accept;

    accept(stream_new(fd, tls, ACCEPTED_GONE_MS), request);
}

/* --- on any loop --- */

void peer_streams_accept(struct cluster *c, peer_stream_accept_cb *accept)
{
    c->stream_accept = accept;
}

/* A stream goes to the address of the open link, so it needs no resolver. */
static struct stream_route *route_take(struct cluster *c, int node, struct stream_route *ret_copy)
{
    struct stream_route *found = NULL;

    pthread_mutex_lock(&routes_lock);
    for (unsigned i = 0; i < MOST_MEMBERS; i++)
        if (c->stream_routes[i].node == node && c->stream_routes[i].handshakes < HANDSHAKES_MAX)
            found = &c->stream_routes[i];
    if (found) {
        found->handshakes++;
        *ret_copy = *found;
    }
    pthread_mutex_unlock(&routes_lock);
    return found;
}

static void route_release(struct stream_route *route)
{
    pthread_mutex_lock(&routes_lock);
    if (route)
        route->handshakes--;
    pthread_mutex_unlock(&routes_lock);
}

static bool request_append(struct buf *out, const struct cluster *c, const struct buf *request)
{
    struct buf payload;

    buf_init(&payload, FRAME_BYTES);
    buf_u32(&payload, (uint32_t)c->options->id);
    buf_blob(&payload, c->cluster_id, strlen(c->cluster_id));
    buf_add(&payload, request->data, request->length);
    bool is_appended = buf_err(request) == OK && frame_append(out, FRAME_STREAM, &payload);
    buf_free(&payload);
    return is_appended;
}

struct peer_stream *peer_stream_dial(struct cluster *c, int node, const struct buf *request)
{
    struct stream_route to;
    struct stream_route *route = node > 0 ? route_take(c, node, &to) : NULL;
    int fd = route ? socket(to.address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0) : -1;

    if (fd < 0) {
        route_release(route);
        return NULL;
    }
    struct peer_stream *s = stream_new(fd, tls_new(c->tls_client, fd, NULL), DIALLED_GONE_MS);
    s->node = node;
    s->handshaking = route;
    s->is_broken = !s->tls || !request_append(&s->out, c, request) ||
                   (connect(fd, (struct sockaddr *)&to.address, to.size) != 0 && errno != EINPROGRESS);
    return s;
}

static void on_stream_poll(uv_poll_t *poll, int status, int events);

/* The stream waits for the event that TLS asks for. Any other result breaks it. */
static void stream_await(struct peer_stream *s, ssize_t tls_result)
{
    int event = tls_result == TLS_WANT_READ ? UV_READABLE : UV_WRITABLE;

    if (tls_result != TLS_WANT_READ && tls_result != TLS_WANT_WRITE) {
        s->is_broken = true;
    } else if (!s->is_broken && !(s->events & event)) {
        s->events |= event;
        s->is_broken = uv_poll_start(&s->poll, s->events, on_stream_poll) != 0;
    }
}

static void stream_handshake(struct peer_stream *s)
{
    char name[32];
    int result = tls_handshake(s->tls);

    if (result != 1) {
        stream_await(s, result);
        return;
    }
    node_name(s->node, name);
    s->is_broken = !tls_peer_named(s->tls, name);
    route_release(s->handshaking);
    s->handshaking = NULL;
}

static void stream_flush(struct peer_stream *s)
{
    while (s->out_sent < s->out.length) {
        ssize_t n = tls_write(s->tls, s->out.data + s->out_sent, s->out.length - s->out_sent);
        if (n <= 0) {
            stream_await(s, n);
            return;
        }
        s->out_sent += (size_t)n;
    }
    buf_clear(&s->out);
    s->out_sent = 0;
}

static void on_stream_poll(uv_poll_t *poll, int status, int events)
{
    struct peer_stream *s = container_of(poll, struct peer_stream, poll);

    (void)events;
    uv_poll_stop(poll);
    s->events = 0;
    s->is_broken = s->is_broken || status < 0;
    if (!s->is_broken && s->handshaking)
        stream_handshake(s);
    if (!s->is_broken && !s->handshaking)
        stream_flush(s);
    s->on_ready(s->arg);
}

void peer_stream_start(struct peer_stream *s, struct loop *loop, void (*on_ready)(void *arg), void *arg)
{
    s->on_ready = on_ready;
    s->arg = arg;
    s->is_polled = uv_poll_init(&loop->uv, &s->poll, s->fd) == 0;
    stream_await(s, s->is_polled ? TLS_WANT_WRITE : TLS_FAILED);
}

bool peer_stream_is_broken(const struct peer_stream *s)
{
    return s->is_broken;
}

bool peer_stream_has_room(const struct peer_stream *s)
{
    return !s->is_broken && s->out.length == 0;
}

/* The message leaves in the loop's next turn, so a fast stream cannot keep the loop for itself. */
void peer_stream_send(struct peer_stream *s, const struct buf *message)
{
    buf_blob(&s->out, message->data, message->length);
    stream_await(s, message->failed || s->out.failed ? TLS_FAILED : TLS_WANT_WRITE);
}

/* This reads until the buffer has `size` bytes, and says whether it has them. */
static bool stream_fill(struct peer_stream *s, size_t size)
{
    while (s->in.length < size) {
        size_t more = size - s->in.length;
        char *at = NULL;
        ssize_t n = buf_reserve(&s->in, more, &at) == OK ? tls_read(s->tls, at, more) : TLS_FAILED;
        if (n <= 0) {
            stream_await(s, n);
            return false;
        }
        buf_advance(&s->in, (size_t)n);
    }
    return true;
}

bool peer_stream_receive(struct peer_stream *s, struct cursor *ret)
{
    if (s->has_message)
        buf_clear(&s->in);
    s->has_message = false;
    if (s->is_broken || s->handshaking || !stream_fill(s, LENGTH_BYTES))
        return false;
    struct cursor head = cursor_of(s->in.data, LENGTH_BYTES);
    size_t size = cursor_u32(&head);
    s->has_message = stream_fill(s, LENGTH_BYTES + size);
    if (s->has_message)
        *ret = cursor_of(s->in.data + LENGTH_BYTES, size);
    return s->has_message;
}

static void stream_free(struct peer_stream *s)
{
    tls_free(s->tls);
    close(s->fd);
    buf_free(&s->in);
    buf_free(&s->out);
    free(s);
}

static void on_stream_closed(uv_handle_t *handle)
{
    stream_free(container_of((uv_poll_t *)handle, struct peer_stream, poll));
}

void peer_stream_close(struct peer_stream *s)
{
    if (!s)
        return;
    route_release(s->handshaking);
    if (s->is_polled)
        uv_close((uv_handle_t *)&s->poll, on_stream_closed);
    else
        stream_free(s);
}
