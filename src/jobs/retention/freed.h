/* SPDX-License-Identifier: Apache-2.0 */
/* Counts the bytes that retention frees in the storage. Files with equal bytes share one object, which is
 * freed only if no file in any repository keeps it. It leaves the storage when the last deletion that has it
 * can no longer be undone.
 * Threads: a job's. */
#ifndef JOBS_RETENTION_FREED_H
#define JOBS_RETENTION_FREED_H

#include "src/jobs/retention/parts_plan.h"

struct freed {
    struct judge *judge;
    struct arena *arena;
    json_t *objects;          /* {key: size} of the noted files */
    json_t *packages, *paths; /* sets: the packages that a preview has evaluated, and their doomed files */
    unsigned other_packages;  /* evaluated although they are on other pages */
};
struct freed freed_begin(struct judge *j, struct arena *a);

/* --- a run notes files before it tries to delete them, and reports afterwards --- */
void freed_note_version(struct freed *f, const struct verdict *v);
void freed_note_parts(struct freed *f, const struct parts_plan *plan);
void freed_report(const struct freed *f); /* adds to "freed_bytes" in the job's progress */

/* --- a preview notes each package of its page --- */
void freed_note_package(struct freed *f, const struct verdicts *all, const struct parts_plan *plan);
/* The results of all pages add up, because an object counts on the page that has its first file. */
int64_t freed_forecast(struct freed *f);

#endif
