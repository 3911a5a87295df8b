/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and changes the tails of documents (pantera/meta/artifacts/document_tail.h). A *tail* has the entries
 * that were appended to a stored index, as rows in the order of their `position`:
 *
 *   position 0   stands for the stored object. `base_keys` has a short hash of each key in it.
 *   1, 2, ...    one appended entry each, with the room that is left after it
 *
 * A row's *revision* identifies the document up to that row. It begins as the object's SHA-256, and each
 * entry is hashed into it. */
#include "pantera/meta/artifacts/document_tail.h"

#include <string.h>

#include "pantera/base/text.h"
#include "pantera/meta/time.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"

enum { KEY_HASH_BYTES = 4, KEY_HASH_SIZE = 2 * KEY_HASH_BYTES + 1 };

#define LAST_ROW(columns)                                                                                    \
    "SELECT " columns " FROM document_tail WHERE repo_id = ? AND path = ? ORDER BY position DESC LIMIT 1"

/* These hashes are stored, so the function must never change. */
static void key_hash(const char *key, char ret[KEY_HASH_SIZE])
{
    unsigned char digest[32];

    sha256(key, strlen(key), digest);
    hex_encode(digest, KEY_HASH_BYTES, ret);
}

void document_key_add(struct buf *base_keys, const char *key)
{
    char hash[KEY_HASH_SIZE];

    key_hash(key, hash);
    (void)buf_puts(base_keys, hash);
}

/* Ends `q`, which selects the position and the revision of the last row. */
static bool revision_read(struct sql *q, int64_t repo_id, const char *path, unsigned char ret[32])
{
    sql_with(q, repo_id, path);
    bool has_entries = sql_row(q) && sql_int(q, 0) > 0 && sql_digest(q, 1, ret, 32);
    sql_end(q);
    return has_entries;
}

/* --- reading --- */

enum err document_tail_end(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                           struct tail_end *ret)
{
    struct sql *q = sql_query(r, LAST_ROW("revision, room_bytes, room_entries, key, entry"), repo_id, path);
    bool found = sql_row(q) && sql_digest(q, 0, ret->revision, sizeof ret->revision);
    if (found) {
        ret->room_bytes = sql_int(q, 1);
        ret->room_entries = sql_int(q, 2);
        ret->key = sql_str(q, 3, a);
        ret->entry = sql_str(q, 4, a);
    }
    sql_end(q);
    return found ? OK : ERR_NOT_FOUND;
}

bool document_may_have_key(struct meta_reader *r, int64_t repo_id, const char *path, const char *key)
{
    char hash[KEY_HASH_SIZE];
    struct sql *q = sql_read(r, "SELECT 1 FROM document_tail WHERE repo_id = ?1 AND path = ?2 AND key = ?3 "
                                "UNION ALL SELECT 1 FROM document_tail WHERE repo_id = ?1 AND path = ?2 "
                                "AND position = 0 AND instr(base_keys, ?4)");

    key_hash(key, hash);
    return sql_has_row(sql_with(q, repo_id, path, key, hash));
}

bool document_revision(struct meta_reader *r, int64_t repo_id, const char *path, unsigned char ret[32])
{
    return revision_read(sql_read(r, LAST_ROW("position, revision")), repo_id, path, ret);
}

/* Ends `q`. */
static void entries_read(struct sql *q, struct buf *ret)
{
    while (sql_row(q))
        if (!sql_null(q, 0))
            (void)buf_puts(ret, sql_str(q, 0, NULL));
    sql_end(q);
}

void document_tail_read(struct meta_reader *r, int64_t repo_id, const char *path, struct buf *ret)
{
    struct sql *q = sql_query(r,
                              "SELECT entry FROM document_tail WHERE repo_id = ? AND path = ? "
                              "AND position > 0 ORDER BY position",
                              repo_id, path);
    entries_read(q, ret);
}

void document_tail_read_kept(struct meta_reader *r, int64_t id, struct buf *ret)
{
    struct sql *q = sql_query(r, "SELECT tail FROM deleted_artifact WHERE id = ?", id);
    entries_read(q, ret);
}

bool document_has_tail(struct meta_reader *r, int64_t repo_id, const char *path)
{
    return sql_exists(r, LAST_ROW("1"), repo_id, path);
}

/* An entry can only repeat the key of the row before it (src/registry/write/tail.c). The search goes
 * backwards, because the revision is usually the last but one. */
bool document_additions_read(struct meta_reader *r, int64_t repo_id, const char *path,
                             const unsigned char since[32], struct buf *ret, unsigned char ret_revision[32])
{
    const char *previous_key = NULL;
    bool are_new = true;
    struct arena a;

    struct sql *q =
        sql_query(r,
                  "SELECT key, entry, revision FROM document_tail WHERE repo_id = ?1 AND path = ?2 "
                  "AND position >= (SELECT position FROM document_tail WHERE repo_id = ?1 "
                  "AND path = ?2 AND revision = ?3 ORDER BY position DESC LIMIT 1) "
                  "ORDER BY position",
                  repo_id, path, sql_bytes(since, 32));
    arena_init(&a);
    while (are_new && sql_row(q)) {
        const char *key = sql_str(q, 0, &a);
        are_new = sql_digest(q, 2, ret_revision, 32) && (!previous_key || strcmp(key, previous_key) != 0);
        if (previous_key)
            (void)buf_puts(ret, sql_str(q, 1, NULL));
        previous_key = key;
    }
    bool found = previous_key && are_new && buf_err(ret) == OK;
    sql_end(q);
    arena_release(&a);
    return found;
}

/* --- inside operations --- */

void document_revision_get(struct txn *t, int64_t repo_id, const char *path, unsigned char revision[32])
{
    (void)revision_read(sql_txn(t, LAST_ROW("position, revision")), repo_id, path, revision);
}

void document_tail_drop(struct txn *t, int64_t repo_id, const char *path)
{
    check(!sql_run(t, "DELETE FROM document_tail WHERE repo_id = ? AND path = ?", repo_id, path));
}

void document_tail_keep(struct txn *t, int64_t repo_id, const char *path, int64_t deleted_id)
{
    check(!sql_run(t,
                   "UPDATE deleted_artifact SET tail = (SELECT group_concat(entry, '') FROM "
                   "(SELECT entry FROM document_tail WHERE repo_id = ? AND path = ? AND position > 0 "
                   "ORDER BY position)) WHERE id = ?",
                   repo_id, path, deleted_id));
}

enum err document_tail_open(struct txn *t, int64_t repo_id, const json_t *item, struct why *why)
{
    const char *key = arg_text(item, "entry_key"), *entry = arg_text(item, "entry");
    const char *path = arg_text(item, "path"), *base_keys = arg_text(item, "base_keys");

    if (!key || !entry || !base_keys)
        return fail(why, ERR_BAD_REQUEST, "artifact.commit: open_tail needs entry_key, entry and base_keys");
    return sql_run(t,
                   "INSERT OR IGNORE INTO document_tail (repo_id, path, position, revision, room_bytes, "
                   "room_entries, key, entry, base_keys) SELECT ?1, ?2, 0, b.sha256, ?3, ?4, ?5, ?6, ?7 "
                   "FROM artifact a JOIN blob b ON b.id = a.blob_id WHERE a.repo_id = ?1 AND a.path = ?2",
                   repo_id, path, arg_int(item, "room_bytes", 0), arg_int(item, "room_entries", 0), key,
                   entry, base_keys);
}

/* Also renews the date of the document's row, which tells the caches. */
enum err document_tail_append(struct txn *t, int64_t repo_id, const json_t *item, struct why *why)
{
    const char *key = arg_text(item, "entry_key"), *entry = arg_text(item, "entry");
    const char *path = arg_text(item, "path"), *expected_hex = arg_text(item, "if_sha256");
    unsigned char expected[32], revision[32];

    if (!key || !entry || !expected_hex || strlen(expected_hex) != 64 ||
        !hex_decode(expected_hex, 64, expected))
        return fail(why, ERR_BAD_REQUEST, "artifact.commit: append needs entry_key, entry and if_sha256");
    const char *chained = arena_printf(txn_arena(t), "%s\n%s", expected_hex, entry);
    sha256(chained, strlen(chained), revision);
    check(!sql_run(t,
                   "INSERT INTO document_tail (repo_id, path, position, revision, room_bytes, room_entries, "
                   "key, entry) SELECT ?1, ?2, position + 1, ?3, room_bytes - ?4, room_entries - 1, ?5, ?6 "
                   "FROM (SELECT position, revision, room_bytes, room_entries FROM document_tail "
                   "WHERE repo_id = ?1 AND path = ?2 ORDER BY position DESC LIMIT 1) WHERE revision = ?7",
                   repo_id, path, sql_bytes(revision, sizeof revision), strlen(entry), key, entry,
                   sql_bytes(expected, sizeof expected)));
    if (sql_changes(t) == 0)
        return fail(why, ERR_AGAIN, "'%.200s' has changed", path);
    return sql_run(t,
                   "UPDATE artifact SET modified_ms = max(modified_ms + 1, ?) WHERE repo_id = ? AND path = ?",
                   txn_date(t), repo_id, path);
}
