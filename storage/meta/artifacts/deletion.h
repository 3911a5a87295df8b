/* SPDX-License-Identifier: Apache-2.0 */
/* How operations keep deleted files, record them, and let them go. pantera/meta/artifacts/deletion.h and
 * deleted.h explain the records and the files. */
#ifndef STORAGE_META_ARTIFACTS_DELETION_H
#define STORAGE_META_ARTIFACTS_DELETION_H

#include "pantera/meta/artifacts/deleted.h"
#include "pantera/meta/artifacts/deletion.h"
#include "storage/meta/sql.h"

/* A condition on a row of `repository` or `deleted_repository`. */
#define KEEPS_BY_DEFAULT(row) "(" row ".config ->> '$.repo.keep_deleted' IS NULL)"

/* A condition on a row of `deletion`: it has not ended. */
#define DELETION_IS_OPEN "state IN ('" DELETION_KEPT "', '" DELETION_INCOMPLETE "')"

/* Files from a backup only wait for their undo, whatever `keep_deleted` says. */
enum { RETRIEVAL_KEPT_MS = 24 * 3600 * 1000 };

/* The paths below a folder ("": all) are those from `from` to before `to`. */
struct path_range {
    const char *from, *to;
};
struct path_range paths_below(struct arena *a, const char *folder);
/* The kept files of the repository ?1 that have the path ?2, or one in the range from ?3 to ?4. */
#define DELETED_AT_OR_BELOW                                                                                  \
    "SELECT * FROM deleted_artifact WHERE repo_id = ?1 AND path = ?2 UNION ALL "                             \
    "SELECT * FROM deleted_artifact WHERE repo_id = ?1 AND path >= ?3 AND path < ?4"

/* What the running operation knows about the deletions in one repository. */
struct keeping {
    int64_t repo_id;
    const char *type;  /* NULL: it is not hosted, or a build cache, and keeps nothing */
    int64_t period_ms; /* 0: it keeps nothing */
    /* The records of the operation's own request; 0: not looked up yet. */
    int64_t deletion_id, overwrite_id;
};

/* --- deleted_keep.c: the kept files --- */

struct keeping *keeping_of(struct txn *t, int64_t repo_id);

struct file_removal {
    int64_t repo_id;
    const char *path;
    bool keeps_hidden;   /* the file is kept even if it is an index */
    bool is_collected;   /* nobody has named this very file, so an unfinished push may get it back */
    const json_t *cause; /* as for deletion_for; or NULL */
};
/* Call it before the row of a deleted file goes. Returns the id of the kept copy, which takes over the
 * reference to the blob; or 0. */
int64_t deleted_keep(struct txn *t, const struct file_removal *removal);
/* Before a commit that deletes or overwrites files: also keeps the documents that it changes, as they list
 * the files. */
void deleted_documents(struct txn *t, const json_t *commit);

/* Gives a file that has its row again what it had besides its bytes: its rank and its marks. Then
 * removes the kept copy. */
void deleted_restored(struct txn *t, const struct deleted_row *copy);
/* Removes a kept file, and notes in its record what has become of it. Returns the bytes that this frees. */
int64_t deleted_drop(struct txn *t, int64_t id, enum deletion_file_state state);
/* Takes a file out of its record, and keeps it only for the push that has claimed it. */
void deleted_leave_to_push(struct txn *t, int64_t id);

/* --- overwrite.c: replaced content --- */

/* Call it before a visible file gets other bytes. True: the old ones are kept, with the blob's reference. */
bool overwrite_keep(struct txn *t, int64_t repo_id, const char *path, bool is_by_undo);
/* The first item of a commit that will overwrite a file of a format with documents; or NULL. */
const json_t *overwriting_item(struct txn *t, const json_t *commit);
void overwrite_properties_restore(struct txn *t, int64_t id); /* of a kept copy, to the file at its path */

/* --- deletion.c: the records --- */

/* Finds or begins the record for a file that is about to be deleted. By default that is the record of the
 * running request. `cause` can name another: by the `request_id` of a retention run, or by `with`, the path
 * of a deleted file that this one was a part of. */
int64_t deletion_for(struct txn *t, struct keeping *keeping, const char *path, const json_t *cause);
json_t *deletion_cause_of_overwrite(struct txn *t); /* by the running request; in the operation's arena */
/* The kept record that has the newest copy of a path, or 0. */
int64_t deletion_of_path(struct txn *t, int64_t repo_id, const char *path);
bool deletion_keeps_path(struct txn *t, int64_t id, int64_t repo_id, const char *path);
int64_t deletion_begin(struct txn *t, int64_t repo_id, const json_t *cause);
/* `file` needs no `unit`. */
void deletion_file_add(struct txn *t, int64_t id, const char *type, const struct deletion_file *file);
void deletion_file_settle(struct txn *t, int64_t id, int64_t file_id, enum deletion_file_state state);
/* Ends a deletion that is still open. The sweep removes its files. */
void deletion_end(struct txn *t, int64_t id, const char *state);

/* --- deleted_purge.c --- */

bool deleted_is_index(struct txn *t, int64_t file_id); /* DELETION_INDEX */
/* Ends the deletions that only the default keeps in a store, within the budget. True: more may be left. */
bool deletions_give_way(struct txn *t, const char *store, int64_t *ret_count);

/* --- deleted_review.c --- */

/* Applies a repository's new `keep_deleted` to the files that it has deleted before. */
void deleted_review_repository(struct txn *t, int64_t repo_id, const json_t *old, const json_t *config);
void deleted_review_owner(struct txn *t, const char *owner); /* purges the files that this user uploaded */
bool deleted_reviews_run(struct txn *t);                     /* true: more may be left */

/* --- repositories/shortage.c --- */

/* Notes that files have given way for the store's shortage. */
void shortage_release(struct txn *t, const char *store, int64_t bytes);

/* --- repositories/deleted_repository.c --- */

/* Call it before the repository's row is deleted. False: the repository cannot be kept. */
bool deleted_repository_keep(struct txn *t, int64_t repo_id);
/* Hands the repository of a deletion, if it has one, to repo.sweep. */
void deleted_repository_release(struct txn *t, int64_t deletion_id);
/* repository.c: has repo.sweep remove all rows of a repository. */
void repository_discard(struct txn *t, int64_t repo_id);

#endif
