/* SPDX-License-Identifier: Apache-2.0 */
/* The job `rewrite` changes the rows that migrations must leave alone (migrations/README.md). Notes in its
 * progress: rewrite, rows, percent. */
#include <string.h>

#include "pantera/meta/upgrade.h"
#include "src/jobs/job.h"

static enum err rewrite_step(struct job *j, struct why *why)
{
    enum err e = job_propose(j, REWRITE_OP, json_object(), NULL, why);

    if (e != OK && e != ERR_NOT_LEADER && e != ERR_OUTCOME_UNKNOWN)
        return e;
    return job_step(j, why);
}

/* How many rows the rewrite has visited; -1: it is finished. */
static int64_t rewrite_visited(struct job *j, const char *name)
{
    struct rewrite oldest;
    struct arena a;

    arena_init(&a);
    bool unfinished = rewrite_oldest(j->worker.reader, &a, &oldest) == OK && strcmp(oldest.name, name) == 0;
    arena_release(&a);
    return unfinished ? oldest.visited : -1;
}

static enum err rewrite_finish(struct job *j, const struct rewrite *rewrite, struct why *why)
{
    int64_t total = rewrite_total(j->worker.reader, rewrite);

    json_object_set_new(j->progress, "rewrite", json_string(rewrite->name));
    for (int64_t visited = rewrite->visited; visited >= 0; visited = rewrite_visited(j, rewrite->name)) {
        job_note(j, "rows", visited);
        job_note(j, "percent", visited < total ? 100 * visited / total : 99); /* clients add rows meanwhile */
        enum err e = rewrite_step(j, why);
        if (e != OK)
            return e;
    }
    job_note(j, "rows", total);
    job_note(j, "percent", 100);
    return OK;
}

enum err job_rewrite(struct job *j, struct why *why)
{
    struct rewrite rewrite;
    enum err e = OK;

    while (e == OK && rewrite_oldest(j->worker.reader, &j->arena, &rewrite) == OK)
        e = rewrite_finish(j, &rewrite, why);
    return e;
}
