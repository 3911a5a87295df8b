/* SPDX-License-Identifier: Apache-2.0 */
/* How operations write and obey the records of purges (pantera/meta/artifacts/purge.h). */
#ifndef STORAGE_META_ARTIFACTS_PURGE_RECORD_H
#define STORAGE_META_ARTIFACTS_PURGE_RECORD_H

#include "pantera/meta/artifacts/purge.h"
#include "storage/meta/artifacts/objects.h"

/* Records a kept file. Call it before its row of deleted_artifact is deleted. */
void purge_record_deleted(struct txn *t, int64_t file_id);
/* Records a file of a purged repository. Call it before its row of `artifact` is deleted. */
void purge_record_file(struct txn *t, int64_t repo_id, const char *path);
/* Notes that a user has purged the repository of this deletion. Its sweep then records the files. */
void purge_record_repository(struct txn *t, int64_t deletion_id);
bool repository_was_purged(struct txn *t, int64_t repo_id);
/* Call it before a repository's row is deleted, so that its records keep its last name. */
void purge_record_last_name(struct txn *t, int64_t repo_id);

/* Call it before a path gets new content. CONFLICT: `obeys_purges`, and this content was purged there.
 * Otherwise the file's record ends. */
enum err purge_record_admit(struct txn *t, const struct written_file *file, bool obeys_purges,
                            struct why *why);

#endif
