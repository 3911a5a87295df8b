/* SPDX-License-Identifier: Apache-2.0 */
/* The connection on which two copies of the replica are compared. */
#ifndef STORAGE_META_RESTRICTIONS_COPIES_H
#define STORAGE_META_RESTRICTIONS_COPIES_H

#include "storage/meta/internal.h"

/* Opens `path` as the main database of t->connection, and attaches the other copy as `newest`. Close the
 * connection also after an error. */
enum err copies_open(struct txn *t, const char *path, const char *newest_path, struct why *why);
enum err copies_commit(sqlite3 *db, struct why *why); /* and leaves no write-ahead log behind */
enum err comparison_failed(sqlite3 *db, const char *subject, struct why *why);

/* --- files.c --- */

/* What users call the file `a` of the repository `r`. */
#define VERSION_TITLE "iif(r.type = 'file' OR ifnull(a.version, '') = '', a.path, a.name || ' ' || a.version)"
/* Adds the rows of `query` to a difference, as meta_files_compare describes it. Each row has the name of a
 * repository and a VERSION_TITLE. NOT_IMPLEMENTED: the query does not fit the tables. */
enum err difference_collect(sqlite3 *db, const char *query, json_t *difference, struct why *why);

#endif
