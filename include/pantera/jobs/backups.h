/* SPDX-License-Identifier: Apache-2.0 */
/* The catalog of the backups in a storage, for the API and for the jobs.
 * What:    lists the folder of the backups, page by page, and reads every manifest.
 * Not:     the layout of a backup, and reading its content (src/jobs/backup/backup.h).
 * Threads: the loop that the store was opened on. Nothing blocks. */
#ifndef PANTERA_BACKUPS_H
#define PANTERA_BACKUPS_H

#include <jansson.h>

#include "pantera/blob.h"
#include "pantera/worker.h"

enum { BACKUP_NAME = 40, BACKUP_CLUSTER = 8 };

struct backup_entry {
    char name[BACKUP_NAME];
    char cluster[BACKUP_CLUSTER + 1]; /* the end of the name: the first digits of the cluster's id */
    char folder[BACKUP_CLUSTER + 1];  /* of its objects: the cluster's own, or one that it has inherited */
    bool is_ours;                     /* false until lineage_mark has run */
    json_t *manifest; /* NULL: it is not JSON, is archived, or has vanished since the listing */
    bool vanished;
    bool archived;       /* The store has moved the manifest to a class that cannot be read. */
    bool foreign_format; /* a newer version wrote the backup */
    bool metadata_only;
    bool is_of_copy; /* Its cluster had not taken over. */
    bool marked;     /* a job has found damage */
    bool complete;   /* nothing is known that would prevent a full restore */
    /* The sizes of its files in the storage; -1: missing. */
    int64_t manifest_bytes, db_bytes, objects_bytes;
    /* The continuous backup has made it. The line is 0 for other backups, and if the manifest is unusable. */
    bool is_base;
    unsigned line;
    struct meta_history history;
};

struct catalog {
    struct backup_entry *entries; /* oldest first */
    size_t count;
    /* private */
    struct blob_entry *files; /* in the order of their names */
    size_t file_count;
};

enum catalog_scope { CATALOG_ALL, CATALOG_BASES };

/* Fills *ret and calls on_done once, later. Borrows `store` and `ret` until then. Release the catalog also
 * after an error. */
void catalog_read(struct loop *loop, struct blob_store *store, enum catalog_scope scope, struct catalog *ret,
                  void (*on_done)(struct catalog *c, enum err e, const struct why *why));
/* The size of the file NAME.SUFFIX, also of a backup without a manifest. -1: there is no such file. */
int64_t catalog_file_bytes(const struct catalog *c, const char *name, const char *suffix);
void catalog_release(struct catalog *c);

/* --- the continuous backup --- */
/* Lets the shipper store the last entries and end; jobs_idle tells when it has. Any thread. */
void shipping_stop(void);

#endif
