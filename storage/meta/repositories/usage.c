/* SPDX-License-Identifier: Apache-2.0 */
/* The tables repository_hour and node_disk (pantera/meta/repositories/usage.h). */
#include "pantera/meta/repositories/usage.h"

#include "storage/meta/repositories/usage.h"
#include "storage/meta/sql.h"

enum { HOUR_MS = 3600000, KEEP_HOURS = 8 * 24 };

static void hour_add(struct txn *t, const json_t *use)
{
    int64_t id = arg_int(use, "id", 0);

    /* The SELECT leaves out a repository that was deleted since the node counted. */
    check(!sql_run(t,
                   "INSERT INTO repository_hour (repo_id, hour, requests, bytes_out, hits, misses, blocked, "
                   "upstream_good_ms, upstream_bad_ms) SELECT id, ?, ?, ?, ?, ?, ?, ?, ? FROM repository "
                   "WHERE id = ? ON CONFLICT (repo_id, hour) DO UPDATE SET "
                   "requests = requests + excluded.requests, bytes_out = bytes_out + excluded.bytes_out, "
                   "hits = hits + excluded.hits, misses = misses + excluded.misses, "
                   "blocked = blocked + excluded.blocked, "
                   "upstream_good_ms = max(upstream_good_ms, excluded.upstream_good_ms), "
                   "upstream_bad_ms = max(upstream_bad_ms, excluded.upstream_bad_ms)",
                   txn_now(t) / HOUR_MS, arg_int(use, "requests", 0), arg_int(use, "bytes_out", 0),
                   arg_int(use, "hits", 0), arg_int(use, "misses", 0), arg_int(use, "blocked", 0),
                   arg_int(use, "good_ms", 0), arg_int(use, "bad_ms", 0), id));
    check(!sql_run(t,
                   "UPDATE repository_hour SET upstream_first_bad_ms = upstream_bad_ms WHERE repo_id = ? "
                   "AND hour = ? AND ifnull(upstream_first_bad_ms, 0) <= upstream_good_ms",
                   id, txn_now(t) / HOUR_MS));
    check(!sql_run(t, "DELETE FROM repository_hour WHERE repo_id = ? AND hour < ?", id,
                   txn_settled(t) / HOUR_MS - KEEP_HOURS));
}

void usage_store(struct txn *t, int64_t node, const json_t *args)
{
    const json_t *disk = json_object_get(args, "disk"), *use;
    size_t i;

    json_array_foreach (json_object_get(args, "repositories"), i, use)
        hour_add(t, use);
    if (disk)
        check(!sql_run(t, "INSERT OR REPLACE INTO node_disk (node, free_bytes, size_bytes) VALUES (?, ?, ?)",
                       node, arg_int(disk, "free", 0), arg_int(disk, "size", 0)));
}

void usage_drop(struct txn *t, int64_t repo_id)
{
    check(!sql_run(t, "DELETE FROM repository_hour WHERE repo_id = ?", repo_id));
}

void usage_add_up(struct meta_reader *r, int64_t repo_id, int64_t first_hour, int64_t width, unsigned count,
                  struct usage *sums)
{
    struct sql *q = sql_query(r,
                              "SELECT hour, requests, bytes_out, hits, misses, blocked FROM repository_hour "
                              "WHERE repo_id = ? AND hour >= ? AND hour < ?",
                              repo_id, first_hour, first_hour + width * count);
    while (sql_row(q)) {
        struct usage *sum = &sums[(sql_int(q, 0) - first_hour) / width];
        sum->requests += sql_int(q, 1);
        sum->bytes_out += sql_int(q, 2);
        sum->hits += sql_int(q, 3);
        sum->misses += sql_int(q, 4);
        sum->blocked += sql_int(q, 5);
    }
    sql_end(q);
}

enum upstream_health usage_upstream(struct meta_reader *r, int64_t repo_id, int64_t *ret_ms)
{
    enum upstream_health health = UPSTREAM_NOT_ASKED;

    struct sql *q =
        sql_query(r,
                  "SELECT upstream_good_ms, upstream_bad_ms FROM repository_hour WHERE repo_id = ? "
                  "AND upstream_good_ms + upstream_bad_ms > 0 ORDER BY hour DESC LIMIT 1",
                  repo_id);
    if (sql_row(q)) {
        int64_t good_ms = sql_int(q, 0), bad_ms = sql_int(q, 1);
        health = bad_ms > good_ms ? UPSTREAM_FAILS : UPSTREAM_ANSWERS;
        *ret_ms = bad_ms > good_ms ? bad_ms : good_ms;
    }
    sql_end(q);
    return health;
}

int64_t usage_upstream_fails_since(struct meta_reader *r, int64_t repo_id)
{
    return sql_number(
        r,
        "SELECT min(upstream_first_bad_ms) FROM repository_hour WHERE repo_id = ?1 AND "
        "upstream_first_bad_ms > (SELECT max(upstream_good_ms) FROM repository_hour WHERE repo_id = ?1)",
        repo_id);
}

int64_t usage_packages(struct meta_reader *r, int64_t repo_id, int64_t most)
{
    return sql_number(r,
                      "WITH RECURSIVE walk (name) AS (SELECT '' UNION ALL SELECT (SELECT min(a.name) FROM "
                      "artifact a WHERE a.repo_id = ?1 AND a.name > walk.name AND a.doc IS NOT NULL) "
                      "FROM walk WHERE walk.name IS NOT NULL LIMIT ?2 + 1) "
                      "SELECT count(name) - 1 FROM walk",
                      repo_id, most);
}

bool usage_disk(struct meta_reader *r, int64_t node, int64_t *ret_free_bytes, int64_t *ret_size_bytes)
{
    struct sql *q = sql_query(r, "SELECT free_bytes, size_bytes FROM node_disk WHERE node = ?", node);
    bool found = sql_row(q);
    if (found) {
        *ret_free_bytes = sql_int(q, 0);
        *ret_size_bytes = sql_int(q, 1);
    }
    sql_end(q);
    return found;
}
