/* SPDX-License-Identifier: Apache-2.0 */
/* Proves that no copy of this cluster uses the same objects (ADR 0028). Ask before you delete an object or
 * ship the log.
 * Not:     the owners of package names (src/registry/policy/ownership.c).
 * Threads: any. Only the leader has proofs. */
#ifndef PANTERA_REGISTRY_OWNER_H
#define PANTERA_REGISTRY_OWNER_H

#include "pantera/blob/identity.h"
#include "pantera/meta/repositories/storage_claim.h"
#include "pantera/worker.h"

/* Does not wait, and begins the claim if it is new. AGAIN: the proof is under way. CONFLICT: another cluster
 * claims the objects. STORE_DOWN: the markers cannot be read or written. */
MUST_USE enum err owner_check(const struct worker *w, const char *store, enum claim_subject subject,
                              struct why *why);
/* True for some seconds after a start or a takeover, while the cluster may still turn out to be a copy. */
bool owner_is_undecided(const struct worker *w);
bool owner_idle(void); /* no request to a storage is under way */

/* Watches the storages of the replica in `data_dir` for up to 17 seconds, and blocks meanwhile. CONFLICT: the
 * cluster still renews its markers. Only one call may run at a time. */
MUST_USE enum err owner_rule_out_survivors(const char *data_dir, const char *cluster_id, struct why *why);

/* --- the check at a node's start (standing.c) --- */

enum standing {
    STANDING_SERVES,
    STANDING_UNKNOWN,   /* for a moment after the start; requests must wait */
    STANDING_SUPERSEDED /* A storage shows a later history, so only operators get responses. */
};
void owner_start_check(void); /* call it before the node accepts requests */
/* Begins the listings that are due. Call it on the loop of the periodic work, while the node is current. */
void owner_standing_step(struct worker *w);
enum standing owner_standing(const struct worker *w);
#define SUPERSEDED_TEXT                                                                                      \
    "this node is superseded: its storage shows that another copy of the cluster has newer data, so it "     \
    "serves nothing. To continue with this node's older data, run `pantera backup take-over`. For a "        \
    "rehearsal, start it with PANTERA_REHEARSAL=true"

/* --- markers --- */

/* A marker is an empty object, whose name is a file format:
 *
 *     owners/TIME-CLAIM-CLUSTER-EPOCH-KIND-INTERVAL-RANDOM
 *
 * Numbers are hexadecimal, with fixed widths. KIND is 1 if the writer is a copy. Otherwise it is 0 if the
 * writer is set to ship its log to this storage, and 2 if not. */
enum { MARKER_INTERVAL_MAX_S = 5 };
struct marker {
    int64_t time_ms;           /* also later than every marker of the claim that the writer has seen */
    char claim[CLAIM_ID_SIZE]; /* equal in all clusters that know the same objects */
    char cluster[9];           /* the first digits of the writer's id */
    int64_t epoch;
    bool is_of_copy, ships_no_log;
    unsigned interval_s; /* until the writer's next marker */
};
bool marker_read(const char *name, struct marker *ret);
void marker_name_new(const struct marker *m, char ret[MARKER_NAME_SIZE]);
/* True if the marker was named after the storage was last saved, and so is meant for its present address. */
bool marker_follows_save(const struct storage_claim *claim, const char *name);
enum claim_subject marker_subject(const struct marker *m);
/* A writer with this interval counts as gone if it writes no marker for so long. */
unsigned marker_silence_ms(unsigned interval_s);
/* `cluster` is the id of the cluster whose metadata has the claim. */
void claim_id(const struct storage_claim *claim, const char *cluster, char ret[CLAIM_ID_SIZE]);

#endif
