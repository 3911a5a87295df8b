/* SPDX-License-Identifier: Apache-2.0 */
/* The scheduler of periodic work. A "row" is one kind of work, from the table api/operate/periodic.def. One
 * timer starts the rows that are due, and notices those that hang. The leader keeps each row's state in
 * memory, and stores it when it changes notably. A new leader begins with the stored states, so a row that
 * was failing counts as failing until it succeeds. */
#include "pantera/worker/periodic.h"

#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/crash.h"
#include "pantera/base/fault.h"
#include "pantera/base/gen.h"
#include "pantera/base/log.h"
#include "pantera/cluster/quarantine.h"
#include "pantera/meta/addition.h"
#include "pantera/meta/periodic.h"

enum {
    ROWS_MAX = 64,
    TICK_MAX_MS = 200,
    RETRY_MS = 1000,
    REPORT_EVERY_MS = 5 * 60 * 1000, /* if only the times of successes have changed */
    HANG_INTERVALS = 10,             /* of meta.gc.interval */
    HANG_MIN_MS = 3000,
    HANG_MAX_MS = 5 * 60 * 1000,
};

struct slot {
    struct periodic_run run;
    const struct periodic_row *row;
    struct periodic_state state;
    char suspect[64]; /* if a step crashes */
    bool is_running, handles_errors;
    periodic_fn *then;                     /* waits for the proposal */
    periodic_fn *deferred;                 /* waits for the next tick */
    uint64_t due_ms, began_ms, stepped_ms; /* monotonic */
};

static struct {
    struct worker *worker;
    uv_timer_t timer;
    struct slot slots[ROWS_MAX + 1]; /* the rows, and after them the report */
    unsigned row_count;
    uint64_t term; /* the last one in which this node has led */
    uint64_t settings_generation;
    uint64_t report_due_ms; /* monotonic */
    atomic_uint running;
    atomic_bool is_stopped;
} runner;

static void on_tick(uv_timer_t *timer);

static struct slot *slot_of(struct periodic_run *run)
{
    return container_of(run, struct slot, run);
}

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* The timer waits at least a millisecond, because libuv would otherwise fire it again before it polls. */
static void tick_within(uint64_t ms)
{
    ms = ms ? ms : 1;
    if (ms < uv_timer_get_due_in(&runner.timer))
        check(uv_timer_start(&runner.timer, on_tick, ms, TICK_MAX_MS) == 0);
}

uint64_t periodic_interval_ms(const struct periodic_row *row, const struct config *config)
{
    return row->interval_ms == PERIODIC_GC_INTERVAL ? config->gc_interval_ms : row->interval_ms;
}

/* 0: this node does not lead, or cannot prove that it is current. */
static uint64_t term_as_leader(void)
{
    const struct cluster *cluster = runner.worker->cluster;
    struct cluster_figures figures;

    cluster_figures(cluster, &figures);
    return cluster_is_leader(cluster) && cluster_current(cluster) ? figures.term : 0;
}

static bool row_may_work(const struct periodic_row *row)
{
    if (runner.is_stopped)
        return false;
    if (row->place == PERIODIC_EVERY_NODE)
        return cluster_current(runner.worker->cluster);
    return runner.term && runner.term == term_as_leader();
}

bool periodic_may_work(const struct periodic_run *run)
{
    return run->term == runner.term && row_may_work(container_of(run, struct slot, run)->row);
}

void periodic_wake(struct periodic_run *run)
{
    slot_of(run)->due_ms = 0;
    tick_within(0);
}

/* --- the end of a run --- */

static void run_end(struct slot *slot, uint64_t pause_ms)
{
    check(slot->is_running);
    json_decref(slot->run.proposal.result);
    slot->run.proposal.result = NULL;
    arena_release(&slot->run.arena);
    slot->is_running = slot->state.hangs = false;
    slot->due_ms = clock_mono_ms() + (slot->run.term == runner.term ? pause_ms : 0);
    tick_within(pause_ms);
    runner.running--;
}

static void success_note(struct slot *slot)
{
    if (periodic_state_is_bad(&slot->state))
        log_info("periodic", "'%s' has recovered", slot->row->name);
    slot->state.succeeded_ms = clock_wall_ms();
    slot->state.failures = slot->state.backoff_ms = 0;
}

void periodic_done(struct periodic_run *run)
{
    struct slot *slot = slot_of(run);

    success_note(slot);
    run_end(slot, periodic_interval_ms(slot->row, run->worker->config));
}

void periodic_again(struct periodic_run *run)
{
    success_note(slot_of(run));
    run_end(slot_of(run), 0);
}

void periodic_again_if_changed(struct periodic_run *run)
{
    if (run->proposal.has_changed)
        periodic_again(run);
    else
        periodic_done(run);
}

void periodic_skip(struct periodic_run *run)
{
    struct slot *slot = slot_of(run);

    run_end(slot, smaller(periodic_interval_ms(slot->row, run->worker->config), RETRY_MS));
}

void periodic_fail(struct periodic_run *run, enum err e, const struct why *why)
{
    struct slot *slot = slot_of(run);
    struct periodic_state *state = &slot->state;

    if (!periodic_may_work(run) || e == ERR_NOT_LEADER || e == ERR_NOT_CURRENT) {
        periodic_skip(run);
        return;
    }
    uint64_t backoff_ms = state->backoff_ms ? 2 * (uint64_t)state->backoff_ms : RETRY_MS;
    state->backoff_ms = (int64_t)smaller(backoff_ms, run->backoff_max_ms);
    state->failures++;
    state->failed_ms = clock_wall_ms();
    snprintf(state->error.text, sizeof state->error.text, "%s", why_text(why, e));
    bool is_power_of_two = (state->failures & (state->failures - 1)) == 0;
    if (is_power_of_two) /* A row with a short back-off must not flood the log. */
        log_warn("periodic", "'%s' failed (%lld in a row): %s", slot->row->name, (long long)state->failures,
                 state->error.text);
    run_end(slot, (uint64_t)state->backoff_ms);
}

/* --- the steps of a run --- */

static void step_run(struct slot *slot, periodic_fn *step)
{
    slot->stepped_ms = clock_mono_ms();
    slot->state.hangs = false;
    if (!periodic_may_work(&slot->run)) {
        periodic_skip(&slot->run);
        return;
    }
    crash_watch(slot->suspect);
    crash_if_planted("periodic", slot->row->name);
    step(&slot->run);
    crash_watch(NULL);
}

void periodic_continue(struct periodic_run *run, periodic_fn *then)
{
    slot_of(run)->deferred = then;
    tick_within(0);
}

static void on_proposed(struct proposal *p)
{
    struct slot *slot = container_of(p, struct slot, run.proposal);
    struct why why;

    if (p->err == OK || slot->handles_errors)
        step_run(slot, slot->then);
    else
        periodic_fail(&slot->run, fail(&why, p->err, "%s: %s", p->op, why_text(&p->why, p->err)), &why);
}

static void propose(struct periodic_run *run, const char *op, json_t *args)
{
    check(args != NULL);
    if (!meta_op_available(run->worker->reader, op)) {
        json_decref(args);
        periodic_skip(run);
        return;
    }
    json_decref(run->proposal.result);
    run->proposal =
        (struct proposal){ .op = op, .args = args, .home = &run->worker->loop, .on_done = on_proposed };
    cluster_propose(run->worker->cluster, &run->proposal);
}

void periodic_propose(struct periodic_run *run, const char *op, json_t *args, periodic_fn *then)
{
    slot_of(run)->then = then;
    slot_of(run)->handles_errors = false;
    propose(run, op, args);
}

void periodic_try(struct periodic_run *run, const char *op, json_t *args, periodic_fn *then)
{
    slot_of(run)->then = then;
    slot_of(run)->handles_errors = true;
    propose(run, op, args);
}

/* --- the report, which runs like a row --- */

/* A row that keeps failing is reported each time that its count has doubled. */
static bool state_is_news(const struct slot *slot)
{
    const struct periodic_state *now = &slot->state;
    struct periodic_state stored;

    if (!periodic_state_get(runner.worker->reader, slot->row->name, &stored) || now->hangs != stored.hangs)
        return true;
    return now->failures < stored.failures || (now->failures > 0 && now->failures >= 2 * stored.failures);
}

static void on_reported(struct periodic_run *run)
{
    runner.report_due_ms = clock_mono_ms() + REPORT_EVERY_MS;
    periodic_done(run);
}

static void report_begin(struct periodic_run *run)
{
    bool is_due = clock_mono_ms() >= runner.report_due_ms;

    for (unsigned i = 0; i < runner.row_count && !is_due; i++)
        is_due = state_is_news(&runner.slots[i]);
    if (!is_due) {
        periodic_done(run);
        return;
    }
    json_t *rows = json_array();
    for (unsigned i = 0; i < runner.row_count; i++)
        json_array_append_new(rows, periodic_state_json(runner.slots[i].row->name, &runner.slots[i].state));
    periodic_propose(run, "periodic.report", json_pack("{s:o}", "rows", rows), on_reported);
}

static const struct periodic_row report_row = {
    .name = "report", .begin = report_begin, .interval_ms = RETRY_MS, .backoff_max_ms = 10000
};

/* --- the timer --- */

static void run_begin(struct slot *slot, uint64_t now_ms)
{
    bool is_first = slot->run.term != runner.term;
    char fault_name[48];
    struct why why;

    slot->run = (struct periodic_run){ .worker = runner.worker,
                                       .term = runner.term,
                                       .elapsed_ms = is_first ? 0 : now_ms - slot->began_ms,
                                       .failures = slot->state.failures,
                                       .backoff_max_ms = slot->row->backoff_max_ms };
    arena_init(&slot->run.arena);
    slot->began_ms = slot->stepped_ms = now_ms;
    slot->is_running = true;
    runner.running++; /* first, so that periodic_idle cannot miss a run that has missed periodic_stop */
    snprintf(fault_name, sizeof fault_name, "periodic.%s", slot->row->name);
    snprintf(slot->suspect, sizeof slot->suspect, "the periodic task '%s'", slot->row->name);
    if (quarantine_refuses(runner.worker->cluster, slot->suspect, &why) != OK)
        periodic_fail(&slot->run, ERR_INTERNAL, &why);
    else if (fault(fault_name))
        periodic_fail(&slot->run, fail(&why, ERR_IO, "simulated failure from the test fault %s", fault_name),
                      &why);
    else
        step_run(slot, slot->row->begin);
}

static void hang_check(struct slot *slot, uint64_t now_ms)
{
    uint64_t limit_ms = smaller(HANG_INTERVALS * runner.worker->config->gc_interval_ms, HANG_MAX_MS);

    if (limit_ms < HANG_MIN_MS)
        limit_ms = HANG_MIN_MS;
    if (slot->state.hangs || now_ms < slot->stepped_ms + limit_ms)
        return;
    slot->state.hangs = true;
    slot->state.failed_ms = clock_wall_ms();
    snprintf(slot->state.error.text, sizeof slot->state.error.text,
             "the task has made no progress for more than %u seconds", (unsigned)(limit_ms / 1000));
    log_warn("periodic", "'%s' is stuck: %s", slot->row->name, slot->state.error.text);
}

static void run_cancel(struct periodic_run *run)
{
    periodic_fn *cancel = run->cancel;

    run->cancel = NULL;
    if (cancel)
        cancel(run);
}

static void leadership_check(uint64_t now_ms)
{
    uint64_t term = term_as_leader();

    if (!term || term == runner.term)
        return;
    runner.term = term;
    for (struct slot *slot = runner.slots; slot < runner.slots + runner.row_count; slot++) {
        (void)periodic_state_get(runner.worker->reader, slot->row->name, &slot->state);
        slot->state.failures += slot->state.hangs; /* The run that hung has ended without success. */
        slot->state.hangs = false;
        slot->due_ms = now_ms;
    }
    runner.report_due_ms = now_ms;
    runner.slots[runner.row_count].due_ms = now_ms + RETRY_MS; /* when most rows have had their first run */
}

/* An operator who has corrected a setting or a storage should not have to wait for the back-off. */
static void settings_check(uint64_t now_ms)
{
    uint64_t generation = gen_get(GEN_POLICY, 0) + gen_get(GEN_REPO, 0);

    if (generation == runner.settings_generation)
        return;
    runner.settings_generation = generation;
    for (struct slot *slot = runner.slots; slot < runner.slots + runner.row_count; slot++)
        if (slot->state.failures)
            slot->due_ms = smaller(slot->due_ms, now_ms + RETRY_MS);
}

static void on_tick(uv_timer_t *timer)
{
    uint64_t now_ms = clock_mono_ms();

    if (!runner.is_stopped) {
        leadership_check(now_ms);
        settings_check(now_ms);
    }
    for (struct slot *slot = runner.slots; slot <= runner.slots + runner.row_count; slot++) {
        periodic_fn *step = slot->deferred;
        slot->deferred = NULL;
        if (step)
            step_run(slot, step);
        else if (slot->is_running && runner.is_stopped)
            run_cancel(&slot->run);
        else if (slot->is_running)
            hang_check(slot, now_ms);
        else if (now_ms < slot->due_ms)
            tick_within(slot->due_ms - now_ms);
        else if (row_may_work(slot->row))
            run_begin(slot, now_ms);
    }
}

void periodic_start(struct worker *w, const struct periodic_row *rows, unsigned count)
{
    check(count <= ROWS_MAX);
    memset(runner.slots, 0, sizeof runner.slots);
    for (unsigned i = 0; i < count; i++)
        runner.slots[i].row = &rows[i];
    runner.slots[count].row = &report_row;
    runner.row_count = count;
    runner.worker = w;
    runner.term = 0;
    runner.is_stopped = false;
    check(uv_timer_init(&w->loop.uv, &runner.timer) == 0); /* The end of the loop closes it. */
    check(uv_timer_start(&runner.timer, on_tick, 0, TICK_MAX_MS) == 0);
}

void periodic_stop(void)
{
    runner.is_stopped = true;
}

bool periodic_idle(void)
{
    return runner.running == 0;
}
