/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a deletion from overtaking a change or a use of its file. Retention decides from rows that it read
 * earlier, so each of its deletions repeats the dates that it saw. A commit that relies on a shared part, as
 * a manifest relies on its layers, notes that as a use. Whichever of the two commits comes second fails. */
#ifndef STORAGE_META_FILE_USE_H
#define STORAGE_META_FILE_USE_H

#include "storage/meta/sql.h"

/* Notes that a commit relies on this file, if it is a shared part that a collection could be deleting. */
void file_use_note(struct txn *t, int64_t repo_id, const char *path);
/* PRECONDITION if the file's dates differ from the item's `if_modified_ms` or `if_used_ms`. */
enum err file_use_check(struct txn *t, int64_t repo_id, const json_t *item, struct why *why);

#endif
