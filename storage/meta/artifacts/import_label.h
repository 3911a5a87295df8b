/* SPDX-License-Identifier: Apache-2.0 */
/* How operations keep the labels of imports in step with the files. */
#ifndef STORAGE_META_IMPORT_LABEL_H
#define STORAGE_META_IMPORT_LABEL_H

#include "pantera/meta/artifacts/import_label.h"
#include "storage/meta/sql.h"

/* Replaces the label of a path. A name or version that is NULL comes from the file, or else from the path.
 * False: the path has a file that the label does not describe, so nothing has changed. */
bool import_label_write(struct txn *t, int64_t repo_id, const char *path, struct import_label label);
void import_label_copy(struct txn *t, int64_t from_repo, const char *from, int64_t to_repo, const char *to);
/* The path has a new file. The label stays only if it describes that file. */
void import_label_file_written(struct txn *t, int64_t repo_id, const char *path);
/* A file of the path is gone for good. The label stays only if the path has another, restorable or not. */
void import_label_file_gone(struct txn *t, int64_t repo_id, const char *path);
/* Deletes one label that has no file. It looks at `path`, or below that folder if `tree` is set.
 * Returns false if it finds no such label. */
bool import_label_delete_bare(struct txn *t, int64_t repo_id, const char *path, bool tree);
/* Deletes labels of a deleted repository. True: more may be left. */
bool import_labels_forget(struct txn *t, int64_t repo_id);

#endif
