/* SPDX-License-Identifier: Apache-2.0 */
/* The leader's side of pantera/meta/artifacts/completion.h. */
#ifndef STORAGE_META_ARRIVAL_H
#define STORAGE_META_ARRIVAL_H

#include <jansson.h>

#include "pantera/meta/artifacts/completion.h"

/* --- completion.c --- */

/* The prefix of the release that has the file `path`, or NULL if the file stands alone. `name` and `version`
 * are those of the file's row; if they are NULL, the path decides. */
const char *release_prefix(struct arena *a, const char *type, const char *path, const char *name,
                           const char *version);
/* `parts` has one bit for each `enum release_part`. */
bool release_parts_suffice(int64_t parts);

/* --- arrival.c --- */

/* Notes that the operation has stored a visible file with new bytes in the repository `repo_id` of its
 * arguments. */
void arrival_note(struct txn *t, const char *path, bool is_new_path);
/* Call it after a successful operation. Updates the state of the releases that have got files, and adds a row
 * to the audit log for each one that has become complete. `envelope` is that of audit_trace. */
void arrivals_settle(struct txn *t, const char *op, const json_t *args, const json_t *envelope);
/* Drops the state of the file's release once none of its files is stored or kept for a restore. */
void incomplete_release_prune(struct txn *t, int64_t repo_id, const char *path);
/* For a deleted repository. True: more may be left. */
bool incomplete_releases_forget(struct txn *t, int64_t repo_id);

#endif
