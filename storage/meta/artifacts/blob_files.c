/* SPDX-License-Identifier: Apache-2.0 */
/* Walks through the files that share an object (pantera/meta/artifacts/blob_files.h). */
#include "pantera/meta/artifacts/blob_files.h"

#include "storage/meta/sql.h"

bool blob_file_next(struct meta_reader *r, struct arena *a, const char *key, struct blob_file *file)
{
    enum { REPO_ID, PATH, NAME };
    struct sql *q =
        sql_query(r,
                  "SELECT repo_id, path, name FROM artifact INDEXED BY artifact_by_blob "
                  "WHERE blob_id = (SELECT id FROM blob WHERE key = ?) AND (repo_id, path) > (?, ?) "
                  "ORDER BY repo_id, path LIMIT 1",
                  key, file->repo_id, file->path ? file->path : "");
    bool found = sql_row(q);

    if (found)
        *file = (struct blob_file){ sql_int(q, REPO_ID), sql_str(q, PATH, a), sql_str(q, NAME, a) };
    sql_end(q);
    return found;
}
