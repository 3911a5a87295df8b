/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the sizes of packages and folders (pantera/meta/artifacts/package_usage.h).
 *
 * repositories/store_usage.c keeps the sizes of packages in the table package_usage. Folders are added up for
 * each query, within a *budget* of rows that the caller sets. */
#include "pantera/meta/artifacts/package_usage.h"

#include <ctype.h>
#include <string.h>

#include "pantera/meta/policy/file_name.h"
#include "pantera/meta/repositories/format.h"
#include "storage/meta/sql.h"

/* The prefix is not given as a range, so that SQLite reads the index of the order instead of sorting. */
#define NAME_MATCHES "instr(name, ?2) = 1"
#define FILE_NAME "substr(name, length(rtrim(name, replace(name, '/', ''))) + 1)"
/* ?3: the names are paths. The first instr only saves time. */
#define EITHER_MATCHES                                                                                       \
    "(" NAME_MATCHES " OR (?3 AND instr(name, '/' || ?2) AND instr(" FILE_NAME ", ?2) = 1))"

#define WALK(value, direction)                                                                               \
    "SELECT name, " value " FROM package_usage WHERE " EITHER_MATCHES " AND repo_id = ?1 "                   \
    "ORDER BY " value " " direction ", name " direction

static const char *const walks[] = {
    [WALK_LARGEST_FIRST] = WALK("bytes", "DESC"),
    [WALK_SMALLEST_FIRST] = WALK("bytes", "ASC"),
    [WALK_NEWEST_FIRST] = WALK("updated_ms", "DESC"),
    [WALK_OLDEST_FIRST] = WALK("updated_ms", "ASC"),
};

static bool names_are_paths(struct meta_reader *r, int64_t repo_id)
{
    struct sql *q = sql_query(r, "SELECT type FROM repository WHERE id = ?", repo_id);
    bool are_paths = sql_row(q) && type_names_paths(sql_str(q, 0, NULL));

    sql_end(q);
    return are_paths;
}

int64_t package_size(struct meta_reader *r, int64_t repo_id, const char *name)
{
    return sql_number(r, "SELECT bytes FROM package_usage WHERE repo_id = ? AND name = ?", repo_id, name);
}

void packages_walk(struct meta_reader *r, int64_t repo_id, const char *prefix, enum package_walk walk,
                   package_visit_fn *visit, void *arg)
{
    struct sql *q = sql_query(r, walks[walk], repo_id, prefix, (int64_t)names_are_paths(r, repo_id));

    while (sql_row(q))
        if (!visit(sql_str(q, 0, NULL), sql_int(q, 1), arg))
            break;
    sql_end(q);
}

const char *package_name_next(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *prefix,
                              const char *part, const char *after)
{
    struct sql *q =
        sql_query(r,
                  "SELECT name FROM package_usage WHERE repo_id = ?1 AND name > ?4 AND " EITHER_MATCHES
                  " ORDER BY name",
                  repo_id, prefix, (int64_t)names_are_paths(r, repo_id), after ? after : "");
    const char *name = NULL;

    while (!name && sql_row(q))
        if (package_name_contains(sql_str(q, 0, NULL), part))
            name = sql_str(q, 0, a);
    sql_end(q);
    return name;
}

static int folded(char c)
{
    return c == ':' ? '.' : tolower((unsigned char)c);
}

bool package_name_contains(const char *name, const char *part)
{
    for (;; name++) {
        size_t same = 0;
        while (part[same] && folded(name[same]) == folded(part[same]))
            same++;
        if (!part[same] || !*name)
            return !part[same];
    }
}

/* One folder gets at most half of the budget, so that it does not hide the others.
 * '0' is the byte after '/'. */
static void folder_add_up(struct meta_reader *r, int64_t repo_id, const char *name, int64_t *budget,
                          folder_visit_fn *visit, void *arg)
{
    int64_t limit = *budget / 2 + 1;
    struct sql *q = sql_query(r,
                              "SELECT count(*), sum(size) FILTER (WHERE doc IS NOT NULL), max(modified_ms) "
                              "FROM (SELECT size, doc, modified_ms "
                              "FROM artifact WHERE repo_id = ?1 AND path > ?2 || '/' AND path < ?2 || '0' "
                              "LIMIT ?3)",
                              repo_id, name, limit);

    if (sql_row(q)) {
        *budget -= sql_int(q, 0);
        if (!sql_null(q, 1))
            visit(&(struct folder_usage){ name, sql_int(q, 1), sql_int(q, 2), sql_int(q, 0) == limit }, arg);
    }
    sql_end(q);
}

/* The first folder directly below `prefix` with a path from `from` on, or NULL. */
static const char *folder_next(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *prefix,
                               const char *from, int64_t *budget)
{
    enum { SEEK_COST = 20 };
    struct sql *q = sql_query(r, "SELECT path FROM artifact WHERE repo_id = ? AND path >= ? ORDER BY path",
                              repo_id, from);
    const char *name = NULL;

    for (*budget -= SEEK_COST; !name && *budget > 0 && sql_row(q); (*budget)--) {
        const char *path = sql_str(q, 0, NULL);
        if (strncmp(path, prefix, strlen(prefix)) != 0)
            break;
        const char *slash = strchr(path + strlen(prefix), '/');
        if (slash)
            name = arena_strndup(a, path, (size_t)(slash - path));
    }
    sql_end(q);
    return name;
}

void folders_walk(struct meta_reader *r, int64_t repo_id, const char *parent, int64_t *budget,
                  folder_visit_fn *visit, void *arg)
{
    struct arena a;

    arena_init(&a);
    const char *prefix = *parent ? arena_printf(&a, "%s/", parent) : "", *from = prefix, *name;
    while ((name = folder_next(r, &a, repo_id, prefix, from, budget))) {
        folder_add_up(r, repo_id, name, budget, visit, arg);
        from = arena_printf(&a, "%s0", name);
    }
    arena_release(&a);
}
