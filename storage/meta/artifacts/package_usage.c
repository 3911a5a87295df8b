/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the sizes of packages (pantera/meta/artifacts/package_usage.h). repositories/store_usage.c counts
 * them. */
#include "pantera/meta/artifacts/package_usage.h"

#include "storage/meta/sql.h"

/* Stands in for the table during an upgrade. '`' is the byte after '_'. */
#define UNCOUNTED                                                                                            \
    "(SELECT repo_id, name, iif((SELECT type GLOB 'docker*' FROM repository WHERE id = ?1), "                \
    "(SELECT sum(size) FROM artifact WHERE repo_id = ?1 AND path > a.name || '/_' "                          \
    "AND path < a.name || '/`' AND NOT instr(path, '/_tags/')), sum(size)) AS bytes, max(created_ms) AS "    \
    "updated_ms "                                                                                            \
    "FROM artifact a WHERE repo_id = ?1 AND doc IS NOT NULL GROUP BY name)"

/* The prefix is not given as a range, so that SQLite reads the index of the order instead of sorting. */
#define WALK(table, value, direction)                                                                        \
    "SELECT name, " value " FROM " table " WHERE repo_id = ?1 AND instr(name, ?2) = 1 "                      \
    "ORDER BY " value " " direction ", name " direction
#define WALKS(table)                                                                                         \
    {                                                                                                        \
        [WALK_LARGEST_FIRST] = WALK(table, "bytes", "DESC"),                                                 \
        [WALK_SMALLEST_FIRST] = WALK(table, "bytes", "ASC"),                                                 \
        [WALK_NEWEST_FIRST] = WALK(table, "updated_ms", "DESC"),                                             \
        [WALK_OLDEST_FIRST] = WALK(table, "updated_ms", "ASC"),                                              \
    }

bool packages_are_counted(struct meta_reader *r)
{
    return reader_has(r, "package_usage") &&
           !sql_exists(r, "SELECT 1 FROM rewrite WHERE name = 'sizes of packages'");
}

int64_t package_size(struct meta_reader *r, int64_t repo_id, const char *name)
{
    if (packages_are_counted(r))
        return sql_number(r, "SELECT bytes FROM package_usage WHERE repo_id = ? AND name = ?", repo_id, name);
    return sql_number(r,
                      "SELECT bytes FROM " UNCOUNTED " WHERE name = ?2 "
                      "UNION ALL SELECT size FROM artifact WHERE repo_id = ?1 AND path = ?2",
                      repo_id, name);
}

void packages_walk(struct meta_reader *r, int64_t repo_id, const char *prefix, enum package_walk walk,
                   package_visit_fn *visit, void *arg)
{
    static const char *const counted[] = WALKS("package_usage");
    static const char *const uncounted[] = WALKS(UNCOUNTED);
    struct sql *q = sql_query(r, packages_are_counted(r) ? counted[walk] : uncounted[walk], repo_id, prefix);

    while (sql_row(q))
        if (!visit(sql_str(q, 0, NULL), sql_int(q, 1), arg))
            break;
    sql_end(q);
}
