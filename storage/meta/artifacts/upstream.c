/* SPDX-License-Identifier: Apache-2.0 */
/* What upstreams said about the files that proxies hold, and which node is
 * fetching which file. The registry decides what is stale and when to claim a fetch. */
#include "pantera/meta/artifacts/upstream.h"

#include <string.h>

#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/served_manifest.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/artifacts/file_owner.h"
#include "storage/meta/artifacts/copies.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"
#include "storage/meta/sealed_url.h"

enum { SEARCHES_KEPT = 1000 };

enum err upstream_row_get(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                          struct upstream_row *ret)
{
    struct sql *q =
        sql_read(r, "SELECT url_unseal(remote), url_unseal(url), etag, last_modified, released_ms, "
                    "checked_ms, link, accept, outdated_ms, seen_ms "
                    "FROM upstream WHERE repo_id = ? AND path = ?");
    bool found;

    sql_bind(q, "is", repo_id, path);
    if ((found = sql_row(q))) {
        ret->remote = sql_str(q, 0, a);
        ret->url = sql_str(q, 1, a);
        ret->etag = sql_str(q, 2, a);
        ret->last_modified = sql_str(q, 3, a);
        ret->released_ms = sql_int(q, 4);
        ret->checked_ms = sql_int(q, 5);
        ret->link = sql_str(q, 6, a);
        ret->accept = sql_str(q, 7, a);
        ret->outdated_ms = sql_int(q, 8);
        ret->seen_ms = sql_int(q, 9);
    }
    sql_end(q);
    return found ? OK : ERR_NOT_FOUND;
}

int64_t upstream_lifetime_get(struct meta_reader *r, int64_t repo_id, const char *path)
{
    struct sql *q =
        sql_read(r, "SELECT ifnull(lifetime_ms, -1) FROM upstream WHERE repo_id = ? AND path = ?");
    sql_bind(q, "is", repo_id, path);
    int64_t lifetime_ms = sql_row(q) ? sql_int(q, 0) : -1;
    sql_end(q);
    return lifetime_ms;
}

const char *upstream_former_targets(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path)
{
    struct sql *q = sql_read(r, "SELECT former_targets FROM upstream WHERE repo_id = ? AND path = ?");
    sql_bind(q, "is", repo_id, path);
    const char *text = sql_row(q) ? sql_str(q, 0, a) : NULL;
    sql_end(q);
    return text;
}

int fetch_claim_node(struct meta_reader *r, int64_t repo_id, const char *path, int64_t after_ms)
{
    struct sql *q =
        sql_read(r, "SELECT node FROM fetch_claim WHERE repo_id = ? AND path = ? AND until_ms > ?");

    sql_bind(q, "isi", repo_id, path, after_ms);
    int node = sql_row(q) ? (int)sql_int(q, 0) : 0;
    sql_end(q);
    return node;
}

const char *fetch_claim_next(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *prefix,
                             const char *after, int64_t now_ms)
{
    struct sql *q = sql_read(r, "SELECT path FROM fetch_claim WHERE repo_id = ?1 AND path > max(?2, ?3) "
                                "AND path < ?2 || char(127) AND until_ms > ?4 ORDER BY path LIMIT 1");

    sql_bind(q, "issi", repo_id, prefix, after, now_ms);
    const char *path = sql_row(q) ? sql_str(q, 0, a) : NULL;
    sql_end(q);
    return path;
}

int64_t upstream_purge_serial(struct meta_reader *r, int64_t repo_id)
{
    struct sql *q = sql_read(r, "SELECT serial FROM upstream_purge WHERE repo_id = ?");

    sql_bind(q, "i", repo_id);
    int64_t serial = sql_row(q) ? sql_int(q, 0) : 0;
    sql_end(q);
    return serial;
}

/* --- operations --- */

static void claim_end(struct txn *t, const json_t *args)
{
    const char *token = arg_text(args, "token");

    if (token)
        check(!sql_do(t, "DELETE FROM fetch_claim WHERE repo_id = ? AND path = ? AND token = ?", "iss",
                      arg_int(args, "repo_id", 0), arg_text(args, "path"), token));
}

/* The origin goes with the bytes, because blocks of upstreams and the cooldown judge by it. */
void copy_duplicate(struct txn *t, int64_t repo_id, const char *from, const char *to)
{
    if (!path_duplicate(t, repo_id, from, to))
        return;
    absence_delete(t, repo_id, to);
    check(!sql_do(t, "DELETE FROM upstream WHERE repo_id = ? AND path = ?", "is", repo_id, to));
    manifest_row_prepare(t, repo_id, to);
    check(!sql_do(t,
                  "INSERT INTO upstream (repo_id, path, remote, url, released_ms, checked_ms) "
                  "SELECT repo_id, ?, remote, url, released_ms, checked_ms FROM upstream "
                  "WHERE repo_id = ? AND path = ? ON CONFLICT (repo_id, path) DO UPDATE SET "
                  "remote = excluded.remote, url = excluded.url, released_ms = excluded.released_ms, "
                  "checked_ms = excluded.checked_ms",
                  "sis", to, repo_id, from));
}

const char *copy_digest(struct txn *t, int64_t repo_id, const char *path)
{
    struct sql *q = sql_txn(t, "SELECT lower(hex(b.sha256)) FROM artifact a JOIN blob b ON b.id = a.blob_id "
                               "WHERE a.repo_id = ? AND a.path = ?");

    sql_bind(q, "is", repo_id, path);
    const char *hex = sql_row(q) ? sql_str(q, 0, txn_arena(t)) : NULL;
    sql_end(q);
    return hex;
}

static void earlier_keep(struct txn *t, int64_t repo_id, const char *path, const char *new_digest)
{
    const char *earlier = arena_printf(txn_arena(t), EARLIER_COPIES "%s", path);
    const char *digest = copy_digest(t, repo_id, path);

    if (!digest) /* The copy was removed, so its predecessor must not come back. */
        (void)path_delete(t, repo_id, earlier, NULL);
    else if (strcmp(digest, new_digest) != 0)
        copy_duplicate(t, repo_id, path, earlier);
}

static void copy_name_by_digest(struct txn *t, int64_t repo_id, const char *path, const char *folder)
{
    const char *digest = copy_digest(t, repo_id, path);

    if (digest)
        copy_duplicate(t, repo_id, path, arena_printf(txn_arena(t), "%s/%s", folder, digest));
}

/* The URL of a file repeats any token that the URL of its remote has. */
static const char *origin_for_storing(struct txn *t, const json_t *origin, const char *key)
{
    const char *url = arg_text(origin, key);

    return url_needs_seal(t, arg_text(origin, "remote")) ? url_seal(t, url) : url;
}

static enum err row_put(struct txn *t, const json_t *args, struct why *why)
{
    const json_t *u = json_object_get(args, "upstream");
    const char *remote = arg_text(u, "remote"), *path = arg_text(args, "path");

    if (!remote || !path)
        return fail(why, ERR_BAD_REQUEST, "upstream: bad arguments");
    absence_delete(t, arg_int(args, "repo_id", 0), path);
    manifest_row_prepare(t, arg_int(args, "repo_id", 0), path);
    check(!sql_do(t,
                  "INSERT INTO upstream (repo_id, path, remote, url, etag, last_modified, released_ms, "
                  "checked_ms) VALUES (?, ?, ?, ?, ?, ?, ?, ?) ON CONFLICT (repo_id, path) DO UPDATE SET "
                  "remote = excluded.remote, url = excluded.url, etag = excluded.etag, "
                  "last_modified = excluded.last_modified, released_ms = excluded.released_ms, "
                  "checked_ms = excluded.checked_ms",
                  "isssssii", arg_int(args, "repo_id", 0), path, origin_for_storing(t, u, "remote"),
                  origin_for_storing(t, u, "url"), arg_text(u, "etag"), arg_text(u, "last_modified"),
                  arg_int(u, "released_ms", 0), txn_now(t)));
    if (arg_text(u, "asked"))
        check(!sql_do(t, "UPDATE upstream SET asked = ? WHERE repo_id = ? AND path = ?", "sis",
                      origin_for_storing(t, u, "asked"), arg_int(args, "repo_id", 0), path));
    if (json_object_get(args, "lifetime_ms"))
        check(sql_do(t, "UPDATE upstream SET lifetime_ms = nullif(?, -1) WHERE repo_id = ? AND path = ?",
                     "iis", arg_int(args, "lifetime_ms", -1), arg_int(args, "repo_id", 0), path) == OK);
    file_owners_note_copy(t, arg_int(args, "repo_id", 0), path);
    served_entry_put(t, arg_int(args, "repo_id", 0), path, json_object_get(args, "served"), remote);
    source_package_put(t, arg_int(args, "repo_id", 0), json_object_get(args, "built_from"));
    if (arg_text(args, "digest_folder"))
        copy_name_by_digest(t, arg_int(args, "repo_id", 0), path, arg_text(args, "digest_folder"));
    return OK;
}

/* Clients can invent any number of searches. The answers that upstream gave or confirmed longest ago make
 * room for the one at `path`. */
static void searches_trim(struct txn *t, int64_t repo_id, const char *path)
{
    struct sql *q = sql_txn(t, "SELECT path FROM upstream WHERE repo_id = ?1 AND path > ?2 AND "
                               "path < ?2 || char(127) AND path <> ?3 "
                               "ORDER BY checked_ms DESC LIMIT -1 OFFSET ?4");

    sql_bind(q, "issi", repo_id, CACHED_SEARCHES, path, (int64_t)SEARCHES_KEPT - 1);
    while (sql_row(q)) {
        const char *old = sql_str(q, 0, txn_arena(t));
        (void)path_delete(t, repo_id, old, NULL); /* the copy may be gone already */
        check(!sql_do(t, "DELETE FROM upstream WHERE repo_id = ? AND path = ?", "is", repo_id, old));
        if (txn_spent(t))
            break;
    }
    sql_end(q);
}

static bool is_purged_since(struct txn *t, const json_t *args)
{
    struct sql *q = sql_txn(t, "SELECT 1 FROM upstream_purge WHERE repo_id = ? AND serial > ?");

    sql_bind(q, "ii", arg_int(args, "repo_id", 0), arg_int(args, "purge_serial", 0));
    bool is_purged = sql_row(q);
    sql_end(q);
    return is_purged;
}

enum err op_artifact_cache(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *path = arg_text(args, "path"), *digest = arg_text(args, "sha256");
    enum err e;

    if (json_object_get(args, "purge_serial") && is_purged_since(t, args))
        return fail(why, ERR_CONFLICT, "the cache was purged while the file was being stored");
    if (path && digest && json_is_true(json_object_get(args, "keeps_earlier")))
        earlier_keep(t, arg_int(args, "repo_id", 0), path, digest);
    const struct site_change *change = site_change_begin(t, args);
    if ((e = op_artifact_put(t, args, ret_result, why)))
        return e;
    claim_end(t, args);
    served_entry_delete(t, arg_int(args, "repo_id", 0), path); /* It describes the replaced bytes. */
    /* After a purge there is no row yet, so the history stays deleted. */
    if (json_object_get(args, "former_targets"))
        check(sql_do(t, "UPDATE upstream SET former_targets = ? WHERE repo_id = ? AND path = ?", "sis",
                     arg_text(args, "former_targets"), arg_int(args, "repo_id", 0), path) == OK);
    check(!sql_do(t, "DELETE FROM evicted_file WHERE repo_id = ? AND path = ?", "is",
                  arg_int(args, "repo_id", 0), arg_text(args, "path")));
    if (strncmp(arg_text(args, "path"), CACHED_SEARCHES, strlen(CACHED_SEARCHES)) == 0)
        searches_trim(t, arg_int(args, "repo_id", 0), arg_text(args, "path"));
    if ((e = row_put(t, args, why)))
        return e;
    if (change)
        site_change_end(t, args, change);
    quarantine_follow(t, arg_int(args, "repo_id", 0), json_object_get(args, "quarantine"));
    return OK;
}

static void file_relabel(struct txn *t, const json_t *args)
{
    int64_t repo_id = arg_int(args, "repo_id", 0);
    const char *path = arg_text(args, "path");

    store_count_file(t, repo_id, path, -1);
    check(!sql_do(t, "UPDATE artifact SET name = ?, version = ? WHERE repo_id = ? AND path = ?", "ssis",
                  arg_text(args, "name"), arg_text(args, "version"), repo_id, path));
    store_count_file(t, repo_id, path, 1);
}

enum err op_upstream_seen(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    (void)ret_result;
    claim_end(t, args);
    if (!sql_exists(t, "SELECT 1 FROM repository WHERE id = ?",
                    arena_printf(txn_arena(t), "%lld", (long long)arg_int(args, "repo_id", 0))))
        return fail(why, ERR_NOT_FOUND, "the repository no longer exists");
    if (arg_text(args, "name") && arg_text(args, "version"))
        file_relabel(t, args);
    return row_put(t, args, why);
}

enum err op_fetch_claim(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *path = arg_text(args, "path"), *token = arg_text(args, "token");
    const char *incarnation = arg_text(args, "incarnation");
    int64_t repo_id = arg_int(args, "repo_id", 0), ttl = arg_int(args, "ttl_ms", 0);
    bool taken = false;
    struct sql *q;

    if (!path || !token || !incarnation || ttl < 1)
        return fail(why, ERR_BAD_REQUEST, "fetch.claim: bad arguments");
    if (arg_int(args, "node", 0) == CLAIM_OF_NO_NODE) /* Each new one replaces an expired one. */
        check(sql_do(t,
                     "DELETE FROM fetch_claim WHERE repo_id = ?1 AND path = "
                     "(SELECT path FROM fetch_claim WHERE repo_id = ?1 AND node = ?2 AND until_ms < ?3)",
                     "iii", repo_id, (int64_t)CLAIM_OF_NO_NODE, txn_settled(t)) == OK);
    q = sql_txn(t, "SELECT token <> ? AND until_ms > ? FROM fetch_claim WHERE repo_id = ? AND path = ?");
    sql_bind(q, "siis", token, txn_now(t), repo_id, path);
    taken = sql_row(q) && sql_int(q, 0);
    sql_end(q);
    if (!taken)
        check(!sql_do(t,
                      "INSERT INTO fetch_claim (repo_id, path, node, incarnation, token, until_ms) "
                      "VALUES (?, ?, ?, ?, ?, ?) ON CONFLICT (repo_id, path) DO UPDATE SET "
                      "node = excluded.node, incarnation = excluded.incarnation, "
                      "token = excluded.token, until_ms = excluded.until_ms",
                      "isissi", repo_id, path, arg_int(args, "node", 0), incarnation, token,
                      txn_now(t) + ttl));
    *ret_result = json_pack("{s:b}", "granted", !taken);
    return OK;
}

enum err op_fetch_release(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    (void)ret_result;
    claim_end(t, args);
    return OK;
}

void claims_drop(struct txn *t, int64_t node, const char *incarnation)
{
    check(!sql_do(t, "DELETE FROM fetch_claim WHERE node = ? AND incarnation <> ?", "is", node, incarnation));
}

#define BEHIND_ALL_PATHS "\xf4\x90" /* above the last character of UTF-8 */

/* Deletes the rows from `first` to before `end`. True: more may be left. */
static bool rows_purge(struct txn *t, int64_t repo_id, const char *first, const char *end)
{
    if (absences_purge(t, repo_id, first, end))
        return true;
    if (sql_repeat(t,
                   "DELETE FROM evicted_file WHERE repo_id = ?1 AND path = "
                   "(SELECT path FROM evicted_file WHERE repo_id = ?1 AND path >= ?2 AND path < ?3)",
                   "iss", repo_id, first, end))
        return true;
    if (sql_repeat(t,
                   "DELETE FROM served_entry WHERE repo_id = ?1 AND path = "
                   "(SELECT path FROM served_entry WHERE repo_id = ?1 AND path >= ?2 AND path < ?3)",
                   "iss", repo_id, first, end))
        return true;
    return sql_repeat(t,
                      "DELETE FROM upstream WHERE repo_id = ?1 AND path = "
                      "(SELECT path FROM upstream WHERE repo_id = ?1 AND path >= ?2 AND path < ?3)",
                      "iss", repo_id, first, end);
}

bool upstream_forget(struct txn *t, int64_t repo_id)
{
    check(!sql_do(t, "DELETE FROM fetch_claim WHERE repo_id = ?", "i", repo_id));
    check(!sql_do(t, "DELETE FROM upstream_purge WHERE repo_id = ?", "i", repo_id));
    return rows_purge(t, repo_id, "", BEHIND_ALL_PATHS);
}

/* Deletes the copies from `first` to before `end` and counts them, and then the rows, which evicted copies
 * have too. True: more may be left. */
static bool range_purge(struct txn *t, int64_t repo_id, const char *first, const char *end, int64_t *deleted)
{
    struct sql *q = sql_txn(t, "SELECT path FROM artifact WHERE repo_id = ? AND path >= ? AND path < ?");
    bool is_spent = false;

    sql_bind(q, "iss", repo_id, first, end);
    while (!is_spent && sql_row(q)) {
        check(!path_delete(t, repo_id, sql_str(q, 0, txn_arena(t)), NULL));
        ++*deleted;
        is_spent = txn_spent(t);
    }
    sql_end(q);
    return is_spent || rows_purge(t, repo_id, first, end);
}

enum err op_upstream_purge(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *path = arg_text(args, "path"), *first, *end;
    int64_t repo_id = arg_int(args, "repo_id", 0), deleted = 0;
    bool more = false;

    if (!path)
        return fail(why, ERR_BAD_REQUEST, "upstream.purge: bad arguments");
    if (*path) /* the path itself: up to its first successor */
        more = range_purge(t, repo_id, path, arena_printf(txn_arena(t), "%s\x01", path), &deleted);
    if (!more && json_is_true(json_object_get(args, "tree"))) {
        first = *path ? arena_printf(txn_arena(t), "%s/", path) : "";
        end = *path ? arena_printf(txn_arena(t), "%s0", path) : BEHIND_ALL_PATHS; /* '0' follows '/' */
        more = range_purge(t, repo_id, first, end, &deleted);
    }
    check(!sql_do(t,
                  "INSERT INTO upstream_purge (repo_id, serial) VALUES (?, 1) "
                  "ON CONFLICT (repo_id) DO UPDATE SET serial = serial + 1",
                  "i", repo_id));
    *ret_result = json_pack("{s:I, s:b}", "deleted", (json_int_t)deleted, "more", more);
    return OK;
}
