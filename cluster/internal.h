/* SPDX-License-Identifier: Apache-2.0 */
/* cluster/internal.h: the state of the cluster thread, and the functions that the files of this
 * folder offer to each other. Only the cluster thread uses them, except for the fields of `struct
 * cluster` marked as shared. */
#ifndef CLUSTER_INTERNAL_H
#define CLUSTER_INTERNAL_H

#include <raft.h>
#include <raft/uv.h>
#include <stdatomic.h>

#include "cluster/compaction.h"
#include "cluster/dependencies.h"
#include "cluster/durations.h"
#include "cluster/forward.h"
#include "cluster/guard/guard.h"
#include "cluster/health.h"
#include "cluster/progress.h"
#include "cluster/quarantine.h"
#include "cluster/remote.h"
#include "cluster/upgrade_backup.h"
#include "cluster/writer.h"
#include "pantera/base/buf.h"
#include "pantera/base/histogram.h"
#include "pantera/base/log.h"
#include "pantera/base/loop.h"
#include "pantera/cluster.h"
#include "pantera/cluster/key.h"
#include "pantera/cluster/peer_stream.h"
#include "pantera/http/tls.h"
#include "pantera/meta.h"

enum {
    MOST_MEMBERS = 16,
    MOST_KEYS = CLUSTER_KEYS_MOST,
    KEY_IDS = MOST_KEYS * 8 + 1, /* a text with the ids of all keys */
    MOST_BATCH_OPS = 512,
    LINK_QUEUE_BYTES = 128 << 20,
    FRAME_BYTES = 64 << 20,
    FRAME_HEAD_BYTES = 5,
};

/* Frames between nodes: u32 length, u8 type, payload. Each node sends only on the connection that
 * it dialled itself, and only reads from the connections that it accepted. */
enum frame_type {
    FRAME_HELLO = 1,
    FRAME_RAFT,
    FRAME_PING, /* leader → member; lease.c describes PING, PONG, GRANT, APPLIED */
    FRAME_PONG,
    FRAME_GRANT,
    FRAME_APPLIED,
    FRAME_FORWARD, /* member → leader: an operation */
    FRAME_RESULT,
    FRAME_JOIN, /* a node asks to become a member; fresh: it has no replica yet */
    FRAME_JOIN_READY,
    FRAME_FETCH, /* asks for a consistent copy of the replica */
    FRAME_FETCH_DATA,
    FRAME_FETCH_END,
    FRAME_BYE,           /* the sender is about to stop on purpose, and holds no lease any more */
    FRAME_RELEASE,       /* the leader gives up leadership: members' promises to it end (same term) */
    FRAME_DONE,          /* the sender has stopped, and never ran the operations it left unanswered */
    FRAME_FETCH_REFUSED, /* the sender cannot give a copy now: ask another member */
    FRAME_KEYS,          /* leader → member: the keys of secrets (keys.c) */
    FRAME_KEYS_KEPT,     /* the ids of these keys: the member has stored them */
    FRAME_COMPARE,       /* compare.c describes COMPARE and DIGEST */
    FRAME_DIGEST,
    FRAME_VERDICT,      /* leader → member: what to do about its replica (damage.c) */
    FRAME_SHIPPED,      /* leader → member: how far the continuous backup has come (outbox.c) */
    FRAME_STREAM,       /* As the first frame, it turns the connection into a stream (peer_stream.c). */
    FRAME_PROBE,        /* As the first frame, it asks whether the node has data (probe.c). */
    FRAME_DEPENDENCIES, /* to every member: which storages and upstreams fail (dependencies.c) */
    FRAME_REFUSAL,      /* Why the receiver is kept out. It may come back on a connection that it dialled. */
    FRAME_CRASHED,      /* to every peer: the work in which the sender has crashed (quarantine.c) */
};

struct key_list {
    struct key_list *older;
    unsigned count;
    struct seal_key keys[MOST_KEYS];
    char ids[KEY_IDS]; /* of all keys, in their order; set by keys_use */
};

/* The last log entry that a node has applied (so it was committed), with its term, and the
 * node's current term. */
struct claim {
    uint64_t term, applied_term, applied;
};

/* What a node tells about itself when a connection is established, and again when it changes. */
struct hello {
    int id;
    bool member; /* has a replica of `cluster_id` */
    char cluster_id[37];
    int schema_known;
    char address[128];
    /* The members in the node's configuration, and the index of the log entry with that configuration. */
    uint64_t configuration_index;
    unsigned member_count;
    int members[MOST_MEMBERS];
    bool diverged; /* its replica does not match the cluster's: nobody may copy it */
    bool leads;
    bool in_charge; /* leads, has applied all that was committed before, and no successor can exist */
    unsigned recoveries;
    struct claim claim;
    bool upgrade_hold; /* it was started with a hold */
    bool has_libs3;    /* its program was built with that library */
    bool is_remote;    /* by its own settings */
    char version[24];  /* of its program */
    struct health health;
    int origin;       /* as in cluster.copied */
    bool is_restored; /* A restore gave it its `recoveries`. */
};

struct link; /* link.c */

struct floor {            /* floor.c */
    struct proposal step; /* of a rewrite */
    bool is_proposing;
    uint64_t retry_at_us, report_at_us;
};

enum { MOST_COMPLAINTS = 16, COMPLAINT_BYTES = 512, REFUSAL_BYTES = 448 };
struct complaint { /* a logged warning, not repeated before `until_us` */
    uint64_t until_us;
    char text[COMPLAINT_BYTES];
};

/* The addresses known for a peer: from our settings, from the raft configuration, and from
 * the peer's own HELLO. They differ while a node moves, so a failed connection makes us
 * try the next address. */
enum address_source { ADDRESS_SETTINGS, ADDRESS_AGREED, ADDRESS_SAID, ADDRESS_SOURCES };

struct confirmation { /* the last successful AppendEntries result that this node has sent to a peer */
    uint64_t term, index, sent_us;
};

struct peer {
    int id; /* 0: free slot */
    char addresses[ADDRESS_SOURCES][128];
    unsigned address_at;       /* index of the address to dial; see peer_address */
    struct link *out;          /* dialled by us */
    bool up;                   /* `out` has completed its TLS handshake: we can send */
    bool greeted;              /* `hello` is valid: it came on a connection that is still open */
    unsigned accepted;         /* number of open connections from the peer */
    int failed_copy;           /* the number of the last of our failed_copies that was asked of it */
    uint64_t copying_until_us; /* the leader keeps a longer log for it (node.c) */
    uint64_t heard_ms;         /* when its last frame arrived */
    struct hello hello;
    struct confirmation confirmation;
    uint64_t last_attempt_id; /* of the operations that it has forwarded to us */
    struct {
        uint64_t term, after_index;
    } offer; /* the last log entries that were queued for it */
    /* The leader's view of this member in the current term (lease.c). Times are on our clock. */
    uint64_t lease_until_us;   /* any lease that it holds has ended by then */
    uint64_t promise_until_us; /* until then it votes for no other candidate */
    bool confirmed;            /* has answered in this term: leases from older terms have ended */
    uint64_t applied;
    uint64_t told_commit; /* the last commit index that commit_notice_send announced */
    struct peer_chain chain;
    struct progress_report progress;
    uint64_t round_trip_us; /* between it and the leader, or 0 if that is not known (distance.c) */
    struct link_record link;
    bool leaving;
    struct pace {
        bool slow;                   /* gets no lease because it delays writes (pace.c) */
        uint64_t index, proposed_us; /* the entry whose time is being measured; index 0: none */
        uint64_t usual_us;           /* the moving average of those times */
        uint64_t debt_us;
        uint64_t charged_us, judged_us; /* until when the debt has grown, and shrunk */
    } pace;
    bool excluded;               /* an operator removed it (admission.c) */
    bool is_rejoining;           /* a member that has lost its data, and is removed only to be added again */
    uint64_t was_member_us;      /* when it was last seen in the configuration; 0: never */
    uint64_t remove_at_us;       /* it is excluded but still a member (removal.c); 0: it is not */
    uint64_t promote_at_us;      /* the end of the pause after a failed promotion (members.c) */
    char key_ids[KEY_IDS];       /* the keys that it has confirmed (keys.c) */
    char refusal[REFUSAL_BYTES]; /* why this node last kept it out (refusal.c); "": it gave no reason */
};

/* Streams to a peer go to this address. All threads share it, under the lock in peer_stream.c. */
struct stream_route {
    int node; /* It is 0 while the link to the peer is down. */
    struct sockaddr_storage address;
    socklen_t size;
    unsigned handshakes;
};

struct batch; /* batch.c */

struct roster {
    struct work work;
    uint64_t index; /* of the configuration in the file, or on its way there */
    char *writing;  /* belongs to the work while it is set */
    int error;      /* the errno of the last write */
    uint64_t retry_at_ms;
};

struct rivalry {
    uint64_t majority_us; /* when this node last led a majority, or heard from its leader; 0: never */
    uint64_t first_met_us, last_met_us;
    struct work work;
    int writing_id; /* While it is set, the rest belongs to the work. */
    bool rejects;
    int error;
};

/* Notices that cluster.key is gone (identity.c). */
struct key_watch {
    struct work work;
    uint64_t due_us;
    bool is_looking; /* a pool thread owns `is_lost` */
    bool is_lost, has_failed;
};

struct cluster {
    struct loop loop;
    const struct cluster_options *options;
    struct cluster_options own_options;
    struct why start_why;
    enum err start_err;

    /* shared: any thread */
    _Atomic uint64_t current_until_us; /* this node may answer reads until then; 0: it may not */
    _Atomic bool is_leader, is_below_floor;
    _Atomic bool is_leaving;             /* an operator removes this node */
    _Atomic unsigned proposals;          /* of this process, whose on_done has not returned */
    const struct seal_key *_Atomic keys; /* keys.c; NULL: this node has none yet */
    _Atomic uint64_t f_term, f_last, f_commit, f_applied, f_batches, f_ops, f_snapshots, f_elections,
        f_lease_waits, f_log_bytes;
    _Atomic int f_state, f_leader;
    _Atomic unsigned f_members, f_reachable, f_slow;
    _Atomic int f_unreachable[MOST_MEMBERS]; /* ids, or 0 */
    _Atomic int f_without_libs3;             /* an id, or 0 */
    _Atomic bool f_damaged, f_disputed;
    _Atomic uint64_t f_compared_rows, f_lag_us, f_round_trip_us;
    _Atomic int64_t f_compared_ms;
    int64_t set_aside_ms; /* constant after the start */
    struct histogram commit_times;
    struct outbox *outbox;
    struct compaction compaction;
    struct quarantine quarantine;
    struct stream_route stream_routes[MOST_MEMBERS];
    peer_stream_accept_cb *_Atomic stream_accept;

    /* state of this node */
    char cluster_id[37];
    unsigned recoveries; /* how often the cluster was recovered with one member (recover.c) */
    bool is_restored;    /* This node counted the last of them itself, for a restore (restore.c). */
    struct {
        uint64_t index, term; /* 0: not known */
        int origin;           /* the node whose rows it repeats, until it is confirmed (witness.c); or 0 */
    } copied;                 /* the last entry of the copy that this node has fetched (resync.c) */
    bool alone, running, raft_closed, stopping, seeking;
    bool diverged; /* replica does not match: store the log, apply and serve nothing */
    char address[128];
    struct writer writer;
    struct progress progress;
    struct replica_state replica;
    struct meta_reader *reader;
    uint64_t started_us;

    /* raft (node.c) */
    struct raft_uv_transport transport;
    struct raft_io io;
    struct raft_fsm fsm;
    struct raft raft;
    struct guard guard;
    uv_check_t check;
    uv_prepare_t prepare;
    uv_timer_t tick;
    int last_state;
    raft_term last_term;
    bool leader;        /* whether this node led when after_raft last looked */
    double entry_bytes; /* average size of a log entry, used to limit the log's memory */

    /* links */
    struct tls_context *tls_server, *tls_client;
    struct peer peers[MOST_MEMBERS];
    int listen_fd;
    uv_poll_t listen_poll;
    struct link *accepted; /* list, newest first */
    struct complaint complaints[MOST_COMPLAINTS];
    struct complaint refused; /* why another node last kept this one out (refusal.c) */

    /* batches (batch.c) */
    struct proposal *queue, **queue_tail;
    unsigned queued;
    struct batch *executing, *in_flight, *fencing, **fencing_tail;
    uint64_t background_at_us; /* until then, background operations yield to others */
    uint64_t next_batch_id;
    unsigned crowd;         /* the next batch waits for so many operations on files */
    uv_timer_t gathering;   /* ends that wait */
    struct disk *disk;      /* the disk of the data folder */
    _Atomic int worst_disk; /* enum disk_state: the worst of all members, found by the leader */

    /* forwarding (forward.c) */
    struct forward *forwards;
    uint64_t next_forward_id; /* begins at random: the leader may still answer our last process */

    /* leases (lease.c) */
    uint64_t ping_at_us, elected_us, acked_index;
    uint64_t released_us; /* leader: when it last ended the members' promises */
    struct known_durations durations;
    uint64_t promise_until_us; /* follower: until then we vote for `promised_to` only */
    int promised_to;
    bool is_released; /* from that promise, because the leader is handing over */
    raft_term lease_term;
    uint64_t applied_told;
    uint64_t last_lease_us; /* the end of a remote node's lease, until it has logged the loss (remote.c) */

    /* elections (election.c) */
    struct election {
        unsigned failed_terms; /* terms that have begun since this node last had a working leader */
        uint64_t paused_until_us;
    } election;

    /* members (members.c) */
    struct raft_change change;
    bool change_busy;
    struct proposal *change_for;
    int promoted_id; /* while the change is a promotion */
    uint64_t join_at_us;
    bool joined;
    raft_term role_checked_term; /* the last in which this leader has checked its stored role (remote.c) */

    /* giving up the leadership (handover.c) */
    struct handover {
        enum { HANDOVER_IDLE, HANDOVER_DRAINING, HANDOVER_TRANSFERRING } state;
        int to;                   /* 0: the best successor */
        struct proposal *command; /* the operator's, or NULL */
        uint64_t deadline_ms;
    } handover;
    bool transferring; /* this leader has released the members from their promises */

    /* pending removals (removal.c) */
    struct removal {
        int id;
        struct proposal *command; /* waits for the removal of `id`; or NULL */
        uint64_t look_at_us;
    } removal;

    struct dependencies dependencies;
    struct dependency_report peer_reports[MOST_MEMBERS]; /* in the order of `peers` */

    /* bad replicas and full disks (health.h) */
    struct health health, health_told;
    struct agreement agreement;
    struct comparison *comparison;
    struct inspection inspection;
    struct suspect suspect;
    uint64_t hand_over_at_us;
    bool log_is_damaged;
    bool skipped_last_entry;

    /* upgrades (upgrade.c) */
    int migrating_to; /* the schema that this leader has decided on */
    struct floor floor;
    struct upgrade_backup upgrade_backup;

    /* admission (admission.c) */
    uint64_t greeted_index; /* index of the configuration in the last HELLO that we sent */
    bool greeted_leading;
    int former_members[MOST_MEMBERS]; /* when this node last ran; ids, or 0 */

    /* without a majority (waiting.c, recover.c) */
    uint64_t waiting_since_us, waiting_warn_at_us;
    uint64_t recover_look_at_us;
    struct roster roster;
    struct rivalry rivalry;

    /* keys of secrets (keys.c) */
    struct key_list *key_list; /* the one that `keys` points into */
    uint64_t keys_told_us;     /* tell the members again then */
    struct rotation *rotation;
    struct key_file *key_file; /* NULL: the cluster makes its keys itself */
    _Atomic bool key_file_incomplete;
    struct key_watch key_watch;

    /* history (history.c) */
    uint64_t applied_at_start; /* the last entry in the replica when this process began */
    uint64_t vote_warned_us;

    /* replica copies (resync.c) */
    struct resync *resync;
    struct serve *serves;
    struct task serve_more;
    bool serve_more_posted;
    int failed_copies; /* how often we asked for a copy and got none */

    uv_sem_t started, stopped;
    bool retired; /* cluster_retire has returned (caller's thread) */
    bool stop_posted;
    uint64_t stop_deadline_us;
};

/* node.c */
void node_start_raft(struct cluster *c);
bool node_is_member(struct cluster *c, int id, int *ret_role);
int node_leader(struct cluster *c);                              /* id, or 0 */
bool node_follows(struct cluster *c, int leader, uint64_t term); /* and does not stop */
uint64_t node_applied(struct cluster *c); /* the last entry of the log that this node has finished */
void node_fatal(void *arg, const char *what);
void node_stop_step(struct cluster *c);

/* restart.c */
void node_restart(const char *reason) __attribute__((noreturn)); /* any thread */
/* Until the call with NULL, a crash creates this file and starts the program over. Borrows the path. */
void restart_on_crash(const char *marker_path);

/* peers.c: what this node knows about the others */
void node_name(int id, char ret[32]); /* the name that the node's certificate must contain */
struct peer *peer_find(struct cluster *c, int id);
/* Finds or adds the peer. NULL: there are MOST_MEMBERS already. `address` may be
 * NULL: not known yet. */
struct peer *peer_add(struct cluster *c, int id, enum address_source source, const char *address);
const char *peer_address(struct peer *p); /* the address to dial; "" if none is known */
void peer_try_elsewhere(struct peer *p);  /* an attempt failed: use another known address, if there is one */
void hello_write(struct cluster *c, struct buf *b);
bool hello_names(const struct hello *h, int id);                   /* as a member */
bool hello_read(const void *data, size_t size, struct hello *ret); /* false: malformed */
bool hello_offers_copy(const struct hello *h);                     /* of its replica */
/* Stores what the peer says about itself. false: close the connection, after sending p->refusal. */
bool hello_accept(struct cluster *c, struct peer *p, const struct hello *h);

/* refusal.c */
void complain(struct cluster *c, enum log_level level, const char *text); /* logs it, but not every time */
/* Logs why the peer is kept out, and keeps that in p->refusal. Returns false. */
bool refuse_peer(struct cluster *c, struct peer *p, enum log_level level, const char *fmt, ...)
    PRINTF_LIKE(4, 5);
void refusal_write(const struct peer *p, struct buf *b);
void refusal_send(struct cluster *c, const struct peer *p);
bool refusal_received(struct cluster *c, const void *data, size_t size);
const char *refusal_current(const struct cluster *c);   /* NULL unless this node is being kept out now */
const char *refusal_between_members(struct cluster *c); /* Also if this node keeps a member out; or NULL. */

/* frame.c */
/* `payload` may be NULL. Returns false and appends nothing if the payload is incomplete or does not fit. */
MUST_USE bool frame_append(struct buf *out, enum frame_type type, const struct buf *payload);

/* link.c: connections. tests/simulation has another implementation of these functions. */
enum err link_listen(struct cluster *c, struct why *why);
void link_dial_all(struct cluster *c);                   /* keeps a connection to every known peer */
void link_close_peer(struct cluster *c, struct peer *p); /* all connections to and from the peer */
/* Queues a frame, and returns false if the peer is not connected. If the frame cannot be queued whole, this
 * closes the connection, so that both sides know that something was lost. */
bool peer_send(struct cluster *c, int id, enum frame_type type, const struct buf *payload);
size_t peer_queued(struct cluster *c, int id); /* bytes not yet taken by the socket */
void link_flush_all(struct cluster *c);
void link_close_all(struct cluster *c);
void link_greet_all(struct cluster *c); /* sends our HELLO again because it has changed */
/* The connection breaks when bytes or probes have not been acknowledged for `gone_ms`. */
void link_socket_tune(int fd, unsigned gone_ms);

/* peer_stream.c */
void stream_route_set(struct cluster *c, const struct peer *p, int fd); /* It takes -1 for a closed link. */
/* This reads the beginning of FRAME_STREAM. The result is the member that it names, or 0 to refuse it. */
int stream_sender(struct cluster *c, struct cursor *frame);
void stream_accepted(struct cluster *c, int fd, struct tls *tls, struct cursor request);

/* dispatch.c: handles a frame from the peer `id`, which its certificate proves. false: the frame is
 * malformed, close the connection. */
bool frame_received(struct cluster *c, int id, enum frame_type type, const void *data, size_t size);
void peer_down(struct cluster *c, int id); /* a connection to or from the peer broke */

/* batch.c */
void batch_enqueue(struct cluster *c, struct proposal *p);
void batch_step(struct cluster *c);                      /* begins the next batch if the writer is free */
void batch_committed(struct cluster *c, uint64_t index); /* raft has committed our entry */
bool batch_is_under_way(const struct cluster *c);        /* and can be expected to end */
void batch_abandon(struct cluster *c); /* the operations that the writer runs go back to the queue */
/* The same if the writer has crashed in `suspect`, but that operation fails. */
void batch_crashed(struct cluster *c, const char *suspect);
bool batch_is_ours(struct cluster *c, uint64_t batch_id);
void batch_fence_step(struct cluster *c);
void batch_return_operations(struct cluster *c); /* all that have not run, for the next leader */
void batch_give_up(struct cluster *c);           /* raft is closed: the rest gets OUTCOME_UNKNOWN */
void proposal_finish(struct cluster *c, struct proposal *p, enum err e, const struct why *why, json_t *result,
                     uint64_t index);

/* proposal_queue.c: the operations that wait for a batch, or for a leader */
void proposal_queue_return(struct cluster *c, struct proposal *p); /* to the front */
/* Removes the operations of the next batch. Returns their number, which is 0 while uploads gather. */
unsigned proposal_queue_take(struct cluster *c, struct proposal *ret[MOST_BATCH_OPS]);
/* Removes a peer's operation. NULL: it is not in the queue. */
struct proposal *proposal_queue_withdraw(struct cluster *c, uint64_t attempt_id);
void proposal_queue_gather(struct cluster *c, unsigned committed); /* after a commit of so many operations */

/* commit_notice.c */
void commit_notice_send(struct cluster *c); /* on the leader, in every turn of the loop */
/* True: `m` need not be sent, because it repeats `last`. Otherwise `last` is updated. */
bool confirmation_is_repeated(struct confirmation *last, const struct raft_message *m, unsigned heartbeat_ms);

/* forward.c */
void forward_queue(struct cluster *c); /* sends queued proposals to the leader */
bool forward_received(struct cluster *c, int from, const void *data, size_t size);
bool forward_result(struct cluster *c, int from, const void *data, size_t size);
void forward_step(struct cluster *c); /* deadlines, and results that wait for our replica */
void forward_peer_down(struct cluster *c, int id);
void forward_never_run(struct cluster *c, int id); /* peer `id` has said so itself */
bool forward_is_remote(const struct proposal *p);
void forward_answer(struct cluster *c, struct proposal *p);
/* Takes a command that this node began as the leader, and that is safe to repeat. */
void forward_to_next_leader(struct cluster *c, struct proposal *command);

/* pace.c */
void pace_committed(struct cluster *c, uint64_t index, uint64_t proposed_us, uint64_t now_us);
void pace_applied(struct cluster *c, struct peer *p, uint64_t now_us); /* after p->applied has grown */
void pace_step(struct cluster *c, uint64_t now_us);
bool pace_withholds_lease(struct cluster *c, const struct peer *p);

/* lease.c */
void lease_elected(struct cluster *c);
void lease_lost(struct cluster *c);
void lease_step(struct cluster *c);
void lease_refresh(struct cluster *c); /* leader: updates until when this node may answer reads */
bool lease_ping(struct cluster *c, int from, const void *data, size_t size);
bool lease_pong(struct cluster *c, int from, const void *data, size_t size);
bool lease_grant(struct cluster *c, int from, const void *data, size_t size);
bool lease_applied(struct cluster *c, int from, const void *data, size_t size);
void lease_tell_applied(struct cluster *c);
bool lease_leader_valid(struct cluster *c);
const struct peer *lease_holder_behind(struct cluster *c, uint64_t index);
bool lease_voters_have_applied(struct cluster *c, uint64_t index);
/* The worst of the members that answer and do not stand aside. *ret_node: which; may be NULL. */
enum disk_state lease_worst_disk(struct cluster *c, int *ret_node);
bool lease_may_vote(void *arg, const struct raft_request_vote *rv);
bool lease_may_campaign(void *arg);
void lease_release(struct cluster *c); /* leader: call it before handing leadership over */
bool lease_released(struct cluster *c, int from, const void *data, size_t size);
bool lease_leader_is_handing_over(const struct cluster *c, int leader);
void lease_started(struct cluster *c); /* before raft_start: we may be bound by an old promise */

/* election.c */
void election_term_began(struct cluster *c);
void election_succeeded(struct cluster *c); /* this node has a leader, or leads a majority */
bool election_is_paused(const struct cluster *c);
bool election_keeps_failing(const struct cluster *c);
/* On the leader: could a majority of the voters store a vote right now? */
bool election_has_majority(struct cluster *c);

/* admission.c: which nodes this node listens to, and which stay excluded */
void admission_begin(struct cluster *c); /* blocks */
bool admission_allows(struct cluster *c, int from, enum frame_type type);
bool admission_welcome(struct cluster *c, int id);  /* it may join without an operator's command */
bool admission_excludes(struct cluster *c, int id); /* an operator has removed it */
bool admission_member(struct cluster *c, int id);
uint64_t admission_index(const struct cluster *c);
bool admission_may_join(struct cluster *c, struct peer *p, const char *address);
bool admission_refuse(struct cluster *c, struct peer *p, const char *address, bool is_remote); /* false */
void admission_step(struct cluster *c);
/* Stores the operator's decision about `id` in the replica, then changes the configuration
 * (members_change, removal.c). Takes `command`, which is answered once, later. */
void admission_record(struct cluster *c, bool add, int id, const char *address, struct proposal *command);

/* history.c: does this node's data belong to the cluster's history? */
#define SNAPSHOT_INDEX_FILE "snapshot-index" /* for a node that cannot run raft to ask it (suspect.c) */
#define ASIDE_FILE "replica.diverged.db"
#define LEFT_FILE "node.left.json" /* the former node.json, until a copy has replaced ASIDE_FILE */
void history_begin(struct cluster *c);
bool history_has_left(const struct cluster_options *o); /* to join again, and has no copy yet */
void history_drop_log(const struct cluster *c);         /* deletes raft's files */
void history_diverged(struct cluster *c, const char *reason) __attribute__((noreturn));
void history_greeted(struct cluster *c, const struct hello *h); /* before any other frame of the peer */
bool history_log_is_behind(struct cluster *c);                  /* it ends before the replica's last entry */
void history_leave(struct cluster *c) __attribute__((noreturn));
void history_repeated(struct cluster *c, uint64_t index, uint64_t batch_id);
/* The result is the term of an applied entry, or 0 if this node does not know it. */
uint64_t history_term_of(struct cluster *c, uint64_t index);
void history_claim(struct cluster *c, struct claim *ret);
bool history_may_lead(struct cluster *c); /* after an election, or by a transfer */
bool history_may_vote(struct cluster *c, const struct raft_request_vote *rv);

/* key_file.c */
enum err key_file_open(struct cluster *c, struct why *why); /* blocks; close it also after a failure */
void key_file_close(struct cluster *c);
const struct key_list *key_file_keys(const struct cluster *c); /* only before the first step */
void key_file_step(struct cluster *c);
void key_file_refresh(struct cluster *c); /* the file is pending until a new read has ended */
bool key_file_is_pending(const struct cluster *c);
/* The key for a rotation; not while the file is pending. CONFLICT: `why` says how to correct the file. */
enum err key_file_new_key(const struct cluster *c, struct seal_key *ret, struct why *why);

/* keys.c */
void keys_use(struct cluster *c, const struct key_list *l);
void keys_free(struct cluster *c);
void keys_step(struct cluster *c);
bool keys_received(struct cluster *c, int from, const void *data, size_t size);
bool keys_kept(struct cluster *c, int from, const void *data, size_t size);
void keys_rotate(struct cluster *c, struct proposal *command); /* leader, no other change under way */

/* members.c */
void members_change(struct cluster *c, bool add, int id, const char *address, struct proposal *command);
enum err members_refuse_removal(struct cluster *c, int id, struct why *why); /* no majority would answer */
bool members_keep_up_without(struct cluster *c, int id); /* stricter: a majority of them is not behind */
void members_step(struct cluster *c);
bool members_may_change(struct cluster *c); /* this node leads, and no other change is under way */
void members_note_peers(struct cluster *c); /* gives each member of the configuration its `struct peer` */
bool members_join(struct cluster *c, int from, const void *data, size_t size);
bool members_join_ready(struct cluster *c, int from, const void *data, size_t size);
void members_command(struct cluster *c, struct proposal *p);
void members_seek(struct cluster *c);                /* no replica yet: found a cluster or join one */
int members_peer_with_data(const struct cluster *c); /* a connected one, or 0 */
bool members_peer_leads(const struct cluster *c);
bool member_has_joined(struct cluster *c, int id); /* as a voter or as a remote member */
json_t *members_status(struct cluster *c);

/* handover.c */
void handover_begin(struct cluster *c, int to); /* does nothing while a handover is under way */
void handover_command(struct cluster *c, int to, struct proposal *command); /* none may be under way */
bool handover_is_under_way(const struct cluster *c);
void handover_step(struct cluster *c); /* every turn */

/* removal.c */
/* Takes the operator's command after the exclusion of `id` is stored, and answers it in the end. */
void removal_await(struct cluster *c, int id, struct proposal *command);
bool removal_is_pending(struct cluster *c, int id);
void removal_step(struct cluster *c);
void removal_stop(struct cluster *c);

/* upgrade.c */
bool upgrade_is_due(struct cluster *c); /* leader: the next entry must be a migration */
bool upgrade_counts_node(struct cluster *c, int id);
const char *upgrade_node_version(struct cluster *c, int id); /* as the node said last; NULL: not known */
/* UNAVAILABLE: some node could not honour this change, now or after the operator has gone back. */
enum err upgrade_refuses(struct cluster *c, const char *op, const json_t *args, struct why *why);
json_t *upgrade_status(struct cluster *c);

/* floor.c */
enum err floor_start_check(struct cluster *c, struct why *why);
bool floor_peer_check(struct cluster *c, struct peer *p, const struct hello *h); /* false: it is rejected */
void floor_step(struct cluster *c);

/* resync.c */
bool resync_fetch(struct cluster *c, int from, const void *data, size_t size);
bool resync_data(struct cluster *c, int from, const void *data, size_t size);
bool resync_end(struct cluster *c, int from, const void *data, size_t size);
bool resync_refused(struct cluster *c, int from);
void resync_ask(struct cluster *c);            /* asks a member that has a replica */
bool resync_receives(const struct cluster *c); /* the bytes of a copy are arriving */
void resync_step(struct cluster *c);
/* If the socket has taken all pieces of a copy, no event would wake the loop for the next ones. This does. */
void resync_flushed(struct cluster *c);
bool resync_marked(struct cluster *c);
void resync_mark(struct cluster *c, uint64_t index); /* the next start fetches a copy with this entry */

/* witness.c */
struct witnesses {           /* voters that agree */
    unsigned members, count; /* all of them; the independent ones */
    int ids[MOST_MEMBERS];
};
void witness_begin(struct cluster *c);
int witness_origin(const struct cluster *c, const struct peer *p); /* `p` may be this node */
void witness_copied(struct cluster *c, const struct peer *giver);  /* before the copy is put in place */
void witness_confirmed(struct cluster *c);
void witnesses_add(struct witnesses *w, const struct cluster *c, const struct peer *p);
/* Copies count only against a member that is outvoted already. */
bool witnesses_outvote(const struct witnesses *w, struct cluster *c, int id);
/* Do two other members run with independent replicas, and without a dispute? */
bool witnesses_vouch_for_copy(const struct cluster *c);

/* waiting.c */
void waiting_step(struct cluster *c);

/* probe.c. A node that hangs may have data. */
enum probe_result { PROBE_ABSENT, PROBE_EMPTY, PROBE_MAY_HAVE_DATA };
enum probe_result probe_peer(struct tls_context *context, const struct cluster_peer *peer);

/* roster.c */
void roster_step(struct cluster *c);
/* The configured peers, and the other members that the node knew when it last ran. Blocks. */
enum err roster_read(struct arena *a, const struct cluster_options *o, const struct cluster_peer **ret,
                     unsigned *ret_count, struct why *why);

/* rival.c */
/* Call it for each HELLO. It may end the process. The result is that of hello_accept. */
bool rival_check(struct cluster *c, struct peer *p, const struct hello *h);
bool rival_suspends_voting(const struct cluster *c);

/* recover.c */
void recover_step(struct cluster *c); /* starts the process over if a recovery was ordered */
void recover_cancel(struct cluster *c, const char *reason); /* if one was ordered */
void recover_if_asked(struct cluster *c);
void recover_running(struct cluster *c, struct proposal *command); /* then the process starts over */

/* folder.c: files in the data folder. All but folder_mark and folder_write end the process if they fail. */
void folder_path(const struct cluster_options *o, const char *name, char ret[4096]);
bool folder_has(const struct cluster_options *o, const char *name);
void folder_sync(const struct cluster_options *o);
bool folder_mark(const struct cluster_options *o, const char *name); /* an empty file; false: errno */
void folder_rename(const struct cluster_options *o, const char *from, const char *to); /* if it exists */
void folder_drop(const struct cluster_options *o, const char *name);                   /* may be missing */
void folder_must_mark(const struct cluster_options *o, const char *name);
/* Replaces a file atomically and durably. Sets errno if it returns false. */
bool folder_write(const struct cluster_options *o, const char *name, const char *text);
void folder_must_write(const struct cluster_options *o, const char *name, const char *text);
void folder_write_number(const struct cluster_options *o, const char *name, uint64_t number);
uint64_t folder_number(const struct cluster_options *o, const char *name); /* 0 if the file is missing */
/* These include the WAL. The replica must not be open, and may be missing. */
bool folder_replica_is_blank(const struct cluster_options *o, const char *name);
void folder_drop_replica(const struct cluster_options *o, const char *name);
void folder_move_replica(const struct cluster_options *o, const char *from, const char *to);

/* identity.c: the files that this node keeps beside its replica, node.json and cluster.key */
bool identity_load(struct cluster *c); /* false: this node has none yet */
void identity_peek(const struct cluster_options *o, char ret_cluster_id[37]); /* also a former one; or "" */
void identity_save(struct cluster *c);
void identity_step(struct cluster *c);  /* restores a lost cluster.key */
void identity_new(struct cluster *c);   /* of a new cluster, which this node founds */
void identity_found(struct cluster *c); /* this node founds the log of its cluster again */
void identity_read_keys(struct cluster *c, const char *name);

/* new_log.c */
bool new_log_is_needed(const struct cluster_options *o); /* for a recovery on this folder */
void new_log_if_asked(struct cluster *c);                /* before the replica is opened */

/* outbox.c */
struct entry;
void outbox_open(struct cluster *c);
void outbox_close(struct cluster *c);
/* Call it after each entry, also a repeated one. With NULL, it only notes the state of the replica. */
void outbox_applied(struct cluster *c, uint64_t index, const struct entry *e);
void outbox_step(struct cluster *c);
bool outbox_told(struct cluster *c, int from, const void *data, size_t size);

/* restore.c */
void restore_if_asked(struct cluster *c); /* before the replica is opened */

#endif
