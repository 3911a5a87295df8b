/* SPDX-License-Identifier: Apache-2.0 */
/* Copies the replica from a member to a node that needs it. The member reads its replica's file and
 * sends it in pieces, as fast as the connection takes them. The receiver writes the copy beside its
 * old replica, syncs it, renames it into place, and restarts. A follower gives the copy if there is
 * one, because the leader has more to do. Not here: membership and raft's log. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/base/work.h"

enum {
    PIECE = 256 << 10,
    QUEUE_AHEAD = 1 << 20,
    WRITEBACK = 8 << 20,
    ASK_AGAIN_MS = 5000,
    REFUSED_MS = 500,
    GREETINGS_MS = 2000,             /* after a start, until all running members have connected */
    ROOM_TO_GIVE = 2 * DISK_RESERVE, /* the WAL grows while a copy is read */
};

struct resync { /* the copy that we fetch */
    int from, fd;
    uint64_t bytes, written_back, deadline_us;
};

struct serve { /* the copy that a peer fetches from us */
    struct serve *next;
    struct work work;
    struct cluster *cluster;
    int to;
    bool ready, failed;
    struct meta_copy copy;
    uint64_t term; /* of the copy's last entry */
    uint64_t sent_bytes;
};

bool resync_marked(struct cluster *c)
{
    return folder_has(c->options, "resync");
}

void resync_mark(struct cluster *c, uint64_t index)
{
    folder_write_number(c->options, "resync", index);
}

/* --- giving --- */

static void open_copy(struct work *work)
{
    struct serve *s = container_of(work, struct serve, work);
    struct why why = { "" };
    s->failed = meta_copy_open(s->cluster->options->data_dir, &s->copy, &why) != OK;
    if (s->failed)
        log_error("cluster", "copy for node %d: %s", s->to, why.text);
}

static void copy_opened(struct work *work)
{
    struct serve *s = container_of(work, struct serve, work);
    s->ready = true;
    /* The term is read now, because a snapshot may remove the entry from the log while the copy is sent. */
    if (!s->failed && s->cluster->running)
        s->term = history_term_of(s->cluster, s->copy.applied);
}

static bool has_room(struct cluster *c)
{
    struct statvfs fs;
    return statvfs(c->options->data_dir, &fs) != 0 || (uint64_t)fs.f_bavail * fs.f_frsize > ROOM_TO_GIVE;
}

static void refuse(struct cluster *c, int to, const char *reason)
{
    log_warn("cluster", "cannot send a copy of the replica to node %d: %s", to, reason);
    peer_send(c, to, FRAME_FETCH_REFUSED, NULL);
}

bool resync_fetch(struct cluster *c, int from, const void *data, size_t size)
{
    struct cursor at = cursor_of(data, size);
    uint64_t needed = cursor_u64(&at);
    if (at.bad)
        return false;
    if (!c->running || c->stopping || c->diverged)
        return true;
    for (struct serve *s = c->serves; s; s = s->next)
        if (s->to == from) {
            s->sent_bytes = 0; /* the peer has started again */
            return true;
        }
    /* A member cannot vote until it has its copy, so the copy must not depend on a leader or a lease. */
    if (needed ? c->replica.applied < needed : !c->leader && !cluster_current(c)) {
        refuse(c, from, "this node's replica is not up to date");
        return true;
    }
    if (c->health.outvoted || agreement_opponent(c) || (c->skipped_last_entry && !cluster_current(c))) {
        refuse(c, from, "this node's replica may be corrupt");
        return true;
    }
    if (!has_room(c)) {
        refuse(c, from, "the data folder has less than 128 MiB of free space");
        return true;
    }
    struct serve *s = calloc(1, sizeof *s);
    check(s != NULL);
    s->cluster = c;
    s->to = from;
    s->next = c->serves;
    c->serves = s;
    work_submit_to(WORK_UPKEEP, &s->work, &c->loop, open_copy, copy_opened);
    return true;
}

static void forget(struct cluster *c, struct serve *s)
{
    struct serve **at = &c->serves;
    while (*at != s)
        at = &(*at)->next;
    *at = s->next;
    if (!s->failed)
        meta_copy_close(&s->copy);
    free(s);
}

static void send_end(struct cluster *c, struct serve *s)
{
    struct buf b;
    buf_init(&b, 64);
    buf_u64(&b, s->copy.applied);
    buf_u64(&b, s->copy.size_bytes);
    buf_u64(&b, s->term);
    peer_send(c, s->to, FRAME_FETCH_END, &b);
    buf_free(&b);
    log_info("cluster", "sent a copy of the replica (up to log entry %llu) to node %d",
             (unsigned long long)s->copy.applied, s->to);
}

static bool send_piece(struct cluster *c, struct serve *s)
{
    struct buf piece;
    char *room;

    buf_init(&piece, PIECE);
    check(buf_reserve(&piece, PIECE, &room) == OK);
    ssize_t n = pread(s->copy.fd, room, PIECE, (off_t)s->sent_bytes);
    buf_advance(&piece, n > 0 ? (size_t)n : 0);
    s->sent_bytes += piece.length;
    bool is_sent = piece.length && peer_send(c, s->to, FRAME_FETCH_DATA, &piece);
    buf_free(&piece);
    return is_sent;
}

static void send_pieces(struct cluster *c, struct serve *s)
{
    struct peer *p = peer_find(c, s->to);
    bool good = p && p->up;
    while (good && s->sent_bytes < s->copy.size_bytes && peer_queued(c, s->to) < QUEUE_AHEAD)
        good = send_piece(c, s);
    bool complete = good && s->sent_bytes == s->copy.size_bytes;
    if (complete)
        send_end(c, s);
    else if (good && !has_room(c))
        refuse(c, s->to, "the data folder has less than 128 MiB of free space");
    else if (good)
        return;
    forget(c, s);
}

/* Ends this attempt. The next one asks another node, if there is one. */
static void give_up(struct cluster *c)
{
    peer_find(c, c->resync->from)->failed_copy = ++c->failed_copies;
    close(c->resync->fd);
    free(c->resync);
    c->resync = NULL;
}

void resync_step(struct cluster *c)
{
    for (struct serve *s = c->serves, *next; s; s = next) {
        next = s->next;
        if (s->ready && s->failed)
            forget(c, s);
        else if (s->ready)
            send_pieces(c, s);
    }
    struct resync *r = c->resync;
    if (r && clock_mono_us() > r->deadline_us) /* the other node is gone: ask again */
        give_up(c);
}

static void on_woken(struct task *task)
{
    container_of(task, struct cluster, serve_more)->serve_more_posted = false;
}

void resync_flushed(struct cluster *c)
{
    for (struct serve *s = c->serves; s && !c->serve_more_posted && !c->stopping; s = s->next)
        if (s->ready && peer_queued(c, s->to) == 0) {
            c->serve_more_posted = true;
            c->serve_more.run = on_woken;
            loop_post(&c->loop, &c->serve_more);
        }
}

/* --- taking --- */

/* Chooses a member with a replica: followers first, and after failures each in turn. */
static int best_giver(struct cluster *c)
{
    int best = 0, best_score = INT_MAX;
    for (unsigned i = 0; i < MOST_MEMBERS; i++) {
        const struct peer *p = &c->peers[i];
        if (!p->id || !p->up || !p->greeted || !hello_offers_copy(&p->hello) || !admission_member(c, p->id))
            continue; /* we would drop the frames of a member that we do not know yet */
        int score = 2 * p->failed_copy + p->hello.leads;
        if (score < best_score) {
            best_score = score;
            best = p->id;
        }
    }
    return best;
}

/* A member that has only fallen behind the log may hold the last good rows. */
static bool old_replica_is_needed(const struct cluster *c)
{
    return !witnesses_vouch_for_copy(c) && !folder_replica_is_blank(c->options, META_FILE);
}

void resync_ask(struct cluster *c)
{
    int from = best_giver(c);
    if (!from || (c->suspect.is_kept && !c->suspect.copy_is_allowed))
        return;
    if (clock_mono_us() - c->started_us < GREETINGS_MS * 1000 && old_replica_is_needed(c))
        return;
    char path[4096];
    struct resync *r = calloc(1, sizeof *r);
    check(r != NULL);
    folder_path(c->options, META_FILE ".new", path);
    r->from = from;
    r->fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (r->fd < 0)
        log_fatal("cluster", "cannot write '%s': %s", path, strerror(errno));
    r->deadline_us = clock_mono_us() + ASK_AGAIN_MS * 1000;
    c->resync = r;
    struct buf b;
    buf_init(&b, 64);
    buf_u64(&b, folder_number(c->options, "resync")); /* our log continues a copy with this entry */
    peer_send(c, from, FRAME_FETCH, &b);
    buf_free(&b);
}

bool resync_receives(const struct cluster *c)
{
    return c->resync && c->resync->bytes > 0;
}

/* Asks another member at once or, after a second refusal, after a pause. */
bool resync_refused(struct cluster *c, int from)
{
    if (!c->resync || c->resync->from != from)
        return true;
    log_info("cluster", "node %d cannot provide a copy of the replica right now", from);
    if (c->failed_copies) {
        c->resync->deadline_us = clock_mono_us() + REFUSED_MS * 1000;
        return true;
    }
    give_up(c);
    resync_ask(c);
    return true;
}

bool resync_data(struct cluster *c, int from, const void *data, size_t size)
{
    struct resync *r = c->resync;
    const char *at = data;
    if (!r || r->from != from)
        return true;
    while (size) {
        ssize_t n = write(r->fd, at, size);
        if (n <= 0)
            log_fatal("cluster", "cannot write the copy of the replica: %s", strerror(errno));
        at += n;
        size -= (size_t)n;
        r->bytes += (uint64_t)n;
    }
    for (; r->bytes - r->written_back >= WRITEBACK;
         r->written_back += WRITEBACK) /* so the last sync is short */
        sync_file_range(r->fd, (off_t)r->written_back, WRITEBACK, SYNC_FILE_RANGE_WRITE);
    r->deadline_us = clock_mono_us() + ASK_AGAIN_MS * 1000;
    return true;
}

static void old_replica_keep(struct cluster *c)
{
    folder_move_replica(c->options, META_FILE, ASIDE_FILE);
    log_warn("cluster",
             "the replica fetched from another node has not been verified by a second member, so the old "
             "replica is saved as '%s/" ASIDE_FILE "'; see docs/operate/recovery.md",
             c->options->data_dir);
}

bool resync_end(struct cluster *c, int from, const void *data, size_t size)
{
    struct resync *r = c->resync;
    struct cursor at = cursor_of(data, size);
    uint64_t applied = cursor_u64(&at), expected = cursor_u64(&at);
    uint64_t term = cursor_u64(&at);
    char fresh[4096], path[4096];
    if (at.bad)
        return false;
    if (!r || r->from != from)
        return true;
    if (expected && expected != r->bytes) { /* we had asked twice, and have parts of both answers */
        give_up(c);
        return true;
    }
    if (fsync(r->fd))
        log_fatal("cluster", "cannot sync the copy of the replica: %s", strerror(errno));
    c->copied.index = applied;
    c->copied.term = term;
    recover_cancel(c, "another member has provided a copy of the replica");
    witness_copied(c, peer_find(c, from));
    identity_save(c);
    if (old_replica_is_needed(c))
        old_replica_keep(c);
    folder_drop(c->options, META_FILE "-wal");
    folder_drop(c->options, META_FILE "-shm");
    folder_path(c->options, META_FILE ".new", fresh);
    folder_path(c->options, META_FILE, path);
    if (rename(fresh, path))
        log_fatal("cluster", "cannot move '%s' into place: %s", path, strerror(errno));
    folder_drop(c->options, "resync");
    folder_sync(c->options);
    log_info("cluster", "received a copy of the replica at log entry %llu (%llu bytes)",
             (unsigned long long)applied, (unsigned long long)r->bytes);
    node_restart("with the new copy");
}
