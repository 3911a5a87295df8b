/* SPDX-License-Identifier: Apache-2.0 */
/* Lists, shows and deletes agents. */
#include "api/fleet/fleet.h"
#include "api/internal.h"

json_t *agent_report_args(struct http_request *req, const char *uuid)
{
    const struct config *config = worker_of(req)->config;

    return json_pack("{s:s, s:s, s:I, s:I}", "uuid", uuid, "account", principal_of(req)->name,
                     "stale_after_ms", (json_int_t)config->agent_stale_ms, "offline_after_ms",
                     (json_int_t)config->agent_offline_ms);
}

/* All agents of an account can share a token, and each sends a heartbeat and an inventory in a minute. */
enum err agent_rate(struct http_request *req, struct why *why)
{
    static const struct rate rate = { "agents", 2 * ACCOUNT_AGENTS_MAX, 60, RATE_LEGACY };

    return auth_rate(req, &rate, auth_token_id(worker_of(req)->auth, req), why);
}
