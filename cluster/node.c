/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster thread: runs raft on its loop, passes committed entries to the writer, and calls the other
 * files at the end of every turn. Batches, leases, members and connections have their own files. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/internal.h"
#include "cluster/wire.h"
#include "pantera/base/clock.h"
#include "pantera/base/ids.h"
#include "pantera/base/log.h"
#include "pantera/base/memory.h"
#include "pantera/base/text.h"

enum {
    STEP_MS = 20, /* timers of leases, members, deadlines */
    LOG_BYTES_IN_MEMORY = 8 << 20,
    CONGESTED_BYTES = 64 << 10, /* that wait for a connection */
    FEWEST_ENTRIES = 512,
    FEWEST_LARGE_ENTRIES = 8,
    MOST_ENTRIES = 20000,
    LONGER_FOR_A_COPY = 16, /* times */
    RESTART_MS = 10000,     /* of a member, on its copy */
};

#define MANIFEST_MAGIC 0x5446494e414d4e50ull /* "PNMANIFT" */

struct manifest { /* content of a raft snapshot; the state itself is the replica's file */
    uint64_t magic, applied;
    uint32_t schema, checksum; /* of `applied`; 0 before release 0.4.0 */
    char cluster_id[40];
};

/* With a damaged index, the node would wait for a copy that nobody has. */
static uint32_t manifest_checksum(const struct manifest *m)
{
    return (uint32_t)hash_bytes(&m->applied, sizeof m->applied);
}

void node_fatal(void *arg, const char *what)
{
    struct cluster *c = arg;
    log_fatal("cluster", "%s; raft error: '%s', disk error: '%s'", what, raft_errmsg(&c->raft), c->io.errmsg);
}

/* --- the state machine --- */

uint64_t node_applied(struct cluster *c)
{
    uint64_t committed = raft_last_applied(&c->raft);
    return c->diverged || committed < c->replica.applied ? committed : c->replica.applied;
}

static raft_index applied_for_guard(void *arg)
{
    return node_applied(arg);
}

static int fsm_apply(struct raft_fsm *fsm, const struct raft_buffer *buf, void **ret)
{
    struct cluster *c = fsm->data;
    /* libraft 0.15 does not pass the index, and increments last_applied after this returns. */
    uint64_t index = raft_last_applied(&c->raft) + 1;
    struct entry e;
    *ret = NULL;
    c->entry_bytes = c->entry_bytes * 0.98 + (double)buf->len * 0.02;
    if (c->diverged)
        return 0;
    if (!entry_decode(buf->base, buf->len, &e))
        log_fatal("cluster", "log entry %llu is not a valid Pantera entry", (unsigned long long)index);
    if (index <= c->replica.applied) {
        history_repeated(c, index, e.batch_id);
        outbox_applied(c, index, &e);
        return 0;
    }
    if (batch_is_ours(c, e.batch_id))
        batch_committed(c, index);
    writer_add_entry(c, index, &e);
    return 0;
}

static int fsm_snapshot(struct raft_fsm *fsm, struct raft_buffer *bufs[], unsigned *count)
{
    struct cluster *c = fsm->data;
    if (c->diverged || !guard_snapshot_allowed(&c->guard))
        return RAFT_BUSY;
    struct manifest *m = raft_calloc(1, sizeof *m);
    *bufs = raft_calloc(1, sizeof **bufs);
    check(m && *bufs);
    m->magic = MANIFEST_MAGIC;
    m->applied = raft_last_applied(&c->raft); /* the guard stores the snapshot when the replica has it */
    if (c->replica.applied > m->applied)
        m->applied = c->replica.applied;
    m->schema = (uint32_t)c->replica.schema;
    m->checksum = manifest_checksum(m);
    snprintf(m->cluster_id, sizeof m->cluster_id, "%s", c->cluster_id);
    **bufs = (struct raft_buffer){ m, sizeof *m };
    *count = 1;
    atomic_fetch_add(&c->f_snapshots, 1);
    return 0;
}

/* Runs in libuv's pool. When the snapshot is stored, libraft deletes old log entries: the replica
 * must have their changes on disk before. */
static int fsm_snapshot_async(struct raft_fsm *fsm, struct raft_buffer *bufs[], unsigned *count)
{
    struct cluster *c = fsm->data;
    const struct manifest *m = (*bufs)[0].base;
    meta_make_durable(c->options->data_dir);
    suspect_note_snapshot(c->options, m->applied);
    return 0;
}

static int fsm_snapshot_finalize(struct raft_fsm *fsm, struct raft_buffer *bufs[], unsigned *count)
{
    compaction_snapshot_stored(fsm->data);
    if (*bufs) {
        raft_free((*bufs)[0].base);
        raft_free(*bufs);
    }
    *bufs = NULL;
    *count = 0;
    return 0;
}

/* Called for a received snapshot and at every start. Never returns an error, because libraft 0.15
 * would then block the follower for ever. */
static int fsm_restore(struct raft_fsm *fsm, struct raft_buffer *buf)
{
    struct cluster *c = fsm->data;
    struct manifest m = { 0 };
    if (buf->len == sizeof m)
        memcpy(&m, buf->base, sizeof m);
    if (m.magic != MANIFEST_MAGIC || (m.checksum && m.checksum != manifest_checksum(&m)))
        damage_in_log(c, "the snapshot is not a valid Pantera snapshot");
    if (strncmp(m.cluster_id, c->cluster_id, sizeof c->cluster_id) != 0)
        damage_in_log(c, "the snapshot belongs to another cluster");
    suspect_note_snapshot(c->options, m.applied);
    if (m.applied > c->replica.applied && c->alone)
        damage_replica_is_lost(c);
    if (m.applied > c->replica.applied && !c->diverged) {
        resync_mark(c, m.applied);
        node_restart(
            "to fetch a copy of the database, because this node is too far behind to catch up from the log");
    }
    raft_free(buf->base);
    return 0;
}

/* --- raft's network: messages go over our own links --- */

static int transport_init(struct raft_uv_transport *t, raft_id id, const char *address)
{
    return 0;
}
static int transport_listen(struct raft_uv_transport *t, raft_uv_accept_cb cb)
{
    return 0;
}
static int transport_connect(struct raft_uv_transport *t, struct raft_uv_connect *req, raft_id id,
                             const char *address, raft_uv_connect_cb cb)
{
    return RAFT_NOCONNECTION; /* never called: the guard sends */
}
static void transport_close(struct raft_uv_transport *t, raft_uv_transport_close_cb cb)
{
    cb(t);
}

/* libraft repeats unconfirmed entries with every heartbeat. On a slow connection, the copies of a long
 * backlog would pile up faster than they can be sent. */
static bool offer_is_still_queued(struct cluster *c, struct peer *p, const struct raft_message *m)
{
    const struct raft_append_entries *offer = &m->append_entries;

    if (m->type != RAFT_IO_APPEND_ENTRIES || offer->n_entries == 0)
        return false;
    if (offer->term == p->offer.term && offer->prev_log_index <= p->offer.after_index &&
        peer_queued(c, p->id) > CONGESTED_BYTES)
        return true;
    p->offer.term = offer->term;
    p->offer.after_index = offer->prev_log_index;
    return false;
}

static int on_send(void *arg, const struct raft_message *m)
{
    struct cluster *c = arg;
    struct peer *p = peer_find(c, (int)m->server_id);
    /* A node that waits for a copy drops these messages, and each of them carries its whole backlog. */
    if (!p || !p->up || (p->greeted && !p->hello.member) || member_takes_no_log(c, p->id))
        return RAFT_NOCONNECTION;
    if (confirmation_is_repeated(&p->confirmation, m, c->options->heartbeat_ms) ||
        offer_is_still_queued(c, p, m))
        return 0;
    /* The comparisons of replicas rely on the leader applying each entry first. */
    struct raft_message sent = *m;
    if (m->type == RAFT_IO_APPEND_ENTRIES && m->append_entries.leader_commit > node_applied(c))
        sent.append_entries.leader_commit = node_applied(c);
    struct buf b;
    buf_init(&b, WIRE_MESSAGE_MAX);
    bool good = wire_encode_message(&b, &sent) && peer_send(c, p->id, FRAME_RAFT, &b);
    buf_free(&b);
    return good ? 0 : RAFT_NOCONNECTION;
}

/* --- state --- */

bool node_is_member(struct cluster *c, int id, int *ret_role)
{
    const struct raft_configuration *conf = &c->raft.configuration;
    for (unsigned i = 0; i < conf->n; i++)
        if (conf->servers[i].id == (raft_id)id) {
            if (ret_role)
                *ret_role = conf->servers[i].role;
            return true;
        }
    return false;
}

int node_leader(struct cluster *c)
{
    raft_id id = 0;
    const char *address;
    if (c->running)
        raft_leader(&c->raft, &id, &address);
    /* libraft forgets a leader only by campaigning, which a remote member never does. */
    const struct peer *p = c->options->is_remote && id != c->raft.id ? peer_find(c, (int)id) : NULL;
    return p && !p->greeted ? 0 : (int)id;
}

bool node_follows(struct cluster *c, int leader, uint64_t term)
{
    return c->running && !c->stopping && term == c->raft.current_term && node_leader(c) == leader;
}

static void publish_figures(struct cluster *c)
{
    unsigned reachable = 0;
    int without_libs3 = 0;
    for (unsigned i = 0; i < MOST_MEMBERS; i++)
        reachable += c->peers[i].id && c->peers[i].up;
    for (unsigned i = 0; i < MOST_MEMBERS; i++) {
        int id = i < c->raft.configuration.n ? (int)c->raft.configuration.servers[i].id : 0;
        const struct peer *p = id && id != cluster_node_id(c) ? peer_find(c, id) : NULL;
        atomic_store(&c->f_unreachable[i], p && !p->up ? id : 0);
        if (p && !p->hello.has_libs3)
            without_libs3 = id;
    }
    atomic_store(&c->f_without_libs3, without_libs3);
    atomic_store(&c->f_term, c->raft.current_term);
    atomic_store(&c->f_last, raft_last_index(&c->raft));
    atomic_store(&c->f_commit, c->raft.commit_index);
    atomic_store(&c->f_applied, node_applied(c));
    atomic_store(&c->f_state, (int)raft_state(&c->raft));
    atomic_store(&c->f_leader, node_leader(c));
    atomic_store(&c->f_members, c->raft.configuration.n);
    atomic_store(&c->f_reachable, reachable);
    const struct peer *self = peer_find(c, c->options->id);
    atomic_store(&c->f_round_trip_us, self ? self->round_trip_us : 0);
}

/* A copy of a large replica takes minutes. If the log no longer reached back to it by then, the member would
 * need the next copy, for as long as clients write. True from the fetch until it is `near` entries behind. */
static bool member_copies(struct cluster *c, unsigned near)
{
    uint64_t now = clock_mono_us();
    bool any = false;
    for (struct peer *p = c->peers; c->leader && p < c->peers + MOST_MEMBERS; p++) {
        bool catches_up = now < p->copying_until_us && p->applied + near < c->raft.commit_index;
        if (p->greeted && node_is_member(c, p->id, NULL) && (!p->hello.member || catches_up))
            p->copying_until_us = now + RESTART_MS * 1000;
        else if (p->lease_until_us > now)
            p->copying_until_us = 0;
        any = any || now < p->copying_until_us;
    }
    return any;
}

/* Returns `entries`, or fewer if so many would not fit into `bytes`. */
static unsigned entries_within(const struct cluster *c, unsigned entries, size_t bytes)
{
    double fitting = (double)bytes / c->entry_bytes;

    return fitting >= entries               ? entries
           : fitting > FEWEST_LARGE_ENTRIES ? (unsigned)fitting
                                            : FEWEST_LARGE_ENTRIES;
}

/* Raft keeps up to three times `bound` entries in memory. They get a sixteenth of the node's memory, and two
 * more while a member copies the replica. */
static void bound_log(struct cluster *c)
{
    double entries = LOG_BYTES_IN_MEMORY / (c->entry_bytes > 64 ? c->entry_bytes : 64);
    unsigned usual = entries < FEWEST_ENTRIES ? FEWEST_ENTRIES
                     : entries > MOST_ENTRIES ? MOST_ENTRIES
                                              : (unsigned)entries;
    unsigned bound = entries_within(c, usual, memory_part(1) / 3);
    unsigned for_a_copy = entries_within(c, usual * LONGER_FOR_A_COPY, memory_part(2));

    raft_set_snapshot_threshold(&c->raft, member_copies(c, bound) ? for_a_copy : bound);
    raft_set_snapshot_trailing(&c->raft, bound * 2);
#ifdef RAFT_VERSION_MINOR /* With the default of 32 entries per round trip, a distant member falls behind. */
    raft_set_max_inflight_entries(&c->raft, TRAIL_ENTRIES);
#endif
}

/* Called after every tick, message and disk write: detects that this node has gained
 * or lost leadership. */
static void after_raft(void *arg)
{
    struct cluster *c = arg;
    int state = (int)raft_state(&c->raft);
    if (state == c->last_state && c->raft.current_term == c->last_term)
        return;
    bool leads = state == RAFT_LEADER;
    if (c->leader && (!leads || c->raft.current_term != c->last_term)) {
        log_info("cluster", "this node is no longer the leader (term %llu)",
                 (unsigned long long)c->last_term);
        c->leader = false;
        c->migrating_to = 0;
        upgrade_backup_forget(c);
        atomic_store(&c->is_leader, false);
        lease_lost(c);
        batch_return_operations(c);
    }
    if (c->last_term && c->raft.current_term != c->last_term)
        election_term_began(c);
    c->last_state = state;
    c->last_term = c->raft.current_term;
    if (leads && !c->leader) {
        log_info("cluster", "leader of term %llu", (unsigned long long)c->last_term);
        c->leader = true;
        atomic_store(&c->is_leader, true);
        atomic_fetch_add(&c->f_elections, 1);
        agreement_elected(c);
        compare_elected(c);
        lease_elected(c);
    }
}

static void tail(struct cluster *c)
{
    if (c->running) {
        guard_flush(&c->guard);
        writer_step(c);
        if (c->leader)
            lease_refresh(c);
        batch_fence_step(c);
        handover_step(c);
        floor_step(c);
        if (c->leader) {
            commit_notice_send(c);
            batch_step(c);
        } else {
            forward_queue(c);
        }
        forward_step(c);
        lease_tell_applied(c);
        guard_flush(&c->guard);
    }
    resync_step(c); /* in every turn, so that a copy is as fast as its connection */
    link_flush_all(c);
    resync_flushed(c);
}

static void on_check(uv_check_t *check)
{
    tail(container_of(check, struct cluster, check));
}
static void on_prepare(uv_prepare_t *p)
{
    tail(container_of(p, struct cluster, prepare));
}

static void expire_queue(struct cluster *c)
{
    uint64_t now = clock_mono_ms();
    for (struct proposal **at = &c->queue, *p; (p = *at);) {
        if (now < p->deadline_ms) {
            at = &p->next;
            continue;
        }
        *at = p->next;
        c->queued--;
        proposal_finish(c, p, ERR_NOT_LEADER, NULL, NULL, 0);
    }
    c->queue_tail = &c->queue;
    while (*c->queue_tail)
        c->queue_tail = &(*c->queue_tail)->next;
}

static void on_tick(uv_timer_t *timer)
{
    struct cluster *c = container_of(timer, struct cluster, tick);
    quarantine_step(c);
    if (!c->alone) {
        link_dial_all(c);
        waiting_step(c);
        recover_step(c);
        suspect_step(c);
    }
    expire_queue(c);
    if (!c->running) {
        members_seek(c);
        damage_retry_log(c);
    } else {
        progress_step(c);
        lease_step(c);
        durations_step(c);
        members_step(c);
        dependencies_step(c);
        health_step(c);
        outbox_step(c);
        bound_log(c);
        compaction_step(c);
        publish_figures(c);
        c->writer.idle_is_due = true;
    }
    if (c->stopping)
        node_stop_step(c);
}

/* --- start --- */

static void die_if(struct cluster *c, int status, const char *what)
{
    if (status)
        log_fatal("cluster", "%s: %s (%s, %s)", what, raft_strerror(status), c->io.errmsg, c->raft.errmsg);
}

/* libraft reports a file that is too short as an I/O error. */
static void check_loaded(struct cluster *c, int status, const char *what)
{
    char reason[600];
    if (status == RAFT_CORRUPT || status == RAFT_MALFORMED || status == RAFT_IOERR) {
        snprintf(reason, sizeof reason, "%s (%s, %s)", raft_strerror(status), c->io.errmsg, c->raft.errmsg);
        damage_in_log(c, reason);
    }
    die_if(c, status, what);
}

static void bootstrap_if_founder(struct cluster *c, const char *dir)
{
    if (!folder_has(c->options, "founding"))
        return;
    struct raft_configuration conf;
    raft_configuration_init(&conf);
    die_if(c, raft_configuration_add(&conf, (raft_id)c->options->id, c->address, RAFT_VOTER), "found");
    int status = raft_bootstrap(&c->raft, &conf);
    if (status != RAFT_CANTBOOTSTRAP)
        die_if(c, status, "found");
    raft_configuration_close(&conf);
    folder_drop(c->options, "founding");
}

void node_start_raft(struct cluster *c)
{
    const struct cluster_options *o = c->options;
    char dir[4096];
    snprintf(dir, sizeof dir, "%s/raft", o->data_dir);
    if (mkdir(dir, 0700) && errno != EEXIST)
        log_fatal("cluster", "cannot create '%s': %s", dir, strerror(errno));
    c->transport = (struct raft_uv_transport){ .data = NULL,
                                               .init = transport_init,
                                               .listen = transport_listen,
                                               .connect = transport_connect,
                                               .close = transport_close };
#ifdef RAFT_VERSION_MINOR /* libraft 0.17 and later */
    c->transport.version = 1;
#endif
    die_if(c, raft_uv_init(&c->io, &c->loop.uv, dir, &c->transport), "raft_uv_init");
    raft_uv_set_auto_recovery(&c->io, false); /* a voter must not lose acknowledged entries */
    guard_prepare_io(&c->io);
    guard_defer_aio_teardown();
    c->fsm = (struct raft_fsm){ .version = 3,
                                .data = c,
                                .apply = fsm_apply,
                                .snapshot = fsm_snapshot,
                                .restore = fsm_restore,
                                .snapshot_finalize = fsm_snapshot_finalize,
                                .snapshot_async = fsm_snapshot_async };
    check_loaded(c, raft_init(&c->raft, &c->io, &c->fsm, (raft_id)o->id, c->address), "raft_init");
    struct guard_hooks hooks = { .arg = c,
                                 .send = on_send,
                                 .may_vote = lease_may_vote,
                                 .may_campaign = lease_may_campaign,
                                 .after = after_raft,
                                 .applied = applied_for_guard,
                                 .fatal = node_fatal };
    guard_install(&c->guard, &c->raft, &hooks);
    raft_set_election_timeout(&c->raft, o->election_ms);
    raft_set_heartbeat_timeout(&c->raft, o->heartbeat_ms);
    /* A follower that is busy with its own snapshot ignores the leader's, and libraft would send it again
     * only after 30 s. Ours has a few bytes. */
    raft_set_install_snapshot_timeout(&c->raft, 2 * o->election_ms);
    raft_set_pre_vote(&c->raft, true);
    raft_set_max_catch_up_round_duration(&c->raft, 2000);
    c->entry_bytes = 512;
    bound_log(c);
    bootstrap_if_founder(c, dir);
    bool has_others = o->peer_count > 1 && !folder_has(o, "recover");
    recover_if_asked(c);
    outbox_applied(c, 0, NULL);
    c->running = true;
    durations_load(c);
    lease_started(c);
    check_loaded(c, damage_load_log(c), "raft_start");
    if (c->alone && raft_last_index(&c->raft) < c->replica.applied)
        history_diverged(c, "the Raft log is missing entries that the replica has already applied");
    if (has_others && raft_state(&c->raft) == RAFT_LEADER && history_log_is_behind(c))
        history_leave(c); /* libraft asks nobody before it elects an only member at the start */
    guard_started(&c->guard);
    link_greet_all(c);
}

static void setup(struct loop *loop, void *arg)
{
    struct cluster *c = arg;
    restore_if_asked(c);
    history_begin(c);
    admission_begin(c);
    damage_begin(c);
    new_log_if_asked(c);
    compare_open(c);
    writer_open(c);
    c->reader = meta_reader_open(c->options->data_dir, &c->start_why);
    if (!c->reader)
        log_fatal("cluster", "%s", c->start_why.text);
    c->applied_at_start = c->replica.applied;
    upgrade_backup_open(c);
    if ((c->start_err = floor_start_check(c, &c->start_why)))
        return;
    if (!c->alone && (c->start_err = link_listen(c, &c->start_why)))
        return;
    uv_timer_init(&loop->uv, &c->tick);
    uv_timer_init(&loop->uv, &c->gathering);
    uv_check_init(&loop->uv, &c->check);
    uv_prepare_init(&loop->uv, &c->prepare);
    bool known = identity_load(c);
    /* Only the first log of a cluster begins with an empty replica. */
    if (known && c->alone && c->replica.schema == 0 && !folder_has(c->options, "founding") &&
        (c->recoveries || c->copied.index || !folder_has(c->options, "raft")))
        damage_replica_is_lost(c);
    if (known && !resync_marked(c) && !c->log_is_damaged) {
        node_start_raft(c);
    } else if (c->alone) {
        identity_new(c);
        node_start_raft(c);
    } else {
        c->seeking = true;
        if (!c->suspect.is_kept)
            recover_cancel(c, "this node's replica or log is unusable; see docs/operate/recovery.md");
    }
    uv_timer_start(&c->tick, on_tick, STEP_MS, STEP_MS);
    uv_check_start(&c->check, on_check);
    uv_prepare_start(&c->prepare, on_prepare);
}

static bool add_peers(struct cluster *c, struct why *why)
{
    const struct cluster_options *o = c->options;
    for (unsigned i = 0; i < o->peer_count; i++) {
        if (o->peers[i].id == o->id && !o->advertise)
            snprintf(c->address, sizeof c->address, "%s", o->peers[i].address);
        if (!peer_add(c, o->peers[i].id, ADDRESS_SETTINGS, o->peers[i].address)) {
            fail(why, ERR_BAD_REQUEST, "more than %d cluster peers", MOST_MEMBERS);
            return false;
        }
    }
    if (o->advertise)
        snprintf(c->address, sizeof c->address, "%s", o->advertise);
    if (!c->address[0])
        snprintf(c->address, sizeof c->address, "node-%d", o->id);
    return true;
}

static enum err open_tls(struct cluster *c, struct why *why)
{
    const struct cluster_options *o = c->options;
    if (!o->cert_file || !o->key_file || !o->ca_file)
        return fail(why, ERR_BAD_REQUEST, "cluster.cert, cluster.key and cluster.ca are all required");
    char name[32];
    node_name(o->id, name);
    enum err e = tls_context_new(true, o->cert_file, o->key_file, o->ca_file, &c->tls_server, why);
    if (!e)
        e = tls_context_new(false, o->cert_file, o->key_file, o->ca_file, &c->tls_client, why);
    if (!e)
        e = tls_context_watch(c->tls_server, "cluster", name, why);
    return e ? e : tls_context_watch(c->tls_client, NULL, name, why);
}

enum err cluster_start(const struct cluster_options *o, struct cluster **ret, struct why *why)
{
    struct cluster *c = calloc(1, sizeof *c);
    check(c != NULL);
    c->own_options = *o;
    c->options = &c->own_options;
    struct cluster_options *own = &c->own_options;
    own->election_ms = own->election_ms ? own->election_ms : 500;
    own->heartbeat_ms = own->heartbeat_ms ? own->heartbeat_ms : 40;
    own->lease_ms = own->lease_ms ? own->lease_ms : 500;
    own->lease_renew_ms = own->lease_renew_ms ? own->lease_renew_ms : 100;
    c->alone = o->listen == NULL;
    c->listen_fd = -1;
    c->queue_tail = &c->queue;
    c->fencing_tail = &c->fencing;
    c->last_state = -1;
    c->next_forward_id = random_u64();
    enum err e = add_peers(c, why) ? OK : ERR_BAD_REQUEST;
    if (e == OK)
        e = key_file_open(c, why);
    if (!e && !c->alone)
        e = open_tls(c, why);
    if (e) {
        key_file_close(c);
        free(c);
        return e;
    }
    c->started_us = clock_mono_us();
    c->disk = disk_watch_home(o->data_dir); /* on a full disk: frees room for the log */
    c->health.disk = (uint8_t)disk_state(c->disk);
    uv_sem_init(&c->stopped, 0);
    outbox_open(c);
    quarantine_open(c);
    loop_init(&c->loop, "cluster", -1);
    loop_start(&c->loop, setup, c);
    if (c->start_err) {
        *why = c->start_why;
        return c->start_err;
    }
    meta_checkpointer_start(o->data_dir);
    *ret = c;
    return OK;
}

/* --- stop --- */

static void tell_all(struct cluster *c, enum frame_type what)
{
    for (unsigned i = 0; i < MOST_MEMBERS; i++)
        if (c->peers[i].id)
            peer_send(c, c->peers[i].id, what, NULL);
}

static void finish_stop(struct raft *r)
{
    struct cluster *c = container_of(r, struct cluster, raft);
    c->raft_closed = c->running;
    c->running = false; /* raft has freed its state: nothing may use it now */
    batch_give_up(c);
    writer_stop(c);
    tell_all(c, FRAME_DONE);
    link_flush_all(c);
    link_close_all(c);
    uv_sem_post(&c->stopped);
}

static bool others_can_lead(struct cluster *c)
{
    int role;
    for (unsigned i = 0; i < MOST_MEMBERS; i++)
        if (c->peers[i].id && c->peers[i].id != c->options->id && c->peers[i].up &&
            node_is_member(c, c->peers[i].id, &role) && role == RAFT_VOTER)
            return true;
    return false;
}

/* Gives up leadership first, then our own lease, and closes raft last, so that no other node has to
 * wait for a time-out. */
void node_stop_step(struct cluster *c)
{
    bool late = clock_mono_us() > c->stop_deadline_us;
    bool busy =
        batch_is_under_way(c) || c->inspection.runs || c->upgrade_backup.is_saving || c->guard.truncating;
    if (c->stop_posted || (busy && !late))
        return;
    if (c->running && c->leader && others_can_lead(c) && !late) {
        handover_begin(c, 0);
        return;
    }
    c->stop_posted = true;
    uv_timer_stop(&c->tick);
    uv_timer_stop(&c->gathering);
    atomic_store(&c->current_until_us, 0);
    tell_all(c, FRAME_BYE);
    link_flush_all(c);
    removal_stop(c);
    batch_abandon(c);
    while (c->queue) {
        struct proposal *p = c->queue;
        c->queue = p->next;
        proposal_finish(c, p, ERR_NOT_LEADER, NULL, NULL, 0);
    }
    if (c->running)
        raft_close(&c->raft, finish_stop);
    else
        finish_stop(&c->raft);
}

struct stop_task {
    struct task task;
    struct cluster *c;
};

static void on_stop(struct task *task)
{
    struct cluster *c = container_of(task, struct stop_task, task)->c;
    c->stopping = true;
    upgrade_backup_forget(c);
    outbox_step(c);
    atomic_store(&c->inspection.canceled, true);
    node_stop_step(c);
}

void cluster_retire(struct cluster *c, unsigned grace_ms)
{
    struct stop_task stop = { .task = { .run = on_stop }, .c = c };
    c->stop_deadline_us = clock_mono_us() + (uint64_t)grace_ms * 1000;
    loop_post(&c->loop, &stop.task);
    uv_sem_wait(&c->stopped);
    c->retired = true;
}

void cluster_stop(struct cluster *c, unsigned grace_ms)
{
    if (!c->retired)
        cluster_retire(c, grace_ms);
    writer_wait(c);
    meta_checkpointer_stop();
    loop_stop(&c->loop);
    loop_join(&c->loop);
    if (c->raft_closed)
        raft_uv_close(&c->io);
    compare_close(c);
    dependencies_close(c);
    meta_reader_close(c->reader);
    writer_close(c);
    tls_context_free(c->tls_server);
    tls_context_free(c->tls_client);
    for (unsigned i = 0; i < MOST_MEMBERS; i++)
        free(c->peers[i].out);
    uv_sem_destroy(&c->stopped);
    disk_unwatch(c->disk);
    keys_free(c);
    key_file_close(c);
    outbox_close(c);
    free(c);
}
