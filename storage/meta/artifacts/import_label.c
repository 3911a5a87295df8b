/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes the labels of imports: the name, version and dates that an import's headers gave a path
 * (pantera/meta/artifacts/import_label.h). A *bare* label (`metadata_only`) has no file yet. A label with a
 * file stays only while it describes that file's bytes.
 *
 * Triggers keep the labels' full-text index, which has those with a `doc` number. */
#include "storage/meta/artifacts/import_label.h"

#include <string.h>

#include "pantera/base/export_names.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/search/search.h"
#include "storage/meta/artifacts/objects.h"

#define LABEL_OF_PATH                                                                                        \
    "SELECT name, version, owner, created_ms, ifnull(released_ms, -1), size, metadata_only, "                \
    "sha256, sha1, md5, NULL FROM import_label WHERE repo_id = ? AND path = ?"
/* '0' is the byte after '/'. */
#define NEXT_BARE                                                                                            \
    "SELECT path FROM import_label WHERE metadata_only AND repo_id = ?1 AND path = ?2 AND ?2 > ?4 "          \
    "UNION ALL SELECT path FROM import_label INDEXED BY import_label_without_file WHERE ?3 AND "             \
    "metadata_only AND repo_id = ?1 AND path > max(?2 || '/', ?4) AND path < ?2 || '0' ORDER BY 1 LIMIT 1"

/* --- reading --- */

static enum err label_read(struct sql *q, struct arena *a, int64_t repo_id, const char *path,
                           struct import_label *ret)
{
    sql_with(q, repo_id, path);
    bool found = sql_row(q);
    if (found) {
        *ret = (struct import_label){ .name = sql_str(q, 0, a),
                                      .version = sql_str(q, 1, a),
                                      .owner = sql_str(q, 2, a),
                                      .created_ms = sql_int(q, 3),
                                      .released_ms = sql_int(q, 4),
                                      .size = sql_int(q, 5),
                                      .metadata_only = sql_int(q, 6) != 0 };
        sql_digests(q, 7, &ret->digests);
    }
    sql_end(q);
    return found ? OK : ERR_NOT_FOUND;
}

bool import_path_is_receipt(const char *path)
{
    return strncmp(path, IMPORT_RECEIPT_FOLDER, strlen(IMPORT_RECEIPT_FOLDER)) == 0;
}

enum err import_label_get(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                          struct import_label *ret)
{
    return label_read(sql_read(r, LABEL_OF_PATH), a, repo_id, path, ret);
}

static bool label_find(struct txn *t, int64_t repo_id, const char *path, struct import_label *ret)
{
    return label_read(sql_txn(t, LABEL_OF_PATH), txn_arena(t), repo_id, path, ret) == OK;
}

const char *import_label_next_bare(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                                   bool tree, const char *after)
{
    return sql_text(r, a, NEXT_BARE, repo_id, path, tree, after);
}

/* --- writing --- */

/* Without a file, `ret` gets the name and version that the path suggests. */
static bool file_find(struct txn *t, int64_t repo_id, const char *path, struct artifact_row *ret)
{
    struct sql *q = sql_query(t,
                              "SELECT ifnull(name, ''), ifnull(version, ''), a.size, doc IS NULL, "
                              "sha256, sha1, md5, sha512 FROM artifact a JOIN blob b ON b.id = a.blob_id "
                              "WHERE repo_id = ? AND path = ?",
                              repo_id, path);

    *ret = (struct artifact_row){ 0 };
    bool found = sql_row(q);
    if (found) {
        ret->name = sql_str(q, 0, txn_arena(t));
        ret->version = sql_str(q, 1, txn_arena(t));
        ret->size = sql_int(q, 2);
        ret->hidden = sql_int(q, 3) != 0;
        sql_digests(q, 4, &ret->digests);
    } else {
        artifact_name_of(txn_arena(t), path, &ret->name, &ret->version);
    }
    sql_end(q);
    return found;
}

/* The strongest digest that both have decides. */
static bool label_describes(const struct import_label *label, const struct artifact_row *file)
{
    const struct digest_values *a = &label->digests, *b = &file->digests;
    unsigned both = a->kinds & b->kinds;

    if (file->hidden)
        return false;
    if (both & DIGEST_SHA256)
        return memcmp(a->sha256, b->sha256, sizeof a->sha256) == 0;
    if (both & DIGEST_SHA1)
        return memcmp(a->sha1, b->sha1, sizeof a->sha1) == 0;
    if (both & DIGEST_MD5)
        return memcmp(a->md5, b->md5, sizeof a->md5) == 0;
    return label->size == 0 || label->size == file->size;
}

static void label_delete(struct txn *t, int64_t repo_id, const char *path)
{
    check(sql_run(t, "DELETE FROM import_label WHERE repo_id = ? AND path = ?", repo_id, path) == OK);
}

static void label_insert(struct txn *t, int64_t repo_id, const char *path, int64_t doc,
                         const struct import_label *label)
{
    const struct digest_values *d = &label->digests;
    const void *sha256 = d->kinds & DIGEST_SHA256 ? d->sha256 : NULL;
    const void *sha1 = d->kinds & DIGEST_SHA1 ? d->sha1 : NULL;
    const void *md5 = d->kinds & DIGEST_MD5 ? d->md5 : NULL;

    check(sql_run(t,
                  "INSERT INTO import_label (repo_id, path, doc, name, version, owner, created_ms, "
                  "released_ms, metadata_only, size, sha256, sha1, md5) "
                  "VALUES (?, ?, nullif(?, 0), ?, ?, ?, ?, nullif(?, -1), ?, ?, ?, ?, ?)",
                  repo_id, path, doc, label->name, label->version, label->owner, label->created_ms,
                  label->released_ms, label->metadata_only, label->size, sql_bytes(sha256, sizeof d->sha256),
                  sql_bytes(sha1, sizeof d->sha1), sql_bytes(md5, sizeof d->md5)) == OK);
}

bool import_label_write(struct txn *t, int64_t repo_id, const char *path, struct import_label label)
{
    struct artifact_row file;
    int64_t doc = 0;

    label.metadata_only = !file_find(t, repo_id, path, &file);
    if (!label.metadata_only) {
        if (!label_describes(&label, &file))
            return false;
        label.size = file.size;
        label.digests = file.digests;
    }
    if (!label.name)
        label.name = file.name;
    if (!label.version)
        label.version = file.version;
    /* Most labels repeat the words of their package, which search finds already. */
    bool adds_words =
        label.metadata_only || !strcasestr(file.name, label.name) || !strcasestr(file.version, label.version);
    if (adds_words && !import_path_is_receipt(path))
        doc = counter_next(t, "artifact_doc");
    label_delete(t, repo_id, path);
    label_insert(t, repo_id, path, doc, &label);
    return true;
}

/* --- labels follow their file --- */

void import_label_copy(struct txn *t, int64_t from_repo, const char *from, int64_t to_repo, const char *to)
{
    struct import_label label;

    if (label_find(t, from_repo, from, &label))
        import_label_write(t, to_repo, to, label);
}

void import_label_file_written(struct txn *t, int64_t repo_id, const char *path)
{
    struct import_label label;

    if (label_find(t, repo_id, path, &label) && !import_label_write(t, repo_id, path, label))
        label_delete(t, repo_id, path);
}

void import_label_file_gone(struct txn *t, int64_t repo_id, const char *path)
{
    struct import_label label;

    if (!label_find(t, repo_id, path, &label) || label.metadata_only)
        return;
    bool has_file = sql_exists(t,
                               "SELECT 1 FROM artifact WHERE repo_id = ?1 AND path = ?2 "
                               "UNION ALL SELECT 1 FROM deleted_artifact WHERE repo_id = ?1 AND path = ?2",
                               repo_id, path);
    if (!has_file)
        label_delete(t, repo_id, path);
}

bool import_label_delete_bare(struct txn *t, int64_t repo_id, const char *path, bool tree)
{
    const char *found = sql_text(t, txn_arena(t), NEXT_BARE, repo_id, path, tree, "");
    if (!found)
        return false;
    label_delete(t, repo_id, found);
    /* Otherwise the same import would count as done. */
    check(sql_run(t, "DELETE FROM import_session WHERE repo_id = ? AND path = ? AND metadata_only", repo_id,
                  found) == OK);
    return true;
}

bool import_labels_forget(struct txn *t, int64_t repo_id)
{
    return sql_run_repeatedly(t,
                              "DELETE FROM import_label WHERE repo_id = ?1 "
                              "AND path = (SELECT path FROM import_label WHERE repo_id = ?1)",
                              repo_id);
}
