/* SPDX-License-Identifier: Apache-2.0 */
/* Copies of the replica that leave the cluster, and come back as another one.
 * Not:     where backups are kept, and their objects (src/jobs).
 * Threads: any that may block. */
#ifndef PANTERA_META_BACKUP_H
#define PANTERA_META_BACKUP_H

#include "pantera/meta.h"
#include "pantera/meta/job.h"

/* An object that the metadata names. */
struct object_row {
    const char *key, *store;
    int64_t size;
    unsigned char sha256[32];
};
/* Opens a copy of a replica, a file that nobody changes, without its WAL. The file may be unlinked
 * afterwards. Close the reader with meta_reader_close. */
struct meta_reader *meta_frozen_open(const char *path);
enum object_scope {
    OBJECTS_ALL,
    OBJECTS_IRREPLACEABLE, /* without the cached files that can be fetched or built again */
    /* The documents that the server maintains beside the files of clients. Every change of a package replaces
     * some of them. */
    OBJECTS_OF_INDEXES,
};
/* Calls `each` for the objects that the metadata names, in the order of their keys. Ends with the first
 * error that `each` returns. Leaves out the objects that a deleted repository has in a deleted storage
 * location. */
enum err meta_objects(struct meta_reader *frozen, enum object_scope scope,
                      enum err (*each)(const struct object_row *row, void *arg, struct why *why), void *arg,
                      struct why *why);
/* "REPOSITORY/PATH" of a file with that object, for messages; with " (deleted)" if only `keep_deleted` holds
 * it. NULL: there is no such file. */
const char *object_user(struct meta_reader *r, struct arena *a, const char *key);
/* The same, but only for a deleted file. */
const char *object_deleted_user(struct meta_reader *r, struct arena *a, const char *key);
/* As object_user, for all files with that object, as a new array. */
json_t *object_users(struct meta_reader *r, const char *key);
bool storage_is_named(struct meta_reader *r, const char *name); /* by a repository */
/* Would a deleted repository use this global storage location after an undo? */
bool storage_serves_undo(struct meta_reader *r, const char *name);
/* Do only proxies and build caches have files with that object? It can be fetched or built again. */
bool object_is_only_cached(struct meta_reader *r, const char *key);
/* Can the object be fetched or built again, as OBJECTS_IRREPLACEABLE understands it? */
bool object_is_replaceable(struct meta_reader *r, const char *key);
bool object_is_index(struct meta_reader *frozen, const char *key); /* of a repository that exists */
/* Apart from caches, is the object only there because of the default period of `keep_deleted`, or for a
 * deleted repository in a deleted storage location? Then its loss is no failure. */
bool object_is_spare(struct meta_reader *r, const char *key);

/* The size of the WAL's file, which grows while a copy of the replica is open. Does not block. */
uint64_t meta_wal_bytes(void);

/* True from a restore until an operator allows deletions, by setting HOLD_SETTING to false. Meanwhile the
 * cluster runs no retention, deletes no object, and keeps deleted files and the audit log beyond their
 * time. */
#define HOLD_SETTING "deletions_held"
bool deletions_held(struct meta_reader *r);

/* Appends to `undone` a sentence for each revocation or block that `newest_path` has and `path` lacks, and if
 * `applies`, carries it into `path`. A sentence says so if that is impossible. Both files are closed copies
 * of one cluster's replica. Carried secrets may be sealed with any key that the newest copy uses. */
enum err meta_restrictions_carry(const char *path, const char *newest_path, bool applies, int64_t now_ms,
                                 json_t *undone, struct why *why);
/* True if `newest_path` comes from a restore to a time before the state of `path`. Then it cannot tell what
 * became of the rows that were made in between. */
bool meta_copies_have_forked(const char *path, const char *newest_path);
/* Sets lost_uploads, returning_deleted and returning_yanked in `differences`, each to {count, repositories:
 * [{name, count, examples}]}. They count the versions of hosted repositories, or files if those have none,
 * and name only the first ones. NOT_IMPLEMENTED: a newer release has changed the tables. */
enum err meta_files_compare(const char *path, const char *newest_path, json_t *differences, struct why *why);
json_t *meta_difference_new(void); /* an empty one of those three */
/* Removes the files from `path` that `newest_path` has purged, and adds them to the difference `left_out`.
 * Both copies must have this release's schema. */
bool meta_copy_has_purges(const char *path);
enum err meta_purges_carry(const char *path, const char *newest_path, int64_t now_ms, json_t *left_out,
                           struct why *why);
/* For a backup without files, after meta_files_compare: sets `purged` to the versions whose content the
 * newest copy no longer keeps, and takes them out of returning_deleted. */
enum err meta_purges_compare(const char *path, const char *newest_path, json_t *differences, struct why *why);
/* meta_restrictions_carry needs grants_are_lost (pantera/auth/loss.h). Set it before the cluster starts. */
typedef bool meta_rights_lost(const json_t *before, const json_t *after);
void meta_set_rights_lost(meta_rights_lost *judge);
/* The setting lists the short ids of the clusters whose shipped log this one may continue. */
#define PREDECESSORS_SETTING "predecessors"

/* Turns a copy of a cluster's replica, a file that nobody uses, into the first replica of another
 * cluster. Forgets what belongs to the first cluster's nodes: its log, members, uploads and jobs. Holds
 * deletions. */
struct restore_order {
    int cluster_schema; /* a newer backup would end a hold, and the nodes with an older program */
    json_t *storages;   /* maps names of stores to their new configurations, with clear secrets; or NULL */
    /* The artifacts were copied. The other objects (chunks of uploads, garbage) are forgotten. */
    bool has_copied;
    bool needs_no_hold;         /* The node gets its own newest state back, so its rules are not outdated. */
    const json_t *takeover;     /* becomes the value of TAKEOVER_SETTING */
    const struct seal_key *key; /* the first cluster's, which the new one takes over */
    /* Drops what was sealed with the first cluster's key: `key` is another one. */
    bool without_secrets;
    const json_t *predecessors;  /* This list becomes the value of PREDECESSORS_SETTING. */
    const json_t *restored_from; /* becomes the value of RESTORED_FROM_SETTING */
    const struct job_row *job;   /* the only job that the new cluster knows: the one that restores it */
};
/* May be repeated. CONFLICT: the backup's schema is newer than the cluster's. */
enum err meta_restore(const char *path, const struct restore_order *order, struct why *why);
/* CONFLICT: the cluster is in use, because it has artifacts, or other repositories than at its start.
 * A deleted repository counts only with an explicit `keep_deleted`. */
enum err meta_unused(struct meta_reader *r, struct why *why);

/* Prepares the replica in `dir`, which nobody has open, for a log that begins anew. Blocks. */
void meta_begin_history(const char *dir);

#endif
