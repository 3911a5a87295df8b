/* SPDX-License-Identifier: Apache-2.0 */
/* Stores which files are attachments: pantera/meta/artifacts/attachment.h. */
#include "pantera/meta/artifacts/attachment.h"

#include "storage/meta/sql.h"

/* '0' is the byte after '/'. */
#define MARKS_IN(folder, condition)                                                                          \
    "SELECT " condition " FROM artifact a WHERE repo_id = ?1 "                                               \
    "AND path > ?2 || '/" folder "/' AND path < ?2 || '/" folder "0'"
/* True for a path that a proxy has fetched too. A client copies a public image platform by platform, and
 * still needs upstream for the remaining platforms after it has pushed the first. */
#define IS_UPSTREAMS                                                                                         \
    "EXISTS (SELECT 1 FROM repository r CROSS JOIN upstream u ON u.repo_id = r.id AND u.path = a.path)"

bool image_has_only_attachments(struct meta_reader *r, int64_t repo_id, const char *image)
{
    bool is_marked = false;

    struct sql *q = sql_query(r,
                              MARKS_IN("_tags", "is_attachment") " UNION ALL " MARKS_IN(
                                  "_manifests", "is_attachment OR " IS_UPSTREAMS),
                              repo_id, image);
    while (sql_row(q)) {
        is_marked = sql_int(q, 0) != 0;
        if (!is_marked)
            break;
    }
    sql_end(q);
    return is_marked;
}

void attachment_mark(struct txn *t, int64_t repo_id, const char *path, bool is_attachment)
{
    check(sql_run(t,
                  "UPDATE artifact SET is_attachment = nullif(?3, 0) "
                  "WHERE repo_id = ?1 AND path = ?2 AND is_attachment IS NOT nullif(?3, 0)",
                  repo_id, path, is_attachment) == OK);
}

#define MARK_OF_FILE "SELECT 1 FROM attachment WHERE repo_id = ? AND path = ?"

bool file_is_attachment(struct meta_reader *r, int64_t repo_id, const char *path)
{
    return sql_exists(r, MARK_OF_FILE, repo_id, path);
}

bool attachment_is_marked(struct txn *t, int64_t repo_id, const char *path)
{
    return sql_exists(t, MARK_OF_FILE, repo_id, path);
}
