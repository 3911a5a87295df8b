/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a range of a repository's files, for searches by conditions that the index does not have. */
#include <string.h>

#include "pantera/meta/artifacts/walk.h"
#include "storage/meta/artifacts/origin.h"
#include "storage/meta/sql.h"

#define WALK                                                                                                 \
    "SELECT a.path, a.size, a.created_ms, " SHOWN_TIME ", a.content_type, a.owner,"                          \
    " a.name, a.version, a.doc IS NULL, b.sha256, b.sha1, b.md5, b.sha512"                                   \
    " FROM artifact a CROSS JOIN blob b ON b.id = a.blob_id"                                                 \
    " WHERE a.repo_id = ? AND a.path >= ? ORDER BY a.path"

void artifact_walk(struct meta_reader *r, int64_t repo_id, const char *start, const char *after,
                   artifact_walk_cb *each, void *arg)
{
    struct sql *q = sql_read(r, WALK);
    size_t start_length = strlen(start);

    sql_with(q, repo_id, strcmp(after, start) > 0 ? after : start);
    while (sql_row(q)) {
        const char *path = sql_str(q, 0, NULL);
        if (strncmp(path, start, start_length) != 0)
            break;
        struct artifact_row row = { .size = sql_int(q, 1),
                                    .created_ms = sql_int(q, 2),
                                    .modified_ms = sql_int(q, 3),
                                    .content_type = sql_str(q, 4, NULL),
                                    .owner = sql_str(q, 5, NULL),
                                    .name = sql_str(q, 6, NULL),
                                    .version = sql_str(q, 7, NULL),
                                    .hidden = sql_int(q, 8) != 0 };
        sql_digests(q, 9, &row.digests);
        if (strcmp(path, after) != 0 && !each(path, &row, arg))
            break;
    }
    sql_end(q);
}
