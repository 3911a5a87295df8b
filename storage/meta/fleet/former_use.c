/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers for a while which images have left an inventory.
 *
 * An agent sees only what a cluster has now. Helm, Argo CD and a revert in Git can all bring back an image
 * that Kubernetes has forgotten, and a wrong report can leave out an image that still runs. */
#include "pantera/meta/time.h"
#include "storage/meta/fleet/internal.h"

enum { AGENT_FORMER_USES_MAX = 10000 };

#define SELECT_USES "SELECT image_id, agent_id FROM former_use "
#define OLDEST_OF_AGENT SELECT_USES "WHERE agent_id = ? ORDER BY kept_until_ms LIMIT 1"

/* Deletes the use that `select` finds for `parameter`. Returns false if it finds no row. */
static bool use_delete(struct txn *t, const char *select, int64_t parameter)
{
    struct sql *q = sql_query(t, select, parameter);

    bool found = sql_row(q);
    int64_t image_id = found ? sql_int(q, 0) : 0, agent_id = found ? sql_int(q, 1) : 0;
    sql_end(q);
    if (!found)
        return false;
    check(sql_run(t, "DELETE FROM former_use WHERE image_id = ? AND agent_id = ?", image_id, agent_id) == OK);
    check(sql_run(t, "UPDATE agent SET former_use_count = former_use_count - 1 WHERE id = ?", agent_id) ==
          OK);
    workload_image_release(t, image_id);
    return true;
}

static bool uses_delete(struct txn *t, const char *select, int64_t parameter)
{
    while (use_delete(t, select, parameter))
        if (txn_spent(t))
            return true;
    return false;
}

static bool has_row(struct sql *q)
{
    bool found = sql_row(q);

    sql_end(q);
    return found;
}

static void room_make(struct txn *t, int64_t agent_id)
{
    struct sql *q = sql_query(t, "SELECT 1 FROM agent WHERE id = ? AND former_use_count >= ?", agent_id,
                              (int64_t)AGENT_FORMER_USES_MAX);

    if (has_row(q))
        use_delete(t, OLDEST_OF_AGENT, agent_id);
}

void former_use_note(struct txn *t, int64_t agent_id, int64_t image_id, const char *workload, int64_t kept_ms)
{
    struct sql *q =
        sql_query(t, "SELECT 1 FROM workload WHERE image_id = ? AND agent_id = ?", image_id, agent_id);

    if (has_row(q))
        return;
    int64_t until_ms = txn_date(t) + kept_ms;
    check(sql_run(t,
                  "UPDATE former_use SET workload = ?3, kept_until_ms = ?4 "
                  "WHERE image_id = ?1 AND agent_id = ?2",
                  image_id, agent_id, workload, until_ms) == OK);
    if (sql_changes(t) > 0 || kept_ms <= 0)
        return;
    room_make(t, agent_id);
    check(sql_run(t,
                  "INSERT INTO former_use (image_id, agent_id, workload, kept_until_ms) VALUES (?, ?, ?, ?)",
                  image_id, agent_id, workload, until_ms) == OK);
    check(sql_run(t, "UPDATE agent SET former_use_count = former_use_count + 1 WHERE id = ?", agent_id) ==
          OK);
}

bool former_uses_drop(struct txn *t, int64_t agent_id)
{
    return uses_delete(t, OLDEST_OF_AGENT, agent_id);
}

#define EXPIRED SELECT_USES "WHERE kept_until_ms < ? ORDER BY kept_until_ms LIMIT 1"

bool former_uses_have_expired(struct meta_reader *r)
{
    struct sql *q = sql_query(r, EXPIRED, time_settled(r));

    return has_row(q);
}

bool former_uses_expire(struct txn *t)
{
    return uses_delete(t, EXPIRED, txn_settled(t));
}
