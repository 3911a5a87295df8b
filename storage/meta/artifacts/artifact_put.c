/* SPDX-License-Identifier: Apache-2.0 */
/* Stores and deletes artifacts, one or several at once. The same
 * transaction changes the rows and the blobs' reference counts. */
#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/blob.h"
#include "pantera/meta/artifacts/build_cache.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/tag_history.h"
#include "pantera/meta/fleet/need.h"
#include "pantera/meta/search/search.h"
#include "pantera/meta/search/summary.h"
#include "pantera/meta/artifacts/attachment.h"
#include "pantera/meta/contents/queue.h"
#include "pantera/meta/time.h"
#include "storage/meta/artifacts/arrival.h"
#include "storage/meta/artifacts/deletion.h"
#include "storage/meta/artifacts/file_use.h"
#include "storage/meta/artifacts/import_label.h"
#include "storage/meta/artifacts/origin.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/artifacts/package_owner.h"
#include "storage/meta/artifacts/part_claim.h"
#include "storage/meta/artifacts/pin.h"
#include "storage/meta/artifacts/purge_record.h"
#include "storage/meta/audit/audit_change.h"
#include "storage/meta/ops.h"

/* --- artifact.put --- */

struct put {
    int64_t repo_id, size;
    const char *path, *store, *key, *content_type, *owner;
    const char *if_sha256, *name, *version;
    const char *replaces; /* key of an object that was found missing, or NULL */
    struct file_origin origin;
    bool is_import; /* even without an origin */
    bool if_absent, hidden, again;
    bool restored; /* the bytes are those of a deleted file, which keeps their object */
    struct digest_values digests;
};

static bool digest_arg(const json_t *args, const char *name, void *ret, size_t size, bool *ret_bad)
{
    const char *text = arg_text(args, name);

    if (!text)
        return false;
    if (strlen(text) == 2 * size && hex_decode(text, 2 * size, ret))
        return true;
    *ret_bad = true;
    return false;
}

static enum err put_parse(const json_t *args, struct put *ret, struct why *why)
{
    struct digest_values *d = &ret->digests;
    bool bad = false;

    *ret = (struct put){
        .repo_id = arg_int(args, "repo_id", 0),
        .size = arg_int(args, "size", -1),
        .path = arg_text(args, "path"),
        .store = arg_text(args, "store"),
        .key = arg_text(args, "key"),
        .content_type = arg_text(args, "content_type"),
        .owner = arg_text(args, "owner"),
        .if_sha256 = arg_text(args, "if_sha256"),
        .name = arg_text(args, "name"),
        .version = arg_text(args, "version"),
        .replaces = arg_text(args, "replaces"),
        .if_absent = json_is_true(json_object_get(args, "if_absent")),
        .hidden = json_is_true(json_object_get(args, "hidden")),
        .again = json_is_true(json_object_get(args, "again")),
    };
    d->kinds = (digest_arg(args, "sha256", d->sha256, 32, &bad) ? DIGEST_SHA256 : 0u) |
               (digest_arg(args, "sha1", d->sha1, 20, &bad) ? DIGEST_SHA1 : 0u) |
               (digest_arg(args, "md5", d->md5, 16, &bad) ? DIGEST_MD5 : 0u) |
               (digest_arg(args, "sha512", d->sha512, 64, &bad) ? DIGEST_SHA512 : 0u);
    if (bad || !(d->kinds & DIGEST_SHA256) || ret->size < 0 || !ret->path || !*ret->path || !ret->store ||
        !ret->key)
        return fail(why, ERR_BAD_REQUEST, "artifact.put: bad arguments");
    return OK;
}

struct current {
    bool exists;
    int64_t blob_id, created_ms, modified_ms, size;
    bool same_key, same_bytes, hidden;
    unsigned char sha256[32];
    unsigned char revision[32]; /* for conditions; differs from `sha256` if a document has a tail */
};

static void current_get(struct txn *t, const struct put *p, struct current *ret)
{
    struct sql *q =
        sql_txn(t, "SELECT a.blob_id, a.created_ms, a.modified_ms, b.key, b.store, "
                   "b.sha256, a.size, a.doc IS NULL FROM artifact a JOIN blob b ON b.id = a.blob_id "
                   "WHERE a.repo_id = ? AND a.path = ?");

    *ret = (struct current){ 0 };
    sql_bind(q, "is", p->repo_id, p->path);
    if (sql_row(q)) {
        ret->exists = true;
        ret->blob_id = sql_int(q, 0);
        ret->created_ms = sql_int(q, 1);
        ret->modified_ms = sql_int(q, 2);
        ret->size = sql_int(q, 6);
        ret->hidden = sql_int(q, 7) != 0;
        ret->same_key = strcmp(sql_str(q, 3, NULL), p->key) == 0;
        sql_digest(q, 5, ret->sha256, sizeof ret->sha256);
        ret->same_bytes =
            memcmp(ret->sha256, p->digests.sha256, 32) == 0 && strcmp(sql_str(q, 4, NULL), p->store) == 0;
    }
    sql_end(q);
    memcpy(ret->revision, ret->sha256, sizeof ret->revision);
    if (ret->hidden)
        document_revision_get(t, p->repo_id, p->path, ret->revision);
}

static bool artifact_exists(struct txn *t, int64_t repo_id, const char *path)
{
    struct sql *q = sql_txn(t, "SELECT 1 FROM artifact WHERE repo_id = ? AND path = ?");
    bool found;

    sql_bind(q, "is", repo_id, path);
    found = sql_row(q);
    sql_end(q);
    return found;
}

/* A path is a file or a folder, never both: no parent is a file, and nothing is below a file. */
static enum err place_check(struct txn *t, const struct put *p, struct why *why)
{
    struct arena *a = txn_arena(t);
    struct sql *q;
    bool found;

    for (const char *slash = strchr(p->path, '/'); slash; slash = strchr(slash + 1, '/')) {
        const char *part = arena_strndup(a, p->path, (size_t)(slash - p->path));
        if (artifact_exists(t, p->repo_id, part))
            return fail(why, ERR_CONFLICT, "'%.200s' is a file, not a folder", part);
    }
    q = sql_txn(t, "SELECT 1 FROM artifact WHERE repo_id = ? AND path > ? AND path < ? LIMIT 1");
    sql_bind(q, "iss", p->repo_id, arena_printf(a, "%s/", p->path), arena_printf(a, "%s0", p->path));
    found = sql_row(q);
    sql_end(q);
    return found ? fail(why, ERR_CONFLICT, "'%.200s' is a folder, not a file", p->path) : OK;
}

static enum err conditions_check(const struct put *p, const struct current *c, struct why *why)
{
    enum err no = p->again ? ERR_AGAIN : ERR_PRECONDITION;
    unsigned char wanted[32];

    if (p->if_absent && c->exists)
        return fail(why, no, "'%.200s' already exists", p->path);
    if (!p->if_sha256)
        return OK;
    if (!c->exists || strlen(p->if_sha256) != 64 || !hex_decode(p->if_sha256, 64, wanted) ||
        memcmp(wanted, c->revision, 32) != 0)
        return fail(why, no, "'%.200s' does not have the expected content", p->path);
    return OK;
}

/* Finds or creates the blob, and adds a reference. *ret_shared: a blob with equal bytes existed. It
 * keeps its object and the new one becomes garbage, unless the old one is missing. */
static int64_t blob_ref(struct txn *t, const struct put *p, bool *ret_shared)
{
    const struct digest_values *d = &p->digests;
    struct sql *q = sql_txn(t, "SELECT id FROM blob WHERE store = ? AND sha256 = ?");
    int64_t id = 0;

    sql_bind(q, "sb", p->store, (const void *)d->sha256, (size_t)32);
    if (sql_row(q))
        id = sql_int(q, 0);
    sql_end(q);
    *ret_shared = id != 0;
    if (id) {
        check(!sql_do(t,
                      "UPDATE blob SET refs = refs + 1, sha1 = coalesce(sha1, ?), "
                      "md5 = coalesce(md5, ?), sha512 = coalesce(sha512, ?) WHERE id = ?",
                      "bbbi", (const void *)(d->kinds & DIGEST_SHA1 ? d->sha1 : NULL), (size_t)20,
                      (const void *)(d->kinds & DIGEST_MD5 ? d->md5 : NULL), (size_t)16,
                      (const void *)(d->kinds & DIGEST_SHA512 ? d->sha512 : NULL), (size_t)64, id));
        if (!p->restored)
            blob_rekey(t, id, p->key, p->store, p->replaces);
        return id;
    }
    check(!sql_do(t,
                  "INSERT INTO blob (store, sha256, key, size, refs, sha1, md5, sha512, "
                  "created_ms) VALUES (?, ?, ?, ?, 1, ?, ?, ?, ?)",
                  "sbsibbbi", p->store, (const void *)d->sha256, (size_t)32, p->key, p->size,
                  (const void *)(d->kinds & DIGEST_SHA1 ? d->sha1 : NULL), (size_t)20,
                  (const void *)(d->kinds & DIGEST_MD5 ? d->md5 : NULL), (size_t)16,
                  (const void *)(d->kinds & DIGEST_SHA512 ? d->sha512 : NULL), (size_t)64, txn_now(t)));
    return sql_last_id(t);
}

enum err blob_take(struct txn *t, json_t *item, const char *store, int64_t *ret_id, struct why *why)
{
    json_t *args = json_in(txn_arena(t), json_copy(item));
    struct put p;
    bool shared;

    json_object_set_new(args, "store", json_string(store));
    enum err e = put_parse(args, &p, why);
    if (e != OK)
        return e;
    p.restored = !sql_exists(t, "DELETE FROM upload WHERE key = ? AND store = ? RETURNING 1", p.key, store);
    if (p.restored && !sql_exists(t, "SELECT 1 FROM blob WHERE store = ? AND sha256 = ?", store,
                                  sql_bytes(p.digests.sha256, sizeof p.digests.sha256)))
        return fail(why, ERR_UNAVAILABLE, "the server discarded '%.200s' before it was saved; try again",
                    p.path);
    *ret_id = blob_ref(t, &p, &shared);
    return OK;
}

static json_t *put_result(bool created, int64_t size, bool shared)
{
    return json_pack("{s:b, s:I, s:b}", "created", created, "size", (json_int_t)size, "shared", shared);
}

static bool repository_exists(struct txn *t, int64_t id)
{
    return sql_exists(t, "SELECT 1 FROM repository WHERE id = ?", id);
}

/* Checks repository, key and conditions. *ret_done: a retry of an operation that succeeded. */
static enum err put_check(struct txn *t, struct put *p, const struct current *c, bool *ret_done,
                          struct why *why)
{
    *ret_done = false;
    if (!repository_exists(t, p->repo_id))
        return fail(why, ERR_NOT_FOUND, "the repository no longer exists");
    if (!sql_exists(t, "SELECT 1 FROM upload WHERE key = ? AND store = ?", p->key, p->store) &&
        !(p->restored = !c->exists && deleted_holds(t, p->key, p->store))) {
        /* The first try stored this key, or found the same bytes there. */
        *ret_done = c->exists && (c->same_key || c->same_bytes);
        return *ret_done ? OK
                         : fail(why, ERR_UNAVAILABLE,
                                "the server discarded the upload before it was saved; try again");
    }
    return conditions_check(p, c, why);
}

/* Writes the row. Name and version, for searches, come from the format, otherwise from the path. */
static void row_write(struct txn *t, struct put *p, const struct current *c, int64_t blob)
{
    const char *name, *version;
    int64_t modified = txn_date(t);

    while (c->exists && (modified == c->created_ms || modified == c->modified_ms))
        modified++; /* the date tells that the file was replaced */
    artifact_name_of(txn_arena(t), p->path, &name, &version);
    if (p->name && *p->name) {
        name = p->name;
        version = p->version ? p->version : "";
    }
    if (c->exists) {
        store_count_file(t, p->repo_id, p->path, -1);
        check(!sql_do(t,
                      "UPDATE artifact SET blob_id = ?, size = ?, content_type = ?, modified_ms = ?, "
                      "owner = ?, name = ?, version = ? WHERE repo_id = ? AND path = ?",
                      "iisisssis", blob, p->size, p->content_type, modified, p->owner, name, version,
                      p->repo_id, p->path));
        store_count_file(t, p->repo_id, p->path, 1);
        if (!p->hidden)
            check(sql_do(t, "UPDATE artifact SET replaced_serial = ? WHERE repo_id = ? AND path = ?", "iis",
                         counter_next(t, "artifact_doc"), p->repo_id, p->path) == OK);
        return;
    }
    check(!sql_do(t,
                  "INSERT INTO artifact (repo_id, path, blob_id, size, content_type, created_ms, "
                  "modified_ms, owner, name, version, doc) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, "
                  "nullif(?, 0))",
                  "isiisiisssi", p->repo_id, p->path, blob, p->size, p->content_type, modified, modified,
                  p->owner, name, version, p->hidden ? 0 : counter_next(t, "artifact_doc")));
    store_count_file(t, p->repo_id, p->path, 1);
}

static const char *put_action(const struct put *p)
{
    if (p->restored)
        return "restore";
    return p->origin.from ? "import" : "push";
}

/* Imports name an origin. Uploads from the console share their code, but name none, and are publications.
 * A layer may belong to other images too, so only the image itself is kept out. */
static bool obeys_purges(const struct put *p)
{
    return p->origin.from && !p->origin.includes_purged && !p->hidden && !p->restored;
}

/* Lets the path name the blob. The caller has already added the reference. */
static enum err path_set(struct txn *t, struct put *p, const struct current *c, int64_t blob, struct why *why)
{
    struct written_file file = { .repo_id = p->repo_id,
                                 .path = p->path,
                                 .name = p->name ? p->name : "",
                                 .version = p->version ? p->version : "",
                                 .sha256 = p->digests.sha256,
                                 .replaces = c->exists && memcmp(c->sha256, p->digests.sha256, 32) != 0 };

    p->hidden = p->hidden || repository_is_build_cache(txn_reader(t), p->repo_id);
    enum err e =
        package_owner_admit(t, &(struct owned_write){ p->repo_id, p->path, p->owner, p->restored }, why);
    if (e == OK && (file.replaces || !c->exists))
        e = purge_record_admit(t, &file, obeys_purges(p), why);
    if (e == OK && !p->hidden)
        e = write_policy_refuses(t, &file, why);
    if (e == OK && !p->hidden && !c->exists && !p->restored) /* a kept copy can always come back */
        e = pin_refuses(t, &file, why);
    if (e)
        return e;
    bool is_protected = c->exists && !p->hidden && origin_protects(t, p->repo_id, p->path, p->origin);
    if (is_protected && file.replaces)
        return fail(why, ERR_CONFLICT,
                    "this file was already published to this repository with different content; use "
                    "--overwrite to replace it");
    bool keeps_old_blob = file.replaces && !c->hidden && overwrite_keep(t, p->repo_id, p->path, p->restored);
    bool has_its_properties = p->restored && deleted_last_is(t, p->repo_id, p->path, blob);
    if (file.replaces || (!c->exists && !has_its_properties))
        properties_drop(t, p->repo_id, p->path);
    if (c->hidden)
        document_tail_drop(t, p->repo_id, p->path);
    if (file.replaces || !c->exists)
        tag_history_add(t, p->repo_id, p->path, p->digests.sha256, put_action(p));
    if (file.replaces)
        content_stay_end(t, p->repo_id, p->path);
    row_write(t, p, c, blob);
    if (file.replaces && !p->hidden)
        attachment_mark(t, p->repo_id, p->path, false);
    if (!p->hidden && !is_protected && (p->origin.from || c->exists))
        origin_write(t, p->repo_id, p->path, p->origin);
    if (!p->hidden && !p->is_import && !p->origin.from && !p->restored)
        scope_claim(t, p->repo_id, p->name);
    if (file.replaces || !c->exists) {
        audit_note_file(t, p->restored ? "artifact.restore" : "artifact.publish", p->repo_id, p->path);
        contents_changed(t, p->repo_id, p->path);
        summary_file_changed(t, p->repo_id, p->path);
        import_label_file_written(t, p->repo_id, p->path);
        if (!p->hidden && !p->restored)
            arrival_note(t, p->path, !c->exists);
    }
    if (c->exists && !keeps_old_blob)
        blob_unref(t, c->blob_id);
    stats_add(t, p->repo_id, !c->exists, p->size - c->size);
    return OK;
}

static enum err put_run(struct txn *t, struct put *p, json_t **ret_result, struct why *why)
{
    struct current c;
    bool shared, done;
    int64_t blob;
    enum err e;

    current_get(t, p, &c);
    if ((e = put_check(t, p, &c, &done, why)))
        return e;
    if (done) {
        *ret_result = put_result(c.created_ms == c.modified_ms, p->size, !c.same_key);
        return OK;
    }
    if (!c.exists && (e = place_check(t, p, why)))
        return e;
    check(!sql_do(t, "DELETE FROM upload WHERE key = ?", "s", p->key));
    blob = blob_ref(t, p, &shared);
    if ((e = path_set(t, p, &c, blob, why)))
        return e;
    *ret_result = put_result(!c.exists, p->size, shared);
    return OK;
}

enum err artifact_put_from(struct txn *t, const json_t *args, struct file_origin origin, json_t **ret_result,
                           struct why *why)
{
    struct put p;
    enum err e = put_parse(args, &p, why);

    p.origin = origin;
    p.is_import = json_object_get(args, "session") != NULL;
    return e ? e : put_run(t, &p, ret_result, why);
}

enum err op_artifact_put(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    return artifact_put_from(t, args, (struct file_origin){ .from = NULL }, ret_result, why);
}

bool path_duplicate(struct txn *t, int64_t repo_id, const char *from, const char *to)
{
    struct put p = { .repo_id = repo_id, .path = to, .hidden = true };
    int64_t blob = 0;

    if (strlen(to) > LIMIT_PATH || artifact_exists(t, repo_id, to) || place_check(t, &p, NULL) != OK)
        return false;
    struct sql *q =
        sql_txn(t, "SELECT blob_id, size, content_type FROM artifact WHERE repo_id = ? AND path = ?");
    sql_bind(q, "is", repo_id, from);
    if (sql_row(q)) {
        blob = sql_int(q, 0);
        p.size = sql_int(q, 1);
        p.content_type = sql_str(q, 2, txn_arena(t));
    }
    sql_end(q);
    if (!blob)
        return false;
    check(!sql_do(t, "UPDATE blob SET refs = refs + 1 WHERE id = ?", "i", blob));
    return path_set(t, &p, &(struct current){ 0 }, blob, NULL) == OK;
}

/* --- artifact.delete --- */

enum err op_artifact_delete(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *path = arg_text(args, "path"), *key = arg_text(args, "key");
    struct put p = { .repo_id = arg_int(args, "repo_id", 0), .path = path, .key = key, .store = "" };
    struct current c;

    (void)ret_result;
    if (!path)
        return fail(why, ERR_BAD_REQUEST, "artifact.delete: no path");
    if (key) {
        current_get(t, &p, &c);
        if (c.exists && !c.same_key)
            return fail(why, ERR_PRECONDITION, "'%.200s' was modified by another request", path);
    }
    enum err e = protected_image_refuses(t, p.repo_id, path, why);
    return e ? e : path_delete(t, p.repo_id, path, why);
}

/* --- artifact.commit: its items, in order --- */

/* Stores the bytes of another path under this one, too. */
static enum err item_link(struct txn *t, const json_t *item, struct put *p, struct why *why)
{
    unsigned char sha256[32];
    int64_t blob = 0;
    struct current c;
    const char *from = arg_text(item, "from_path"), *wanted = arg_text(item, "sha256");
    struct sql *q;
    enum err e;

    if (!from || !wanted || strlen(wanted) != 64 || !hex_decode(wanted, 64, sha256))
        return fail(why, ERR_BAD_REQUEST, "artifact.commit: bad link");
    q = sql_txn(t, "SELECT b.id, b.size, a.content_type FROM artifact a JOIN blob b ON b.id = a.blob_id "
                   "WHERE a.repo_id = ? AND a.path = ? AND b.sha256 = ? AND b.store = ?");
    sql_bind(q, "isbs", arg_int(item, "from_repo", 0), from, (const void *)sha256, (size_t)32, p->store);
    if (sql_row(q)) {
        blob = sql_int(q, 0);
        p->size = sql_int(q, 1);
        p->content_type = p->content_type ? p->content_type : sql_str(q, 2, txn_arena(t));
    }
    sql_end(q);
    if (!blob)
        return fail(why, ERR_PRECONDITION, "'%.200s' is missing or has unexpected content", from);
    memcpy(p->digests.sha256, sha256, 32);
    current_get(t, p, &c);
    if ((e = conditions_check(p, &c, why)) || (!c.exists && (e = place_check(t, p, why))))
        return e;
    check(!sql_do(t, "UPDATE blob SET refs = refs + 1 WHERE id = ?", "i", blob));
    return path_set(t, p, &c, blob, why);
}

/* The path exists, so there is nothing to restore. An undo is done with its copy, unless the bytes differ. */
static enum err restore_present(struct txn *t, const struct put *p, const struct current *c,
                                const struct deleted_row *own_copy, struct why *why)
{
    file_use_note(t, p->repo_id, p->path);
    if (!own_copy)
        return OK;
    if (!own_copy->hidden && memcmp(c->sha256, own_copy->digests.sha256, sizeof c->sha256) != 0)
        return fail(why, ERR_CONFLICT, "'%.200s' has been published again with different content", p->path);
    deleted_drop(t, own_copy->id, DELETION_FILE_RESTORED);
    return OK;
}

/* Gives a deleted file its row back, from the copy that the commit chooses. Only the undo of an overwrite
 * replaces a present file. */
static enum err item_restore(struct txn *t, const json_t *args, struct put *p, struct why *why)
{
    const struct deleted_choice choice = { arg_int(args, "deleted_id", 0), arg_int(args, "deletion_id", 0) };
    struct deleted_row copy;
    struct current c;
    enum err e;

    bool found = deleted_chosen(txn_reader(t), txn_arena(t), p->repo_id, p->path, choice, &copy) == OK;
    bool is_own =
        found && choice.deletion_id && deleted_deletion_id(txn_reader(t), copy.id) == choice.deletion_id;
    current_get(t, p, &c);
    bool swaps = c.exists && is_own && memcmp(c.sha256, copy.digests.sha256, sizeof c.sha256) != 0 &&
                 deletion_is_overwrite(txn_reader(t), choice.deletion_id);
    if (c.exists && !swaps)
        return restore_present(t, p, &c, is_own ? &copy : NULL, why);
    if (!found || (choice.deletion_id && !is_own && !repository_hosts_images(t, p->repo_id)))
        return fail(why, ERR_NOT_FOUND, "the content of '%.200s' is no longer in storage", p->path);
    p->size = copy.size;
    p->content_type = copy.content_type;
    p->owner = copy.owner;
    p->name = copy.name;
    p->version = copy.version;
    p->hidden = copy.hidden;
    p->digests = copy.digests;
    p->restored = true;
    if (!swaps && (e = place_check(t, p, why)))
        return e;
    check(!sql_do(t, "UPDATE blob SET refs = refs + 1 WHERE id = ?", "i", copy.blob_id));
    if ((e = path_set(t, p, &c, copy.blob_id, why)))
        return e;
    deleted_restored(t, &copy);
    file_date_set(t, p->repo_id, p->path, copy.created_ms);
    return OK;
}

/* With an `_audit` of its own, the item is logged like the operation artifact.delete. */
static enum err path_delete_logged(struct txn *t, const json_t *item, const struct put *p, struct why *why)
{
    json_t *envelope = json_object_get(item, "_audit");
    struct audit_trace trace;

    if (!envelope)
        return file_delete(t, p->repo_id, p->path, item, why);
    json_t *args =
        json_pack("{s:I, s:s, s:O}", "repo_id", (json_int_t)p->repo_id, "path", p->path, "_audit", envelope);
    audit_begin(t, "artifact.delete", args, &trace);
    enum err e = file_delete(t, p->repo_id, p->path, item, why);
    audit_end(t, args, NULL, e == OK, &trace);
    json_decref(args);
    return e;
}

static enum err item_delete(struct txn *t, const json_t *item, const struct put *p, struct why *why)
{
    struct current c;
    enum err e;

    current_get(t, p, &c);
    if (!c.exists && json_is_true(json_object_get(item, "may_miss")))
        return OK;
    if ((c.exists || p->again) && (e = conditions_check(p, &c, why)))
        return e;
    e = file_use_check(t, p->repo_id, item, why);
    if (e == OK && json_is_true(json_object_get(item, "unless_needed")))
        e = needed_image_refuses(t, p->repo_id, p->path, NEED_POSSIBLE, why);
    return e ? e : path_delete_logged(t, item, p, why);
}

/* Gives a file the date and the rank of a new upload, unless the repository takes no uploads. */
static void row_renew(struct txn *t, const struct put *p)
{
    const struct written_file file = { .repo_id = p->repo_id, .path = p->path, .name = "", .version = "" };

    if (write_policy_refuses(t, &file, &(struct why){ "" }) == OK)
        check(sql_do(t,
                     "UPDATE artifact SET modified_ms = max(modified_ms + 1, ?1), replaced_serial = ?2, "
                     "origin_ms = iif(origin IS NULL, NULL, ?1) WHERE repo_id = ?3 AND path = ?4",
                     "iiis", txn_date(t), counter_next(t, "artifact_doc"), p->repo_id, p->path) == OK);
}

static enum err item_expect(struct txn *t, const json_t *item, const struct put *p, struct why *why)
{
    bool exists = json_is_true(json_object_get(item, "exists"));
    struct current c;

    current_get(t, p, &c);
    if (exists != c.exists)
        return fail(why, ERR_PRECONDITION, "'%.200s' %s", p->path, exists ? "does not exist" : "exists");
    if (!exists)
        return OK;
    file_use_note(t, p->repo_id, p->path);
    if (json_is_true(json_object_get(item, "renews")))
        row_renew(t, p);
    return conditions_check(p, &c, why);
}

static enum err item_put(struct txn *t, const json_t *args, const json_t *item, struct why *why)
{
    json_t *ignored = NULL;
    struct put p;
    enum err e = put_parse(item, &p, why);

    if (e)
        return e;
    p.repo_id = arg_int(args, "repo_id", 0);
    p.owner = arg_text(args, "owner");
    p.origin = origin_parse(args);
    p.is_import = json_object_get(args, "import") != NULL;
    e = put_run(t, &p, &ignored, why);
    json_decref(ignored);
    return e;
}

/* A path that has the bytes of its original gets the original's properties. If this commit has written the
 * row, it also gets the publisher and the date, which the indexes repeat. */
static enum err item_inherit(struct txn *t, const json_t *item, const struct put *p, struct why *why)
{
    struct put original = *p;
    struct current from, to;
    enum err e;

    original.repo_id = arg_int(item, "from_repo", 0);
    if (!(original.path = arg_text(item, "from_path")) || !p->if_sha256)
        return fail(why, ERR_BAD_REQUEST, "artifact.commit: bad original");
    current_get(t, &original, &from);
    current_get(t, p, &to);
    if ((e = conditions_check(&original, &from, why)) || !to.exists ||
        memcmp(from.sha256, to.sha256, 32) != 0)
        return e;
    tag_history_set_source(t, p->repo_id, p->path, original.repo_id);
    if (!image_reference_at(txn_arena(t), p->path).is_tag)
        manifest_kind_set(t, p->repo_id, p->path, manifest_kind_get(t, original.repo_id, original.path));
    pin_promoted(t, original.repo_id, original.path, p->repo_id, p->path);
    properties_copy(t, original.repo_id, original.path, p->repo_id, p->path);
    import_label_copy(t, original.repo_id, original.path, p->repo_id, p->path);
    package_owner_copy(t, original.repo_id, p->repo_id, p->path);
    return file_authorship_copy(t, original.repo_id, original.path, p->repo_id, p->path);
}

/* Runs a commit that only takes files from its repository, so no quota applies. */
static enum err item_join(struct txn *t, const json_t *item, struct why *why)
{
    json_t *args = json_object_get(item, "commit"), *result = NULL;
    struct audit_trace trace;

    audit_begin(t, "artifact.commit", args, &trace);
    enum err e = read_only_refuses(t, arg_int(args, "repo_id", 0), why);
    e = e ? e : op_artifact_commit(t, args, &result, why);
    audit_end(t, args, result, !e, &trace);
    json_decref(result);
    return e;
}

static enum err item_run(struct txn *t, const json_t *args, const json_t *item, struct why *why)
{
    const char *what = arg_text(item, "do");
    struct put p = {
        .repo_id = arg_int(args, "repo_id", 0),
        .path = arg_text(item, "path"),
        .store = arg_text(args, "store"),
        .key = "",
        .origin = origin_parse(args),
        .is_import = json_object_get(args, "import") != NULL,
        .owner = arg_text(args, "owner"),
        .content_type = arg_text(item, "content_type"),
        .name = arg_text(item, "name"),
        .version = arg_text(item, "version"),
        .if_sha256 = arg_text(item, "if_sha256"),
        .if_absent = json_is_true(json_object_get(item, "if_absent")),
        .hidden = json_is_true(json_object_get(item, "hidden")),
        .again = json_is_true(json_object_get(item, "again")),
    };

    if (what && strcmp(what, "join") == 0)
        return item_join(t, item, why);
    if (!what || !p.path || !*p.path || !p.store)
        return fail(why, ERR_BAD_REQUEST, "artifact.commit: bad item");
    if (strcmp(what, "put") == 0)
        return item_put(t, args, item, why);
    if (strcmp(what, "link") == 0)
        return item_link(t, item, &p, why);
    if (strcmp(what, "inherit") == 0)
        return item_inherit(t, item, &p, why);
    if (strcmp(what, "restore") == 0)
        return item_restore(t, args, &p, why);
    if (strcmp(what, "delete") == 0)
        return item_delete(t, item, &p, why);
    if (strcmp(what, "expect") == 0)
        return item_expect(t, item, &p, why);
    if (strcmp(what, "open_tail") == 0)
        return document_tail_open(t, p.repo_id, item, why);
    if (strcmp(what, "append") == 0)
        return document_tail_append(t, p.repo_id, item, why);
    if (strcmp(what, "unchanged") == 0)
        return package_unchanged(t, p.repo_id, p.path, arg_int(item, "files", 0), arg_int(item, "stamp", 0),
                                 why);
    if (strcmp(what, "queue") == 0)
        return index_queue_add(t, p.repo_id, p.path, why);
    if (strcmp(what, "queue_all") == 0 && arg_text(item, "suffix")) {
        index_queue_add_all(t, p.repo_id, p.path, arg_text(item, "suffix"));
        return OK;
    }
    if (strcmp(what, "indexed") == 0) {
        index_queue_remove(t, p.repo_id, p.path, arg_int(item, "serial", 0));
        return OK;
    }
    return fail(why, ERR_BAD_REQUEST, "artifact.commit: bad item");
}

/* With `in_steps`, the commit ends when the budget is spent, and its result tells how many items are left. */
static enum err items_run(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *items = json_object_get(args, "items");
    bool in_steps = json_is_true(json_object_get(args, "in_steps"));
    enum err e = OK;

    for (size_t i = 0; e == OK && i < json_array_size(items); i++) {
        if (in_steps && i > 0 && txn_spent(t)) {
            *ret_result = json_pack("{s:I}", "left", (json_int_t)(json_array_size(items) - i));
            break;
        }
        const json_t *item = json_array_get(items, i);
        e = item_run(t, args, item, why);
        if (e == OK && json_is_true(json_object_get(item, "attachment")))
            attachment_mark(t, arg_int(args, "repo_id", 0), arg_text(item, "path"), true);
        /* A push knows only the declared kind, and must not undo what the leader has found in the layers. */
        const char *kind = e == OK ? arg_text(item, "manifest_kind") : NULL;
        if (kind && !manifest_kind_get(t, arg_int(args, "repo_id", 0), arg_text(item, "path")))
            manifest_kind_set(t, arg_int(args, "repo_id", 0), arg_text(item, "path"), kind);
    }
    return e;
}

/* The files were imported before, so the new bytes become garbage. */
static enum err uploads_abandon(struct txn *t, const json_t *items, struct why *why)
{
    json_t *keys = json_array(), *abandon = json_pack("{s:o}", "keys", keys), *key, *ignored = NULL;
    const json_t *item;
    enum err e;
    size_t i;

    json_array_foreach ((json_t *)items, i, item)
        if ((key = json_object_get(item, "key")))
            json_array_append(keys, key);
    e = op_upload_abandon(t, abandon, &ignored, why);
    json_decref(abandon);
    json_decref(ignored);
    return e;
}

static enum err commit_imported(struct txn *t, const json_t *import, const json_t *items, struct why *why)
{
    const json_t *item;
    size_t i;

    json_array_foreach ((json_t *)items, i, item)
        if (arg_text(item, "key") && !json_is_true(json_object_get(item, "hidden")))
            import_created(t, import, arg_text(item, "path"));
    return import_end(t, import, why);
}

enum err op_artifact_commit(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *items = json_object_get(args, "items"), *import = json_object_get(args, "import");
    const char *session = arg_text(args, "session");
    enum err e = OK;
    bool done = false;

    if (import)
        e = import_begin(t, import, &done, why);
    else if (!session && origin_dates_add(t, args))
        return uploads_abandon(t, items, why);
    if (!e && done) {
        *ret_result = json_pack("{s:b}", "already", 1);
        return uploads_abandon(t, items, why);
    }
    if (!e && !repository_exists(t, arg_int(args, "repo_id", 0)))
        e = fail(why, ERR_NOT_FOUND, "the repository no longer exists");
    if (!e && session)
        e = session_begin_end(t, session, why);
    if (!e)
        e = package_owner_admit_edits(t, arg_int(args, "repo_id", 0), json_object_get(args, "edits"), why);
    if (!e)
        deleted_documents(t, args);
    if (!e)
        e = items_run(t, args, ret_result, why);
    if (!e)
        part_claims_apply(t, arg_int(args, "repo_id", 0), json_object_get(args, "claims"));
    if (!e)
        files_set_yanked(t, arg_int(args, "repo_id", 0), json_object_get(args, "yanks"));
    if (!e)
        source_package_put(t, arg_int(args, "repo_id", 0), json_object_get(args, "built_from"));
    if (!e)
        audit_note_edits(t, arg_int(args, "repo_id", 0), json_object_get(args, "edits"));
    if (!e && import)
        e = commit_imported(t, import, items, why);
    if (!e && session)
        session_finish_end(t, session);
    return e;
}
