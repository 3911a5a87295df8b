/* SPDX-License-Identifier: Apache-2.0 */
/* Records and lists the changes of tags: pantera/meta/artifacts/tag_history.h. */
#include "pantera/meta/artifacts/tag_history.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/time.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/ops.h"
#include "storage/meta/sql.h"

#define KEPT_MS (2LL * 365 * 24 * 3600 * 1000)
enum { EXPIRED_AT_ONCE = 2 }; /* more than a change adds, so that the table can shrink */
enum { SHA256_BYTES = 32 };

/* --- reading --- */

#define IS_COSIGNS "(tag GLOB 'sha256-*' AND length(tag) >= 7 + 64)"
#define SELECT_CHANGES(index, condition)                                                                     \
    "SELECT c.id, time_ms, tag, actor, action, old_digest, new_digest, "                                     \
    "(SELECT name FROM repository WHERE id = source_repo_id) FROM tag_change c INDEXED BY " index            \
    " WHERE repo_id = ?1 AND package = ?2 AND " condition " AND c.id < ?4 ORDER BY c.id DESC LIMIT ?5"

unsigned tag_history_list(struct meta_reader *r, struct arena *a, const struct tag_history_query *query,
                          struct tag_change **ret)
{
    enum { ID, TIME, TAG, ACTOR, ACTION, OLD_DIGEST, NEW_DIGEST, SOURCE };
    unsigned count = 0;

    *ret = NULL;
    struct sql *q =
        sql_query(r,
                  query->tag ? SELECT_CHANGES("tag_change_by_tag", "tag = ?3")
                             : SELECT_CHANGES("tag_change_by_package", "?3 IS NULL AND NOT " IS_COSIGNS),
                  query->repo_id, query->package, query->tag, query->before_id, (int64_t)query->limit);
    while (sql_row(q)) {
        *ret = arena_grow(a, *ret, count, sizeof **ret);
        (*ret)[count++] = (struct tag_change){ .id = sql_int(q, ID),
                                               .time_ms = sql_int(q, TIME),
                                               .tag = sql_str(q, TAG, a),
                                               .actor = sql_str(q, ACTOR, a),
                                               .action = sql_str(q, ACTION, a),
                                               .old_digest = sql_str(q, OLD_DIGEST, a),
                                               .new_digest = sql_str(q, NEW_DIGEST, a),
                                               .source_repo = sql_str(q, SOURCE, a) };
    }
    sql_end(q);
    return count;
}

/* --- writing --- */

/* Retention counts the images that a tag has left, so their entries get another period. */
static void oldest_expire(struct txn *t)
{
    struct sql *q = sql_query(t,
                              "SELECT id, repo_id, package, ifnull(old_digest, '') FROM tag_change "
                              "WHERE expires_ms < ? ORDER BY expires_ms LIMIT 1",
                              txn_settled(t));
    struct arena *a = txn_arena(t);

    if (!sql_row(q)) {
        sql_end(q);
        return;
    }
    int64_t id = sql_int(q, 0), repo_id = sql_int(q, 1);
    const char *manifest = image_reference_path(a, sql_str(q, 2, a), sql_str(q, 3, a));
    sql_end(q);
    check(sql_run(t,
                  "DELETE FROM tag_change WHERE id = ? AND "
                  "NOT EXISTS (SELECT 1 FROM artifact WHERE repo_id = ? AND path = ?)",
                  id, repo_id, manifest) == OK);
    check(sql_run(t, "UPDATE tag_change SET expires_ms = ? WHERE id = ?", txn_date(t) + KEPT_MS, id) == OK);
}

/* NULL: there is no such file. */
static const char *present_digest(struct txn *t, int64_t repo_id, const char *path)
{
    return sql_text(t, txn_arena(t),
                    "SELECT 'sha256:' || lower(hex(b.sha256)) FROM artifact a "
                    "JOIN blob b ON b.id = a.blob_id WHERE a.repo_id = ? AND a.path = ?",
                    repo_id, path);
}

static json_t *state_json(struct arena *a, const char *digest)
{
    return digest ? json_in(a, json_pack("{s:s}", "digest", digest)) : NULL;
}

void tag_history_add(struct txn *t, int64_t repo_id, const char *path, const unsigned char *sha256,
                     const char *action)
{
    struct arena *a = txn_arena(t);
    struct image_reference tag = image_reference_at(a, path);
    const char *new_digest = NULL;
    char hex[2 * SHA256_BYTES + 1];

    if (!tag.is_tag || !repository_hosts_images(t, repo_id))
        return;
    if (sha256) {
        hex_encode(sha256, SHA256_BYTES, hex);
        new_digest = arena_printf(a, "sha256:%s", hex);
    }
    const char *old_digest = present_digest(t, repo_id, path);
    check(sql_run(t,
                  "INSERT INTO tag_change (id, repo_id, package, tag, time_ms, actor, action, old_digest, "
                  "new_digest, expires_ms) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
                  counter_next(t, "tag_change"), repo_id, tag.package, tag.version, txn_now(t),
                  audit_actor(t), action, old_digest, new_digest, txn_date(t) + KEPT_MS) == OK);
    audit_append_file(t, sha256 ? "tag.set" : "tag.delete", repo_id, path, state_json(a, old_digest),
                      state_json(a, new_digest));
    for (int i = 0; i < EXPIRED_AT_ONCE; i++)
        oldest_expire(t);
}

void tag_history_set_source(struct txn *t, int64_t repo_id, const char *path, int64_t source_repo_id)
{
    struct image_reference tag = image_reference_at(txn_arena(t), path);

    if (tag.is_tag)
        check(
            sql_run(t,
                    "UPDATE tag_change SET action = 'promote', source_repo_id = ? WHERE time_ms = ? AND id = "
                    "(SELECT max(id) FROM tag_change WHERE repo_id = ? AND package = ? AND tag = ?)",
                    source_repo_id, txn_now(t), repo_id, tag.package, tag.version) == OK);
}

bool tag_history_forget(struct txn *t, int64_t repo_id)
{
    return sql_run_repeatedly(
        t, "DELETE FROM tag_change WHERE id = (SELECT id FROM tag_change WHERE repo_id = ?)", repo_id);
}
