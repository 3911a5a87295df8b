/* SPDX-License-Identifier: Apache-2.0 */
/* Connections between nodes: frames over mTLS on raw descriptors. Every attempt to connect resolves
 * the name again, because addresses change in a StatefulSet. A certificate proves which node the
 * peer is. peers.c handles HELLO frames, dispatch.c all others. */
#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/endpoint.h"
#include "pantera/base/ids.h"
#include "pantera/base/log.h"

enum {
    REDIAL_MS = 150,
    HANDSHAKE_MS = 2000,
    GONE_MS = 2000,
    READ_PIECE = 64 << 10,
    MOST_STRANGERS = 64, /* accepted connections that have not sent a HELLO yet */
};

enum link_state { LINK_RESOLVING, LINK_CONNECTING, LINK_HANDSHAKE, LINK_OPEN, LINK_CLOSED };

struct link {
    struct cluster *cluster;
    struct link *next; /* list of accepted connections */
    struct peer *peer; /* accepted connections: NULL until the HELLO */
    enum link_state state;
    bool dialled, polling, poll_made, resolving;
    int fd;
    uv_poll_t poll;
    uv_getaddrinfo_t resolve;
    struct tls *tls;
    struct buf in, out;
    size_t out_sent;
    uint64_t deadline_us, redial_us;
    unsigned failures; /* failed attempts; each one moves on to the name's next address */
    bool wants_write;
};

static void link_io(struct link *l, int events);

/* --- closing --- */

static void on_poll_closed(uv_handle_t *handle)
{
    struct link *l = container_of((uv_poll_t *)handle, struct link, poll);
    if (l->fd >= 0)
        close(l->fd);
    l->fd = -1;
    l->poll_made = false;
    if (!l->dialled)
        free(l);
}

static void reset_buffers(struct link *l)
{
    buf_free(&l->in);
    buf_free(&l->out);
    l->out_sent = 0;
}

static void unlist(struct link *l)
{
    struct link **at = &l->cluster->accepted;
    while (*at && *at != l)
        at = &(*at)->next;
    if (*at)
        *at = l->next;
}

static void link_close(struct link *l, const char *reason)
{
    struct cluster *c = l->cluster;
    if (l->state == LINK_CLOSED)
        return;
    bool was_open = l->state == LINK_OPEN;
    if (was_open || l->state == LINK_HANDSHAKE)
        log_debug("cluster", "link %s %d closed: %s", l->dialled ? "to" : "from", l->peer ? l->peer->id : 0,
                  reason);
    l->state = LINK_CLOSED;
    l->redial_us = clock_mono_us() + (REDIAL_MS / 2 + random_below(REDIAL_MS)) * 1000;
    tls_free(l->tls);
    l->tls = NULL;
    reset_buffers(l);
    struct peer *peer = l->peer;
    if (!l->dialled) {
        unlist(l);
        if (was_open && peer && --peer->accepted == 0)
            peer->greeted = false;
    } else if (was_open) {
        peer->up = false;
        stream_route_set(c, peer, -1);
    } else {
        l->failures++;
        peer_try_elsewhere(peer);
    }
    if (l->poll_made)
        uv_close((uv_handle_t *)&l->poll, on_poll_closed);
    else if (l->fd >= 0) {
        close(l->fd);
        l->fd = -1;
    }
    if (was_open && peer)
        peer_down(c, peer->id);
}

/* --- certificates --- */

static void other_side(const struct link *l, char *ret, size_t size)
{
    struct sockaddr_storage address = { 0 };
    socklen_t length = sizeof address;
    char host[64] = "?";
    if (l->peer) {
        snprintf(ret, size, "node %d at %.100s", l->peer->id, peer_address(l->peer));
        return;
    }
    getpeername(l->fd, (struct sockaddr *)&address, &length);
    getnameinfo((struct sockaddr *)&address, length, host, sizeof host, NULL, 0, NI_NUMERICHOST);
    snprintf(ret, size, "a node at %s", host);
}

/* Logs a TLS failure if a certificate is the reason, because an operator must then repair it. */
static void explain_failure(struct link *l)
{
    char who[160], text[COMPLAINT_BYTES];
    const char *blame = tls_certificate_blamed(l->tls);
    if (!blame)
        return;
    other_side(l, who, sizeof who);
    snprintf(text, sizeof text, "no connection %s %s: %s: %s", l->dialled ? "to" : "from", who, blame,
             tls_error(l->tls));
    complain(l->cluster, LOG_WARN, text);
}

/* Does the peer's certificate name node `id`? It may name other nodes too. */
static bool is_certified(struct link *l, int id)
{
    char name[32], who[160], names[160], text[COMPLAINT_BYTES];
    node_name(id, name);
    if (tls_peer_named(l->tls, name))
        return true;
    other_side(l, who, sizeof who);
    tls_peer_names(l->tls, names, sizeof names);
    snprintf(text, sizeof text,
             "no connection %s %s: expected a certificate with the common name or DNS name '%s', found %s",
             l->dialled ? "to" : "from", who, name, names[0] ? names : "none");
    complain(l->cluster, LOG_WARN, text);
    return false;
}

/* --- frames out --- */

static void greet(struct link *l)
{
    struct buf b;
    buf_init(&b, 1024);
    hello_write(l->cluster, &b);
    peer_send(l->cluster, l->peer->id, FRAME_HELLO, &b);
    buf_free(&b);
}

void link_greet_all(struct cluster *c)
{
    for (unsigned i = 0; i < MOST_MEMBERS; i++)
        if (c->peers[i].id && c->peers[i].up)
            greet(c->peers[i].out);
}

bool peer_send(struct cluster *c, int id, enum frame_type type, const struct buf *payload)
{
    struct peer *p = peer_find(c, id);
    if (!p || !p->up)
        return false;
    struct link *l = p->out;
    if (peer_queued(c, id) > LINK_QUEUE_BYTES - FRAME_BYTES) {
        link_close(l, "the peer is not reading from the connection");
        return false;
    }
    if (!frame_append(&l->out, type, payload)) {
        log_error("cluster", "a message of type %d for node %d is too large; reconnecting", (int)type, id);
        link_close(l, "a message is too large");
        return false;
    }
    return true;
}

size_t peer_queued(struct cluster *c, int id)
{
    struct peer *p = peer_find(c, id);
    return p && p->up ? p->out->out.length - p->out->out_sent : 0;
}

static void watch(struct link *l);

/* A busy connection may never have an empty queue. Waiting until half of the buffer has been sent keeps the
 * cost of moving the rest in proportion to the traffic. */
static void sent_bytes_drop(struct link *l)
{
    if (l->out_sent < l->out.length - l->out_sent)
        return;
    buf_drop_front(&l->out, l->out_sent);
    l->out_sent = 0;
    if (l->out.length == 0 && l->out.capacity > 1 << 20)
        buf_free(&l->out);
}

static void flush(struct link *l)
{
    while (l->state == LINK_OPEN && l->out_sent < l->out.length) {
        ssize_t n = tls_write(l->tls, l->out.data + l->out_sent, l->out.length - l->out_sent);
        if (n == TLS_WANT_READ || n == TLS_WANT_WRITE)
            break;
        if (n <= 0) {
            link_close(l, tls_error(l->tls));
            return;
        }
        l->out_sent += (size_t)n;
    }
    sent_bytes_drop(l);
    bool wants = l->out_sent < l->out.length;
    if (l->state == LINK_OPEN && wants != l->wants_write) {
        l->wants_write = wants;
        watch(l);
    }
}

void link_flush_all(struct cluster *c)
{
    for (unsigned i = 0; i < MOST_MEMBERS; i++)
        if (c->peers[i].id && c->peers[i].up)
            flush(c->peers[i].out);
}

/* --- frames in --- */

/* Assigns an accepted connection to the peer that its first HELLO names. */
static bool identify(struct link *l, int id)
{
    struct cluster *c = l->cluster;
    if (id <= 0 || id == c->options->id || !is_certified(l, id))
        return false;
    l->peer = peer_add(c, id, ADDRESS_SAID, NULL);
    if (l->peer)
        l->peer->accepted++;
    return l->peer != NULL;
}

/* The reason goes back on the peer's own connection, because this node may never dial it. */
static void link_refuse(struct link *l)
{
    struct buf reason;
    buf_init(&reason, COMPLAINT_BYTES);
    refusal_write(l->peer, &reason);
    if (*l->peer->refusal && frame_append(&l->out, FRAME_REFUSAL, &reason))
        flush(l);
    buf_free(&reason);
    link_close(l, "the peer was rejected");
}

static bool hello_received(struct link *l, const void *data, size_t size)
{
    struct hello h;
    if (!hello_read(data, size, &h) || !(l->peer || identify(l, h.id)) || h.id != l->peer->id)
        return false;
    if (!hello_accept(l->cluster, l->peer, &h))
        link_refuse(l);
    return true;
}

/* A member wants a stream, so the connection leaves this thread. */
static bool stream_received(struct link *l, struct cursor frame)
{
    int id = stream_sender(l->cluster, &frame);
    if (!id || !is_certified(l, id))
        return false;
    int fd = l->fd;
    struct tls *tls = l->tls;
    struct buf in = l->in; /* The frame points into it. */
    buf_init(&l->in, 0);
    l->fd = -1;
    l->tls = NULL;
    link_close(l, "converted to a stream");
    stream_accepted(l->cluster, fd, tls, frame);
    buf_free(&in);
    return true;
}

static bool probe_received(struct link *l)
{
    buf_u8(&l->out, folder_has(l->cluster->options, "node.json") ? PROBE_MAY_HAVE_DATA : PROBE_EMPTY);
    flush(l);
    return true;
}

static bool link_frame(struct link *l, enum frame_type type, const void *data, size_t size)
{
    if (type == FRAME_HELLO)
        return hello_received(l, data, size);
    if (l->peer)
        return frame_received(l->cluster, l->peer->id, type, data, size);
    if (type == FRAME_PROBE)
        return probe_received(l);
    return type == FRAME_STREAM && stream_received(l, cursor_of(data, size));
}

/* Handles all complete frames in `in` and removes them. False: a frame is malformed. */
static bool parse_frames(struct link *l)
{
    size_t at = 0;
    while (l->state == LINK_OPEN && l->in.length - at >= FRAME_HEAD_BYTES) {
        struct cursor head = cursor_of(l->in.data + at, FRAME_HEAD_BYTES);
        size_t size = cursor_u32(&head);
        enum frame_type type = (enum frame_type)cursor_u8(&head);
        if (size < 1 || size > FRAME_BYTES)
            return false;
        if (l->in.length - at < 4 + size)
            break;
        const char *payload = l->in.data + at + FRAME_HEAD_BYTES;
        if (!link_frame(l, type, payload, size - 1))
            return false;
        at += 4 + size;
    }
    if (l->state != LINK_OPEN)
        return true; /* closed meanwhile, which has freed the buffer */
    buf_drop_front(&l->in, at);
    if (l->in.length == 0 && l->in.capacity > 1 << 20)
        buf_free(&l->in);
    return true;
}

static void read_some(struct link *l)
{
    enum { SMALL_READ = 4096 };

    while (l->state == LINK_OPEN) { /* read all: TLS may hold bytes that poll does not report */
        char *at;
        if (buf_reserve(&l->in, READ_PIECE, &at)) {
            link_close(l, "the peer sent a message that is too large");
            return;
        }
        ssize_t n = tls_read(l->tls, at, READ_PIECE);
        if (n == TLS_WANT_READ || n == TLS_WANT_WRITE)
            return;
        if (n <= 0) {
            if (n < 0)
                explain_failure(l); /* TLS 1.3: only now the peer may refuse our certificate */
            link_close(l, n == 0 ? "closed by the peer" : tls_error(l->tls));
            return;
        }
        buf_advance(&l->in, (size_t)n);
        if (!parse_frames(l)) {
            if (l->peer)
                log_warn("cluster", "malformed frame from node %d", l->peer->id);
            link_close(l, "malformed frame");
        }
        if (l->state == LINK_OPEN && n < SMALL_READ && !tls_pending(l->tls))
            return; /* a further read would mostly find nothing, and poll reports it if there is more */
    }
}

/* --- states --- */

static void on_poll(uv_poll_t *poll, int status, int events)
{
    struct link *l = container_of(poll, struct link, poll);
    if (status < 0)
        link_close(l, uv_strerror(status));
    else
        link_io(l, events);
}

static void watch(struct link *l)
{
    int events = UV_READABLE | (l->wants_write ? UV_WRITABLE : 0);
    if (l->poll_made && uv_poll_start(&l->poll, events, on_poll))
        link_close(l, "poll");
}

static void open_link(struct link *l)
{
    if (l->dialled && !is_certified(l, l->peer->id)) {
        link_close(l, "wrong certificate");
        return;
    }
    l->state = LINK_OPEN;
    buf_init(&l->in, FRAME_BYTES + READ_PIECE + 16);
    buf_init(&l->out, (size_t)2 * LINK_QUEUE_BYTES); /* see sent_bytes_drop */
    l->wants_write = false;
    if (l->dialled) {
        l->peer->up = true;
        stream_route_set(l->cluster, l->peer, l->fd);
        greet(l);
    }
    if (l->state == LINK_OPEN)
        watch(l);
    read_some(l); /* bytes may have come with the handshake's last flight */
}

static void handshake(struct link *l)
{
    int n = tls_handshake(l->tls);
    if (n == 1) {
        open_link(l);
    } else if (n == TLS_FAILED) {
        explain_failure(l);
        link_close(l, tls_error(l->tls));
    } else {
        l->wants_write = n == TLS_WANT_WRITE;
        watch(l);
    }
}

void link_socket_tune(int fd, unsigned gone_ms)
{
    int one = 1;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    /* Nodes that found a cluster say nothing to each other after HELLO. So probe a silent connection
     * every second: a machine that has lost its power does not close it. */
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &one, sizeof one);
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &one, sizeof one);
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &one, sizeof one);
    setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &gone_ms, sizeof gone_ms);
}

static void begin_handshake(struct link *l)
{
    link_socket_tune(l->fd, GONE_MS);
    struct cluster *c = l->cluster;
    l->tls = tls_new(l->dialled ? c->tls_client : c->tls_server, l->fd, NULL);
    l->state = LINK_HANDSHAKE;
    l->deadline_us = clock_mono_us() + HANDSHAKE_MS * 1000;
    handshake(l);
}

static void link_io(struct link *l, int events)
{
    if (l->state == LINK_CONNECTING) {
        int error = 0;
        socklen_t size = sizeof error;
        getsockopt(l->fd, SOL_SOCKET, SO_ERROR, &error, &size);
        if (error)
            link_close(l, strerror(error));
        else
            begin_handshake(l);
    } else if (l->state == LINK_HANDSHAKE) {
        handshake(l);
    } else if (l->state == LINK_OPEN) {
        if (events & UV_READABLE)
            read_some(l);
        if (l->state == LINK_OPEN)
            flush(l);
    }
}

static bool make_poll(struct link *l)
{
    if (uv_poll_init(&l->cluster->loop.uv, &l->poll, l->fd))
        return false;
    l->poll_made = true;
    return true;
}

/* --- dialling --- */

static void connect_to(struct link *l, const struct addrinfo *to)
{
    l->fd = socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (l->fd < 0 || (connect(l->fd, to->ai_addr, to->ai_addrlen) && errno != EINPROGRESS) || !make_poll(l)) {
        l->state = LINK_CONNECTING; /* link_close then counts a failed attempt */
        link_close(l, strerror(errno));
        return;
    }
    l->state = LINK_CONNECTING;
    l->deadline_us = clock_mono_us() + HANDSHAKE_MS * 1000;
    uv_poll_start(&l->poll, UV_WRITABLE, on_poll);
}

/* Picks another address at every turn: a name may have IPv4 and IPv6 addresses, and the node may
 * listen on only one of them. */
static const struct addrinfo *choose(const struct addrinfo *found, unsigned turn)
{
    unsigned count = 0;
    for (const struct addrinfo *a = found; a; a = a->ai_next)
        count++;
    for (turn %= count; turn; turn--)
        found = found->ai_next;
    return found;
}

static void on_resolved(uv_getaddrinfo_t *request, int status, struct addrinfo *found)
{
    struct link *l = container_of(request, struct link, resolve);
    l->resolving = false;
    if (l->cluster->stopping || status || !found)
        link_close(l, status ? uv_strerror(status) : "no address");
    else
        connect_to(l, choose(found, l->failures));
    uv_freeaddrinfo(found);
}

static void dial(struct link *l)
{
    struct endpoint to;
    if (l->poll_made || l->resolving || !endpoint_parse(peer_address(l->peer), &to))
        return;
    struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    l->state = LINK_RESOLVING;
    if (uv_getaddrinfo(&l->cluster->loop.uv, &l->resolve, on_resolved, to.host, to.port, &hints))
        link_close(l, "resolver");
    else
        l->resolving = true;
}

static void check_deadline(struct link *l, uint64_t now)
{
    if ((l->state == LINK_CONNECTING || l->state == LINK_HANDSHAKE) && now > l->deadline_us)
        link_close(l, "timed out");
}

void link_dial_all(struct cluster *c)
{
    uint64_t now = clock_mono_us();
    for (unsigned i = 0; i < MOST_MEMBERS; i++) {
        struct peer *p = &c->peers[i];
        if (p->id == 0 || p->id == c->options->id || p->excluded || !peer_address(p)[0])
            continue;
        if (!p->out) {
            p->out = calloc(1, sizeof *p->out);
            check(p->out != NULL);
            *p->out =
                (struct link){ .cluster = c, .peer = p, .dialled = true, .fd = -1, .state = LINK_CLOSED };
        }
        check_deadline(p->out, now);
        if (p->out->state == LINK_CLOSED && now >= p->out->redial_us)
            dial(p->out);
    }
    for (struct link *l = c->accepted, *next; l; l = next) {
        next = l->next;
        check_deadline(l, now);
    }
}

/* --- listening --- */

/* If too many accepted connections have sent no HELLO, closes the oldest one, so that silent
 * strangers cannot keep members out. */
static void make_room(struct cluster *c)
{
    unsigned count = 0;
    struct link *oldest = NULL; /* the list begins with the newest */
    for (struct link *l = c->accepted; l; l = l->next)
        if (!l->peer) {
            oldest = l;
            count++;
        }
    if (count >= MOST_STRANGERS)
        link_close(oldest, "too many connections from unidentified peers; closed the oldest one");
}

static void on_accept(uv_poll_t *poll, int status, int events)
{
    struct cluster *c = container_of(poll, struct cluster, listen_poll);
    for (;;) {
        int fd = accept4(c->listen_fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd < 0)
            return;
        make_room(c);
        struct link *l = calloc(1, sizeof *l);
        if (!l) {
            close(fd);
            continue;
        }
        *l = (struct link){ .cluster = c, .fd = fd, .next = c->accepted };
        c->accepted = l;
        if (make_poll(l)) {
            begin_handshake(l);
        } else {
            unlist(l);
            close(fd);
            free(l);
        }
    }
}

enum err link_listen(struct cluster *c, struct why *why)
{
    struct endpoint at;
    if (!endpoint_parse(c->options->listen, &at))
        return fail(why, ERR_BAD_REQUEST, "invalid cluster.listen '%s'; expected host:port",
                    c->options->listen);
    enum err e = endpoint_listen(at.host, (int)strtol(at.port, NULL, 10), 0, &c->listen_fd, why);
    if (e)
        return e;
    if (uv_poll_init(&c->loop.uv, &c->listen_poll, c->listen_fd) ||
        uv_poll_start(&c->listen_poll, UV_READABLE, on_accept))
        return fail(why, ERR_IO, "cannot watch %s", c->options->listen);
    return OK;
}

void link_close_all(struct cluster *c)
{
    for (unsigned i = 0; i < MOST_MEMBERS; i++)
        if (c->peers[i].id && c->peers[i].out)
            link_close(c->peers[i].out, "stopping");
    while (c->accepted)
        link_close(c->accepted, "stopping");
    if (c->listen_fd >= 0 && !uv_is_closing((uv_handle_t *)&c->listen_poll))
        uv_close((uv_handle_t *)&c->listen_poll, NULL);
}

void link_close_peer(struct cluster *c, struct peer *p)
{
    if (p->out)
        link_close(p->out, "removed from the cluster");
    for (struct link *l = c->accepted, *next; l; l = next) {
        next = l->next;
        if (l->peer == p)
            link_close(l, "removed from the cluster");
    }
}
