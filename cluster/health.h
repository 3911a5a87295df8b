/* SPDX-License-Identifier: Apache-2.0 */
/* cluster/health.h: how members find a bad replica or a full disk, and go on without it (ADR 0021). A part of
 * internal.h, for the cluster thread. */
#ifndef CLUSTER_HEALTH_H
#define CLUSTER_HEALTH_H

#include <jansson.h>
#include <stdatomic.h>

#include "pantera/base/buf.h"
#include "pantera/base/loop.h"

struct cluster;
struct cluster_options;
struct peer;
struct proposal;

enum inspection_state { INSPECTION_PASSED, INSPECTION_RUNS, INSPECTION_UNFINISHED, INSPECTION_FLAWED };
enum { DISPUTE_BYTES = 160, TRAIL_ENTRIES = 1024 };

/* What a node says about its condition. It is a part of HELLO, so each new leader knows it. */
struct health {
    uint8_t disk;                /* enum disk_state */
    uint8_t inspection;          /* enum inspection_state */
    bool outvoted;               /* its replica is wrong: it serves nothing and gives no copy */
    bool is_stalled;             /* progress.c; it travels in the flags of HELLO */
    char dispute[DISPUTE_BYTES]; /* of a leader: replicas differ, and no majority agrees; or "" */
};

/* --- health.c: who answers, and who stands aside --- */
void health_write(const struct health *h, struct buf *b);
void health_read(struct cursor *at, struct health *ret);
struct health *health_of(struct cluster *c, int id); /* of this node or a known peer */
void health_tell(struct cluster *c);                 /* greets the peers again if ours has changed */
void health_step(struct cluster *c);
void health_describe(struct cluster *c, int id, json_t *member);
const char *health_dispute(struct cluster *c); /* Returns the dispute that the leader reports, or NULL. */
/* The following functions are for the leader. */
unsigned voters_count(const struct cluster *c);
bool peer_is_voter(struct cluster *c, const struct peer *p); /* and not this node */
bool member_answers(struct cluster *c, int id);
bool voter_answers(struct cluster *c, int id);
unsigned voters_answering_but(struct cluster *c, int id);
/* For the leader, about a voter that answers. One that is slow, or has not told its lag yet, is neither. */
bool voter_is_stalled(struct cluster *c, int id);
bool voter_keeps_up(struct cluster *c, int id);
int sound_voter_but(struct cluster *c, int id); /* one that answers and can serve; 0: none */
int successor_choose(struct cluster *c);        /* the sound voter that should lead next; 0: none */
bool member_stands_aside(struct cluster *c, int id);
bool member_takes_no_log(struct cluster *c, int id);

/* --- agreement.c: whose chain is that of the majority --- */
struct agreement {
    struct trail_entry {
        uint64_t index, chain;
    } trail[TRAIL_ENTRIES]; /* a ring: the last changes of the leader's replica */
    uint64_t trail_count;
    uint64_t confirmed; /* up to this entry, a majority has had our chain */
    uint64_t judge_at_us;
};
struct peer_chain {     /* from the peer's last report in this term */
    uint64_t matched;   /* it had our chain at this entry; 0: not known */
    uint64_t forked_at; /* since this entry it has had `chain`, which is not ours; 0: no */
    uint64_t chain;
};
void agreement_elected(struct cluster *c);
void agreement_applied(struct cluster *c); /* after each entry */
void agreement_report_write(struct cluster *c, struct buf *b);
void agreement_report_read(struct cluster *c, struct peer *p, struct cursor *at);
bool agreement_reaches(struct cluster *c, uint64_t index);
bool agreement_confirms_leader(struct cluster *c); /* its replica has every acknowledged write */
int agreement_opponent(struct cluster *c);         /* a voter that differs and is not outvoted yet; or 0 */
int agreement_dissenter(struct cluster *c); /* a voter that differs, and too few witnesses oppose it; or 0 */
/* If this leader cannot serve because most voters share another chain: one of them. Otherwise 0. */
int agreement_better_leader(struct cluster *c);
void agreement_step(struct cluster *c);

/* --- compare.c: rounds over all rows --- */
struct comparison;
void compare_open(struct cluster *c);
void compare_close(struct cluster *c);
void compare_elected(struct cluster *c);
void compare_step(struct cluster *c);
void compare_applied(struct cluster *c); /* after each entry */
bool compare_asked(struct cluster *c, int from, const void *data, size_t size);
bool compare_answered(struct cluster *c, int from, const void *data, size_t size);
const char *compare_dispute(const struct cluster *c); /* or "" */
void compare_command(struct cluster *c, struct proposal *command);

/* --- damage.c: what a node does about its own files --- */
enum verdict { VERDICT_INSPECT = 1, VERDICT_OUTVOTED, VERDICT_FETCH_COPY, VERDICT_REJOIN, VERDICT_CONFIRMED };
struct inspection {
    struct work work;
    uint64_t due_us, began_us;
    bool runs;
    atomic_bool canceled;
    enum err err;
    struct why why;
};
void damage_begin(struct cluster *c); /* before the replica is opened */
void damage_step(struct cluster *c);
void damage_retry_log(struct cluster *c); /* each tick without raft */
void inspection_submit(struct cluster *c, void (*run)(struct work *), void (*done)(struct work *));
/* Ends a single node, which has nobody to fetch a copy from. */
void damage_replica_is_lost(const struct cluster *c);
int damage_load_log(struct cluster *c); /* raft_start */
void damage_in_log(struct cluster *c, const char *reason) __attribute__((noreturn));
void verdict_give(struct cluster *c, int id, enum verdict verdict); /* leader; also to itself */
bool verdict_received(struct cluster *c, int from, const void *data, size_t size);

/* --- suspect.c: a replica that has failed, and has no replacement yet --- */
struct suspect {
    bool is_kept, is_outvoted, has_failed_again, copy_is_allowed;
    uint64_t returns, inspect_at_us;
};
void suspect_on_failure(const char *dir) __attribute__((noreturn)); /* any thread */
void suspect_outvoted(struct cluster *c) __attribute__((noreturn));
/* Call it before the log begins at a snapshot with this index. Any thread; blocks. */
void suspect_note_snapshot(const struct cluster_options *o, uint64_t index);
void suspect_begin(struct cluster *c); /* before the replica is opened */
void suspect_step(struct cluster *c);
/* Can a node that waits for a copy go on with a replica of its own? Blocks. */
enum err suspect_check_for_recovery(const struct cluster_options *o, struct why *why);

#endif
