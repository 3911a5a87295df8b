/* SPDX-License-Identifier: Apache-2.0 */
/* What the findings of an advisory lack: related records, and the parts of its own that were left out. */
#include "pantera/meta/advisories/advisory.h"
#include "storage/meta/advisories/aliases.h"
#include "storage/meta/sql.h"

void relations_add(struct txn *t, int64_t revision)
{
    check(sql_run(t,
                  "INSERT OR IGNORE INTO advisory_relation SELECT advisory.id, upper(j.value) "
                  "FROM advisory, json_each('[\"$.related\", \"$.upstream\"]') m, "
                  "json_each(iif(json_valid(record), record, NULL), m.value) j WHERE revision = ?",
                  revision) == OK);
}

void relations_remove(struct txn *t, int64_t revision)
{
    check(sql_run(t, "DELETE FROM advisory_relation WHERE id = (SELECT id FROM advisory WHERE revision = ?)",
                  revision) == OK);
}

static void keys_add(struct sql *q, const char *id, json_t *set)
{
    sql_with(q, id);
    while (sql_row(q))
        json_object_set_new(set, sql_str(q, 0, NULL), json_null());
    sql_end(q);
}

void advisory_related_ids(struct meta_reader *r, const char *id, json_t *set)
{
    struct sql *q = sql_read(
        r, WITH_ALIAS_SET
        "SELECT id FROM (SELECT l.id FROM alias_set s "
        "CROSS JOIN advisory_relation l ON l.other = upper(s.id) UNION SELECT l.other FROM alias_set s "
        "CROSS JOIN advisory v ON v.id = s.id CROSS JOIN advisory_relation l ON l.id = v.id) "
        "WHERE id COLLATE NOCASE NOT IN alias_set ORDER BY id LIMIT 1000");
    keys_add(q, id, set);
}

void advisory_left_out(struct meta_reader *r, const char *id, json_t *set)
{
    struct sql *q =
        sql_read(r, WITH_ALIAS_SET
                 "SELECT j.value FROM alias_set s CROSS JOIN advisory v ON v.id = s.id, "
                 "json_each(iif(json_valid(record), record, NULL), '$.database_specific.left_out') j");
    keys_add(q, id, set);
}
