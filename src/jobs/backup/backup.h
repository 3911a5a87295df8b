/* SPDX-License-Identifier: Apache-2.0 */
/* How backups lie in a storage. Names of backups begin with their time, and several
 * clusters may share a storage:
 *
 *     backups/NAME.json       the manifest, written last: without it there is no such backup
 *     backups/NAME.db         the metadata: a replica
 *     backups/NAME.objects    the objects of the backup (object_list.h): all that the metadata names, or
 *                             only the index documents
 *     backups/NAME.damaged    exists while a part of the backup is known to be missing or damaged
 *     backups/CLUSTER/ab/...  the objects of all backups of a cluster, each once. A successor continues
 *                             its predecessor's folder, and names it in the manifest (lineage.c)
 *     backups/log/...         the log that a cluster ships (continuous/log.h) */
#ifndef JOBS_BACKUP_H
#define JOBS_BACKUP_H

#include "pantera/jobs/backups.h"
#include "src/jobs/object_list.h"

enum { BACKUP_FORMAT = 1 };

#define BACKUPS "backups"
#define BASE_MARK "-base" /* The name of a base has it between the time and the cluster. */

/* --- backup.c --- */
struct line;
/* Writes a backup as the job's arguments say. With a line, it is a base of that line and has no objects. */
enum err backup_make(struct job *j, const struct line *line, struct why *why);
/* Writes the copy into a file, and returns its descriptor. -1: the data folder has no room. */
int replica_duplicate(struct job *j, const struct meta_copy *copy, const char *path);
/* Writes an upgrade backup (upgrade/upgrade.h) of the closed copy of the replica at `path`, which has the
 * state of the time `state_ms`. */
enum err backup_make_for_upgrade(struct job *j, const char *purpose, const char *path, int64_t state_ms,
                                 struct why *why);

/* --- backup_read.c --- */
/* Waits for catalog_read, and warns of archived backups. Release the catalog always. */
enum err catalog_load(struct job *j, struct blob_store *s, struct catalog *ret, struct why *why);
/* Reads only the bases, and gives no warning. */
enum err catalog_load_bases(struct job *j, struct blob_store *s, struct catalog *ret, struct why *why);
/* Gives the named backup, or else the newest one that is no base. Fails if its manifest is unusable. */
enum err catalog_choose(const struct catalog *c, const char *name, struct backup_entry **ret,
                        struct why *why);
/* `cluster` is the short id in the name of a backup or a line. */
bool is_this_cluster(const struct job *j, const char *cluster);
bool backup_key_is_in(const struct backup_entry *b, const struct seal_key *keys);
/* Reads every page and index of a copy of the replica. DIGEST_MISMATCH: it is damaged. Call this before any
 * query, because a query that meets damage ends the process. */
enum err backup_inspect(struct job *j, struct meta_reader *frozen, struct why *why);
/* Fetches the metadata into a file and inspects it. The file exists also if this fails. NOT_FOUND or
 * DIGEST_MISMATCH: the backup is damaged. */
enum err backup_metadata(struct job *j, struct blob_store *s, const struct backup_entry *b, const char *path,
                         struct why *why);
/* The objects of a backup; close the list always. Errors as above. */
enum err backup_objects(struct job *j, struct blob_store *s, const struct backup_entry *b,
                        struct object_list *ret, struct why *why);

/* --- verify.c --- */
/* Sets or removes the file NAME.damaged. */
enum err backup_mark(struct job *j, struct blob_store *s, struct backup_entry *b, bool damaged,
                     struct why *why);
/* Marks every backup that needs one of the objects which `c` has lost. */
enum err backups_mark_lost(const struct copying *c, struct catalog *catalog, struct why *why);

/* --- distance.c --- */
/* Completes the sentence "The location …" if one failure could destroy it together with the database or the
 * files. Otherwise returns NULL. `backup` is the name of one that is there. */
const char *backup_location_risk(struct job *j, const char *storage, const char *backup);

/* --- lineage.c --- */
/* Sets `is_ours` of the backups that this cluster has made or inherited. Bases do not count. */
enum err lineage_mark(struct job *j, struct blob_store *s, struct catalog *c, struct why *why);
/* False if a cluster that may still run keeps objects in this folder. The catalog must be marked. */
bool folder_is_ours(const struct catalog *c, const char *folder);
/* The folder for the objects of a new backup. Only the first BACKUP_CLUSTER characters count. */
const char *lineage_folder(const struct job *j, const struct catalog *c);

/* --- leftovers.c --- */
/* Deletes the files without a manifest in `c` that are older than the backup `limit`, and of its cluster.
 * Those of bases go only if `limit` is a base, and the others only if it is not. */
enum err leftovers_delete(struct job *j, struct blob_store *s, const struct catalog *c, const char *limit,
                          struct why *why);

/* --- prune.c --- */
enum err backup_delete(struct job *j, struct blob_store *s, const char *name, struct why *why);
/* Turns a failure of pruning into a warning, because the new backup is complete anyway. Only CANCELED stays
 * an error. */
enum err pruning_end(struct job *j, enum err e, const struct why *why);
/* Keeps the registry's newest `keep` complete backups of the job's kind. Deletes older backups and the
 * objects that no other backup needs. With `metadata_only`, backups with artifacts stay. The schedule counts
 * and deletes only the backups that it has made. */
enum err backups_prune(struct job *j, struct blob_store *s, bool metadata_only, int64_t keep,
                       struct why *why);
/* Deletes the registry's upgrade backups from before that time, and the objects that only they need. */
enum err upgrade_backups_prune(struct job *j, struct blob_store *s, const char *storage, int64_t before_ms,
                               struct why *why);
/* A backup copies objects before any manifest names them, so nothing may be pruned meanwhile. Several backups
 * can be under way. After OK, call pruning_allow. */
enum err pruning_prevent(struct job *j, struct why *why);
void pruning_allow(void);

#endif
