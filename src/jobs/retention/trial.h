/* SPDX-License-Identifier: Apache-2.0 */
/* The state of the decision about one package, and the steps that verdict.c takes to reach it. */
#ifndef JOBS_RETENTION_TRIAL_H
#define JOBS_RETENTION_TRIAL_H

#include "src/jobs/retention/verdict.h"

struct trial {
    struct judge *judge;
    struct arena *arena;
    const char *package;
    int64_t serial;
    bool alone;         /* other packages are not asked */
    bool reads_nothing; /* For a forecast: it skips the steps that need a stored file or the policy. */
    struct verdicts all;
    struct releases releases;     /* read only if a rule fits a version */
    struct stored_policy *policy; /* opened on first use */
    json_t *with_blocked_parts;   /* {path: true}; NULL: not looked for yet */
    enum err err;
    struct why why;
};

/* --- verdict.c --- */
void trial_evaluate(struct trial *t);
/* Keeps a version that a rule would delete. Does nothing if `reason` is NULL. */
void trial_spare(struct trial *t, struct verdict *v, const char *reason);
void trial_spare_in_doubt(struct trial *t, struct verdict *v); /* because a file cannot be read */

/* --- grouping.c --- */
void verdict_dates_add(struct verdict *v, const struct retention_file *own_file); /* and counts the file */
/* These two append to t->all. */
void trial_collect_versions(struct trial *t);
void trial_collect_builds(struct trial *t, struct verdict version);

/* --- ranks.c: these sort the list, newest first, and count the newer entries of each --- */
void rank_versions(struct arena *a, const struct retention *rules, struct verdicts *all);
void rank_builds(const struct retention *rules, struct verdicts *all);

/* --- folders.c --- */
void trial_find_folders(struct trial *t, struct verdict *v); /* sets v->facts.folders */
void trial_spare_usable_folder(struct trial *t, struct verdict *v);

/* --- parts_blocked.c --- */
/* Sets t->with_blocked_parts. An error, with its text in t->why, means that a part could not be read. */
enum err trial_find_blocked_parts(struct trial *t, struct stored_policy *policy);

/* --- latest.c --- */
void trial_spare_named(struct trial *t);  /* also reads t->releases */
void trial_spare_latest(struct trial *t); /* call it after trial_spare_named */
/* True if a block or an advisory rejects any file of the version or build. */
bool trial_is_blocked(struct trial *t, const struct verdict *v);

#endif
