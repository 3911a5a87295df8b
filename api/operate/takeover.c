/* SPDX-License-Identifier: Apache-2.0 */
/* Shows whether this cluster owns its storages, and lets the operator take them over after a restore or when
 * another cluster claims them too. The requests only store settings; the leader acts on them when it next
 * writes its markers (src/registry/owner).
 *
 *   marker     an object in a storage, with which a cluster says that it uses the storage
 *   claim      our record of such a marker, and whether another cluster disputes it
 *   copy       a cluster that was restored or cloned from another one, which may still be running
 *   takeover   the operator's order that this cluster replaces the other one in all its storages
 *   hold       after a restore the cluster deletes no object, until the operator allows it
 *   waiver     the operator's permission to do without our marker in a storage that rejects it
 *   dormant    a claim that a copy has only inherited, on a storage without its artifacts; it is not shown */
#include "api/operate/takeover.h"

#include <string.h>

#include "api/internal.h"
#include "pantera/base/clock.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/repositories/storage_claim.h"

/* A clone of a volume inherits a waiver, so it must not last. */
enum { WAIVER_MS = 24 * 3600 * 1000 };

static json_t *setting_args(struct http_request *req, const char *name, json_t *value)
{
    return json_pack("{s:s, s:o, s:s}", "name", name, "value", value, "by", principal_of(req)->name);
}

/* Ends the hold. */
static void deletions_allow(struct http_request *req, json_t *result)
{
    api_propose(req, "setting.put", setting_args(req, HOLD_SETTING, json_false()), api_done_204);
}

/* Orders the takeover, and then ends the hold. */
void takeover_post(struct http_request *req)
{
    const bool is_copy = false;
    json_t *order = takeover_order(is_copy);

    if (cluster_is_superseded(worker_of(req)->reader)) /* The takeover may fail. */
        json_object_set_new(order, "superseded", json_true());
    api_propose(req, "setting.put", setting_args(req, TAKEOVER_SETTING, order), deletions_allow);
}

/* Only ends the hold, without taking over. */
void restore_hold_delete(struct http_request *req)
{
    if (takeover_get(worker_of(req)->reader).is_copy)
        reply_warn(req, "this cluster is still a copy of another cluster, so it sends no webhooks or email. "
                        "Restores prefer the original cluster's backups. To make this cluster replace the "
                        "original, run `pantera backup take-over` (POST /api/v1/backups/take-over)");
    deletions_allow(req, NULL);
}

void marker_waiver_post(struct http_request *req)
{
    const char *store = req->params[0];
    struct storage_claim claim;

    if (!storage_claim_get(worker_of(req)->reader, store, CLAIM_ARTIFACTS, &claim)) {
        reply_fail_text(req, ERR_NOT_FOUND, "storage '%.100s' does not exist", store);
        return;
    }
    json_t *patch = marker_waiver_patch(store, clock_wall_ms() + WAIVER_MS);
    json_t *args =
        json_pack("{s:s, s:o, s:s}", "name", TAKEOVER_SETTING, "patch", patch, "by", principal_of(req)->name);
    api_propose(req, "setting.merge", args, api_done_204);
}

json_t *storage_claims_json(struct meta_reader *r, struct arena *a)
{
    static const char *const subjects[] = {
        [CLAIM_ARTIFACTS] = "artifacts", [CLAIM_BACKUPS] = "backups", [CLAIM_PREDECESSOR] = "backups"
    };
    static const char *const states[] = {
        [CLAIM_OWNED] = "owned", [CLAIM_DISPUTED] = "disputed", [CLAIM_YIELDED] = "yielded"
    };
    struct takeover takeover = takeover_get(r);
    struct storage_claim *claims;
    unsigned count = storage_claim_list(r, a, &claims);
    json_t *items = json_array();

    for (unsigned i = 0; i < count; i++) {
        const struct storage_claim *claim = &claims[i];
        bool is_pending = claim->takeover != takeover.id || !*claim->marker;
        const char *state = is_pending ? "taking_over" : states[claim->state];
        if (!storage_claim_is_dormant(claim, takeover))
            json_array_append_new(items, json_pack("{s:s, s:s, s:s}", "storage", claim->store, "subject",
                                                   subjects[claim->subject], "state", state));
    }
    return items;
}

/* A storage can have two claims, for artifacts and for backups, but counts once. */
unsigned storages_disputed(struct meta_reader *r)
{
    struct storage_claim *claims;
    const char *counted = NULL;
    unsigned disputed = 0;
    struct arena a;

    arena_init(&a);
    unsigned count = storage_claim_list(r, &a, &claims);
    for (unsigned i = 0; i < count; i++) {
        if (claims[i].state == CLAIM_OWNED || (counted && strcmp(counted, claims[i].store) == 0))
            continue;
        counted = claims[i].store;
        disputed++;
    }
    arena_release(&a);
    return disputed;
}
