/* SPDX-License-Identifier: Apache-2.0 */
/* The state of the job `retention`, and the steps that delete what the verdicts name.
 * Threads: the job's. */
#ifndef JOBS_RETENTION_RUN_H
#define JOBS_RETENTION_RUN_H

#include "src/jobs/retention/verdict.h"

struct doomed_version {
    struct verdict verdict;
    bool stays; /* it has changed or got a name since the verdict, or its document cannot be changed */
};

/* One commit takes all versions that a batch has of one document. So this limit bounds the time of that
 * commit, and a higher one would store the document less often. Hidden files come on top. */
enum { BATCH_FILES_MAX = 400 };

struct version_batch { /* of one or more packages; a version with more files than the limit is alone */
    struct arena arena;
    struct doomed_version *list;
    unsigned count, file_count;
};

struct run {
    struct job *job;
    const struct retention *rules; /* of the current repository */
    int64_t now_ms;
    struct judge judge;
    struct version_batch batch;
    bool waiting; /* a version stays for a reason that can end without a change of its files */
    unsigned failed;
    struct why why;         /* of the last failure */
    bool stopped;           /* the job was canceled, or the repository has other rules now or is read-only */
    const char *unfinished; /* the last repository in which the run has stopped; or NULL */
};

/* --- retention.c --- */
bool run_goes_on(struct run *r); /* reports the progress, and sets `stopped` */
void run_fail(struct run *r, const char *what, enum err e, const struct why *why);
const char *run_request_id(const struct run *r, struct arena *a); /* for the audit log */
/* `marked`: only for the packages that have marks. */
void run_packages_each(struct run *r, bool marked, void (*each)(struct run *r, const char *package));

/* --- versions.c --- */
/* Copies the verdict into the batch. If it does not fit, the batch is deleted first. */
void versions_add(struct run *r, const struct verdict *v);
void versions_confirm(
    struct run *r);                  /* sets `stays` of the versions that have changed since their verdicts */
void versions_delete(struct run *r); /* empties the batch */

/* --- only_copy.c --- */
/* With cache.keep_vanished: sets `stays` of the batch's versions, unless upstream has all their files. */
void only_copies_keep(struct run *r);

/* --- unlist.c --- */
/* Deletes the versions of the batch that a document lists, with their files, or sets their `stays`. */
void listed_versions_delete(struct run *r);

/* --- parts.c --- */
/* Deletes the parts of a package that no version needs. Returns how many files it has looked at. */
unsigned parts_sweep(struct run *r, const char *package);

/* --- deletions.c: a deletion is a JSON object for a few files that go together --- */
enum deletion_log {
    DELETION_LOGGED_BY_FILE, /* as artifact.delete */
    DELETION_LOGGED_WHOLE,   /* as artifact.commit */
};
enum { ANY_DATE = -1 };
struct file_dates_seen {
    int64_t modified_ms, used_ms; /* or ANY_DATE */
};
json_t *deletion_append(const struct run *r, json_t *deletions); /* the array owns the result */
/* Returns the new item, which the deletion owns. */
json_t *deletion_add(json_t *deletion, const char *path, struct file_dates_seen seen);
/* Gives a manifest its mark (RETENTION_MARKS), unless it has one, and makes the mark this run's own. */
void deletion_mark(const struct run *r, json_t *deletion, const char *part);
void deletions_log(const struct run *r, json_t *deletions, enum deletion_log log);
/* Commits some deletions from the index *at on, in order, and moves *at behind them. An error belongs to the
 * deletion at *at. PRECONDITION: one of its files has other dates by now, or a workload needs it. */
enum err deletions_step(struct run *r, const json_t *deletions, size_t *at, struct why *why);

#endif
