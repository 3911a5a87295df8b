/* SPDX-License-Identifier: Apache-2.0 */
/* The leader's periodic work for the fleet. agents_sweep handles agents whose heartbeats are overdue, and
 * running_images_check looks for dangerous images in use:
 *
 *     running_images_check -> scan_run (pool) -> on_scanned -> changes_store, in steps
 *
 * A *stamp* is a sum of counters that changes with the inputs of a scan, so an equal stamp saves the scan.
 * run->elapsed_ms is 0 in the first run of a new leader. */
#include "api/fleet/fleet.h"
#include "pantera/base/clock.h"
#include "pantera/base/gen.h"
#include "pantera/base/work.h"
#include "pantera/meta/fleet/threat.h"

/* After an outage of the cluster, every agent is overdue. So a new leader first waits for their
 * heartbeats. */
void agents_sweep(struct periodic_run *run)
{
    static uint64_t leading_ms;

    leading_ms = run->elapsed_ms ? leading_ms + run->elapsed_ms : 0;
    bool announces = leading_ms >= run->worker->config->agent_stale_ms;
    if (agent_sweep_due(run->worker->reader, clock_wall_ms(), announces))
        periodic_propose(run, "agent.sweep", json_pack("{s:b}", "announces", announces),
                         periodic_again_if_changed);
    else
        periodic_done(run);
}

/* --- threats --- */

enum { CHANGES_AT_ONCE = 200 };
/* A scan reads all images in use. Pauses keep it to a tenth of one core, however busy the registry is. */
enum { PAUSE_FACTOR = 9 };
enum { RESCAN_MS = 5 * 60 * 1000 }; /* blocks and waivers also end by themselves */

struct threat_watch {
    struct periodic_run *run;
    struct work work;
    uint64_t stamp, began_ms;
    json_t *changes;
    size_t done;
    struct why why;
};

static struct { /* of this term; times are monotonic */
    uint64_t stamp, ended_ms, pause_ms;
} last_scan;

static void on_changes_stored(struct periodic_run *run);

static void changes_store(struct periodic_run *run)
{
    struct threat_watch *w = run->state;

    if (w->done == json_array_size(w->changes)) {
        last_scan.stamp = w->stamp;
        periodic_done(run);
        return;
    }
    json_t *changes = json_array();
    for (size_t i = w->done; i < json_array_size(w->changes) && i < w->done + CHANGES_AT_ONCE; i++)
        json_array_append_new(changes, json_deep_copy(json_array_get(w->changes, i)));
    periodic_propose(run, "agent.threats", json_pack("{s:o}", "changes", changes), on_changes_stored);
}

static void on_changes_stored(struct periodic_run *run)
{
    struct threat_watch *w = run->state;

    w->done += (size_t)json_integer_value(json_object_get(run->proposal.result, "done"));
    changes_store(run);
}

static void scan_run(struct work *work)
{
    struct threat_watch *w = container_of(work, struct threat_watch, work);
    struct meta_reader *reader = meta_reader_open(cluster_data_dir(w->run->worker->cluster), &w->why);

    w->began_ms = clock_mono_ms();
    if (reader)
        w->changes = threats_scan(reader);
    meta_reader_close(reader);
}

static void on_scanned(struct work *work)
{
    struct threat_watch *w = container_of(work, struct threat_watch, work);

    last_scan.ended_ms = clock_mono_ms();
    last_scan.pause_ms = (last_scan.ended_ms - w->began_ms) * PAUSE_FACTOR;
    if (json_in(&w->run->arena, w->changes))
        changes_store(w->run);
    else
        periodic_fail(w->run, ERR_IO, &w->why);
}

void running_images_check(struct periodic_run *run)
{
    uint64_t fleet_stamp = workload_threats_stamp(run->worker->reader);
    uint64_t stamp = fleet_stamp + gen_get(GEN_CONTENTS, 0) + gen_get(GEN_REPO, 0);
    uint64_t idle_ms = clock_mono_ms() - last_scan.ended_ms;

    if (run->elapsed_ms == 0)
        last_scan.stamp = last_scan.pause_ms = 0;
    bool is_due = idle_ms >= RESCAN_MS || (stamp != last_scan.stamp && idle_ms >= last_scan.pause_ms);
    if (!fleet_stamp || !is_due) {
        periodic_done(run);
        return;
    }
    struct threat_watch *w = run->state = arena_alloc(&run->arena, sizeof *w);
    w->run = run;
    w->stamp = stamp;
    work_submit_to(WORK_UPKEEP, &w->work, &run->worker->loop, scan_run, on_scanned);
}
