/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the packages that audits report: pantera/meta/advisories/reported.h. */
#include "pantera/meta/advisories/reported.h"

#include "pantera/base/json.h"
#include "pantera/meta/advisories/advisory.h"
#include "pantera/meta/repositories/format.h"
#include "storage/meta/sql.h"

json_t *reported_keys(struct meta_reader *r, struct arena *a, const char *type, int64_t limit)
{
    json_t *keys = json_in(a, json_object());

    struct sql *q = sql_query(r,
                              "SELECT DISTINCT key FROM advisory_package WHERE family = ?1 UNION ALL "
                              "SELECT key FROM block WHERE kind = ?1 AND instr(created_by, ':') LIMIT ?2",
                              type_family(a, type), limit);
    while (sql_row(q))
        json_object_set_new(keys, sql_str(q, 0, NULL), json_true());
    sql_end(q);
    return keys;
}
