/* SPDX-License-Identifier: Apache-2.0 */
/* The connection on which two copies of the replica are compared. */
#ifndef STORAGE_META_RESTRICTIONS_COPIES_H
#define STORAGE_META_RESTRICTIONS_COPIES_H

#include "storage/meta/internal.h"

/* Opens `path` as the main database of t->connection, and attaches the other copy as `newest`. Close the
 * connection also after an error. */
enum err copies_open(struct txn *t, const char *path, const char *newest_path, struct why *why);
enum err comparison_failed(sqlite3 *db, const char *subject, struct why *why);

#endif
