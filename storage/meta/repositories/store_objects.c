/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the objects that must be at a store's address (pantera/meta/repositories/store_objects.h). */
#include "pantera/meta/repositories/store_objects.h"

#include <stdio.h>
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/meta/artifacts/parked.h"
#include "storage/meta/sql.h"

/* The plus sign makes SQLite use the index of keys, so that it reads only one folder. */
#define IN_FOLDER " WHERE +store = ?1 AND key >= ?2 AND key < ?3"

size_t store_objects_list(struct meta_reader *r, struct arena *a, const char *store, unsigned folder,
                          struct store_object **ret)
{
    const char *first = arena_printf(a, "blobs/%02x/", folder);
    const char *end = arena_printf(a, "blobs/%02x0", folder); /* '0' follows '/' */
    struct sql *q = sql_query(r,
                              "SELECT key, size FROM blob" IN_FOLDER
                              " UNION SELECT key, size FROM upload_chunk" IN_FOLDER " ORDER BY 1",
                              store, first, end);
    size_t count = 0;

    *ret = NULL;
    while (sql_row(q)) {
        struct store_object object = { .key = sql_str(q, 0, a), .size = sql_int(q, 1) };
        if (object_is_parked(r, object.key))
            continue;
        *ret = arena_grow(a, *ret, count, sizeof **ret);
        (*ret)[count++] = object;
    }
    sql_end(q);
    return count;
}

/* No index has the objects of a store in this order, so a store that is seldom written gives any object. */
bool store_newest_key(struct meta_reader *r, const char *store, char ret_key[48])
{
    struct sql *q = sql_query(r,
                              "SELECT coalesce((SELECT key FROM (SELECT id, store, key FROM blob "
                              "ORDER BY id DESC LIMIT 256) WHERE store = ?1 ORDER BY id DESC LIMIT 1), "
                              "(SELECT key FROM blob WHERE store = ?1 LIMIT 1))",
                              store);
    bool is_found = sql_row(q) && !sql_null(q, 0);

    if (is_found)
        snprintf(ret_key, 48, "%s", sql_str(q, 0, NULL));
    sql_end(q);
    return is_found;
}

/* The sample bounds the time, because no index has created_ms. */
unsigned store_old_keys(struct meta_reader *r, const char *store, int64_t until_ms, char (*ret_keys)[48],
                        unsigned limit)
{
    struct sql *q = sql_query(r,
                              "SELECT key FROM (SELECT key, created_ms FROM blob WHERE store = ? LIMIT 256) "
                              "WHERE created_ms <= ? ORDER BY created_ms LIMIT ?",
                              store, until_ms, (int64_t)limit);
    unsigned count = 0;

    while (sql_row(q))
        snprintf(ret_keys[count++], sizeof *ret_keys, "%s", sql_str(q, 0, NULL));
    sql_end(q);
    return count;
}

bool store_has_objects(struct meta_reader *r, const char *store)
{
    return sql_exists(
        r,
        "SELECT 1 FROM blob WHERE store = ?1 UNION ALL SELECT 1 FROM upload_chunk WHERE store = ?1 LIMIT 1",
        store);
}

/* Each new object uses up a reserved key, so the few reserved keys can stand for millions of objects. A
 * running node always keeps some in reserve. Only a restart and the jobs that copy objects can reserve keys
 * and leave none behind, so the stamp includes those too. */
const char *store_objects_stamp(struct meta_reader *r, struct arena *a, const char *store)
{
    struct sql *q =
        sql_query(r,
                  "SELECT group_concat(part) FROM (SELECT key AS part FROM upload WHERE store = ? "
                  "UNION ALL SELECT incarnation FROM node "
                  "UNION ALL SELECT id || state FROM job WHERE kind IN ('check', 'relocate') "
                  "ORDER BY 1)",
                  store);
    const char *parts = sql_row(q) && !sql_null(q, 0) ? sql_str(q, 0, NULL) : "";
    unsigned char digest[32];
    char *stamp = arena_alloc(a, 2 * sizeof digest + 1);

    sha256(parts, strlen(parts), digest);
    sql_end(q);
    hex_encode(digest, sizeof digest, stamp);
    return stamp;
}
