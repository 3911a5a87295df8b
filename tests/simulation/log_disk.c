/* SPDX-License-Identifier: Apache-2.0 */
/* raft's files on a simulated disk, instead of libraft's own (raft_uv). Writes end later, in order. When
 * the process ends, some of the unfinished ones are on the disk, the last of them perhaps in part. */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/simulation/sim.h"

enum { USUAL_DELAY = 600, STALL_ONE_IN = 200, STALL = 150 * MS };

struct stored { /* a log entry */
    raft_term term;
    unsigned short type;
    struct raft_buffer buf;
};

struct write {
    struct write *next;
    enum { APPEND, TRUNCATE, SNAPSHOT } kind;
    union {
        struct raft_io_append *append;
        struct raft_io_snapshot_put *put;
    };
    struct stored *entries;
    size_t count;
    raft_index from; /* TRUNCATE: the first entry that goes; SNAPSHOT: the first that stays */
    struct raft_snapshot *snapshot;
};

struct log_disk {
    struct machine *machine;
    raft_term term;
    raft_id vote;
    struct {
        raft_term term;
        raft_id candidate;
    } last_vote;                    /* for the check: storing a term erases `vote` */
    struct raft_snapshot *snapshot; /* NULL: none */
    raft_index first;               /* of entries[0] */
    struct stored *entries;
    size_t count;
    uint64_t most_us;
    bool damaged;
    /* of the running process */
    struct raft_io *io;
    struct write *writes, **last;
    raft_io_tick_cb tick;
    unsigned tick_ms;
    bool closed;
};

void log_disk_delay(struct machine *m, uint64_t most_us)
{
    m->log->most_us = most_us;
}

void log_disk_damage(struct machine *m)
{
    m->log->damaged = true;
}

/* --- what is stored --- */

/* Both share the bytes of entries and snapshot, which never change. */
struct log_disk *log_disk_copy(const struct log_disk *d)
{
    struct log_disk *copy = malloc(sizeof *copy);
    check(copy != NULL && !d->io);
    *copy = *d;
    check((copy->entries = calloc(d->count + 1, sizeof *d->entries)) != NULL);
    for (size_t i = 0; i < d->count; i++)
        copy->entries[i] = d->entries[i];
    return copy;
}

static struct raft_buffer copy_of(const struct raft_buffer *from)
{
    struct raft_buffer to = { .base = raft_malloc(from->len ? from->len : 1), .len = from->len };
    check(to.base != NULL);
    memcpy(to.base, from->base, from->len);
    return to;
}

static struct raft_snapshot *copy_of_snapshot(const struct raft_snapshot *from)
{
    struct raft_snapshot *to = raft_calloc(1, sizeof *to);
    check(to != NULL && from->n_bufs == 1);
    to->index = from->index;
    to->term = from->term;
    to->configuration_index = from->configuration_index;
    raft_configuration_init(&to->configuration);
    for (unsigned i = 0; i < from->configuration.n; i++) {
        const struct raft_server *s = &from->configuration.servers[i];
        check(raft_configuration_add(&to->configuration, s->id, s->address, s->role) == 0);
    }
    to->bufs = raft_calloc(1, sizeof *to->bufs);
    check(to->bufs != NULL);
    to->n_bufs = 1;
    to->bufs[0] = copy_of(&from->bufs[0]);
    return to;
}

static void drop_from(struct log_disk *d, raft_index index)
{
    raft_index next = d->first + d->count;
    if (index < next)
        d->count = index > d->first ? (size_t)(index - d->first) : 0;
}

static void drop_before(struct log_disk *d, raft_index index)
{
    if (index <= d->first)
        return;
    size_t gone = index - d->first < d->count ? (size_t)(index - d->first) : d->count;
    memmove(d->entries, d->entries + gone, (d->count - gone) * sizeof *d->entries);
    d->count -= gone;
    d->first = index;
}

/* `part`: how many of the entries reach the disk. */
static void store(struct log_disk *d, const struct write *w, size_t part)
{
    if (w->kind == APPEND) {
        d->entries = realloc(d->entries, (d->count + part) * sizeof *d->entries + 1);
        check(d->entries != NULL);
        memcpy(d->entries + d->count, w->entries, part * sizeof *w->entries);
        d->count += part;
    } else if (w->kind == TRUNCATE) {
        drop_from(d, w->from);
    } else {
        d->snapshot = w->snapshot;
        if (w->from == 0) { /* a snapshot of the leader replaces the log */
            d->count = 0;
            d->first = w->snapshot->index + 1;
        } else {
            drop_before(d, w->from);
        }
    }
}

/* --- writes --- */

static uint64_t delay(const struct log_disk *d)
{
    return chance(STALL_ONE_IN) ? between(20, d->most_us) : between(d->most_us, STALL);
}

/* Later writes wait behind one that stalls. */
static uint64_t write_delay(const struct log_disk *d)
{
    uint64_t stall_us = stall_take(&d->machine->log_stall_us);
    return delay(d) + d->machine->log_delay_us + stall_us;
}

static void on_written(void *arg)
{
    struct log_disk *d = arg;
    struct write *w = d->writes;
    if (d->closed) /* io_close has finished the writes, while the process still waits for its writer */
        return;
    d->writes = w->next;
    if (d->writes)
        at(write_delay(d), d->machine, on_written, d);
    else
        d->last = &d->writes;
    store(d, w, w->count);
    if (w->kind == APPEND)
        w->append->cb(w->append, 0);
    else if (w->kind == SNAPSHOT)
        w->put->cb(w->put, 0);
    free(w->entries);
    free(w);
}

static struct write *begin(struct log_disk *d)
{
    struct write *w = calloc(1, sizeof *w);
    check(w != NULL);
    if (!d->writes)
        at(write_delay(d), d->machine, on_written, d);
    *d->last = w;
    d->last = &w->next;
    return w;
}

void log_disk_crash(struct machine *m)
{
    struct log_disk *d = m->log;
    if (!d)
        return; /* raft has never run here */
    for (struct write *w = d->writes; w; w = w->next) {
        bool whole = chance(2);
        size_t part = whole ? w->count : chance(w->count + 1);
        if (whole || w->kind == APPEND)
            store(d, w, part);
        if (!whole)
            break;
    }
    d->writes = NULL;
    d->last = &d->writes;
    d->io = NULL;
}

/* --- the methods of raft_io --- */

static struct log_disk *disk_of(const struct raft_io *io)
{
    return io->impl;
}

static int io_init(struct raft_io *io, raft_id id, const char *address)
{
    return 0;
}

static void io_close(struct raft_io *io, raft_io_close_cb cb)
{
    struct log_disk *d = disk_of(io);
    d->closed = true;
    while (d->writes) { /* raft waits for its files */
        struct write *w = d->writes;
        d->writes = w->next;
        store(d, w, w->count);
        if (w->kind == APPEND)
            w->append->cb(w->append, 0);
        else if (w->kind == SNAPSHOT)
            w->put->cb(w->put, 0);
    }
    d->last = &d->writes;
    cb(io);
}

static int io_load(struct raft_io *io, raft_term *term, raft_id *vote, struct raft_snapshot **snapshot,
                   raft_index *start_index, struct raft_entry **entries, size_t *count)
{
    struct log_disk *d = disk_of(io);
    if (d->damaged)
        return RAFT_CORRUPT;
    *term = d->term;
    *vote = d->vote;
    *snapshot = d->snapshot ? copy_of_snapshot(d->snapshot) : NULL;
    *start_index = d->first;
    *count = d->count;
    *entries = d->count ? raft_calloc(d->count, sizeof **entries) : NULL;
    for (size_t i = 0; i < d->count; i++)
        (*entries)[i] = (struct raft_entry){ .term = d->entries[i].term,
                                             .type = d->entries[i].type,
                                             .buf = copy_of(&d->entries[i].buf) };
    return 0;
}

static void on_tick(void *arg)
{
    struct log_disk *d = arg;
    if (d->closed)
        return;
    at((uint64_t)d->tick_ms * MS + chance(MS), d->machine, on_tick, d);
    d->tick(d->io);
}

static int io_start(struct raft_io *io, unsigned msecs, raft_io_tick_cb tick, raft_io_recv_cb recv)
{
    struct log_disk *d = disk_of(io);
    d->tick = tick;
    d->tick_ms = msecs;
    at((uint64_t)msecs * MS, d->machine, on_tick, d);
    return 0;
}

static int io_bootstrap(struct raft_io *io, const struct raft_configuration *conf)
{
    struct log_disk *d = disk_of(io);
    struct stored first = { .term = 1, .type = RAFT_CHANGE };
    if (d->term != 0)
        return RAFT_CANTBOOTSTRAP;
    d->term = 1;
    check(raft_configuration_encode(conf, &first.buf) == 0);
    store(d, &(struct write){ .kind = APPEND, .entries = &first, .count = 1 }, 1);
    return 0;
}

static int io_recover(struct raft_io *io, const struct raft_configuration *conf)
{
    struct log_disk *d = disk_of(io);
    struct stored last = { .term = d->term, .type = RAFT_CHANGE };
    check(raft_configuration_encode(conf, &last.buf) == 0);
    store(d, &(struct write){ .kind = APPEND, .entries = &last, .count = 1 }, 1);
    return 0;
}

static int io_set_term(struct raft_io *io, raft_term term)
{
    disk_of(io)->term = term;
    disk_of(io)->vote = 0;
    return 0;
}

static int io_set_vote(struct raft_io *io, raft_id vote)
{
    struct log_disk *d = disk_of(io);
    d->vote = vote;
    if (!vote)
        return 0;
    if (d->term == d->last_vote.term && vote != d->last_vote.candidate)
        violated("node %d votes for nodes %llu and %llu in term %llu", d->machine->id, d->last_vote.candidate,
                 vote, d->term);
    d->last_vote.term = d->term;
    d->last_vote.candidate = vote;
    check_note_vote(d->machine, d->term, vote);
    return 0;
}

static int io_append(struct raft_io *io, struct raft_io_append *req, const struct raft_entry entries[],
                     unsigned n, raft_io_append_cb cb)
{
    struct write *w = begin(disk_of(io));
    w->kind = APPEND;
    w->append = req;
    w->append->cb = cb;
    w->count = n;
    w->entries = calloc(n, sizeof *w->entries);
    check(w->entries != NULL);
    for (unsigned i = 0; i < n; i++)
        w->entries[i] = (struct stored){ .term = entries[i].term,
                                         .type = entries[i].type,
                                         .buf = copy_of(&entries[i].buf) };
    return 0;
}

static int io_truncate(struct raft_io *io, raft_index index)
{
    struct log_disk *d = disk_of(io);
    if (!d->writes && index >= d->first + d->count)
        return 0; /* libraft 0.22 asks for this before every append */
    struct write *w = begin(d);
    w->kind = TRUNCATE;
    w->from = index;
    return 0;
}

static int io_snapshot_put(struct raft_io *io, unsigned trailing, struct raft_io_snapshot_put *req,
                           const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb cb)
{
    struct write *w = begin(disk_of(io));
    w->kind = SNAPSHOT;
    w->put = req;
    w->put->cb = cb;
    w->snapshot = copy_of_snapshot(snapshot);
    w->from = trailing == 0 ? 0 : snapshot->index > trailing ? snapshot->index - trailing + 1 : 1;
    return 0;
}

struct get {
    struct raft_io_snapshot_get *req;
    struct raft_snapshot *snapshot;
};

static void on_got(void *arg)
{
    struct get get = *(struct get *)arg;
    free(arg);
    get.req->cb(get.req, get.snapshot, 0);
}

static int io_snapshot_get(struct raft_io *io, struct raft_io_snapshot_get *req, raft_io_snapshot_get_cb cb)
{
    struct log_disk *d = disk_of(io);
    struct get *get = malloc(sizeof *get);
    check(get != NULL && d->snapshot != NULL);
    req->cb = cb;
    *get = (struct get){ req, copy_of_snapshot(d->snapshot) };
    at(delay(d), d->machine, on_got, get);
    return 0;
}

static raft_time io_time(struct raft_io *io)
{
    return machine_mono_us(disk_of(io)->machine) / MS;
}

static int io_random(struct raft_io *io, int min, int max)
{
    return min + (int)chance((uint64_t)(max - min + 1));
}

#ifndef RAFT_VERSION_MINOR /* libraft 0.15 */

void log_disk_turn(struct machine *m)
{
}

static void on_worked(void *arg)
{
    struct raft_io_async_work *req = arg;
    req->cb(req, 0);
}

static void on_work(void *arg)
{
    struct raft_io_async_work *req = arg;
    check(req->work(req) == 0);
    at(1, world.at, on_worked, req);
}

static int io_async_work(struct raft_io *io, struct raft_io_async_work *req, raft_io_async_work_cb cb)
{
    req->cb = cb;
    at_thread(between(10, 20 * MS), disk_of(io)->machine, on_work, req);
    return 0;
}

#else

/* libraft 0.22 queues its finished requests. Its own disk code runs their callbacks twice in each turn of the
 * loop, with a function that the library does not export. So the simulated disk empties that queue. */
void log_disk_turn(struct machine *m)
{
    void **head = m->log && m->log->io ? ((struct raft *)m->log->io->data)->legacy.requests : NULL;

    while (head && head[0] != head) {
        void **first = head[0], **second = first[0]; /* a link is { next, previous } */
        head[0] = second;
        second[1] = head;
        void *request = (char *)first - offsetof(struct raft_apply, queue);
        struct raft_apply *any = request; /* all kinds of requests begin with the same members */
        switch (any->type) {
        case RAFT_COMMAND: any->cb(any, any->status, any->result); break;
        case RAFT_BARRIER: ((struct raft_barrier *)request)->cb(request, any->status); break;
        case RAFT_CHANGE: ((struct raft_change *)request)->cb(request, any->status); break;
        default: ((struct raft_transfer *)request)->cb(request);
        }
    }
}

#endif

/* --- in place of libraft's functions --- */

/* The marker file lets the log vanish with its folder. */
int raft_uv_init(struct raft_io *io, struct uv_loop_s *loop, const char *dir,
                 struct raft_uv_transport *transport)
{
    char marker[512];
    struct machine *m = world.at;
    snprintf(marker, sizeof marker, "%s/simulated", dir);
    if (!m->log || access(marker, F_OK)) {
        uint64_t most_us = m->log ? m->log->most_us : USUAL_DELAY;
        m->log = calloc(1, sizeof *m->log);
        check(m->log != NULL);
        m->log->machine = m;
        m->log->first = 1;
        m->log->most_us = most_us;
        FILE *f = fopen(marker, "we");
        check(f != NULL && fclose(f) == 0);
    }
    m->log->last = &m->log->writes;
    m->log->io = io;
    m->log->closed = false;
    *io = (struct raft_io){ .version = 2,
                            .data = io->data,
                            .impl = m->log,
                            .init = io_init,
                            .close = io_close,
                            .load = io_load,
                            .start = io_start,
                            .bootstrap = io_bootstrap,
                            .recover = io_recover,
                            .set_term = io_set_term,
                            .set_vote = io_set_vote,
                            .append = io_append,
                            .truncate = io_truncate,
                            .snapshot_put = io_snapshot_put,
                            .snapshot_get = io_snapshot_get,
                            .time = io_time,
                            .random = io_random };
#ifndef RAFT_VERSION_MINOR
    io->async_work = io_async_work;
#else
    io->capacity = USHRT_MAX; /* KiB of free space */
#endif
    return 0;
}

void raft_uv_set_auto_recovery(struct raft_io *io, bool flag)
{
}

void raft_uv_close(struct raft_io *io)
{
}
