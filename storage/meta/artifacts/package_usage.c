/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the sizes of packages (pantera/meta/artifacts/package_usage.h). repositories/store_usage.c counts
 * them. */
#include "pantera/meta/artifacts/package_usage.h"

#include "storage/meta/sql.h"

/* Stands in for the table during an upgrade. '`' is the byte after '_'. */
#define UNCOUNTED                                                                                            \
    "(SELECT repo_id, name, iif((SELECT type GLOB 'docker*' FROM repository WHERE id = ?1), "                \
    "(SELECT sum(size) FROM artifact WHERE repo_id = ?1 AND path > a.name || '/_' "                          \
    "AND path < a.name || '/`' AND NOT instr(path, '/_tags/')), sum(size)) AS bytes "                        \
    "FROM artifact a WHERE repo_id = ?1 AND doc IS NOT NULL GROUP BY name)"

#define UNVERSIONED_FILE "FROM artifact WHERE repo_id = ?1 AND version = '' AND path = "
#define DATE                                                                                                 \
    "ifnull((SELECT created_ms " UNVERSIONED_FILE "u.name AND (SELECT type GLOB 'file*' FROM repository "    \
    "WHERE id = ?1)), (SELECT max(created_ms) FROM artifact "                                                \
    "WHERE repo_id = ?1 AND name = u.name AND doc IS NOT NULL))"

#define WALK(table, value)                                                                                   \
    "SELECT name, " value " FROM " table " u "                                                               \
    "WHERE repo_id = ?1 AND name >= ?2 AND name < ?2 || x'ff' ORDER BY name"
/* The prefix is no range here, so that SQLite reads the index of sizes instead of sorting. */
#define WALK_BY_SIZE(table, order)                                                                           \
    "SELECT name, bytes FROM " table " WHERE repo_id = ?1 AND instr(name, ?2) = 1 ORDER BY " order
#define WALKS(table)                                                                                         \
    {                                                                                                        \
        [WALK_SIZES] = WALK(table, "bytes"), [WALK_DATES] = WALK(table, DATE),                               \
        [WALK_LARGEST_FIRST] = WALK_BY_SIZE(table, "bytes DESC, name DESC"),                                 \
        [WALK_SMALLEST_FIRST] = WALK_BY_SIZE(table, "bytes, name"),                                          \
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
                      "UNION ALL SELECT size " UNVERSIONED_FILE "?2",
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
