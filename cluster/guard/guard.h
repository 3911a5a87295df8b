/* SPDX-License-Identifier: Apache-2.0 */
/* Corrects the defects of Debian's libraft without changing the library.
 * What:      an interposer of `struct raft_io`, libraft's interface to disk and network. libraft
 *            0.15.0 commits entries of old terms by counting copies, commits nothing under steady
 *            load, continues after a failed disk write, and sends needless snapshots. libraft 0.22.1
 *            loses changes of the members, and crashes on some snapshots. Each numbered rule below
 *            prevents one defect; docs/adr/0002 names its test.
 * Not here:  sockets (link.c), encoding (wire.h), leases, the meaning of an entry.
 * Threads:   only the thread of raft's loop.
 * Ownership: the caller provides `struct guard`, guard_install zeroes it, and it must outlive
 *            raft's close callback. The guard uses `raft->data` for itself.
 * Errors:    crash-only. An error that raft cannot survive goes to hooks.fatal, which must not
 *            return. (In tests it may return: then the guard behaves like libraft alone.)
 *
 *     raft_uv_init(&io, ...);
 *     guard_prepare_io(&io);
 *     raft_init(&raft, &io, &fsm, id, address);
 *     guard_install(&guard, &raft, &hooks);
 *     raft_start(&raft);
 *     ... every turn of the loop, in a uv_check: guard_flush(&guard); */
#ifndef CLUSTER_GUARD_H
#define CLUSTER_GUARD_H

#include <raft.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "pantera/base/err.h"
#include "pantera/base/histogram.h"

/* Bits of guard.disabled_rules. Only tests disable rules, to show that the rule's test can fail. */
enum guard_rule {
    GUARD_RULE_DISK = 1 << 1,     /* 1: a failed write or an unaligned append ends the process */
    GUARD_RULE_BARRIER = 1 << 2,  /* 2: a new leader appends an entry of its own term at once */
    GUARD_RULE_CLAMP = 1 << 3,    /* 3: until it is on disk, acknowledgements commit nothing */
    GUARD_RULE_PIPE = 1 << 4,     /* 4: commits what a majority has, though the leader has more */
    GUARD_RULE_PROBE = 1 << 5,    /* 5: a failed send alone does not make a follower "empty" */
    GUARD_RULE_TRUNCATE = 1 << 6, /* 6: no truncation of the log while a snapshot is being stored */
    GUARD_RULE_CONFIG = 1 << 7,   /* 7: no snapshot while a configuration is uncommitted */
    GUARD_RULE_CHANGE = 1 << 9,   /* 9: a half-made membership change ends the process */
    GUARD_RULE_HEARD = 1 << 10,   /* 10: a follower confirms only what its leader compared */
    GUARD_RULE_VOTE = 1 << 12,    /* 12: a member votes before it knows that it has got a vote */
    GUARD_RULE_TERM = 1 << 13,    /* 13: the only voter too begins a new term when it leads */
    GUARD_RULE_MEMBERS = 1 << 14, /* 14: the last configuration in the log counts, and no other */
    GUARD_RULE_REPEAT = 1 << 15,  /* 15: entries that a snapshot has replaced are not appended again */
    GUARD_RULE_REFUSAL = 1 << 16, /* 16: a refused pre-vote tells the candidate of a higher term */
    /* Only libraft 0.22 needs the following rules. */
    GUARD_RULE_INDEX = 1 << 17,   /* 17: a configuration has the index of its own entry */
    GUARD_RULE_BUSY = 1 << 18,    /* 18: a server ignores the leader's snapshot while it stores another one */
    GUARD_RULE_FORWARD = 1 << 19, /* 19: the commit index never goes back */
    GUARD_RULE_LABEL = 1 << 20,   /* 20: a snapshot is sent with the term of its own last entry */
    GUARD_RULE_RESUME = 1 << 21,  /* 21: a follower that answers a probe gets new entries at once */
    GUARD_RULE_RESEND = 1 << 22,  /* 22: a follower that has lost entries gets them again */
    GUARD_RULE_STALE = 1 << 23,   /* 23: the answer to a leader of an older term confirms no entry */
    /* Both versions need rules 27 and 28. Only libraft 0.15 needs rules 29 and 30. */
    GUARD_RULE_ONE_VOTE = 1 << 27, /* 27: a server votes once in a term */
    GUARD_RULE_REVIVE = 1 << 28,   /* 28: a replaced entry does not return while libraft still uses it */
    GUARD_RULE_INSTALL = 1 << 29,  /* 29: a server does not campaign while it installs a snapshot */
    GUARD_RULE_REPLACE = 1 << 30,  /* 30: the leader's snapshot also replaces entries of a higher term */
};

/* Hooks may be NULL where their comment says so. No hook may call raft_close. */
struct guard_hooks {
    void *arg;
    /* Replaces raft_io's own send: encode and queue the message now; it is borrowed for the call.
     * Returns 0 or a RAFT_ error. raft learns the result, also success, at the next flush, because
     * raft 0.15 frees twice if a send fails inside the call. After RAFT_NOCONNECTION raft probes
     * the follower again, and every heartbeat then carries the whole backlog: so check the
     * connection before encoding. NULL: raft_io's own send stays. */
    int (*send)(void *arg, const struct raft_message *message);
    /* A RequestVote or pre-vote arrived: may this server answer it? false: the message is dropped
     * silently. NULL: always. By this server's log it may be a member without a vote (rule 12). */
    bool (*may_vote)(void *arg, const struct raft_request_vote *rv);
    /* May the election timer run? Called at every tick of a follower or candidate; false: the tick is
     * skipped. The timer is not reset: once allowed, an expired timer starts an election at the
     * next tick. Meanwhile the server still votes for others. NULL: always. */
    bool (*may_campaign)(void *arg);
    /* Called after every tick, message and completed append, outside of libraft: the place to
     * detect a change of state, term or commit index. NULL: not called. */
    void (*after)(void *arg);
    /* The last entry that the state machine has finished, if it goes on working after fsm.apply has
     * returned. No snapshot is stored before it has finished the snapshot's entries. NULL: it does not. */
    raft_index (*applied)(void *arg);
    /* The process cannot continue. Must not return (log_fatal). */
    void (*fatal)(void *arg, const char *what);
};

#define GUARD_MAX_PEERS 64

struct guard {
    struct raft *raft;
    struct guard_hooks hooks;
    unsigned disabled_rules; /* tests only */
    struct {
        uint64_t clamped; /* acknowledgements that rule 3 limited */
        uint64_t piped;   /* acknowledgements that commit something because of rule 4 */
        uint64_t rearmed; /* probes that rule 5 corrected */
        uint64_t limited; /* answers that rule 10 limited */
    } count;

    struct histogram write_times; /* of the log, to the disk */
    uint64_t last_append_us;      /* how long the last of those writes took */
    size_t appending_bytes;       /* of the entries that are not on the disk yet */
    bool truncating;              /* rule 26: raft_close should wait, or 0.15.0 frees the request twice */

    /* private */
    struct raft_io inner; /* raft_io's own methods */
    raft_io_tick_cb tick; /* libraft's callbacks, set at the start */
    raft_io_recv_cb recv;
    raft_io_snapshot_put_cb put_cb;
    bool started, closing, putting, installing;
    raft_io_close_cb closed; /* raft's close callback, until it has been called */
    bool beat_due;           /* guard_heartbeat_now was called inside libraft */
    bool held_back;          /* rule 3 limited an acknowledgement in this term */
    unsigned depth;          /* above 0: libraft or a hook is running */

    raft_term led;  /* the term of `own` */
    raft_index own; /* index of our first entry in that term; 0: none yet */
    struct raft_barrier barrier;
    bool barrier_busy;
    struct raft_transfer transfer; /* libraft keeps pointers into it, so it must not be freed */

    struct guard_vote { /* rule 27: what the disk has */
        raft_term term;
        raft_id candidate; /* 0: no vote in this term yet */
    } vote;

    raft_term heard_term; /* rule 10: in this term ... */
    raft_index heard;     /* our log matches the leader's up to this index */
    raft_index offered;   /* the next `heard` if libraft accepts the current message; 0: none */

    raft_term snapshot_term; /* rule 30: the true term of the snapshot in the current message; or 0 */

    struct raft_configuration snapshot_members; /* rule 14: of the newest snapshot */
    raft_index snapshot_members_index;
    struct guarded_append *appends, **appends_tail; /* unfinished ones, oldest first */
    unsigned changes_writing; /* entries with a configuration that are not on the disk yet */

#ifndef RAFT_VERSION_MINOR
    struct {                            /* the snapshot that waits for hooks.applied */
        struct raft_io_async_work *req; /* NULL: none */
        raft_io_async_work_cb cb;
        raft_index index;
    } snapshot_work;
#endif

    raft_id empty[GUARD_MAX_PEERS]; /* peers that said in this term that their log is empty */
    unsigned empty_count;

    struct guard_sent { /* finished sends that have not been reported to raft yet */
        struct raft_io_send *req;
        int status;
    } * sent;
    size_t sent_count, sent_room;
};

/* Call it before raft_init: raft_uv_init of 0.15.0 does not declare its support for
 * async work (rule 8). */
void guard_prepare_io(struct raft_io *io);

/* Call it after raft_init and before raft_start. Any other version of libraft than the
 * expected one is fatal. */
void guard_install(struct guard *g, struct raft *r, const struct guard_hooks *hooks);

/* Call it after raft_start: the only voter leads at once, and begins its term here. */
void guard_started(struct guard *g);

/* Passes a message from a peer through the rules to libraft. Takes the memory that the
 * message points to (entries, snapshot, configuration, from raft_malloc), except
 * server_address, which is borrowed. */
void guard_receive(struct guard *g, struct raft_message *message);

/* Reports finished sends to raft. Call it once in every turn of the loop, at the end. */
void guard_flush(struct guard *g);

/* Rule 5. Call it before raft_apply and raft_barrier. */
void guard_before_apply(struct guard *g);

/* Leader: sends AppendEntries to the followers now, so that they learn of a commit before
 * the next regular heartbeat. Followers that are behind wait for the regular heartbeat,
 * because a probe carries the whole backlog. If it is called inside libraft, the guard sends
 * when libraft returns. */
void guard_heartbeat_now(struct guard *g);
/* Makes the leader append an empty entry, unless the previous one is still uncommitted. */
void guard_append_empty(struct guard *g);

/* Rule 24: from now on, closing a segment of the log does not block the calling thread. */
void guard_defer_aio_teardown(void);

/* Returns how long the oldest unfinished write to the log has been running, or 0 if the log is idle. */
uint64_t guard_append_age_us(const struct guard *g);

/* Leader: the last entry that server `i` of the configuration is known to have stored. */
raft_index guard_match_index(const struct guard *g, unsigned i);

/* Term of an entry in the log, or of the last entry that the snapshot covers. 0: unknown. */
raft_term guard_term_of(const struct guard *g, raft_index index);

/* Leader: index of the first entry of its own term, which commits all entries before it. 0: this
 * node does not lead, or has not appended that entry yet. */
raft_index guard_own_index(const struct guard *g);
/* This node leads and has applied that entry, so its replica holds every acknowledged write. */
bool guard_own_applied(const struct guard *g);

/* Rule 7: if this is false, fsm.snapshot() must return RAFT_BUSY. */
bool guard_snapshot_allowed(const struct guard *g);

/* Rule 9: like raft_add, raft_remove and raft_assign, but they return only errors after which
 * nothing has changed: NOTLEADER, CANTCHANGE, NOTFOUND, BADROLE, BADID, DUPLICATEID,
 * DUPLICATEADDRESS. */
MUST_USE int guard_add(struct guard *g, struct raft_change *req, raft_id id, const char *address,
                       raft_change_cb cb);
MUST_USE int guard_remove(struct guard *g, struct raft_change *req, raft_id id, raft_change_cb cb);
MUST_USE int guard_assign(struct guard *g, struct raft_change *req, raft_id id, int role, raft_change_cb cb);
/* Rule 8: like raft_transfer, with the guard's own request. One transfer at a time: otherwise
 * RAFT_NOTLEADER. */
MUST_USE int guard_transfer(struct guard *g, raft_id id, raft_transfer_cb cb);

#endif
