/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the files with one digest (pantera/meta/artifacts/same_content.h). */
#include "pantera/meta/artifacts/same_content.h"

#include "storage/meta/artifacts/same_bytes.h"
#include "storage/meta/sql.h"

/* The rows of a repository that is being swept have neither `r` nor `k`, and are as good as gone. */
#define WITH_REPOSITORY                                                                                      \
    "LEFT JOIN repository r ON r.id = f.repo_id LEFT JOIN deleted_repository k ON k.repo_id = f.repo_id "    \
    "LEFT JOIN deletion d ON d.id = k.deletion_id WHERE ifnull(r.id, d.id) IS NOT NULL AND "
#define SAME_BLOBS BLOBS_WITH("?1")
#define FILES                                                                                                \
    "SELECT iif(r.id, ?2, ?3), f.repo_id, ifnull(r.type, d.type), path, f.name, version, doc IS NULL, 0, "   \
    "d.id FROM artifact f INDEXED BY artifact_by_blob " WITH_REPOSITORY "blob_id IN " SAME_BLOBS
#define DELETED_FILES                                                                                        \
    "SELECT ?3, f.repo_id, ifnull(r.type, d.type), path, f.name, version, hidden & 1, f.id, "                \
    "ifnull(d.id, f.deletion_id) FROM deleted_artifact f INDEXED BY "                                        \
    "deleted_artifact_by_blob " WITH_REPOSITORY "blob_id IN " SAME_BLOBS

void content_copies_each(struct meta_reader *r, const unsigned char sha256[32],
                         void (*each)(const struct content_copy *copy, void *arg), void *arg)
{
    enum { STATE, REPO_ID, TYPE, PATH, NAME, VERSION, IS_HIDDEN, FILE_ID, DELETION_ID };
    struct sql *q = sql_query(r, FILES " UNION ALL " DELETED_FILES, sql_bytes(sha256, 32),
                              (int64_t)CONTENT_STORED, (int64_t)CONTENT_DELETED);

    while (sql_row(q)) {
        const struct content_copy copy = { .state = (enum content_state)sql_int(q, STATE),
                                           .repo_id = sql_int(q, REPO_ID),
                                           .type = sql_str(q, TYPE, NULL),
                                           .path = sql_str(q, PATH, NULL),
                                           .name = sql_str(q, NAME, NULL),
                                           .version = sql_str(q, VERSION, NULL),
                                           .is_hidden = sql_int(q, IS_HIDDEN) != 0,
                                           .file_id = sql_int(q, FILE_ID),
                                           .deletion_id = sql_int(q, DELETION_ID) };
        each(&copy, arg);
    }
    sql_end(q);
}

int64_t content_arrival_ms(struct meta_reader *r, const unsigned char sha256[32])
{
    return sql_number(r, "SELECT min(created_ms) FROM blob WHERE id IN " SAME_BLOBS, sql_bytes(sha256, 32));
}
