/* SPDX-License-Identifier: Apache-2.0 */
/* Catches up on the indexes of whole repositories (pantera/packages/suite.h). Normally the node that took an
 * upload writes them. If a change is still queued after a whole interval, that node has failed or given up,
 * so the leader writes them. */
#include "pantera/packages/suite_keeper.h"

#include "src/packages/suite/suite_build.h"

struct catch_up {
    unsigned builds;  /* that this run has started, and that have not ended */
    bool leaves_some; /* to their uploaders, or to a build that runs already */
    enum err err;
    struct why why;
};

/* Maps the name of each repository to its oldest change that waited at the last run. */
static json_t *waited;

static void catch_up_end(struct periodic_run *run)
{
    const struct catch_up *c = run->state;

    if (c->err)
        periodic_fail(run, c->err, &c->why);
    else if (c->leaves_some && run->failures) /* This run does not show that the earlier failure is over. */
        periodic_skip(run);
    else
        periodic_done(run);
}

static void on_built(enum err e, const struct why *why, void *arg)
{
    struct periodic_run *run = arg;
    struct catch_up *c = run->state;

    if (e != OK)
        c->err = fail(&c->why, e, "%s", why_text(why, e));
    if (--c->builds == 0)
        catch_up_end(run);
}

void suites_catch_up(struct periodic_run *run)
{
    struct worker *w = run->worker;
    struct catch_up *c = arena_alloc(&run->arena, sizeof *c);
    struct index_queue_repo oldest = { 0 };
    json_t *waiting = json_object();

    run->state = c;
    while (index_queue_next(w->reader, &run->arena, oldest.id, &oldest)) {
        const struct repo *repo = registry_repo(w->registry, oldest.name);
        if (!repo)
            continue;
        struct repo_ref ref = repo_ref_of(repo);
        bool is_abandoned = json_integer_value(json_object_get(waited, oldest.name)) == oldest.serial;
        json_object_set_new(waiting, oldest.name, json_integer(oldest.serial));
        if (is_abandoned && suite_build_then(w, &ref, on_built, run))
            c->builds++;
        else
            c->leaves_some = true;
    }
    json_decref(waited);
    waited = waiting;
    if (c->builds == 0)
        catch_up_end(run);
}
