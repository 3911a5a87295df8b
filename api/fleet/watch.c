/* SPDX-License-Identifier: Apache-2.0 */
/* The leader's periodic work for the fleet. */
#include "api/fleet/fleet.h"
#include "pantera/base/clock.h"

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
