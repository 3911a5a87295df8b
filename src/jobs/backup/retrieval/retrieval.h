/* SPDX-License-Identifier: Apache-2.0 */
/* What the steps of the job `retrieve` share.
 *
 *   choose.c finds the backup and the files that the user has named → plan.c adds what they need →
 *   content.c copies their objects → retrieve.c records them as a deletion, and reports
 *
 * A *unit* is a version, an image, or a file without a version. It is recorded whole or not at all. */
#ifndef JOBS_BACKUP_RETRIEVAL_H
#define JOBS_BACKUP_RETRIEVAL_H

#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/repositories/repository.h"
#include "src/jobs/backup/backup.h"

enum { RETRIEVAL_FILES_MAX = 50000 };

struct retrieved_file {
    const char *path;
    struct artifact_row row; /* in the backup */
    bool is_wanted;          /* the repository lacks it, or it is the index that lists such a file */
    bool differs;            /* the repository has other content at its path */
    json_t *needs;           /* paths, which the backup may lack; NULL: not known yet */
    const char *problem;     /* why its content cannot be used; or NULL */
    const char *key;         /* of the new object, once that is stored; "" in a dry run */
    const struct retrieved_unit *last_unit; /* that has taken it */
    bool is_listed;                         /* by wanted_files */
};

struct file_list { /* in the job's arena */
    struct retrieved_file **all;
    unsigned count;
};

struct retrieved_unit {
    const char *title;
    struct file_list files; /* its own files, and after units_plan also all that they need */
    unsigned own_count;
    bool is_present; /* the repository has all of it */
    bool has_conflict;
    bool was_purged; /* and the user has not asked for purged files */
};

struct retrieval {
    struct job *job;
    struct repository_row repo;
    bool is_dry_run;

    /* choose.c */
    struct blob_store *store;
    struct catalog catalog;
    const struct backup_entry *backup;
    struct meta_reader *metadata; /* of the backup */
    int64_t source_id;            /* the repository's id there */
    json_t *named;                /* paths */

    /* plan.c */
    struct retrieved_unit *units;
    unsigned unit_count;

    /* content.c */
    json_t *reserved_keys;
    struct opened_store *stores;
    unsigned store_count;
};

/* --- choose.c --- */
/* Opens the backup that the job names, or else the newest one that has the files. */
enum err named_files_find(struct retrieval *r, struct why *why);

/* --- plan.c --- */
enum err units_plan(struct retrieval *r, struct why *why);
const char *unit_obstacle(const struct retrieved_unit *unit); /* NULL: it can be restored */
/* The wanted files of the units that have no obstacle so far, each once. Hidden files come first. */
struct file_list wanted_files(struct retrieval *r);

/* --- content.c. A file without a good copy gets a `problem`, which is no error. --- */
enum err content_read(struct retrieval *r, struct retrieved_file *file, struct buf *ret, struct why *why);
/* Gives each file an object in the repository's storage. A dry run only verifies the content. */
enum err contents_copy(struct retrieval *r, struct file_list files, struct why *why);
void contents_release(struct retrieval *r); /* The objects that no deletion has taken become garbage. */

#endif
