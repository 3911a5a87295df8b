/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster's record of the storages that it claims, and whether it is a copy of another cluster.
 * Not: the markers themselves, and the rules between two claimants (pantera/registry/owner.h).
 * Op:  storage.claim {storage_claim_json, becomes_copy, is_superseded}. CONFLICT: the row's marker is no
 *      longer `previous`, because another leader has renewed it. */
#ifndef PANTERA_META_STORAGE_CLAIM_H
#define PANTERA_META_STORAGE_CLAIM_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"

enum { MARKER_NAME_SIZE = 56 };

/* Rows store the numbers of both enums. */
enum claim_subject {
    CLAIM_ARTIFACTS, /* includes the shipped log; every copy of the metadata names these objects */
    CLAIM_BACKUPS,   /* only clones share them, because a restored cluster has a folder of its own */
    /* The backups of the cluster that this one was restored from. This claim gets only one marker, which
     * tells that cluster at its next start that it has been replaced. */
    CLAIM_PREDECESSOR
};
enum storage_claim_state { CLAIM_OWNED, CLAIM_DISPUTED, CLAIM_YIELDED };

struct storage_claim {
    const char *store;
    enum claim_subject subject;
    int64_t alias_created_ms, alias_updated_ms;
    bool has_artifacts;
    bool is_deleted;     /* The operator may remove the place, so only the collector still needs the claim. */
    char predecessor[9]; /* CLAIM_PREDECESSOR: its short id, or "" if its backups are not in this storage */
    /* The other members are zero until the claim is first recorded. */
    enum storage_claim_state state;
    int64_t epoch;    /* grows with each takeover; markers of a lower epoch do not count */
    int64_t takeover; /* the id of the last takeover that was carried out or refused here */
    char marker[MARKER_NAME_SIZE], previous[MARKER_NAME_SIZE]; /* our last two markers */
    char rival[MARKER_NAME_SIZE];                              /* the last marker of another claimant */
};

bool storage_claims_exist(struct meta_reader *r); /* false in a backup from before 0.5.0 */
/* Borrows `store`. Returns false if there is no such storage. */
bool storage_claim_get(struct meta_reader *r, const char *store, enum claim_subject subject,
                       struct storage_claim *ret);
/* Lists the recorded claims, and those that storages with artifacts still need. Omits deleted storages,
 * and a predecessor's claim unless it is due. */
unsigned storage_claim_list(struct meta_reader *r, struct arena *a, struct storage_claim **ret);
json_t *storage_claim_json(const struct storage_claim *claim);

/* A restore writes this setting: {"cluster": a short id, "stores": [the storages with its backups]}. */
#define RESTORED_FROM_SETTING "restored_from"
/* True if this cluster has replaced its predecessor, and has yet to leave the marker that says so. */
bool predecessor_claim_is_due(struct meta_reader *r, const struct storage_claim *claim);

/* A restore, an operator and storage.claim write this setting. */
#define TAKEOVER_SETTING "takeover"
struct takeover {
    int64_t id;   /* A new id orders the cluster to take all its storages over. */
    bool is_copy; /* A copy sends no webhooks or mail, and continues no other cluster's log. */
};
struct takeover takeover_get(struct meta_reader *r);
/* True for a copy. Even a restore at the first cluster's addresses can be a rehearsal on another machine,
 * until the operator allows deletions. Restores of earlier releases have no takeover. */
bool cluster_may_be_copy(struct meta_reader *r);
/* True from a start at which the cluster turned out to be a copy, until a takeover has settled all disputes.
 * It is the member "superseded" of the setting, and cheap enough for each request. */
bool cluster_is_superseded(struct meta_reader *r);
json_t *takeover_order(bool is_copy); /* a value for the setting, with a new id */

/* An operator can let the cluster do without its own marker in a storage that rejects it. The permission is
 * part of TAKEOVER_SETTING, so a restore or a takeover ends it. */
json_t *marker_waiver_patch(const char *store, int64_t until_ms); /* a new patch for setting.merge */
bool marker_is_waived(struct meta_reader *r, const char *store, int64_t now_ms);

/* A copy leaves a storage alone that it has only inherited, such as the one with the first cluster's log. */
bool storage_claim_is_dormant(const struct storage_claim *claim, struct takeover takeover);

#endif
