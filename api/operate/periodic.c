/* SPDX-License-Identifier: Apache-2.0 */
/* Starts the table of periodic work, and shows its state. The state comes from the replica, so every node
 * gives the same answer. */
#include "pantera/meta/periodic.h"

#include <string.h>

#include "api/fleet/fleet.h"
#include "api/hosting/hooks.h"
#include "api/internal.h"
#include "api/policy/waiting_fixes.h"
#include "api/repositories/purge.h"
#include "api/webhooks/webhooks.h"
#include "pantera/auth/admin_reset.h"
#include "pantera/auth/directory.h"
#include "pantera/auth/scim_sync.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/metrics.h"
#include "pantera/jobs.h"
#include "pantera/meta/job.h"
#include "pantera/meta/time.h"
#include "pantera/packages/suite_keeper.h"
#include "pantera/registry/upkeep.h"

static void sign_ins_summarize(struct periodic_run *run)
{
    audit_tick(run->worker->cluster, &run->worker->loop);
    periodic_done(run);
}

static const struct periodic_row rows[] = {
#define PERIODIC(name, function, place, interval_ms, backoff_max_ms, description)                            \
    { name, function, PERIODIC_##place, interval_ms, backoff_max_ms, description },
#include "api/operate/periodic.def"
#undef PERIODIC
};
enum { ROWS = sizeof rows / sizeof *rows };

void api_periodic_start(struct worker *w)
{
    periodic_start(w, rows, ROWS);
}

static json_t *time_json(int64_t wall_ms)
{
    char text[32];

    return wall_ms && !time_is_ahead(wall_ms) ? json_string(clock_rfc3339_ms(wall_ms, text)) : json_null();
}

static const char *state_name(const struct periodic_state *state, bool is_reported)
{
    if (!is_reported)
        return "unknown";
    if (state->hangs)
        return "hanging";
    return state->failures ? "failing" : "ok";
}

static json_t *row_json(const struct worker *w, const struct periodic_row *row)
{
    struct periodic_state state;
    bool is_reported = periodic_state_get(w->reader, row->name, &state);
    const char *error = state.error.text;

    return json_pack("{s:s, s:s, s:s, s:I, s:I, s:I, s:o, s:o, s:o}", "name", row->name, "description",
                     row->description, "state", state_name(&state, is_reported), "interval_ms",
                     (json_int_t)periodic_interval_ms(row, w->config), "failures", (json_int_t)state.failures,
                     "backoff_ms", (json_int_t)state.backoff_ms, "last_success",
                     time_json(state.succeeded_ms), "last_failure", time_json(state.failed_ms), "last_error",
                     *error ? json_text_foreign(error, strlen(error)) : json_null());
}

void periodic_list(struct http_request *req)
{
    json_t *items = json_array();

    for (unsigned i = 0; i < ROWS; i++)
        json_array_append_new(items, row_json(worker_of(req), &rows[i]));
    reply_json(req, 200, json_pack("{s:o}", "items", items));
}

void periodic_metrics(struct scrape *s, struct meta_reader *r)
{
    for (unsigned i = 0; i < ROWS; i++) {
        struct periodic_state state;
        (void)periodic_state_get(r, rows[i].name, &state);
        metric_set(s, METRIC_PERIODIC_FAILING, periodic_state_is_bad(&state), LABELS(rows[i].name));
    }
}
