/* SPDX-License-Identifier: Apache-2.0 */
/* Endpoints with which the operator keeps the way back from an upgrade open, and closes it. Those two only
 * store the decision, and answer with the status of the cluster; cluster/upgrade.c acts on it. A third one
 * prepares a rollback after that. */
#include "pantera/meta/upgrade.h"

#include <string.h>

#include "api/internal.h"
#include "api/operate/jobs.h"
#include "pantera/base/json.h"

static void on_decision_stored(struct http_request *req, json_t *result)
{
    cluster_get(req);
}

/* Takes `decision`. */
static void decision_store(struct http_request *req, json_t *decision)
{
    api_propose(req, "setting.put",
                json_pack("{s:s, s:o, s:s}", "name", UPGRADE_SETTING, "value", decision, "by",
                          principal_of(req)->name),
                on_decision_stored);
}

void cluster_upgrade_hold_post(struct http_request *req)
{
    decision_store(req, json_pack("{s:b}", "hold", true));
}

/* A decision that could not take effect now would close the way back at a moment that nobody chose. */
static void finalize_if_ready(struct http_request *req, json_t *status)
{
    const json_t *upgrade = json_object_get(status, "upgrade");
    const json_t *obstacle = json_array_get(json_object_get(upgrade, "waits_for"), 0);

    if (strcmp(json_get_text(upgrade, "state"), "waiting") == 0)
        reply_fail_text(req, ERR_CONFLICT, "the upgrade cannot be finalized yet, because %s",
                        json_get_text(obstacle, "message"));
    else
        decision_store(req, json_pack("{s:i}", "finalized", meta_schema_known()));
}

void cluster_upgrade_finalize_post(struct http_request *req)
{
    api_propose(req, "cluster.status", json_object(), finalize_if_ready);
}

void cluster_upgrade_prepare_rollback_post(struct http_request *req)
{
    if (meta_reader_schema(worker_of(req)->reader) < meta_schema_known())
        reply_fail_text(req, ERR_CONFLICT,
                        "the cluster version has not been raised, so you need no backup to roll back. Run "
                        "`pantera cluster upgrade hold`, and downgrade the nodes one at a time");
    else
        api_job_start(req, "prepare_rollback", json_object());
}
