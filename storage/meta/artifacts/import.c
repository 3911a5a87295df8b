/* SPDX-License-Identifier: Apache-2.0 */
/* Imports with an idempotency key. import.put stores the artifact and the
 * row of its key in one operation, so a known key means that the artifact exists. For formats with
 * an index, artifact.commit writes artifact, index and this row together. */
#include "pantera/meta/artifacts/import.h"

#include <string.h>

#include "pantera/base/text.h"
#include "pantera/meta/time.h"
#include "storage/meta/artifacts/import_label.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/artifacts/origin.h"
#include "storage/meta/ops.h"

/* A key belongs to one repository: clients make keys from names, and a name can pass to a new repository. */
static const char *stored_key(struct arena *a, int64_t repo_id, const char *key)
{
    return arena_printf(a, "%lld\n%s", (long long)repo_id, key); /* a header has no line end */
}

/* --- reading --- */

/* Releases up to 0.2.0 store the bare key. The + keeps SQLite from reading all rows of the repository. */
#define SESSION                                                                                              \
    "SELECT s.path, s.size, s.sha256, s.sha1, s.md5, s.told, s.metadata_only, b.sha256"                      \
    " FROM import_session s LEFT JOIN artifact a ON a.repo_id = s.repo_id AND a.path = s.path"               \
    " LEFT JOIN blob b ON b.id = a.blob_id WHERE s.key IN (?, ?) AND +s.repo_id = ?"

static enum err session_read(struct sql *q, struct arena *a, int64_t repo_id, const char *key,
                             struct import_session *ret)
{
    struct digest_values *d = &ret->digests;
    unsigned char now[32];
    *ret = (struct import_session){ 0 };
    sql_bind(q, "ssi", stored_key(a, repo_id, key), key, repo_id);
    if (!sql_row(q)) {
        sql_end(q);
        return ERR_NOT_FOUND;
    }
    ret->path = sql_str(q, 0, a);
    ret->size = sql_int(q, 1);
    d->kinds = (sql_digest(q, 2, d->sha256, 32) ? DIGEST_SHA256 : 0u) |
               (sql_digest(q, 3, d->sha1, 20) ? DIGEST_SHA1 : 0u) |
               (sql_digest(q, 4, d->md5, 16) ? DIGEST_MD5 : 0u);
    ret->told = sql_int(q, 5) != 0;
    ret->metadata_only = sql_int(q, 6) != 0;
    bool there = sql_digest(q, 7, now, 32);
    ret->present = there && d->kinds & DIGEST_SHA256 && memcmp(now, d->sha256, 32) == 0;
    ret->replaced = there && !ret->present;
    sql_end(q);
    return OK;
}

enum err import_get(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *key,
                    struct import_session *ret)
{
    return session_read(sql_read(r, SESSION), a, repo_id, key, ret);
}

bool import_sweep_due(struct meta_reader *r, int64_t before_ms)
{
    struct sql *q = sql_read(r, "SELECT 1 FROM import_session WHERE done_ms < ? LIMIT 1");
    sql_bind(q, "i", before_ms);
    bool due = sql_row(q);
    sql_end(q);
    return due;
}

/* --- operations --- */

struct digest_column {
    unsigned char bytes[32];
    size_t size;
    bool there;
};

static bool digest_arg(const json_t *args, const char *name, size_t size, struct digest_column *ret)
{
    const char *text = arg_text(args, name);
    *ret = (struct digest_column){ .size = size };
    if (!text)
        return true;
    ret->there = true;
    return strlen(text) == 2 * size && hex_decode(text, 2 * size, ret->bytes);
}

/* The column stays NULL if the client sent no time, because 0 is a valid time. */
static void time_set(struct txn *t, const char *text, const json_t *args, const char *name, const char *key)
{
    if (json_is_integer(json_object_get(args, name)))
        check(!sql_do(t, text, "is", arg_int(args, name, 0), key));
}

static enum err session_write(struct txn *t, const json_t *args, const json_t *session, struct why *why)
{
    const char *key = stored_key(txn_arena(t), arg_int(args, "repo_id", 0), arg_text(session, "key"));
    const char *path = arg_text(args, "path"), *type = arg_text(session, "repo_type");
    bool told = json_is_true(json_object_get(session, "told"));
    struct digest_column sha256, sha1, md5;
    /* SHA-1 and MD5 are the client's if it sent any (`told`), otherwise ours. SHA-256 is always
     * ours if there are bytes. */
    if (!digest_arg(json_object_get(args, "sha256") ? args : session, "sha256", 32, &sha256) ||
        !digest_arg(told ? session : args, "sha1", 20, &sha1) ||
        !digest_arg(told ? session : args, "md5", 16, &md5) || !path || !type)
        return fail(why, ERR_BAD_REQUEST, "import.put: bad arguments");
    check(!sql_do(t,
                  "INSERT OR REPLACE INTO import_session (key, repo_id, path, size, sha256, sha1,"
                  " md5, told, metadata_only, repo_type, name, version, owner, imported_by,"
                  " done_ms) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
                  "sisibbbiisssssi", key, arg_int(args, "repo_id", 0), path, arg_int(args, "size", 0),
                  (const void *)(sha256.there ? sha256.bytes : NULL), sha256.size,
                  (const void *)(sha1.there ? sha1.bytes : NULL), sha1.size,
                  (const void *)(md5.there ? md5.bytes : NULL), md5.size, (int64_t)told,
                  (int64_t)json_is_true(json_object_get(session, "metadata_only")), type,
                  arg_text(session, "name"), arg_text(session, "version"), arg_text(args, "owner"),
                  arg_text(session, "by"), txn_date(t)));
    if (json_object_get(session, "origin"))
        check(!sql_do(t, "UPDATE import_session SET had_origin = 1 WHERE key = ?", "s", key));
    time_set(t, "UPDATE import_session SET artifact_created_ms = ? WHERE key = ?", session, "created_ms",
             key);
    time_set(t, "UPDATE import_session SET artifact_release_ms = ? WHERE key = ?", session, "release_ms",
             key);
    return OK;
}

/* The import was done before, so the new bytes become garbage, unless the store has lost the first ones. */
static enum err already(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    enum err e = arg_text(args, "key") ? op_blob_replace(t, args, NULL, why) : OK;

    *ret_result = json_pack("{s:b, s:b}", "created", 0, "already", 1);
    return e;
}

static bool same(const struct digest_column *given, bool there, const void *kept, size_t size)
{
    return !given->there || !there || memcmp(given->bytes, kept, size) == 0;
}

/* Compares imports without bytes by size and by the digests that the client sent both times. */
static bool told_same(const struct import_session *s, const json_t *args)
{
    const json_t *session = json_object_get(args, "session");
    const struct digest_values *d = &s->digests;
    struct digest_column sha256, sha1, md5;
    return s->size == arg_int(args, "size", 0) && digest_arg(session, "sha256", 32, &sha256) &&
           digest_arg(session, "sha1", 20, &sha1) && digest_arg(session, "md5", 16, &md5) &&
           same(&sha256, d->kinds & DIGEST_SHA256, d->sha256, 32) &&
           same(&sha1, d->kinds & DIGEST_SHA1, d->sha1, 20) && same(&md5, d->kinds & DIGEST_MD5, d->md5, 16);
}

/* For a known key. OK and *ret_again: this import was done. OK without it: the artifact is gone, so
 * import again. CONFLICT: the key belongs to another import. */
static enum err known(const struct import_session *s, const json_t *args, bool metadata_only, bool *ret_again,
                      struct why *why)
{
    const char *path = arg_text(args, "path");
    struct digest_column sha256;
    if (!path || strcmp(s->path, path) != 0 || s->metadata_only != metadata_only)
        return fail(why, ERR_CONFLICT, "the idempotency key was already used for a different import");
    if (metadata_only) {
        *ret_again = told_same(s, args);
        return *ret_again
                   ? OK
                   : fail(why, ERR_CONFLICT, "the idempotency key was already used for different content");
    }
    if (s->replaced)
        return fail(why, ERR_CONFLICT,
                    "the artifact has been replaced since it was imported under "
                    "this idempotency key");
    if (!digest_arg(args, "sha256", 32, &sha256) || memcmp(sha256.bytes, s->digests.sha256, 32) != 0)
        return fail(why, ERR_CONFLICT, "the idempotency key was already used for different content");
    *ret_again = s->present;
    return OK;
}

enum err import_begin(struct txn *t, const json_t *args, bool *ret_done, struct why *why)
{
    const json_t *session = json_object_get(args, "session");
    const char *key = arg_text(session, "key");
    struct import_session s;
    *ret_done = false;
    if (!key || !*key || strlen(key) > IMPORT_KEY_MOST)
        return fail(why, ERR_BAD_REQUEST, "import.put: bad key");
    if (session_read(sql_txn(t, SESSION), txn_arena(t), arg_int(args, "repo_id", 0), key, &s))
        return OK;
    return known(&s, args, json_is_true(json_object_get(session, "metadata_only")), ret_done, why);
}

enum err import_end(struct txn *t, const json_t *args, struct why *why)
{
    return session_write(t, args, json_object_get(args, "session"), why);
}

static bool digest_copy(const json_t *session, const char *name, void *ret, size_t size)
{
    struct digest_column digest;

    if (!digest_arg(session, name, size, &digest) || !digest.there)
        return false;
    memcpy(ret, digest.bytes, size);
    return true;
}

static struct import_label label_parse(struct txn *t, const json_t *args)
{
    const json_t *session = json_object_get(args, "session");

    return (struct import_label){ .name = arg_text(session, "name"),
                                  .version = arg_text(session, "version"),
                                  .owner = arg_text(args, "owner"),
                                  .created_ms = arg_int(session, "created_ms", txn_date(t)),
                                  .released_ms = arg_int(session, "release_ms", -1) };
}

/* Imports metadata only. The result has `other_file` if the file at the path contradicts the metadata. */
static enum err metadata_put(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *session = json_object_get(args, "session");
    const char *path = arg_text(args, "path");
    int64_t repo_id = arg_int(args, "repo_id", 0);
    struct import_label label = label_parse(t, args);
    struct digest_values *d = &label.digests;

    if (!path)
        return fail(why, ERR_BAD_REQUEST, "import.put: bad arguments");
    struct sql *q = sql_txn(t, "SELECT 1 FROM repository WHERE id = ?");
    sql_bind(q, "i", repo_id);
    bool has_repository = sql_row(q);
    sql_end(q);
    if (!has_repository)
        return fail(why, ERR_NOT_FOUND, "the repository no longer exists");
    label.size = arg_int(args, "size", 0);
    if (digest_copy(session, "sha256", d->sha256, sizeof d->sha256))
        d->kinds |= DIGEST_SHA256;
    if (digest_copy(session, "sha1", d->sha1, sizeof d->sha1))
        d->kinds |= DIGEST_SHA1;
    if (digest_copy(session, "md5", d->md5, sizeof d->md5))
        d->kinds |= DIGEST_MD5;
    bool is_written = import_label_write(t, repo_id, path, label);
    *ret_result = json_pack("{s:b, s:b, s:b}", "created", 1, "other_file", !is_written, "receipt",
                            import_path_is_receipt(path));
    return OK;
}

void import_created(struct txn *t, const json_t *args, const char *path)
{
    int64_t created = arg_int(json_object_get(args, "session"), "created_ms", -1);
    struct import_label label = label_parse(t, args);

    if (label.name || label.version || label.released_ms >= 0)
        import_label_write(t, arg_int(args, "repo_id", 0), path, label);
    if (created >= 0)
        file_date_set(t, arg_int(args, "repo_id", 0), path, created);
}

enum err op_import_put(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *session = json_object_get(args, "session");
    bool metadata_only = json_is_true(json_object_get(session, "metadata_only")), again;
    enum err e = import_begin(t, args, &again, why);
    if (e)
        return e;
    if (again)
        return already(t, args, ret_result, why);
    if (metadata_only) {
        e = metadata_put(t, args, ret_result, why);
        if (e == OK && import_path_is_receipt(arg_text(args, "path")))
            return OK; /* Repeating it does no harm, so its key need not be kept. */
    } else {
        e = artifact_put_from(t, args, origin_parse(session), ret_result, why);
        if (!e)
            import_created(t, args, arg_text(args, "path"));
    }
    return e ? e : import_end(t, args, why);
}

enum err op_import_sweep(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    bool more = sql_repeat(t,
                           "DELETE FROM import_session WHERE key = "
                           "(SELECT key FROM import_session WHERE done_ms < ? ORDER BY done_ms)",
                           "i", arg_int(args, "before_ms", 0));

    *ret_result = json_pack("{s:b}", "more", more);
    return OK;
}
