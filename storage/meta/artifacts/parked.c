/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and changes the pieces of parked objects (pantera/meta/artifacts/parked.h). */
#include "pantera/meta/artifacts/parked.h"

#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "pantera/base/text.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"

#define PARKED_BYTES_MAX MIB(256)
enum { PARKED_PIECES_MAX = 50000, PIECES_PER_DELETION = 2 };

/* --- reading --- */

bool object_is_parked(struct meta_reader *r, const char *key)
{
    return sql_exists(r, "SELECT 1 FROM parked_piece WHERE key = ? AND position = 0", key);
}

static bool piece_write(struct sql *q, int fd)
{
    size_t size;
    const void *data = sql_blob(q, 1, &size);

    return size == 0 || pwrite(fd, data, size, sql_int(q, 0)) == (ssize_t)size;
}

/* A backup uses the same key in another store, so the store must match too. */
enum err parked_open(struct meta_reader *r, const char *store, const char *key, int *ret_fd, struct why *why)
{
    struct sql *q = sql_query(r,
                              "SELECT position, data FROM parked_piece WHERE key = ?1 AND ?2 IN ("
                              "SELECT store FROM blob WHERE key = ?1 UNION ALL "
                              "SELECT store FROM upload WHERE key = ?1 UNION ALL "
                              "SELECT store FROM garbage WHERE key = ?1) ORDER BY position",
                              key, store);
    if (!sql_row(q) || sql_int(q, 0) != 0) {
        sql_end(q);
        return ERR_NOT_FOUND;
    }
    int fd = memfd_create("parked", MFD_CLOEXEC);
    bool is_written = fd >= 0 && piece_write(q, fd);
    while (is_written && sql_row(q))
        is_written = piece_write(q, fd);
    sql_end(q);
    if (is_written) {
        *ret_fd = fd;
        return OK;
    }
    if (fd >= 0)
        close(fd);
    return fail(why, ERR_UNAVAILABLE, "this node is out of memory or file descriptors; try again");
}

bool parked_next(struct meta_reader *r, struct arena *a, const char *after, struct parked_object *ret)
{
    struct sql *q = sql_query(r,
                              "SELECT p.key, b.store, b.size, b.sha256, b.key IS NULL "
                              "AND NOT EXISTS (SELECT 1 FROM upload WHERE key = p.key) "
                              "AND NOT EXISTS (SELECT 1 FROM garbage WHERE key = p.key) "
                              "FROM parked_piece p LEFT JOIN blob b ON b.key = p.key "
                              "WHERE p.key > ? ORDER BY p.key LIMIT 1",
                              after);
    bool found = sql_row(q);
    if (found) {
        *ret = (struct parked_object){ .key = sql_str(q, 0, a), .is_deleted = sql_int(q, 4) != 0 };
        if (sql_digest(q, 3, ret->sha256, sizeof ret->sha256)) {
            ret->store = sql_str(q, 1, a);
            ret->size = sql_int(q, 2);
        }
    }
    sql_end(q);
    return found;
}

/* --- operations --- */

static bool has_room(struct txn *t, size_t size)
{
    struct sql *q = sql_query(t, "SELECT count(*), coalesce(sum(size), 0) FROM parked_piece");
    bool fits =
        sql_row(q) && sql_int(q, 0) < PARKED_PIECES_MAX && (size_t)sql_int(q, 1) + size <= PARKED_BYTES_MAX;

    sql_end(q);
    return fits;
}

enum err op_object_park(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *key = arg_text(args, "key"), *text = arg_text(args, "data");
    size_t size = 0;
    const void *data = text ? base64_decode(txn_arena(t), text, strlen(text), &size) : NULL;

    if (!key || !data)
        return fail(why, ERR_BAD_REQUEST, "object.park: bad arguments");
    if (!sql_exists(t, "SELECT 1 FROM upload WHERE key = ?", key))
        return fail(why, ERR_UNAVAILABLE, "the server discarded the upload before it was saved; try again");
    if (!has_room(t, size))
        return fail(why, ERR_NO_SPACE,
                    "the bucket is full, and the database has no room for more index changes. Raise the "
                    "bucket's quota, or try again once deleted objects have been collected (after "
                    "meta.gc.grace and the continuous backup period)");
    return sql_run(t, "INSERT OR IGNORE INTO parked_piece (key, position, size, data) VALUES (?, ?, ?, ?)",
                   key, arg_int(args, "position", 0), size, sql_bytes(data, size));
}

/* The first piece is deleted first, so readers never take the rest for the object. */
enum err op_object_unpark(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *key = arg_text(args, "key");

    if (!key)
        return fail(why, ERR_BAD_REQUEST, "object.unpark: no key");
    check(sql_run(t,
                  "DELETE FROM parked_piece WHERE key = ?1 AND position IN "
                  "(SELECT position FROM parked_piece WHERE key = ?1 ORDER BY position LIMIT ?2)",
                  key, PIECES_PER_DELETION) == OK);
    *ret_result = json_pack("{s:b}", "more", sql_exists(t, "SELECT 1 FROM parked_piece WHERE key = ?", key));
    return OK;
}
