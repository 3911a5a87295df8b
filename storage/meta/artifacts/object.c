/* SPDX-License-Identifier: Apache-2.0 */
/* What the rows say about the objects of a store, to compare it with them. */
#include <string.h>

#include "pantera/meta/artifacts/blob.h"
#include "pantera/meta/artifacts/build_cache.h"
#include "storage/meta/sql.h"

#define IN_FOLDER " WHERE key >= ?1 AND key < ?2"

void object_facts(struct meta_reader *r, struct arena *a, const char *folder, struct object_fact **ret,
                  size_t *ret_count)
{
    struct sql *q =
        sql_read(r, "SELECT key, store, 1, size, sha256 FROM blob" IN_FOLDER
                    " UNION ALL SELECT key, store, 0, 0, NULL FROM upload" IN_FOLDER
                    " UNION ALL SELECT key, store, 0, 0, NULL FROM upload_chunk" IN_FOLDER
                    " UNION ALL SELECT key, store, 0, 0, NULL FROM garbage" IN_FOLDER " ORDER BY 1");
    size_t capacity = 64, skip = strlen(folder) + 1, n = 0;
    struct object_fact *rows = arena_alloc(a, capacity * sizeof *rows);

    sql_bind(q, "ss", arena_printf(a, "%s/", folder), arena_printf(a, "%s0", folder)); /* '0' follows '/' */
    while (sql_row(q)) {
        if (n == capacity) {
            struct object_fact *more = arena_alloc(a, (capacity *= 2) * sizeof *more);
            memcpy(more, rows, n * sizeof *more);
            rows = more;
        }
        struct object_fact *f = &rows[n++];
        f->name = sql_str(q, 0, a) + skip;
        f->store = sql_str(q, 1, a);
        f->named = sql_int(q, 2) != 0;
        f->size = sql_int(q, 3);
        (void)sql_digest(q, 4, f->sha256, sizeof f->sha256);
    }
    sql_end(q);
    *ret = rows;
    *ret_count = n;
}

unsigned blob_users(struct meta_reader *r, struct arena *a, const char *store, const unsigned char sha256[32],
                    unsigned limit, struct blob_user *ret)
{
    struct sql *q = sql_read(r, "SELECT r.id, r.name, r.type, a.path, " IS_CACHE " AS is_cache FROM blob b "
                                "JOIN artifact a ON a.blob_id = b.id "
                                "JOIN repository r ON r.id = a.repo_id WHERE b.store = ? AND b.sha256 = ? "
                                "ORDER BY is_cache LIMIT ?");
    unsigned n = 0;

    sql_bind(q, "sbi", store, (const void *)sha256, (size_t)32, (int64_t)limit);
    while (n < limit && sql_row(q)) {
        ret[n].repo_id = sql_int(q, 0);
        ret[n].repo = sql_str(q, 1, a);
        ret[n].type = sql_str(q, 2, a);
        ret[n].is_cache = sql_int(q, 4) != 0;
        ret[n++].path = sql_str(q, 3, a);
    }
    sql_end(q);
    return n;
}
