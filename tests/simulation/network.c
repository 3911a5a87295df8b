/* SPDX-License-Identifier: Apache-2.0 */
/* Connections between nodes, as TCP has them: packets arrive in order or not at all, and each side
 * learns of an end on its own, or never. These are the functions of cluster/link.c, without sockets
 * and certificates. */
#include <stdlib.h>
#include <string.h>

#include "tests/simulation/sim.h"

enum {
    REDIAL_MOST = 220 * MS,
    HANDSHAKE = 2 * SECOND,    /* an attempt fails after this time */
    USER_TIMEOUT = 2 * SECOND, /* unconfirmed data means that the peer is gone */
    RESEND = 20 * MS,
    PROBE_EVERY = SECOND, /* TCP keepalive */
    AT_ONCE = 1 << 16,    /* bytes of a packet */
};

struct packet {
    struct packet *next;
    uint64_t due_us;
    bool end; /* the sender has closed: nothing follows */
    struct buf data;
};

/* `from` has dialled and sends; `to` reads. */
struct connection {
    struct connection *next;
    struct machine *from, *to;
    unsigned from_life, to_life;
    bool sends, reads;       /* the two ends that are open */
    uint64_t heard_us;       /* when the two machines last reached each other */
    bool greeted;            /* `to` knows who sends */
    uint64_t stuck_since_us; /* unconfirmed data since then; 0: none */
    struct buf out;          /* not flushed yet */
    struct packet *packets, **last;
    size_t queued;
    bool pumping;
};

static struct {
    struct connection *dialled[SIM_NODES][SIM_NODES];
    uint64_t redial_us[SIM_NODES][SIM_NODES]; /* in world time */
    bool dialling[SIM_NODES][SIM_NODES];
    bool cut[SIM_NODES][SIM_NODES];
    uint64_t cut_us[SIM_NODES][SIM_NODES]; /* when the cut began */
    uint64_t least_us, most_us;
    struct connection *all;
} net = { .least_us = 50, .most_us = 400 };

static bool is_cut(const struct machine *from, const struct machine *to)
{
    return net.cut[from->id - 1][to->id - 1];
}

void network_cut(int from, int to, bool cut)
{
    if (cut && !net.cut[from - 1][to - 1])
        net.cut_us[from - 1][to - 1] = world.now_us;
    net.cut[from - 1][to - 1] = cut;
}

void network_isolate(const struct machine *m, bool cut)
{
    trace("node %d is %s", m->id, cut ? "cut off" : "connected again");
    for (int other = 1; other <= SIM_NODES; other++) {
        network_cut(m->id, other, cut);
        network_cut(other, m->id, cut);
    }
}

uint64_t network_cut_for(int from, int to)
{
    return net.cut[from - 1][to - 1] ? world.now_us - net.cut_us[from - 1][to - 1] : 0;
}

void network_delay(uint64_t least_us, uint64_t most_us)
{
    net.least_us = least_us;
    net.most_us = most_us;
}

static uint64_t delay(void)
{
    return between(net.least_us, net.most_us);
}

static uint64_t distance(const struct machine *a, const struct machine *b)
{
    return a->distance_us > b->distance_us ? a->distance_us - b->distance_us
                                           : b->distance_us - a->distance_us;
}

/* --- the ends of a connection --- */

static struct connection *dialled(const struct cluster *c, int to)
{
    return machine_of(to) ? net.dialled[c->options->id - 1][to - 1] : NULL;
}

static void pump(void *arg);

static void send_packet(struct connection *c, bool end)
{
    struct packet *p = calloc(1, sizeof *p);
    check(p != NULL);
    p->due_us = world.now_us + delay() + distance(c->from, c->to);
    p->end = end;
    p->data = c->out;
    c->queued += p->data.length;
    buf_init(&c->out, LINK_QUEUE_BYTES);
    *c->last = p;
    c->last = &p->next;
    if (!c->pumping) {
        c->pumping = true;
        at(p->due_us - world.now_us, NULL, pump, c);
    }
}

/* Runs on the sending node. `told`: the other side gets to know it. */
static void sending_ends(struct connection *c, bool told)
{
    struct cluster *cluster = c->from->cluster;
    struct peer *p = peer_find(cluster, c->to->id);
    if (!c->sends)
        return;
    c->sends = false;
    if (told)
        send_packet(c, true);
    if (net.dialled[c->from->id - 1][c->to->id - 1] == c) {
        net.dialled[c->from->id - 1][c->to->id - 1] = NULL;
        net.redial_us[c->from->id - 1][c->to->id - 1] = world.now_us + between(REDIAL_MOST / 3, REDIAL_MOST);
    }
    if (p) {
        p->up = false;
        peer_down(cluster, p->id);
    }
}

static void sender_notices(void *arg)
{
    sending_ends(arg, false);
}

/* Runs on the reading node. */
static void reading_ends(struct connection *c)
{
    struct cluster *cluster = c->to->cluster;
    struct peer *p = c->greeted ? peer_find(cluster, c->from->id) : NULL;
    if (!c->reads)
        return;
    c->reads = false;
    if (p && --p->accepted == 0)
        p->greeted = false;
    if (p)
        peer_down(cluster, p->id);
    if (c->sends && c->from->life == c->from_life)
        at(delay(), c->from, sender_notices, c);
}

static void reader_notices(void *arg)
{
    reading_ends(arg);
}

/* --- frames --- */

static bool identify(struct connection *c, int id)
{
    struct cluster *cluster = c->to->cluster;
    if (id != c->from->id || id == c->to->id)
        return false;
    struct peer *p = peer_add(cluster, id, ADDRESS_SAID, NULL);
    if (p)
        p->accepted++;
    c->greeted = p != NULL;
    return c->greeted;
}

static bool frame(struct connection *c, enum frame_type type, const char *data, size_t size)
{
    struct cluster *cluster = c->to->cluster;
    struct hello h;
    if (type != FRAME_HELLO)
        return c->greeted && frame_received(cluster, c->from->id, type, data, size);
    return hello_read(data, size, &h) && (c->greeted || identify(c, h.id)) &&
           hello_accept(cluster, peer_find(cluster, h.id), &h);
}

struct arrival {
    struct connection *connection;
    struct packet *packet;
};

static void arrives(void *arg)
{
    struct arrival a = *(struct arrival *)arg;
    struct connection *c = a.connection;
    const char *data = a.packet->data.data;
    size_t left = a.packet->data.length;
    free(arg);
    while (c->reads && left) {
        struct cursor head = cursor_of(data, 5);
        size_t size = cursor_u32(&head);
        enum frame_type type = (enum frame_type)cursor_u8(&head);
        if (!frame(c, type, data + 5, size - 1)) {
            if (type != FRAME_HELLO) /* a HELLO may come from another cluster */
                violated("node %d refuses a frame of type %d from node %d", c->to->id, (int)type,
                         c->from->id);
            reading_ends(c);
        }
        data += 4 + size;
        left -= 4 + size;
    }
    if (a.packet->end)
        reading_ends(c);
    buf_free(&a.packet->data);
    free(a.packet);
}

static void unconfirmed(struct connection *c)
{
    if (!c->stuck_since_us) {
        c->stuck_since_us = world.now_us;
    } else if (c->sends && world.now_us - c->stuck_since_us > USER_TIMEOUT && c->from->life == c->from_life) {
        c->stuck_since_us = 0;
        at(0, c->from, sender_notices, c);
    }
}

/* Delivers what is due. Packets wait while the way is cut; without confirmations the sender gives up. */
static void pump(void *arg)
{
    struct connection *c = arg;
    bool lost = is_cut(c->from, c->to) ||
                (c->to->life == c->to_life && c->to->paused_until_us > world.now_us && c->queued > AT_ONCE);
    if (lost || is_cut(c->to, c->from))
        unconfirmed(c);
    else
        c->stuck_since_us = 0;
    if (lost) {
        at(RESEND, NULL, pump, c);
        return;
    }
    while (c->packets && c->packets->due_us <= world.now_us) {
        struct packet *p = c->packets;
        c->packets = p->next;
        if (!c->packets)
            c->last = &c->packets;
        c->queued -= p->data.length;
        struct arrival *a = malloc(sizeof *a);
        check(a != NULL);
        *a = (struct arrival){ c, p };
        if (c->to->life == c->to_life && c->reads)
            at(0, c->to, arrives, a);
        else if (c->sends && c->from->life == c->from_life)
            at(delay(), c->from, sender_notices, c); /* a reset: nobody reads there */
    }
    c->pumping = c->packets != NULL;
    if (c->pumping)
        at(c->packets->due_us - world.now_us, NULL, pump, c);
}

/* Both ends of a silent connection notice that the other one is gone. */
static void probe(void *arg)
{
    for (struct connection *c = net.all; c; c = c->next) {
        bool there = c->from->life == c->from_life && c->to->life == c->to_life;
        if (there && !is_cut(c->from, c->to) && !is_cut(c->to, c->from))
            c->heard_us = world.now_us;
        if (world.now_us - c->heard_us < USER_TIMEOUT)
            continue;
        if (c->sends && c->from->life == c->from_life)
            at(0, c->from, sender_notices, c);
        if (c->reads && c->to->life == c->to_life)
            at(0, c->to, reader_notices, c);
    }
    at(PROBE_EVERY, NULL, probe, NULL);
}

void network_begin(void)
{
    at(PROBE_EVERY, NULL, probe, NULL);
}

/* --- dialling --- */

struct attempt {
    struct machine *from, *to;
};

static void dial_ends(void *arg)
{
    struct attempt a = *(struct attempt *)arg;
    struct cluster *cluster = a.from->cluster;
    struct peer *p = peer_find(cluster, a.to->id);
    unsigned from = (unsigned)a.from->id - 1, to = (unsigned)a.to->id - 1;
    free(arg);
    net.dialling[from][to] = false;
    net.redial_us[from][to] = world.now_us + between(REDIAL_MOST / 3, REDIAL_MOST);
    if (!p)
        return;
    if (!a.to->runs || !a.to->cluster || a.to->cluster->stopping || is_cut(a.from, a.to) ||
        is_cut(a.to, a.from) || a.to->paused_until_us > world.now_us) {
        peer_try_elsewhere(p);
        return;
    }
    struct connection *c = calloc(1, sizeof *c);
    check(c != NULL);
    *c = (struct connection){ .next = net.all,
                              .from = a.from,
                              .to = a.to,
                              .from_life = a.from->life,
                              .to_life = a.to->life,
                              .heard_us = world.now_us,
                              .sends = true,
                              .reads = true };
    c->last = &c->packets;
    buf_init(&c->out, LINK_QUEUE_BYTES);
    net.all = c;
    net.dialled[from][to] = c;
    p->up = true;
    struct buf b;
    buf_init(&b, 1024);
    hello_write(cluster, &b);
    peer_send(cluster, p->id, FRAME_HELLO, &b);
    buf_free(&b);
}

static void dial(struct machine *from, struct machine *to)
{
    struct attempt *a = malloc(sizeof *a);
    check(a != NULL);
    *a = (struct attempt){ from, to };
    bool silent = is_cut(from, to) || is_cut(to, from) || to->paused_until_us > world.now_us;
    net.dialling[from->id - 1][to->id - 1] = true;
    at(silent ? HANDSHAKE : 4 * (delay() + distance(from, to)), from, dial_ends, a);
}

void link_dial_all(struct cluster *c)
{
    for (unsigned i = 0; i < MOST_MEMBERS; i++) {
        struct peer *p = &c->peers[i];
        if (p->id == 0 || p->id == c->options->id || p->excluded || !peer_address(p)[0])
            continue;
        unsigned from = (unsigned)c->options->id - 1, to = (unsigned)p->id - 1;
        if (!net.dialled[from][to] && !net.dialling[from][to] && world.now_us >= net.redial_us[from][to])
            dial(world.at, machine_of(p->id));
    }
}

/* --- the rest of link.c's functions --- */

enum err link_listen(struct cluster *c, struct why *why)
{
    return OK;
}

bool peer_send(struct cluster *c, int id, enum frame_type type, const struct buf *payload)
{
    struct connection *to = dialled(c, id);
    if (!to || !to->sends)
        return false;
    if (!frame_append(&to->out, type, payload))
        violated("a message of type %d for node %d is too large", (int)type, id);
    return true;
}

size_t peer_queued(struct cluster *c, int id)
{
    const struct connection *to = dialled(c, id);
    return to ? to->out.length + to->queued : 0;
}

void link_flush_all(struct cluster *c)
{
    for (int id = 1; id <= SIM_NODES; id++) {
        struct connection *to = dialled(c, id);
        if (to && to->sends && to->out.length)
            send_packet(to, false);
    }
}

void link_greet_all(struct cluster *c)
{
    struct buf b;
    buf_init(&b, 1024);
    hello_write(c, &b);
    for (int id = 1; id <= SIM_NODES; id++)
        peer_send(c, id, FRAME_HELLO, &b);
    buf_free(&b);
}

static void close_all(struct cluster *c, int id)
{
    struct machine *m = machine_of(c->options->id);
    for (struct connection *at_c = net.all; at_c; at_c = at_c->next) {
        if (at_c->from == m && at_c->from_life == m->life && (!id || at_c->to->id == id))
            sending_ends(at_c, true);
        if (at_c->to == m && at_c->to_life == m->life && (!id || at_c->from->id == id))
            reading_ends(at_c);
    }
}

void link_close_peer(struct cluster *c, struct peer *p)
{
    close_all(c, p->id);
}

void link_close_all(struct cluster *c)
{
    close_all(c, 0);
}

/* The kernel still sends what is in its buffers, and then closes; a machine without power does nothing. */
void network_process_ended(struct machine *m, enum ending how)
{
    unsigned i = (unsigned)m->id - 1;
    for (struct connection *c = net.all; c; c = c->next) {
        if (c->from == m && c->sends) {
            c->sends = false;
            c->out.length = 0; /* still in the process */
            if (how == KILLED)
                send_packet(c, true);
        }
        if (c->to == m && c->reads) {
            c->reads = false;
            if (how == KILLED && c->sends && c->from->life == c->from_life)
                at(delay(), c->from, sender_notices, c);
        }
    }
    for (unsigned to = 0; to < SIM_NODES; to++) {
        net.dialled[i][to] = NULL;
        net.dialling[i][to] = false;
        net.redial_us[i][to] = 0;
    }
}

enum probe_result probe_peer(struct tls_context *context, const struct cluster_peer *peer)
{
    const struct machine *m = machine_of(peer->id);

    return !m->runs || is_cut(world.at, m) || is_cut(m, world.at) ? PROBE_ABSENT : PROBE_MAY_HAVE_DATA;
}
