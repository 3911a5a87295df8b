/* SPDX-License-Identifier: Apache-2.0 */
/* Helpers that the files of this folder share, mostly about objects and
 * their keys. Other folders use meta/artifacts/blob.h. */
#ifndef STORAGE_META_OBJECTS_H
#define STORAGE_META_OBJECTS_H

#include "storage/meta/sql.h"

/* Marks an object for deletion. The caller has removed its key from `upload` or `blob`. */
void garbage_add(struct txn *t, const char *key, const char *store);
void object_notes_delete(struct txn *t, const char *key);
/* artifact_put.c: adds a reference to the blob with the bytes that `item` describes, as a "put" does. Its key
 * must be reserved, unless the store has these bytes already. */
enum err blob_take(struct txn *t, json_t *item, const char *store, int64_t *ret_id, struct why *why);
/* Drops one reference. With the last one, the blob's object becomes garbage. */
void blob_unref(struct txn *t, int64_t blob_id);
/* `key` holds the same bytes as the blob's object. The blob takes `key` if its object is `missing`;
 * the key that is not used becomes garbage. The caller has removed `key` from `upload`. */
void blob_rekey(struct txn *t, int64_t blob_id, const char *key, const char *store, const char *missing);
/* True if the store has objects in any state. */
bool store_in_use(struct txn *t, const char *store);
bool store_has_blobs(struct txn *t, const char *store);
/* Conditions of the partial indexes on `block`; a query uses them only if it has the same words. */
#define NOT_OF_FEED "substr(created_by, 1, 5) IS NOT 'feed:'"
#define OF_FEED "substr(created_by, 1, 5) = 'feed:'"
/* Tells the parts of blocks (pantera/meta/policy/block_part.h) from the blocks themselves. */
#define BLOCK_PART "part:"
#define NOT_A_PART "substr(created_by, 1, 5) IS NOT '" BLOCK_PART "'"
/* block_part.c. block_parts_update gives the parts the reason, dates and exemptions of their block. */
struct block;
struct block_parts;
int64_t block_date_if_added(struct txn *t, const struct block *b, struct block_parts parts);
void block_parts_add(struct txn *t, const struct block *b, struct block_parts parts);
void block_parts_update(struct txn *t, const struct block *b);
void block_parts_delete(struct txn *t, const struct block *b);
int64_t block_parts_count(struct txn *t, int64_t block_id);
/* The `exempt` of an image's part, with the repositories in which somebody has allowed its tag. */
const char *block_part_exempt(struct meta_reader *r, struct arena *a, const struct block *part);
/* block.c: the argument `quarantine` of artifact.cache, or NULL. */
void quarantine_follow(struct txn *t, int64_t repo_id, const json_t *quarantine);
/* source_package.c: the argument `built_from`, or NULL. */
void source_package_put(struct txn *t, int64_t repo_id, const json_t *built_from);
/* The same for the version of a stored file. `source` may be NULL. */
void file_source_put(struct txn *t, int64_t repo_id, const char *path, const char *source);
/* block.c: afterwards `source` has exactly one block for each of the subjects. Adds to *changes. */
struct block_subject;
struct block_changes {
    int added, removed;
};
void blocks_replace(struct txn *t, const char *source, const char *reason,
                    const struct block_subject *subjects, size_t count, struct block_changes *changes);
/* The same for a record of block.feed. It skips the packages that feed_subject_read refuses. */
enum err feed_blocks_replace(struct txn *t, const json_t *record, struct block_changes *changes,
                             struct why *why);
enum err feed_subject_read(struct txn *t, const json_t *package, struct block_subject *ret);
/* threat.c: an administrator removes a block. If an indicator made it, that counts as the verdict
 * "benign". */
void threat_block_removed(struct txn *t, int64_t block_id);
/* threat.c: the reports of a deleted user still count, but lose the user's name. */
void threat_reporter_forget(struct txn *t, const char *user);
void agents_forget_account(struct txn *t, const char *account);
struct meta_format;
/* The next number of a counter: 1, 2, ... */
int64_t counter_next(struct txn *t, const char *name);
/* Call stats_add after each insertion, deletion or change of size in `artifact`, with the
 * difference (repository_stats; dashboard.c). */
void stats_add(struct txn *t, int64_t repo_id, int64_t artifacts, int64_t bytes);
void stats_drop(struct txn *t, int64_t repo_id);
/* content_history.c. Call content_stay_end before a file is deleted or gets other content. The other two are
 * about the stays that ended before a time; content_history_trim returns true if more may be left. */
void content_stay_end(struct txn *t, int64_t repo_id, const char *path);
bool content_history_has_older(struct meta_reader *r, int64_t before_ms);
bool content_history_trim(struct txn *t, int64_t before_ms);
/* absence.c. absences_purge deletes the paths from `first` to before `end`; true: more may be left. */
void absence_delete(struct txn *t, int64_t repo_id, const char *path);
bool absences_purge(struct txn *t, int64_t repo_id, const char *first, const char *end);
/* store_usage.c: call these with 1 after inserting a row of `artifact` or `deleted_artifact`, and with -1
 * before deleting one. A change of the row's blob needs both calls. */
void store_count_file(struct txn *t, int64_t repo_id, const char *path, int64_t change);
void store_count_deleted(struct txn *t, int64_t id, int64_t change);
/* Call it after changing a file's created_ms, by which packages are sorted. */
void package_date_changed(struct txn *t, int64_t repo_id, const char *path);
bool package_usage_forget(struct txn *t, int64_t repo_id); /* True: more may be left. */
/* Returns a hosted repository with a file in the store that is live, or that its `keep_deleted` asks to keep;
 * or NULL. Until stores_are_counted, this can read all files of the store. */
const char *store_needed_by(struct txn *t, const char *store);
/* Steps of repo.sweep: each deletes one family of rows of a deleted repository, within the budget of the
 * write. True: more may be left. */
bool cooldown_forget(struct txn *t, int64_t repo_id);
bool exceptions_forget(struct txn *t, int64_t repo_id);
bool upstream_forget(struct txn *t, int64_t repo_id);
bool retired_forget(struct txn *t, int64_t repo_id);
bool index_queue_forget(struct txn *t, int64_t repo_id);
bool deleted_forget(struct txn *t, int64_t repo_id);
/* Begins to adjust a repository's blocks to its new configuration. Returns the result of cooldown.review. */
json_t *cooldown_review(struct txn *t, int64_t repo_id);
/* file_delete.c: path_delete for the `item` of a commit, or NULL. With `was_purged`, no tag is protected. */
enum err file_delete(struct txn *t, int64_t repo_id, const char *path, const json_t *item, struct why *why);
/* Deletes one file, or keeps it as a deleted one. NOT_FOUND: there is no such file. */
enum err path_delete(struct txn *t, int64_t repo_id, const char *path, struct why *why);
/* Makes `to` a hidden file with the bytes of `from`. False: `from` is missing, or `to` is taken. */
bool path_duplicate(struct txn *t, int64_t repo_id, const char *from, const char *to);
/* For an operation that ends an upload session (session.c). The first call lets the operation use
 * the session's keys; the second one, at the end, turns unused keys into garbage. */
enum err session_begin_end(struct txn *t, const char *id, struct why *why);
void session_finish_end(struct txn *t, const char *id);
bool session_in_store(struct txn *t, const char *store);
/* eviction.c: evicts all files with that object, which must be copies in caches. */
void object_evict(struct txn *t, const char *key);
/* served.c. `served`: {scope, entry}, or NULL. */
void served_entry_put(struct txn *t, int64_t repo_id, const char *path, const json_t *served,
                      const char *remote);
void served_entry_delete(struct txn *t, int64_t repo_id, const char *path);

/* After a restart of `node`: deletes the fetch claims of its earlier starts. */
void claims_drop(struct txn *t, int64_t node, const char *incarnation);
/* For an operation that stores an import; `args` as in import.put. Call import_begin first;
 * *ret_done: this key was imported before, so write nothing. Then import_created for each path, and
 * import_end last. */
enum err import_begin(struct txn *t, const json_t *args, bool *ret_done, struct why *why);
enum err import_end(struct txn *t, const json_t *args, struct why *why);
void import_created(struct txn *t, const json_t *args, const char *path);
/* setting.c: reads a setting inside an operation. Returns a new reference or NULL. */
json_t *setting_of(struct txn *t, const char *name);
/* setting.c: true if a global prefix would hide a repository of that name. */
bool prefix_taken(struct txn *t, const char *name);
/* read_only.c: FORBIDDEN if an operator has made the repository read-only. */
enum err signing_key_add(struct txn *t, const json_t *key, struct why *why); /* it signs from now on */
/* artifact_scan.c: PRECONDITION unless the package has so many files that are not hidden, whose modified_ms
 * add up to `stamp`. */
enum err package_unchanged(struct txn *t, int64_t repo_id, const char *package, int64_t files, int64_t stamp,
                           struct why *why);
/* user.c: deletes a user whose time has come, if there is one. */
enum err users_erase_due(struct txn *t, int64_t now, struct why *why);
/* project.c: the members of a project can read `repo` too; a repository was renamed, or deleted (NULL). */
enum err project_repo_add(struct txn *t, const char *project, const char *repo, struct why *why);
const char *project_of_registry(struct txn *t, const char *repo); /* NULL: it is no registry */
void project_repo_renamed(struct txn *t, const char *name, const char *new_name);
/* quota.c. NO_SPACE: the operation has made the repository larger than it may be. `before`: what
 * quota_used gave before the operation. */
int64_t quota_used(struct txn *t, int64_t repo_id);
enum err quota_refuses(struct txn *t, int64_t repo_id, const json_t *args, int64_t before, struct why *why);
enum err read_only_refuses(struct txn *t, int64_t repo_id, struct why *why);
/* caller.c: the first of these repositories that the caller (`by` in args) may not read. NULL:
 * there is none, or the server itself asks (no `by`). */
const char *caller_hidden(struct txn *t, const json_t *args, const char *const *repos, unsigned count);
/* retired.c: call it for each deleted file, so that nobody takes over its package. `name`: the
 * artifact's name, NULL for a hidden document. `type`: from retired_type. */
void retired_add(struct txn *t, int64_t repo_id, const char *type, const char *path, const char *name);
/* The package `name` (or NULL) was published, so its repository keeps its scope in the same way. */
void scope_claim(struct txn *t, int64_t repo_id, const char *name);
const char *retired_type(struct txn *t, int64_t repo_id); /* NULL: not hosted, nothing to remember */
/* repo_key.c: deletes the signing keys of a repository. */
void repo_keys_drop(struct txn *t, int64_t repo_id);
/* index_queue.c: a package has changed; the indexes contain its change `serial`. */
enum err index_queue_add(struct txn *t, int64_t repo_id, const char *package, struct why *why);
void index_queue_add_all(struct txn *t, int64_t repo_id, const char *prefix, const char *suffix);
void index_queue_remove(struct txn *t, int64_t repo_id, const char *package, int64_t serial);
void retention_drop(struct txn *t, int64_t repo_id); /* retention.c: the repository was deleted */
/* retention.c: begins the waiting time if the two configurations have different rules. `old` can be NULL. */
void retention_note_change(struct txn *t, int64_t repo_id, const json_t *old, const json_t *config);
void retention_note_restore(struct txn *t, int64_t repo_id, const json_t *config); /* its rules wait too */
/* artifact_put.c: deletes the row with what depends on it. The caller keeps or releases its blob. */
void artifact_row_delete(struct txn *t, int64_t repo_id, const char *path);
/* document_tail.c. The first leaves `revision` as it is if the document has no entries. */
void document_revision_get(struct txn *t, int64_t repo_id, const char *path, unsigned char revision[32]);
void document_tail_drop(struct txn *t, int64_t repo_id, const char *path);
void document_tail_keep(struct txn *t, int64_t repo_id, const char *path, int64_t deleted_id);
enum err document_tail_open(struct txn *t, int64_t repo_id, const json_t *item, struct why *why);
enum err document_tail_append(struct txn *t, int64_t repo_id, const json_t *item, struct why *why);
void collected_part_add(struct txn *t, int64_t repo_id, const char *path); /* collected_part.c */
/* The bits of deleted_artifact.hidden. Users can neither list nor restore a file that is kept for a push. */
enum { DELETED_WAS_HIDDEN = 1, DELETED_FOR_PUSH = 2 };
#define KEPT_FOR_USERS "hidden < 2"
/* deleted.c */
bool deleted_holds(struct txn *t, const char *key, const char *store); /* the object of a deleted file */
bool deleted_last_is(struct txn *t, int64_t repo_id, const char *path, int64_t blob_id);
/* protected_tag.c: FORBIDDEN if the file is a protected tag. The second function also refuses a folder with
 * such a tag, and any part of its image name, for deletions that have not checked what the tags need. */
enum err protected_tag_refuses(struct txn *t, int64_t repo_id, const char *path, struct why *why);
enum err protected_image_refuses(struct txn *t, int64_t repo_id, const char *path, struct why *why);
/* write_policy.c: FORBIDDEN or CONFLICT if the repository does not take this visible file. */
struct written_file {
    int64_t repo_id;
    const char *path, *version; /* version: or "" */
    bool replaces;              /* the path has other bytes now */
    const char *name;           /* of the package, as in the file's row */
    const unsigned char *sha256;
};
bool write_policy_may_change(struct txn *t, const char *type,
                             const struct written_file *f); /* under `once` */
enum err write_policy_refuses(struct txn *t, const struct written_file *f, struct why *why);
/* search/property.c. Call properties_drop when the bytes of a path go for good, and properties_forget before
 * a row of deleted_artifact goes. */
void properties_drop(struct txn *t, int64_t repo_id, const char *path);
/* As properties_drop, but if the budget of the write is spent, it leaves the rows to properties_sweep. For
 * operations that must delete many files at once. */
void properties_drop_or_defer(struct txn *t, int64_t repo_id, const char *path);
bool properties_sweep(struct txn *t); /* true: more may be left */
bool properties_sweep_due(struct meta_reader *r);
/* The file `to` gets the values of each key that `from` has. */
void properties_copy(struct txn *t, int64_t from_repo, const char *from, int64_t to_repo, const char *to);
void properties_forget(struct txn *t, int64_t deleted_id);
/* Deletes hidden aliases whose stores are empty. */
void alias_purge(struct txn *t);
/* Brings back the deleted aliases that hold files of hosted repositories. */
void alias_reveal(struct txn *t);
/* Hides the aliases of a deleted repository. */
void alias_hide_all(struct txn *t, int64_t repo_id);

#endif
