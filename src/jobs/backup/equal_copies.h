/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the copies that backups have of an object under another id. A relocation, a repair or a repeated
 * upload gives the same bytes a new id. */
#ifndef JOBS_BACKUP_EQUAL_COPIES_H
#define JOBS_BACKUP_EQUAL_COPIES_H

#include "src/jobs/backup/backup.h"

struct equal_copy;
struct equal_copies {
    struct job *job;
    struct blob_store *store;
    const struct object_list *wanted;
    struct equal_copy *all; /* one for each wanted object, in the order of digests */
};

/* Borrows the storage of the backups and the list. */
void equal_copies_init(struct equal_copies *copies, struct job *j, struct blob_store *store,
                       const struct object_list *wanted);
/* Borrows the backup, and skips it if its list is unusable. The first backup that has a copy wins. */
enum err equal_copies_add(struct equal_copies *copies, const struct backup_entry *b, struct why *why);
/* Sets t->from and t->from_key for a record of the wanted list. NOT_FOUND: no backup names such a copy. */
enum err equal_copies_find(const struct equal_copies *copies, const struct object_record *record,
                           struct transfer *t, struct why *why);
void equal_copies_release(struct equal_copies *copies); /* also a zeroed one */

#endif
