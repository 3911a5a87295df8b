/* SPDX-License-Identifier: Apache-2.0 */
/* The sizes of caches, the order of their copies by use, and the deletion of copies
 * (pantera/meta/artifacts/eviction.h). */
#include "pantera/meta/artifacts/eviction.h"

#include "pantera/base/json.h"
#include "pantera/meta/artifacts/build_cache.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/meta/fleet/need.h"
#include "storage/meta/artifacts/deletion.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"

#define COPIES "artifact a LEFT JOIN download d ON d.repo_id = a.repo_id AND d.path = a.path"
#define USED_MS "max(a.modified_ms, coalesce(d.used_ms, d.day * 86400000, 0))"

struct cache_size *cache_sizes(struct meta_reader *r, struct arena *a, unsigned *ret_count)
{
    struct cache_size *list = NULL;

    *ret_count = 0;
    struct sql *q =
        sql_read(r, "SELECT r.id, r.name, s.bytes, json_extract(r.config, '$.repo.quota'), "
                    "EXISTS (SELECT 1 FROM read_only WHERE repo_id IN (0, r.id)), r.type LIKE '%-proxy' "
                    "FROM repository r JOIN repository_stats s ON s.repo_id = r.id "
                    "WHERE " IS_CACHE " ORDER BY r.id");
    while (sql_row(q)) {
        list = arena_grow(a, list, *ret_count, sizeof *list);
        list[(*ret_count)++] = (struct cache_size){ .repo_id = sql_int(q, 0),
                                                    .name = sql_str(q, 1, a),
                                                    .bytes = sql_int(q, 2),
                                                    .quota = sql_int(q, 3),
                                                    .read_only = sql_int(q, 4) != 0,
                                                    .is_proxy = sql_int(q, 5) != 0 };
    }
    sql_end(q);
    return list;
}

int64_t caches_in_stores(struct meta_reader *r, const char *stores, json_t *repo_ids)
{
    int64_t bytes = 0;
    struct sql *q = sql_query(r,
                              "SELECT r.id, sum(u.bytes) FROM store_usage u CROSS JOIN repository r "
                              "ON r.id = u.repo_id WHERE u.store IN (SELECT value FROM json_each(?)) "
                              "AND NOT EXISTS (SELECT 1 FROM read_only WHERE repo_id IN (0, r.id)) "
                              "AND " IS_CACHE " GROUP BY r.id",
                              stores);

    while (sql_row(q)) {
        json_array_append_new(repo_ids, json_integer(sql_int(q, 0)));
        bytes += sql_int(q, 1);
    }
    sql_end(q);
    return bytes;
}

/* A quota spares a file that upstream has removed only while its proxy has `keep_vanished`. */
#define KEEPING_PROXIES "SELECT id FROM repository WHERE json_extract(config, '$.repo.cache.keep_vanished')"

#define IS_DISPOSABLE "(" IS_CACHE " AND json_extract(r.config, '$.repo.cache.keep_vanished') IS NOT true)"

/* New repositories use the default store unless they name another one, so it never counts. */
bool store_serves_only_caches(struct meta_reader *r, const char *store)
{
    return sql_number(r,
                      "SELECT ?1 <> 'default' AND min(ifnull(r.id AND " IS_DISPOSABLE ", false)) FROM "
                      "(SELECT id FROM repository WHERE storage = ?1 UNION "
                      "SELECT repo_id FROM store_usage WHERE store = ?1) u LEFT JOIN repository r USING (id)",
                      store) != 0;
}

bool cache_keeps_vanished(struct meta_reader *r, int64_t repo_id)
{
    return sql_exists(r, KEEPING_PROXIES " AND id = ?", repo_id);
}

struct cache_copy cache_copy_origin(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path)
{
    struct cache_copy copy = { .repo_id = repo_id, .path = path };
    struct sql *q = sql_query(r,
                              "SELECT a.content_type, url_unseal(u.remote), "
                              "url_unseal(ifnull(u.asked, u.url)) FROM artifact a "
                              "JOIN upstream u USING (repo_id, path) WHERE repo_id = ? AND path = ?",
                              repo_id, path);

    if (sql_row(q)) {
        copy.content_type = sql_str(q, 0, a);
        copy.remote = sql_str(q, 1, a);
        copy.url = sql_str(q, 2, a);
    }
    sql_end(q);
    return copy;
}

struct candidate_search {
    const struct eviction_scope *scope;
    struct cache_copy *list;
    unsigned limit, count;
    int64_t offset; /* the copies that have been looked at */
};

/* ?2 is the present time, and ?6 has the stores. A proxy's file without a URL cannot be asked for. */
#define MAY_LEAVE_CACHE "(ifnull(u.kept_until_ms, 0) <= ?2 OR a.repo_id NOT IN (" KEEPING_PROXIES "))"
#define MAY_LEAVE_STORE                                                                                      \
    "ifnull(u.kept_until_ms, 0) <= ?2 "                                                                      \
    "AND (u.url NOT NULL OR a.repo_id IN (SELECT id FROM repository r WHERE " IS_BUILD_CACHE(                \
        "r") ")) "                                                                                           \
             "AND (SELECT store FROM blob WHERE id = a.blob_id) IN (SELECT value FROM json_each(?6))"

/* False: this was the last page. */
static bool candidates_add_page(struct meta_reader *r, struct arena *a, struct candidate_search *s)
{
    int64_t end = s->offset + s->limit;
    struct sql *q = sql_query(r,
                              "SELECT a.repo_id, a.size, " USED_MS " AS used, a.path, a.content_type, "
                              "url_unseal(u.remote), url_unseal(ifnull(u.asked, u.url)) FROM " COPIES
                              " LEFT JOIN upstream u ON u.repo_id = a.repo_id AND u.path = a.path "
                              "WHERE a.repo_id IN (SELECT value FROM json_each(?1)) "
                              "AND (?5 = 0 OR a.modified_ms <= ?5) "
                              "AND iif(?6 IS NULL, " MAY_LEAVE_CACHE ", " MAY_LEAVE_STORE ") "
                              "ORDER BY used, a.modified_ms LIMIT ?3 OFFSET ?4",
                              s->scope->repo_ids, s->scope->now_ms, (int64_t)s->limit, s->offset,
                              s->scope->fetched_until_ms, s->scope->short_stores);

    for (; sql_row(q); s->offset++)
        if (!image_need_of(r, a, sql_int(q, 0), sql_str(q, 3, NULL), NEED_REPORTED).summary)
            s->list[s->count++] = (struct cache_copy){ .repo_id = sql_int(q, 0),
                                                       .size = sql_int(q, 1),
                                                       .used_ms = sql_int(q, 2),
                                                       .path = sql_str(q, 3, a),
                                                       .content_type = sql_str(q, 4, a),
                                                       .remote = sql_str(q, 5, a),
                                                       .url = sql_str(q, 6, a) };
    sql_end(q);
    return s->offset == end;
}

/* A running pod pulls nothing, so the images in use can fill whole pages of the least recently used files. */
struct cache_copy *eviction_candidates(struct meta_reader *r, struct arena *a,
                                       const struct eviction_scope *scope, unsigned limit,
                                       unsigned *ret_count)
{
    struct candidate_search s = { scope, arena_alloc(a, limit * sizeof *s.list), limit };
    bool has_more = true;

    while (has_more && s.count == 0)
        has_more = candidates_add_page(r, a, &s);
    *ret_count = s.count;
    return s.list;
}

int64_t eviction_kept_count(struct meta_reader *r, const char *repo_ids, int64_t now_ms)
{
    return sql_number(r,
                      "SELECT count(*) FROM upstream WHERE kept_until_ms > ?2 "
                      "AND repo_id IN (SELECT value FROM json_each(?1))",
                      repo_ids, now_ms);
}

/* --- cache.evict --- */

static void digests_keep(struct txn *t, int64_t repo_id, const char *path)
{
    check(
        sql_run(t,
                "INSERT OR REPLACE INTO evicted_file SELECT a.repo_id, a.path, a.name, a.version, b.sha256, "
                "b.sha1, b.md5, b.sha512 FROM artifact a JOIN blob b ON b.id = a.blob_id "
                "WHERE a.repo_id = ? AND a.path = ? AND a.doc IS NOT NULL AND a.version <> ''",
                repo_id, path) == OK);
}

/* The row of a download site's file lists the earlier contents that clients get during a cooldown. */
static bool lists_editions(struct txn *t, int64_t repo_id, const char *path)
{
    return sql_exists(t,
                      "SELECT 1 FROM upstream WHERE repo_id = ? AND path = ? AND seen_ms > 0 AND "
                      "former_targets IS NOT NULL",
                      repo_id, path);
}

/* The policy still needs the release date and the digests of a package's file, and its cooldown rows. */
static bool copy_drop(struct txn *t, const json_t *copy, bool hidden)
{
    int64_t repo_id = arg_int(copy, "repo_id", 0);
    const char *path = arg_text(copy, "path");

    digests_keep(t, repo_id, path);
    served_entry_delete(t, repo_id, path);
    if (op_artifact_delete(t, copy, NULL, NULL) != OK)
        return false;
    if (repository_is_build_cache(txn_reader(t), repo_id)) /* Most of its keys never come back. */
        check(sql_run(t, "DELETE FROM download WHERE repo_id = ? AND path = ?", repo_id, path) == OK);
    if (!lists_editions(t, repo_id, path))
        check(!sql_run(t, "DELETE FROM upstream WHERE repo_id = ? AND path = ? AND (? OR released_ms = 0)",
                       repo_id, path, hidden));
    return true;
}

void object_evict(struct txn *t, const char *key)
{
    json_t *copies = json_in(txn_arena(t), json_array()), *copy;
    struct sql *q = sql_query(t,
                              "SELECT a.repo_id, a.path, a.doc IS NULL FROM blob b "
                              "CROSS JOIN artifact a ON a.blob_id = b.id WHERE b.key = ?",
                              key);
    size_t i;

    while (sql_row(q))
        json_array_append_new(copies, json_pack("{s:I, s:s, s:b}", "repo_id", (json_int_t)sql_int(q, 0),
                                                "path", sql_str(q, 1, NULL), "hidden", (int)sql_int(q, 2)));
    sql_end(q);
    json_array_foreach (copies, i, copy)
        (void)copy_drop(t, copy, json_flag_at(copy, "hidden"));
}

static bool copy_evict(struct txn *t, const json_t *copy, int64_t *evicted_bytes)
{
    int64_t repo_id = arg_int(copy, "repo_id", 0);
    const char *path = arg_text(copy, "path");
    struct sql *q = sql_query(t,
                              "SELECT " USED_MS ", a.doc IS NULL, a.size FROM " COPIES
                              " JOIN repository r ON r.id = a.repo_id "
                              "WHERE a.repo_id = ? AND a.path = ? AND " IS_CACHE,
                              repo_id, path);

    bool unused = sql_row(q) && sql_int(q, 0) <= arg_int(copy, "used_ms", 0);
    bool hidden = unused && sql_int(q, 1);
    int64_t size = unused ? sql_int(q, 2) : 0;
    sql_end(q);
    if (!unused || read_only_refuses(t, repo_id, NULL) ||
        needed_image_refuses(t, repo_id, path, NEED_REPORTED, NULL) != OK || !copy_drop(t, copy, hidden))
        return false;
    *evicted_bytes += size;
    return true;
}

static bool copy_keep(struct txn *t, const json_t *copy)
{
    check(!sql_run(t, "UPDATE upstream SET kept_until_ms = ? WHERE repo_id = ? AND path = ?",
                   txn_now(t) + arg_int(copy, "keep_ms", 0), arg_int(copy, "repo_id", 0),
                   arg_text(copy, "path")));
    return sql_changes(t) > 0;
}

enum err op_cache_evict(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    json_t *copies = json_object_get(args, "copies"), *copy;
    const char *short_store = arg_text(args, "short_store");
    int64_t bytes = 0;
    size_t i;

    if (!json_is_array(copies) || json_array_size(copies) > EVICTION_BATCH)
        return fail(why, ERR_BAD_REQUEST, "cache.evict: 'copies' must have at most %d entries",
                    EVICTION_BATCH);
    json_t *done = json_array();
    json_array_foreach (copies, i, copy) {
        bool changed = json_object_get(copy, "keep_ms") ? copy_keep(t, copy) : copy_evict(t, copy, &bytes);
        json_array_append_new(done, json_boolean(changed));
        if (txn_spent(t))
            break;
    }
    if (short_store && bytes > 0)
        shortage_release(t, short_store, bytes);
    *ret_result =
        json_pack("{s:o, s:b}", "done", done, "more", json_array_size(done) < json_array_size(copies));
    return OK;
}
