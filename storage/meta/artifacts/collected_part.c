/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers for a day which parts a collection has deleted. Scripts delete a manifest and then its layers and
 * platforms one by one, and must not fail because the server was faster. */
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/time.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"

/* Each new row removes up to two expired ones, so the table needs no sweep. */
void collected_part_add(struct txn *t, int64_t repo_id, const char *path)
{
    check(sql_run(t,
                  "INSERT INTO collected_part (repo_id, path, collected_ms) VALUES (?1, ?2, ?3) "
                  "ON CONFLICT DO UPDATE SET collected_ms = ?3",
                  repo_id, path, txn_date(t)) == OK);
    check(sql_run(t,
                  "DELETE FROM collected_part WHERE (repo_id, path) IN "
                  "(SELECT repo_id, path FROM collected_part WHERE collected_ms < ? LIMIT 2)",
                  txn_settled(t) - DAY_MS) == OK);
}

bool part_was_collected(struct meta_reader *r, int64_t repo_id, const char *path)
{
    int64_t since_ms = time_settled(r) - DAY_MS;

    return sql_exists(r, "SELECT 1 FROM collected_part WHERE repo_id = ? AND path = ? AND collected_ms >= ?",
                      repo_id, path, since_ms);
}
