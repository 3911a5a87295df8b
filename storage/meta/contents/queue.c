/* SPDX-License-Identifier: Apache-2.0 */
/* Queues files and stores their contents: pantera/meta/contents/queue.h.
 *
 * The life of a row in content_file:
 * 1. path_queue adds it: for a file that the cursor has passed, a file that a manifest links to, or a
 *    manifest that a proxy has cached. Migration 89 adds rows with negative ids.
 * 2. The leader reads the files of contents_due, and file_put stores what it has found.
 * 3. When the file is replaced or deleted, contents_changed forgets the row, or keeps it for a deleted image
 *    (sweep.c).
 *
 * `due_ms` is negative for a new file, 0 to read it again at once, a time for a retry, and NULL when there is
 * nothing left to read. */
#include "pantera/meta/contents/queue.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/policy/block_part.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/artifacts/attachment.h"
#include "pantera/meta/repositories/image_type.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/ops.h"
#include "storage/meta/contents/internal.h"

enum { RETRY_SOON_MS = 10000, RETRY_LATER_MS = 3600000, FAMILIES_BYTES_MAX = 1000 };

int64_t contents_cursor(struct meta_reader *r)
{
    return sql_number(r, "SELECT value FROM counter WHERE name = 'contents_cursor'");
}

static unsigned content_files_read(struct sql *q, struct arena *a, struct content_file *ret)
{
    unsigned count = 0;

    while (sql_row(q))
        ret[count++] = (struct content_file){ .id = sql_int(q, 0),
                                              .repo_id = sql_int(q, 1),
                                              .repo = sql_str(q, 2, a),
                                              .type = sql_str(q, 3, a),
                                              .path = sql_str(q, 4, a),
                                              .has_old_items = sql_int(q, 5) != 0,
                                              .was_read = sql_int(q, 6) != 0 };
    sql_end(q);
    return count;
}

#define SELECT_FILES_AFTER                                                                                   \
    "SELECT a.doc, a.repo_id, coalesce(r.name, ''), coalesce(r.type, " TYPE_OF_DELETED_REPOSITORY "), "      \
    "a.path, false, false "                                                                                  \
    "FROM artifact a LEFT JOIN repository r ON r.id = a.repo_id WHERE a.doc > ? ORDER BY a.doc LIMIT ?"
#define TYPE_OF_DELETED_REPOSITORY                                                                           \
    "(SELECT d.type FROM deleted_repository k JOIN deletion d ON d.id = k.deletion_id "                      \
    "WHERE k.repo_id = a.repo_id), ''"

/* The cursor passes each file once. So the files of a deleted repository are queued too, and wait there in
 * case it is restored. */
unsigned contents_after(struct meta_reader *r, struct arena *a, int64_t cursor, unsigned limit,
                        struct content_file *ret)
{
    struct sql *q = sql_query(r, SELECT_FILES_AFTER, cursor, (int64_t)limit);

    return content_files_read(q, a, ret);
}

/* The newest files come first, so that an upload does not wait for the files from before an upgrade. */
unsigned contents_due(struct meta_reader *r, struct arena *a, int64_t now_ms, unsigned limit,
                      struct content_file *ret)
{
    struct sql *q = sql_query(r,
                              "SELECT f.id, r.id, r.name, r.type, f.path, f.kind = '" CONTENT_SBOM "', "
                              "f.kind <> '" CONTENT_UNREAD "' "
                              "FROM content_file f "
                              "CROSS JOIN repository r ON r.id = f.repo_id "
                              "WHERE f.due_ms <= ? ORDER BY f.due_ms LIMIT ?",
                              now_ms, (int64_t)limit);

    return content_files_read(q, a, ret);
}

const char *contents_source(struct meta_reader *r, struct arena *a, const struct content_file *file)
{
    struct manifest_name m = manifest_name_of(a, file->repo_id, file->path);
    const char *path = manifest_file(r, a, &m);

    return path ? path : file->path;
}

/* An upgrade queues files again, which can take hours. Those with known contents count as read. */
enum contents_state contents_state_of(struct meta_reader *r, int64_t repo_id, const char *path)
{
    struct sql *q = sql_query(r,
                              "SELECT due_ms IS NULL OR (due_ms < 0 AND (families NOT NULL OR kind = ?)) "
                              "FROM content_file WHERE repo_id = ? AND path = ?",
                              CONTENT_PACKAGE, repo_id, path);
    enum contents_state state = CONTENTS_NOT_QUEUED;

    if (sql_row(q))
        state = sql_int(q, 0) ? CONTENTS_READ : CONTENTS_QUEUED;
    sql_end(q);
    return state;
}

/* --- operations --- */

bool path_has_row(struct txn *t, const char *query, int64_t repo_id, const char *path)
{
    return sql_exists(t, query, repo_id, path);
}

#define SELECT_FILE "SELECT 1 FROM artifact WHERE repo_id = ? AND path = ?"

/* The negative id as `due_ms` sorts new files before older ones, and all before the retries. */
static void path_queue(struct txn *t, int64_t repo_id, const char *path)
{
    if (path_has_row(t, "SELECT 1 FROM content_file WHERE repo_id = ? AND path = ?", repo_id, path))
        return;
    check(sql_run(t, "INSERT INTO content_file (id, repo_id, path, due_ms) VALUES (?1, ?2, ?3, -?1)",
                  counter_next(t, "content_file"), repo_id, path) == OK);
}

static void file_queue(struct txn *t, int64_t repo_id, const char *path)
{
    if (path_has_row(t, SELECT_FILE, repo_id, path))
        path_queue(t, repo_id, path);
}

static bool is_proxy_of_images(struct txn *t, int64_t repo_id)
{
    struct sql *q = sql_query(t, "SELECT type FROM repository WHERE id = ?", repo_id);

    bool found = sql_row(q) && type_is_proxy(sql_str(q, 0, NULL)) && type_has_images(sql_str(q, 0, NULL));
    sql_end(q);
    return found;
}

/* A proxy's manifests are hidden files, so the cursor does not find them. */
void cached_manifest_queue(struct txn *t, int64_t repo_id, const char *path)
{
    bool is_tag = strstr(path, TAGS) != NULL;

    if ((!is_tag && !strstr(path, MANIFESTS)) || *path == '.' || !is_proxy_of_images(t, repo_id))
        return;
    if (!is_tag) {
        file_queue(t, repo_id, path);
        return;
    }
    const char *manifest = sql_text(t, txn_arena(t), SELECT_MANIFEST_OF_TAG, repo_id, path);
    if (manifest) {
        path_queue(t, repo_id, manifest);
        content_file_keep(t, repo_id, manifest);
    }
}

/* True if the file has been read, and is now back with the bytes that it had when it was deleted. */
static bool file_is_restored(struct txn *t, int64_t repo_id, const char *path)
{
    return path_has_row(t,
                        "SELECT 1 FROM content_kept JOIN content_file f USING (repo_id, path) "
                        "JOIN artifact a USING (repo_id, path) WHERE repo_id = ?1 AND path = ?2 "
                        "AND f.due_ms IS NULL AND a.blob_id = (SELECT d.blob_id FROM deleted_artifact d "
                        "WHERE d.repo_id = ?1 AND d.path = ?2 ORDER BY d.id DESC LIMIT 1)",
                        repo_id, path);
}

/* The kept contents apply from the first pull on. A manifest is read again meanwhile, because its kind was
 * deleted along with its file. */
static void contents_restore(struct txn *t, int64_t repo_id, const char *path)
{
    check(sql_run(t, "DELETE FROM content_kept WHERE repo_id = ? AND path = ?", repo_id, path) == OK);
    check(sql_run(t, "UPDATE content_file SET due_ms = 0 WHERE repo_id = ? AND path = ? AND kind <> ?",
                  repo_id, path, CONTENT_SBOM) == OK);
}

void contents_changed(struct txn *t, int64_t repo_id, const char *path)
{
    bool is_linked =
        path_has_row(t, "SELECT 1 FROM content_link WHERE repo_id = ? AND part = ?", repo_id, path);
    if (!is_linked &&
        !path_has_row(t, "SELECT 1 FROM content_file WHERE repo_id = ? AND path = ?", repo_id, path)) {
        cached_manifest_queue(t, repo_id, path);
        return;
    }
    bool is_of_image = is_linked || strstr(path, MANIFESTS);
    if (is_of_image && !path_has_row(t, SELECT_FILE, repo_id, path)) {
        content_file_keep(t, repo_id, path);
    } else if (is_of_image && file_is_restored(t, repo_id, path)) {
        contents_restore(t, repo_id, path);
    } else {
        content_file_forget(t, repo_id, path);
        file_queue(t, repo_id, path);
    }
}

enum err op_contents_queue(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *file;
    size_t i;

    json_array_foreach (json_object_get(args, "files"), i, file) {
        if (json_flag_at(args, "anew"))
            content_file_forget(t, arg_int(file, "repo_id", 0), json_get_text(file, "path"));
        file_queue(t, arg_int(file, "repo_id", 0), json_get_text(file, "path"));
    }
    return sql_run(t,
                   "INSERT INTO counter (name, value) VALUES ('contents_cursor', ?1) "
                   "ON CONFLICT DO UPDATE SET value = max(value, ?1)",
                   arg_int(args, "cursor", 0));
}

static const char *tuple_text(const json_t *tuple, size_t position)
{
    const char *text = json_string_value(json_array_get(tuple, position));

    return text ? text : "";
}

static void item_add(struct txn *t, int64_t file_id, const json_t *item)
{
    const char *family = tuple_text(item, 0), *key = tuple_text(item, 1), *versions = tuple_text(item, 2);
    int64_t exact = json_is_true(json_array_get(item, 3));
    int64_t id = sql_number(
        t, "SELECT id FROM content_package WHERE family = ? AND key = ? AND versions = ? AND exact = ?",
        family, key, versions, exact);

    if (!id) {
        id = counter_next(t, "content_package");
        check(sql_run(t,
                      "INSERT INTO content_package (id, family, key, versions, exact) VALUES (?, ?, ?, ?, ?)",
                      id, family, key, versions, exact) == OK);
    }
    check(sql_run(t, "INSERT OR IGNORE INTO content_item (file_id, package_id) VALUES (?, ?)", file_id, id) ==
          OK);
}

void content_items_add(struct txn *t, int64_t file_id, const json_t *items)
{
    const json_t *item;
    size_t i;

    json_array_foreach (items, i, item)
        item_add(t, file_id, item);
}

const char *contents_families(struct arena *a, const json_t *items)
{
    json_t *seen = json_object();
    struct strbuf families = strbuf_in(a);
    const json_t *item;
    size_t i;

    json_array_foreach (items, i, item) {
        const char *family = tuple_text(item, 0);
        if (json_object_get(seen, family) || strcmp(family, CONTENT_VULNERABILITY) == 0 ||
            families.length > FAMILIES_BYTES_MAX)
            continue;
        json_object_set_new(seen, family, json_null());
        strbuf_printf(&families, "%s%s", families.length ? " " : "", family);
    }
    json_decref(seen);
    return families.text;
}

void content_file_complete(struct txn *t, int64_t file_id, const json_t *facts)
{
    check(sql_run(t, "UPDATE content_file SET families = ?, dropped = ?, tool = ? WHERE id = ?",
                  json_get_text(facts, "families"), arg_int(facts, "dropped", 0), arg_text(facts, "tool"),
                  file_id) == OK);
    check(sql_run(t, "INSERT INTO content_unmatched (id, file_id) VALUES (?, ?)",
                  counter_next(t, "content_unmatched"), file_id) == OK);
}

/* A pull does not fetch an image's SBOM, and what a stranger has attached proves nothing. So a proxy has only
 * the links to platforms, and its images become known by a scan. */
static void links_add(struct txn *t, int64_t repo_id, int64_t file_id, const json_t *file)
{
    const json_t *links = json_object_get(file, "links"), *link;
    bool is_proxy = json_array_size(links) && is_proxy_of_images(t, repo_id);
    size_t i;

    json_array_foreach (links, i, link) {
        const char *part = tuple_text(link, 1);
        const char *platform = json_string_at(json_object_get(file, "platforms"), part);
        bool is_platform = json_is_true(json_array_get(link, 2));
        if (is_proxy && !is_platform)
            continue;
        check(sql_run(
                  t,
                  "INSERT OR IGNORE INTO content_link (file_id, position, repo_id, whole, part, is_platform) "
                  "VALUES (?, ?, ?, ?, ?, ?)",
                  file_id, i, repo_id, tuple_text(link, 0), part, is_platform) == OK);
        if (platform)
            check(sql_run(t, "UPDATE content_link SET platform = ? WHERE file_id = ? AND position = ?",
                          platform, file_id, i) == OK);
        file_queue(t, repo_id, part);
    }
}

/* Only eviction needs the layers. Retention in a hosted repository reads the manifests itself. */
static void blobs_add(struct txn *t, int64_t repo_id, int64_t file_id, json_t *blobs)
{
    const json_t *is_config;
    const char *digest;

    if (!json_object_size(blobs))
        return;
    bool is_proxy = is_proxy_of_images(t, repo_id);
    json_object_foreach (blobs, digest, is_config)
        if (is_proxy || json_is_true(is_config))
            check(sql_run(t,
                          "INSERT OR IGNORE INTO content_blob (file_id, digest, is_config) VALUES (?, ?, ?)",
                          file_id, digest, json_is_true(is_config)) == OK);
}

static void file_put(struct txn *t, const json_t *file)
{
    int64_t id = arg_int(file, "id", 0);
    struct sql *q = sql_query(
        t, "SELECT repo_id, problem, path, kind FROM content_file WHERE id = ? AND due_ms IS NOT NULL", id);

    int64_t repo_id = sql_row(q) ? sql_int(q, 0) : 0;
    int64_t pause_ms = repo_id && sql_null(q, 1) ? RETRY_SOON_MS : RETRY_LATER_MS;
    const char *path = repo_id ? sql_str(q, 2, txn_arena(t)) : NULL;
    const char *old_kind = repo_id ? sql_str(q, 3, txn_arena(t)) : NULL;
    sql_end(q);
    if (!repo_id)
        return;
    content_items_add(t, id, json_object_get(file, "items"));
    if (json_object_get(file, "links")) /* an older release may have found others */
        check(sql_run(t, "DELETE FROM content_link WHERE file_id = ?", id) == OK);
    links_add(t, repo_id, id, file);
    blobs_add(t, repo_id, id, json_object_get(file, "blobs"));
    if (!arg_text(file, "kind"))
        return;
    manifest_kind_set(t, repo_id, path, arg_text(file, "manifest_kind"));
    file_source_put(t, repo_id, path, arg_text(file, "source"));
    if (json_flag_at(file, "attachment"))
        attachment_mark(t, repo_id, path, true);
    int64_t due_ms = json_is_true(json_object_get(file, "retry")) ? txn_now(t) + pause_ms : 0;
    if (strcmp(arg_text(file, "kind"), CONTENT_UNREAD) == 0 && strcmp(old_kind, CONTENT_UNREAD) != 0) {
        check(sql_run(t, "UPDATE content_file SET due_ms = nullif(?, 0) WHERE id = ?", due_ms, id) == OK);
        return;
    }
    check(sql_run(t, "UPDATE content_file SET kind = ?, problem = ?, due_ms = nullif(?, 0) WHERE id = ?",
                  arg_text(file, "kind"), arg_text(file, "problem"), due_ms, id) == OK);
    if (strcmp(arg_text(file, "kind"), CONTENT_PACKAGE) == 0)
        return;
    if (strcmp(old_kind, arg_text(file, "kind")) != 0) /* or its findings would be announced again */
        content_file_complete(t, id, file);
    if (strcmp(arg_text(file, "kind"), CONTENT_IMAGE) == 0)
        check(sql_run(t, "INSERT OR IGNORE INTO content_image (file_id, digest) VALUES (?, ?)", id,
                      manifest_name_of(txn_arena(t), repo_id, path).digest) == OK);
}

enum err op_contents_put(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const json_t *file;
    size_t i;

    json_array_foreach (json_object_get(args, "files"), i, file)
        file_put(t, file);
    /* This comes last, because another index of the batch may share a platform. */
    json_array_foreach (json_object_get(args, "files"), i, file)
        if (json_array_size(json_object_get(file, "links")))
            block_platforms_add(t, arg_int(file, "id", 0));
    return OK;
}
