/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of packages whose versions share files
 * (pantera/meta/artifacts/retention.h). */
#include <string.h>

#include "pantera/meta/artifacts/retention.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"

unsigned retention_parts(struct meta_reader *r, struct arena *a, const struct retention *t,
                         const char *package, int64_t now_ms, struct retention_part **ret)
{
    struct retention_part *list = NULL;
    unsigned n = 0;
    struct sql *q = sql_read(r, "SELECT a.path, b.store, b.key, a.size, a.modified_ms, a.blob_id, "
                                "a.doc IS NULL, instr(a.path, ?4) > 0, ifnull(d.day, 0) FROM artifact a "
                                "JOIN blob b ON b.id = a.blob_id "
                                "LEFT JOIN download d ON d.repo_id = a.repo_id AND d.path = a.path "
                                "WHERE a.repo_id = ?1 AND a.path > ?2 AND a.path < ?3 ORDER BY a.path");
    /* '`' is the byte after '_' */
    sql_bind(q, "isss", t->repo_id, arena_printf(a, "%s/_", package), arena_printf(a, "%s/`", package),
             t->folder);
    while (sql_row(q)) {
        struct retention_part p = { .path = sql_str(q, 0, a),
                                    .store = sql_str(q, 1, a),
                                    .key = sql_str(q, 2, a),
                                    .size = sql_int(q, 3),
                                    .changed_ms = sql_int(q, 4),
                                    .blob = sql_int(q, 5),
                                    .hidden = sql_int(q, 6) != 0,
                                    .version = sql_int(q, 7) != 0 };
        struct retention_facts facts = { p.path, INT64_MAX, p.changed_ms, sql_int(q, 8) * DAY_MS };
        p.rested = facts.changed_ms < now_ms - DAY_MS && facts.downloaded_ms + DAY_MS < now_ms;
        p.ripe = !p.version && p.rested && retention_rule_for(t, &facts, now_ms);
        list = arena_grow(a, list, n, sizeof *list);
        list[n++] = p;
    }
    sql_end(q);
    *ret = list;
    return n;
}
