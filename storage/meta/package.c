/* SPDX-License-Identifier: Apache-2.0 */
/* storage/meta/package.c: reads packages by the names of their artifacts. The index artifact_by_name leaves
 * hidden artifacts out and has the newest one of each package first. */
#include "pantera/meta_package.h"

#include <string.h>

#include "storage/meta/sql.h"

/* An older schema has no such index. The statement then has no rows, instead of reading the whole table. */
#define NAMED " FROM artifact a INDEXED BY artifact_by_name "

unsigned package_list(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *prefix,
                      const char *after, unsigned limit, struct package_row *ret)
{
    const char *from = after ? arena_printf(a, "%s\x01", after) : prefix; /* no name has a control byte */
    unsigned n = 0;

    sql_snapshot_begin(r);
    while (n < limit) {
        struct sql *q =
            sql_read(r, "SELECT name, version, created_ms" NAMED "WHERE repo_id = ? AND name >= ? "
                        "AND doc IS NOT NULL ORDER BY name, created_ms DESC LIMIT 1");
        sql_bind(q, "is", repo_id, from);
        bool found = sql_row(q);
        if (found)
            ret[n] = (struct package_row){ sql_str(q, 0, a), sql_str(q, 1, a), sql_int(q, 2) };
        sql_end(q);
        if (!found || strncmp(ret[n].name, prefix, strlen(prefix)) != 0)
            break;
        from = arena_printf(a, "%s\x01", ret[n++].name);
    }
    sql_snapshot_end(r);
    return n;
}

unsigned package_files(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *name,
                       const char *version, unsigned limit, struct package_file_row *ret)
{
    struct sql *q = sql_read(r, "SELECT a.path, a.version, a.owner, a.size, a.created_ms, b.sha256, b.sha1, "
                                "b.md5, b.sha512, d.count" NAMED "JOIN blob b ON b.id = a.blob_id "
                                "LEFT JOIN download d ON d.repo_id = a.repo_id AND d.path = a.path "
                                "WHERE a.repo_id = ?1 AND a.name = ?2 AND a.doc IS NOT NULL "
                                "AND (?3 IS NULL OR a.version = ?3) ORDER BY a.created_ms DESC LIMIT ?4");
    unsigned n = 0;

    sql_bind(q, "issi", repo_id, name, version, (int64_t)limit);
    while (n < limit && sql_row(q)) {
        struct package_file_row *f = &ret[n++];
        *f = (struct package_file_row){ .path = sql_str(q, 0, a),
                                        .version = sql_str(q, 1, a),
                                        .owner = sql_str(q, 2, a),
                                        .size = sql_int(q, 3),
                                        .created_ms = sql_int(q, 4),
                                        .downloads = sql_int(q, 9) };
        sql_digests(q, 5, &f->digests);
    }
    sql_end(q);
    return n;
}
