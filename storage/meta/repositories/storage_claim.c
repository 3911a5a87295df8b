/* SPDX-License-Identifier: Apache-2.0 */
/* A restored or cloned cluster refers to the same objects as the original, so one of them could delete
 * what the other still needs. To prevent that, a cluster claims each storage location by writing markers
 * to it. This file stores the cluster's side of those claims.
 *
 * A rival is another cluster whose marker was found there. A takeover is the operator's order to claim all
 * locations anyway. A claim is dormant if a copy has inherited the location but has no artifacts in it. */
#include "pantera/meta/repositories/storage_claim.h"

#include <stdio.h>

#include "pantera/base/ids.h"
#include "pantera/base/json.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/setting.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

#define COLUMNS "state, epoch, takeover, marker, previous, rival"
#define OF_CLAIM " FROM storage_claim WHERE store = ? AND subject = ? AND alias_created_ms = ?"

bool storage_claims_exist(struct meta_reader *r)
{
    return sql_exists(r, "SELECT 1 FROM storage_claim");
}

static void record_read(struct meta_reader *r, struct storage_claim *claim)
{
    struct sql *q = sql_query(r, "SELECT " COLUMNS OF_CLAIM, claim->store, (int64_t)claim->subject,
                              claim->alias_created_ms);

    if (sql_row(q)) {
        claim->state = (enum storage_claim_state)sql_int(q, 0);
        claim->epoch = sql_int(q, 1);
        claim->takeover = sql_int(q, 2);
        snprintf(claim->marker, sizeof claim->marker, "%s", sql_str(q, 3, NULL));
        snprintf(claim->previous, sizeof claim->previous, "%s", sql_str(q, 4, NULL));
        snprintf(claim->rival, sizeof claim->rival, "%s", sql_str(q, 5, NULL));
    }
    sql_end(q);
}

static void predecessor_read(struct meta_reader *r, struct storage_claim *claim)
{
    json_t *source = setting_get(r, RESTORED_FROM_SETTING);

    if (json_has_text(json_object_get(source, "stores"), claim->store))
        snprintf(claim->predecessor, sizeof claim->predecessor, "%.8s", json_get_text(source, "cluster"));
    json_decref(source);
}

bool storage_claim_get(struct meta_reader *r, const char *store, enum claim_subject subject,
                       struct storage_claim *ret)
{
    struct alias_row alias;
    struct arena a;

    *ret = (struct storage_claim){ .store = store, .subject = subject };
    arena_init(&a);
    bool exists = alias_of_store(r, &a, store, &alias) == OK;
    arena_release(&a);
    if (!exists)
        return false;
    ret->alias_created_ms = alias.created_ms;
    ret->alias_updated_ms = alias.updated_ms;
    ret->is_deleted = alias.is_deleted;

    struct sql *q = sql_query(r, "SELECT 1 FROM blob WHERE store = ? LIMIT 1", store);
    ret->has_artifacts = sql_row(q);
    sql_end(q);
    record_read(r, ret);
    if (subject == CLAIM_PREDECESSOR)
        predecessor_read(r, ret);
    return true;
}

/* The claim yields to a predecessor that still runs, and the next takeover tries again. */
bool predecessor_claim_is_due(struct meta_reader *r, const struct storage_claim *claim)
{
    if (!*claim->predecessor || cluster_may_be_copy(r))
        return false;
    return !*claim->marker || (claim->state == CLAIM_YIELDED && claim->takeover != takeover_get(r).id);
}

static bool is_needed(struct meta_reader *r, const struct storage_claim *claim)
{
    if (claim->subject == CLAIM_PREDECESSOR)
        return predecessor_claim_is_due(r, claim);
    return *claim->marker || (claim->subject == CLAIM_ARTIFACTS && claim->has_artifacts);
}

unsigned storage_claim_list(struct meta_reader *r, struct arena *a, struct storage_claim **ret)
{
    const char **stores = NULL;
    unsigned store_count = 0, count = 0;

    *ret = NULL;
    alias_stores(r, a, &stores, &store_count);
    for (unsigned i = 0; i < store_count; i++) {
        for (enum claim_subject subject = CLAIM_ARTIFACTS; subject <= CLAIM_PREDECESSOR; subject++) {
            struct storage_claim claim;
            if (!storage_claim_get(r, stores[i], subject, &claim) || claim.is_deleted)
                continue;
            if (is_needed(r, &claim)) {
                *ret = arena_grow(a, *ret, count, sizeof **ret);
                (*ret)[count++] = claim;
            }
        }
    }
    return count;
}

bool storage_claim_is_dormant(const struct storage_claim *claim, struct takeover takeover)
{
    bool is_established = *claim->marker && claim->takeover == takeover.id;

    return takeover.is_copy && !is_established && claim->subject == CLAIM_ARTIFACTS && !claim->has_artifacts;
}

json_t *storage_claim_json(const struct storage_claim *claim)
{
    return json_pack("{s:s, s:i, s:I, s:i, s:I, s:I, s:s, s:s, s:s}", "store", claim->store, "subject",
                     (int)claim->subject, "alias_created_ms", (json_int_t)claim->alias_created_ms, "state",
                     (int)claim->state, "epoch", (json_int_t)claim->epoch, "takeover",
                     (json_int_t)claim->takeover, "marker", claim->marker, "previous", claim->previous,
                     "rival", claim->rival);
}

static enum err takeover_flag_set(struct txn *t, const char *flag, bool value, struct why *why)
{
    json_t *merge = json_pack("{s:s, s:{s:b}}", "name", TAKEOVER_SETTING, "patch", flag, value);

    return op_setting_merge(t, json_in(txn_arena(t), merge), NULL, why);
}

static bool has_disputes(struct txn *t)
{
    struct storage_claim *claims;
    unsigned count = storage_claim_list(txn_reader(t), txn_arena(t), &claims);

    for (unsigned i = 0; i < count; i++)
        if (claims[i].state != CLAIM_OWNED)
            return true;
    return false;
}

/* Records what a claim means for the whole cluster, unless the operator has ordered another takeover since
 * that was decided. The claims are then evaluated again. */
static enum err takeover_update(struct txn *t, const json_t *args, struct why *why)
{
    const json_t *setting = json_in(txn_arena(t), setting_of(t, TAKEOVER_SETTING));

    if (arg_int(setting, "id", 0) != arg_int(args, "takeover", 0))
        return OK;
    bool is_superseded = json_flag_at(args, "is_superseded");
    if (is_superseded || json_flag_at(args, "becomes_copy")) {
        enum err e = takeover_flag_set(t, "copy", true, why);
        if (e == OK && is_superseded)
            e = takeover_flag_set(t, "superseded", true, why);
        return e;
    }
    if (json_flag_at(setting, "superseded") && !json_flag_at(setting, "copy") && !has_disputes(t))
        return takeover_flag_set(t, "superseded", false, why);
    return OK;
}

enum err op_storage_claim(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *store = arg_text(args, "store"), *marker = arg_text(args, "marker");
    int64_t subject = arg_int(args, "subject", 0), created_ms = arg_int(args, "alias_created_ms", 0);

    if (!store || !marker)
        return fail(why, ERR_BAD_REQUEST, "storage.claim: 'store' and 'marker' are required");
    bool is_outdated = sql_exists(t, "SELECT 1" OF_CLAIM " AND marker <> ?", store, subject, created_ms,
                                  json_get_text(args, "previous"));
    if (is_outdated)
        return fail(why, ERR_CONFLICT, "another leader has renewed the storage's ownership marker");
    check(sql_run(t,
                  "INSERT INTO storage_claim (store, subject, alias_created_ms, " COLUMNS ") "
                  "VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9) "
                  "ON CONFLICT DO UPDATE SET (alias_created_ms, " COLUMNS ") = (?3, ?4, ?5, ?6, ?7, ?8, ?9)",
                  store, subject, created_ms, arg_int(args, "state", 0), arg_int(args, "epoch", 0),
                  arg_int(args, "takeover", 0), marker, json_get_text(args, "previous"),
                  json_get_text(args, "rival")) == OK);
    return takeover_update(t, args, why);
}

struct takeover takeover_get(struct meta_reader *r)
{
    json_t *value = setting_get(r, TAKEOVER_SETTING);
    struct takeover takeover = { .id = arg_int(value, "id", 0), .is_copy = json_flag_at(value, "copy") };

    json_decref(value);
    return takeover;
}

bool cluster_may_be_copy(struct meta_reader *r)
{
    struct takeover takeover = takeover_get(r);

    return takeover.is_copy || (takeover.id && deletions_held(r));
}

bool cluster_is_superseded(struct meta_reader *r)
{
    return json_flag_at(setting_now(r, TAKEOVER_SETTING), "superseded");
}

json_t *takeover_order(bool is_copy)
{
    json_int_t id = (json_int_t)(random_u64() >> 16) + 1; /* 48 bits fit a JavaScript number */

    return json_pack("{s:I, s:b}", "id", id, "copy", is_copy);
}

#define WAIVER_KEY "waiver:%s"

json_t *marker_waiver_patch(const char *store, int64_t until_ms)
{
    struct arena a;

    arena_init(&a);
    json_t *patch = json_pack("{s:I}", arena_printf(&a, WAIVER_KEY, store), (json_int_t)until_ms);
    arena_release(&a);
    return patch;
}

bool marker_is_waived(struct meta_reader *r, const char *store, int64_t now_ms)
{
    struct arena a;

    arena_init(&a);
    const json_t *setting = json_in(&a, setting_get(r, TAKEOVER_SETTING));
    bool is_waived = now_ms < arg_int(setting, arena_printf(&a, WAIVER_KEY, store), 0);
    arena_release(&a);
    return is_waived;
}
