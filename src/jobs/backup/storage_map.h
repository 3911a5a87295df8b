/* SPDX-License-Identifier: Apache-2.0 */
/* Where the storages of a backup are today. The backup only knows how the first cluster once reached them, so
 * the storages that the operator has given to the new cluster come first. */
#ifndef JOBS_BACKUP_STORAGE_MAP_H
#define JOBS_BACKUP_STORAGE_MAP_H

#include "src/jobs/backup/backup.h"
#include "src/jobs/owners.h"

/* A storage as one of the two clusters defines it. */
struct storage_place {
    const char *name;
    json_t *config;
    bool is_inherited; /* The definition comes from the backup. */
    bool is_sealed;    /* Its credentials need a key that is lost. */
    struct blob_store *store;
};

struct mapped_storage {
    struct storage_place inherited;
    bool is_used;                      /* It has objects, or a repository would store some in it. */
    bool serves_undo;                  /* A deleted repository would use it after an undo. */
    int object_store;                  /* as in object_record.store; -1: it has no objects */
    struct storage_place *source;      /* has the first cluster's objects */
    struct storage_place *destination; /* The restored cluster will use this place. */
};

struct storage_map {
    struct job *job;
    struct meta_reader *metadata; /* the backup's */
    const struct backup_entry *backup;
    const struct seal_key *keys;
    const struct object_list *objects;
    const struct store_names *object_stores;
    bool keeps_storages;
    /* out */
    struct mapped_storage *storages;
    unsigned count;
    struct storage_place *own_default, *of_backup; /* two of the new cluster's storages */
    bool is_in_place;                              /* The artifacts stay at the first cluster's addresses. */
    /* private */
    struct storage_place *defined;
    unsigned defined_count;
};

/* --- storage_map.c --- */
/* Only reads. Release the map also after an error. */
enum err storage_map_make(struct storage_map *m, struct why *why);
void storage_map_release(struct storage_map *m);
/* Lets the new cluster's folders pass as the restored locations, even if they have got no objects. */
enum err storage_map_adopt(const struct storage_map *m, struct why *why);
/* Maps the name of each storage whose definition changes to the new one. The object is the job's. */
json_t *storage_map_changes(const struct storage_map *m);
/* Sets p->store, and makes sure that the storage answers. May be repeated. */
enum err storage_place_open(const struct storage_map *m, struct storage_place *p, struct why *why);
/* Opens s->source. NOT_FOUND: it answers, but has none of the objects. */
enum err storage_source_open(const struct storage_map *m, const struct mapped_storage *s, struct why *why);
/* Adds the name of the storage and advice to an error. Passes OK through. */
enum err storage_place_fail(const struct storage_place *p, enum err e, struct why *why);

/* --- liveness.c --- */
/* Watches for signs of the first cluster and its successors, for up to 12 s. Fails with CONFLICT if one runs
 * where the restored cluster would write. */
enum err first_cluster_watch(const struct storage_map *m, struct why *why);
/* Reports a loss if the open storages show that the cluster ran on without reaching the storage of its log,
 * which ends at `end_ms`. Notes in the job's progress: last_seen. */
enum err log_outage_report(const struct storage_map *m, struct blob_store *log, const char *cluster,
                           int64_t end_ms, struct why *why);

#endif
