/* SPDX-License-Identifier: Apache-2.0 */
/* pantera/cluster.h: replicates changes to all nodes, and tells whether this node may answer reads.
 * What:    proposals (an operation is replicated, and its result comes when every node with a read
 *          lease has applied it), the read lease, membership. Only the folder cluster/ includes
 *          raft.h.
 * Threads: there is one cluster thread. All functions here are for any thread; callbacks run on the
 *          proposal's home loop.
 * Errors:  the operation's own error, or NOT_LEADER (the proposal was never sent, so a retry is
 *          safe), OUTCOME_UNKNOWN (the change may or may not have happened), NOT_CURRENT.
 * Units:   ms. */
#ifndef PANTERA_CLUSTER_H
#define PANTERA_CLUSTER_H

#include <jansson.h>
#include <stdint.h>

#include "pantera/base/digest.h"
#include "pantera/base/disk.h"
#include "pantera/base/err.h"
#include "pantera/base/histogram.h"
#include "pantera/base/loop.h"
#include "pantera/base/release.h"

struct cluster;

struct cluster_peer {
    int id;
    const char *address; /* "host:port" with a name or an IP address */
};

struct cluster_options {
    const char *data_dir;
    int id;                           /* 1 or more */
    const char *listen;               /* host:port for peers; NULL: a cluster of one without a network */
    const char *advertise;            /* what other nodes connect to; default: our entry in peers */
    const struct cluster_peer *peers; /* the first members, including this node */
    unsigned peer_count;
    const char *cert_file, *key_file, *ca_file;
    const char *seal_key_file; /* New keys come from this file; without one they are random. */
    unsigned election_ms, heartbeat_ms, lease_ms, lease_renew_ms; /* 0: 500, 40, 500, 100 */
    bool is_remote;               /* This node is in another region, and joins only without a vote. */
    bool upgrade_hold;            /* the schema changes only after the operator has finalized the upgrade */
    bool backs_up_before_upgrade; /* pantera/cluster/upgrade_backup.h */
};

/* Call it first. UNAVAILABLE: the installed libraft is not the version that the program was built for. */
enum err cluster_check_library(struct why *why);
/* Opens the replica, joins or founds the cluster and starts the cluster thread. Blocks until the
 * replica on disk is usable: a replica that is too far behind is first replaced by a copy from
 * another node. Does not wait for a leader. */
enum err cluster_start(const struct cluster_options *o, struct cluster **ret, struct why *why);
/* Hands over leadership and closes the log. Blocks for at most `grace_ms`. Other threads may
 * still use `c`: their proposals fail with NOT_LEADER. */
void cluster_retire(struct cluster *c, unsigned grace_ms);
/* True if no proposal of this process still waits for its on_done. Any thread. */
bool cluster_idle(const struct cluster *c);
/* Calls cluster_retire if nobody has, ends the thread and frees `c`, which no other thread may
 * use now. */
void cluster_stop(struct cluster *c, unsigned grace_ms);

/* For the case that most members are lost for good: the next cluster_start continues with this
 * node as the only member. Call it while no process uses the data folder. Blocks some seconds
 * for each peer that does not answer. CONFLICT: another member runs, or the replica is
 * incomplete; NOT_FOUND: the folder has no member's data. `replace_keys`: also deletes the keys
 * that sign tokens; the next start makes a new one. */
enum err cluster_recover(const struct cluster_options *o, bool replace_keys, struct why *why);

/* Replaces the metadata of the whole cluster by the file CLUSTER_RESTORED in this node's data folder, a
 * replica from meta_restore (meta/backup.h). `key`: the one that its secrets are sealed with. The
 * process starts over, and the other members fetch a copy. Only on the leader. Any thread. */
#define CLUSTER_RESTORED "restored.db"
void cluster_replace(struct cluster *c, const struct seal_key *key);
/* The same for the stopped node in `data_dir`, with the file, the keys and the identity of the retired
 * cluster `scratch`. The node's replica and log move into the new folder `aside_dir`. Blocks. */
void cluster_replace_folder(struct cluster *scratch, const char *data_dir, const char *aside_dir);

/* --- proposals --- */
struct proposal {
    /* in */
    const char *op; /* a name from ops.def; static text */
    json_t *args;   /* cluster_propose takes the reference */
    struct loop *home;
    void (*on_done)(struct proposal *p);
    void *arg;
    /* 0: 10,000. Until then, the operation survives changes of the leader, and is applied at most once. After
     * it, NOT_LEADER if it was certainly not applied, else OUTCOME_UNKNOWN. */
    unsigned timeout_ms;
    /* out */
    enum err err;
    struct why why;
    json_t *result;   /* yours; may be NULL */
    uint64_t index;   /* a replica that has applied this entry shows the outcome */
    bool has_changed; /* this node has led, and the operation's batch has changed rows */
    /* private */
    struct task task;
    struct proposal *next;
    struct cluster *cluster;
    uint64_t deadline_ms;
    uint64_t attempt_id; /* new each time that it is handed to a leader */
    unsigned flags;      /* enum op_flag */
};
/* Calls on_done exactly once, later. The memory of `p` is yours again when on_done begins. */
void cluster_propose(struct cluster *c, struct proposal *p);

/* --- reads --- */
/* True if this node can prove that its replica has every acknowledged write. That covers rows that are read
 * from now on; the replica may have caught up since earlier ones were read. Requests ask before they read
 * (api/gate.c) and again before they answer. Cheap: it reads an atomic and a clock. */
bool cluster_current(const struct cluster *c);
bool cluster_is_leader(const struct cluster *c);
/* An operator removes this node. For some seconds it still answers, so that load balancers can turn away. */
bool cluster_is_leaving(const struct cluster *c);
/* The replica is new or has an earlier release's data, and cannot serve until that is upgraded. */
bool cluster_is_migrating(const struct cluster *c);
/* Load balancers should send requests only to a node with STORAGE_USABLE. */
enum storage_access {
    STORAGE_UNKNOWN, /* The node has just started, and its probes have no verdict yet. */
    STORAGE_USABLE,  /* Its buckets work, or the other members are no better off. */
    STORAGE_LOST,
};
enum storage_access cluster_storage_access(const struct cluster *c);
/* Says that blob_watch has been called for each bucket that this node needs in order to become ready. */
void cluster_storages_watched(struct cluster *c);
const struct seal_key *cluster_seal_key(const struct cluster *c);
const char *cluster_data_dir(const struct cluster *c);
int cluster_node_id(const struct cluster *c);
const char *cluster_name(const struct cluster *c); /* the random id (UUID) of the cluster */
bool cluster_is_remote(const struct cluster *c);   /* this node is in another region */
bool cluster_alone(const struct cluster *c);       /* a cluster of one without a peer listener */
/* Tells how often the cluster was recovered or restored. Each time, the replica may change without an
 * entry. */
unsigned cluster_recoveries(const struct cluster *c);
/* The worst state of the data folders that writes need. Uploads are refused unless it is DISK_OK. */
enum disk_state cluster_disk(const struct cluster *c);
/* The ids of the members to which this node has no connection, as a new array. */
json_t *cluster_unreachable(const struct cluster *c);
/* The id of another member that lacks libs3, or that this node has not heard from since it started; or 0. */
int cluster_member_without_libs3(const struct cluster *c);
/* Figures for /metrics. Does not wait for the cluster thread. */
struct cluster_figures {
    uint64_t term, last_index, commit_index, applied_index, batches, ops, snapshots, elections, lease_waits,
        log_bytes;
    int state; /* 1 follower, 2 candidate, 3 leader, 0 unavailable */
    int leader_id;
    unsigned members, reachable;
    const struct histogram *commit_times, *write_times; /* of batches; of the log to the disk */
    uint64_t lag_us;                                    /* the age of this node's oldest unapplied work */
    uint64_t round_trip_us;                             /* to the leader */
    unsigned slow; /* leader: members without a lease because writes had to wait for them */
    bool damaged;  /* this node's replica or log is known to be bad */
    bool disputed; /* replicas differ, and no majority agrees */
    uint64_t compared_rows;
    int64_t compared_ms;  /* when this node last led a whole round of comparing to its end; or 0 */
    int64_t set_aside_ms; /* when it last set a bad replica aside; or 0 */
    /* seal_key_file is unreadable, or lacks a key of this node */
    bool key_file_incomplete;
};
void cluster_figures(const struct cluster *c, struct cluster_figures *ret);

/* --- the operator's commands --- */
/* Propose them like operations; any node forwards them to the leader: "cluster.status",
 * "cluster.add" {id, address}, "cluster.remove" {id}, "cluster.transfer" {id: 0 for any}.
 * Only on the leader: "cluster.compare" {begin} → {runs, rows, wrong: [id], skipped: [id], dispute}. With
 * `begin`, all members inspect their replicas and compare every row; ask again until `runs` is false. */

/* The on_done of a proposal from malloc whose outcome nobody needs. */
void proposal_discard(struct proposal *p);

#endif
