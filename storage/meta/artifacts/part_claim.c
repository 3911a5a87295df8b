/* SPDX-License-Identifier: Apache-2.0 */
/* Counts the unfinished pushes that rely on a part (part_claim.h). */
#include "storage/meta/artifacts/part_claim.h"

#include <string.h>

#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/time.h"
#include "storage/meta/ops.h"

static int64_t expired_before_ms(struct txn *t)
{
    return txn_settled(t) - PART_CLAIM_MS;
}

/* Each new claim removes up to two expired ones, so the table needs no sweep. */
static void claim_add(struct txn *t, int64_t repo_id, const char *path)
{
    check(
        sql_run(t,
                "INSERT INTO part_claim (repo_id, path, pushes, claimed_ms, is_visible) "
                "SELECT repo_id, path, 1, ?3, doc IS NOT NULL FROM artifact WHERE repo_id = ?1 AND path = ?2 "
                "ON CONFLICT DO UPDATE SET pushes = iif(claimed_ms < ?4, 1, pushes + 1), claimed_ms = ?3",
                repo_id, path, txn_date(t), expired_before_ms(t)) == OK);
    check(sql_run(t,
                  "DELETE FROM part_claim WHERE (repo_id, path) IN "
                  "(SELECT repo_id, path FROM part_claim WHERE claimed_ms < ? LIMIT 2)",
                  expired_before_ms(t)) == OK);
}

static void claim_end(struct txn *t, int64_t repo_id, const char *path)
{
    check(sql_run(t, "DELETE FROM part_claim WHERE repo_id = ? AND path = ? AND pushes = 1", repo_id, path) ==
          OK);
    check(sql_run(t, "UPDATE part_claim SET pushes = pushes - 1 WHERE repo_id = ? AND path = ?", repo_id,
                  path) == OK);
}

void part_claims_apply(struct txn *t, int64_t repo_id, const json_t *claims)
{
    const char *path;
    const json_t *change;

    if (!claims)
        return;
    json_object_foreach ((json_t *)claims, path, change) {
        if (json_integer_value(change) > 0)
            claim_add(t, repo_id, path);
        else
            claim_end(t, repo_id, path);
    }
}

bool part_is_claimed(struct txn *t, int64_t repo_id, const char *path)
{
    const char *package_end = strstr(path, "/_");

    if (!package_end || !repository_hosts_images(t, repo_id) || image_reference_at(txn_arena(t), path).is_tag)
        return false;
    /* '`' is the byte after '_' */
    return sql_exists(
        t,
        "SELECT 1 FROM part_claim WHERE repo_id = ?1 AND path = ?2 AND claimed_ms >= ?4 UNION ALL "
        "SELECT 1 FROM part_claim INDEXED BY part_claim_visible WHERE is_visible AND repo_id = ?1 "
        "AND path > ?3 || '/_' AND path < ?3 || '/`' AND claimed_ms >= ?4 LIMIT 1",
        repo_id, path, arena_strndup(txn_arena(t), path, (size_t)(package_end - path)), expired_before_ms(t));
}

void part_claims_drop(struct txn *t, int64_t repo_id, const char *path)
{
    if (strstr(path, "/_"))
        check(sql_run(t, "DELETE FROM part_claim WHERE repo_id = ? AND path = ?", repo_id, path) == OK);
}
