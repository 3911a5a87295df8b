/* SPDX-License-Identifier: Apache-2.0 */
/* Reads that look at all files of a repository. Slow for large ones, so call
 * them page by page, or on the thread pool (search_job.h). */
#include "pantera/meta/artifacts/artifact.h"
#include "storage/meta/artifacts/objects.h"

void artifact_sum(struct meta_reader *r, int64_t repo_id, struct artifact_sum *ret)
{
    struct sql *q =
        sql_read(r, "SELECT count(*), ifnull(sum(size), 0), min(modified_ms),"
                    " count(DISTINCT iif(doc IS NULL, NULL, name)) FROM artifact WHERE repo_id = ?");
    *ret = (struct artifact_sum){ 0 };
    sql_bind(q, "i", repo_id);
    if (sql_row(q))
        *ret = (struct artifact_sum){ .files = sql_int(q, 0),
                                      .bytes = sql_int(q, 1),
                                      .oldest_ms = sql_int(q, 2),
                                      .packages = sql_int(q, 3) };
    sql_end(q);
}

unsigned artifact_files(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *after,
                        unsigned limit, struct artifact_file *ret)
{
    struct sql *q = sql_read(r, "SELECT path, size, modified_ms FROM artifact WHERE repo_id = ? AND path > ?"
                                " ORDER BY path LIMIT ?");
    unsigned n = 0;
    sql_bind(q, "isi", repo_id, after, (int64_t)limit);
    while (n < limit && sql_row(q))
        ret[n++] = (struct artifact_file){ sql_str(q, 0, a), sql_int(q, 1), sql_int(q, 2) };
    sql_end(q);
    return n;
}

void artifact_labels(struct meta_reader *r, int64_t repo_id, const char *folder, bool descending,
                     bool (*each)(const struct artifact_label *file, void *arg), void *arg)
{
    /* '0' is the character after '/', and no UTF-8 text has the byte 0xff. */
#define LABELS                                                                                               \
    "SELECT path, name, version, doc IS NULL FROM artifact WHERE repo_id = ?1 AND path > ?2 || ?3"           \
    " AND path < ?2 || ?4 ORDER BY path"
    struct sql *q = sql_read(r, descending ? LABELS " DESC" : LABELS);

    sql_bind(q, "isss", repo_id, folder, *folder ? "/" : "", *folder ? "0" : "\xff");
    for (bool more = true; more && sql_row(q);)
        more = each(&(struct artifact_label){ sql_str(q, 0, NULL), sql_str(q, 1, NULL), sql_str(q, 2, NULL),
                                              sql_int(q, 3) != 0 },
                    arg);
    sql_end(q);
}

unsigned artifact_versions(struct meta_reader *r, struct arena *a, int64_t repo_id, int64_t offset,
                           unsigned limit, struct artifact_version *ret, int64_t *ret_total)
{
#define VERSIONS                                                                                             \
    " FROM artifact a JOIN blob b ON b.id = a.blob_id WHERE a.repo_id = ? AND a.doc IS NOT NULL"             \
    " AND a.version <> '' AND a.version <> 'sha256:' || lower(hex(b.sha256))"
    unsigned n = 0;
    struct sql *q = sql_read(r, "SELECT count(*)" VERSIONS);
    sql_bind(q, "i", repo_id);
    *ret_total = sql_row(q) ? sql_int(q, 0) : 0;
    sql_end(q);
    q = sql_read(r, "SELECT a.name, a.version, a.size, a.modified_ms, b.sha256" VERSIONS
                    " ORDER BY a.path LIMIT ? OFFSET ?");
    sql_bind(q, "iii", repo_id, (int64_t)limit, offset);
    while (n < limit && sql_row(q)) {
        struct artifact_version *v = &ret[n++];
        *v = (struct artifact_version){ .name = sql_str(q, 0, a),
                                        .version = sql_str(q, 1, a),
                                        .size = sql_int(q, 2),
                                        .modified_ms = sql_int(q, 3) };
        sql_digest(q, 4, v->sha256, sizeof v->sha256);
    }
    sql_end(q);
    return n;
}

enum err package_unchanged(struct txn *t, int64_t repo_id, const char *package, int64_t files, int64_t stamp,
                           struct why *why)
{
    struct sql *q =
        sql_txn(t, "SELECT count(*), ifnull(sum(modified_ms), 0) FROM artifact"
                   " INDEXED BY artifact_by_name WHERE repo_id = ? AND name = ? AND doc IS NOT NULL");
    sql_bind(q, "is", repo_id, package);
    bool same = sql_row(q) && sql_int(q, 0) == files && sql_int(q, 1) == stamp;
    sql_end(q);
    return same ? OK : fail(why, ERR_PRECONDITION, "'%.200s' has changed", package);
}
